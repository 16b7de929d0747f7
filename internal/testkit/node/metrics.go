package node

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// scrapeTimeout is generous, because a busy host must not fail a test.
const scrapeTimeout = time.Minute

// Metrics is the text of a node's metrics.
type Metrics string

// Scrape returns the metrics of the nodes with the given HTTP addresses.
func Scrape(t testing.TB, addresses ...string) (all Metrics) {
	t.Helper()
	client := http.Client{Timeout: scrapeTimeout}
	for _, address := range addresses {
		resp, err := client.Get("http://" + address + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("scrape %s: %s, %v", address, resp.Status, err)
		}
		all += Metrics(text)
	}
	return all
}

// Sum adds the samples of a metric that have all the labels, which have the form name="value".
func (m Metrics) Sum(metric string, labels ...string) (sum float64) {
	for line := range strings.Lines(string(m)) {
		named := strings.HasPrefix(line, metric+"{") || strings.HasPrefix(line, metric+" ")
		if !named || slices.ContainsFunc(labels, func(label string) bool { return !strings.Contains(line, label) }) {
			continue
		}
		value, _ := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndexByte(line, ' '):]), 64) // a node writes valid numbers
		sum += value
	}
	return sum
}

// CrossRackBytes returns the bytes of a topic that have reached other racks on each path.
func (m Metrics) CrossRackBytes(topic string) (network, store float64) {
	const metric = "moldau_replication_cross_rack_bytes_total"
	label := fmt.Sprintf("topic=%q", topic)
	return m.Sum(metric, label, `path="network"`), m.Sum(metric, label, `path="store"`)
}
