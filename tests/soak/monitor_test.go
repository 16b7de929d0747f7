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

// target is the HTTP server of a process.
type target struct {
	url string
	// token is empty if scrapes need none.
	token string
}

// steadyTargets returns the processes that must stay flat, by name. Tasks move between the instances
// of a service, so only their sum must.
func (c *company) steadyTargets() map[string][]target {
	all := map[string][]target{}
	for name, member := range c.members {
		token := ""
		if c.hosts[name] != nil {
			token = c.secret("metrics.token")
			for service := range childPorts {
				all[service] = append(all[service], target{c.childURL(name, service), token})
			}
		}
		if name != c.victim && member.url != "" {
			all[name] = []target{{member.url, token}}
		}
	}
	return all
}

// get returns the body of a successful response. Any goroutine may call it.
func (c *company) get(from target, path string) ([]byte, error) {
	req, err := http.NewRequest(http.MethodGet, from.url+path, nil)
	if err != nil {
		return nil, err
	}
	if from.token != "" {
		req.Header.Set("Authorization", "Bearer "+from.token)
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	return text, err
}

func (c *company) newClient() *http.Client {
	ca, err := os.ReadFile(c.path("certs/ca.pem"))
	must(c, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &http.Client{Timeout: scrapeTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
}

func (c *company) startMonitor() *monitor {
	m := &monitor{company: c, samples: map[string]map[string][]float64{}}
	stopped := make(chan struct{})
	var running sync.WaitGroup
	for name, from := range c.steadyTargets() {
		series := map[string][]float64{}
		m.samples[name] = series
		running.Go(func() {
			for ticks := time.Tick(sampleInterval); ; {
				select {
				case <-stopped:
					err := c.scrape(from, series)
					if err != nil {
						c.Errorf("FAILED: the last scrape of %s: %v", name, err)
					}
					return
				case <-ticks:
					_ = c.scrape(from, series) // a fault may be in progress
				}
			}
		})
	}
	m.stop = sync.OnceFunc(func() {
		close(stopped)
		running.Wait()
		c.client.CloseIdleConnections()
	})
	c.Cleanup(m.stop)
	return m
}

// scrape adds the sum of some processes to each series. A failed scrape gives no sample, and checkFlat
// rejects too few.
func (c *company) scrape(targets []target, series map[string][]float64) error {
	sums := map[string]float64{}
	for _, from := range targets {
		text, err := c.get(from, "/metrics")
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
			sums[g.metric] += value
		}
	}
	for metric, sum := range sums {
		series[metric] = append(series[metric], sum)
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
