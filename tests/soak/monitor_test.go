package soak

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const sampleInterval, scrapeTimeout = 2 * time.Second, time.Minute

// monitor scrapes the processes that do not restart.
type monitor struct {
	*company
	// samples holds the series by process and metric.
	samples map[string]map[string][]float64
	stop    func()
}

func (c *company) startMonitor() *monitor {
	ca, err := os.ReadFile(c.path("certs/ca.pem"))
	must(c, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client := &http.Client{Timeout: scrapeTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	m := &monitor{company: c, samples: map[string]map[string][]float64{}}
	stopped := make(chan struct{})
	var running sync.WaitGroup
	for name, member := range c.members {
		if name == c.victim || member.url == "" {
			continue
		}
		series := map[string][]float64{}
		m.samples[name] = series
		running.Go(func() {
			for ticks := time.Tick(sampleInterval); ; {
				select {
				case <-stopped:
					err := scrape(client, member.url, series)
					if err != nil {
						c.Errorf("FAILED: the last scrape of %s: %v", name, err)
					}
					return
				case <-ticks:
					_ = scrape(client, member.url, series) // a fault may be in progress
				}
			}
		})
	}
	m.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
		client.CloseIdleConnections()
	})
	c.Cleanup(m.stop)
	return m
}

// scrape adds a sample to each series. A failed scrape gives none, and checkFlat rejects too few.
func scrape(client *http.Client, url string, series map[string][]float64) error {
	resp, err := client.Get(url + "/metrics")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	for _, g := range gauges {
		_, rest, _ := strings.Cut(string(text), "\n"+g.metric+" ")
		var value float64
		_, err = fmt.Sscan(rest, &value)
		if err != nil {
			return fmt.Errorf("read %s: %w", g.metric, err)
		}
		series[g.metric] = append(series[g.metric], value)
	}
	return nil
}

// checkFlat prints the trends, and keeps all samples in a log.
func (m *monitor) checkFlat() {
	var log []string
	for _, name := range slices.Sorted(maps.Keys(m.samples)) {
		var trends []string
		var errs []error
		for _, g := range gauges {
			samples := m.samples[name][g.metric]
			log = append(log, fmt.Sprintf("%s %s %.0f", name, g.metric, samples))
			err := g.checkFlat(samples)
			errs = append(errs, err)
			if err == nil {
				early, late := trend(samples)
				trends = append(trends, fmt.Sprintf("%s %.0f to %.0f", g.label, early/g.unit, late/g.unit))
			}
		}
		m.report(fmt.Sprintf("%s stays flat (%s)", name, strings.Join(trends, ", ")), errors.Join(errs...))
	}
	m.writeFile("logs/samples.log", log...)
}
