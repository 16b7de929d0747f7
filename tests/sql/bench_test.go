package sql

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
)

const clicks = "CREATE STREAM clicks (page STRING KEY, n INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=2);"

// metric returns the value of a server's metric without labels.
func metric(b *testing.B, s *node.ServiceProcess, name string) float64 {
	resp, err := http.Get(s.URL + "/metrics")
	if err != nil {
		b.Fatal(err)
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)`).FindSubmatch(text)
	if found == nil {
		b.Fatalf("there is no metric %s", name)
	}
	value, _ := strconv.ParseFloat(string(found[1]), 64)
	return value
}

// BenchmarkPullByKey looks up keys of a table with 10,000 rows, one request at a time.
func BenchmarkPullByKey(b *testing.B) {
	const keys = 10_000
	s := startServer(b, startNode(b).Kafka)
	run(b, s, clicks+"CREATE TABLE totals AS SELECT page, SUM(n) AS total FROM clicks GROUP BY page;")
	rows := []byte(`{"target":"clicks"}`)
	for i := range keys {
		rows = fmt.Appendf(rows, "\n{\"page\":\"p%d\",\"n\":1}", i)
	}
	resp, err := http.Post(s.URL+"/inserts-stream", "application/json", strings.NewReader(string(rows)))
	if err != nil {
		b.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	_ = resp.Body.Close()
	awaitRows(b, s, "SELECT total FROM totals;", slices.Repeat([]string{"[1]"}, keys)...)
	var took []time.Duration
	cpu := metric(b, s, "process_cpu_seconds_total")
	for b.Loop() {
		began := time.Now()
		text, err := post(s.URL+"/query-stream", fmt.Sprintf("SELECT * FROM totals WHERE page = 'p%d';", len(took)%keys))
		if took = append(took, time.Since(began)); !strings.HasSuffix(text, ",1]\n") {
			b.Fatal(text, err)
		}
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds()*1e3, "p50-ms")
	b.ReportMetric(took[len(took)*99/100].Seconds()*1e3, "p99-ms")
	b.ReportMetric((metric(b, s, "process_cpu_seconds_total")-cpu)*1e6/float64(len(took)), "server-cpu-µs/op")
}

// BenchmarkIdleQueries reports the cost of 100 queries without new input. Half of them aggregate.
func BenchmarkIdleQueries(b *testing.B) {
	s := startServer(b, startNode(b).Kafka)
	run(b, s, clicks)
	for i := range 50 {
		run(b, s, fmt.Sprintf("CREATE STREAM s%d AS SELECT * FROM clicks WHERE n > 0; CREATE TABLE t%[1]d AS SELECT n, COUNT(*) AS c FROM clicks GROUP BY n;", i))
	}
	run(b, s, "INSERT INTO clicks VALUES ('a', 1);")
	for i := range 50 {
		awaitRows(b, s, fmt.Sprintf("SELECT * FROM t%d;", i), "[1,1]")
	}
	cpu := metric(b, s, "process_cpu_seconds_total")
	for b.Loop() {
		time.Sleep(20 * time.Second) // the measurement
	}
	b.ReportMetric((metric(b, s, "process_cpu_seconds_total")-cpu)/b.Elapsed().Seconds()*100, "%core")
	b.ReportMetric(metric(b, s, "process_resident_memory_bytes")/1e6, "RSS-MB")
	b.ReportMetric(metric(b, s, "process_open_fds"), "descriptors")
}
