package console

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// These tests are benchmarks and need an idle host. `make console-figures` runs them.
var (
	figures = flag.Bool("figures", false, "measure how fast the console is")
	many    = flag.Int("records", 10_000_000, "records of the topic that is searched")
)

const (
	visits    = 20 // per page
	quietTime = 20 * time.Second
	paceEvery = time.Millisecond // interval between the records of the monitored producer
)

func measures(t *testing.T) {
	t.Helper()
	if !*figures {
		t.Skip("measures: see make console-figures")
	}
}

// quantile sorts a list and returns its q-quantile.
func quantile(all []time.Duration, q float64) time.Duration {
	slices.Sort(all)
	return all[min(int(q*float64(len(all))), len(all)-1)]
}

// paints loads a page with an empty browser cache, and logs the times from the first response byte
// to the first and the largest contentful paint.
func (b *tab) paints(name string, parts ...string) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, network.SetCacheDisabled, network.SetCacheDisabledParams{CacheDisabled: true}); err != nil {
		b.t.Fatal(err)
	}
	var first, largest []time.Duration
	for range visits {
		b.visit(parts...)
		b.until("the whole page", `!document.querySelector('[aria-busy=true]')`)
		got, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]float64](`new Promise((done) => new PerformanceObserver((list) => {
			const from = performance.getEntriesByType('navigation')[0].responseStart;
			done([performance.getEntriesByName('first-contentful-paint')[0].startTime - from, list.getEntries().at(-1).startTime - from]);
		}).observe({ type: 'largest-contentful-paint', buffered: true }))`, chromedp.EvalAwaitPromise))
		if err != nil || len(got) != 2 {
			b.t.Fatalf("%v %v", got, err)
		}
		first, largest = append(first, time.Duration(got[0]*1e6)), append(largest, time.Duration(got[1]*1e6))
	}
	b.t.Logf("%s: first contentful paint after %s (max %s), largest contentful paint after %s (max %s)", name,
		quantile(first, 0.5).Round(time.Millisecond), quantile(first, 1).Round(time.Millisecond), quantile(largest, 0.5).Round(time.Millisecond), quantile(largest, 1).Round(time.Millisecond))
}

// TestFiguresPaint measures how quickly the first page renders.
func TestFiguresPaint(t *testing.T) {
	measures(t)
	n := node.Start(t, node.Options{})
	fillCluster(t, n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url="))
	b.visit("overview")
	b.see("Free disk space")
	b.paints("overview", "overview")
}

// TestFiguresSize measures the pages with 10,000 topics and 5,000 groups.
func TestFiguresSize(t *testing.T) {
	measures(t)
	const topics, groups, batchSize = 10_000, 5_000, 1000
	n := node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	name := func(i int) string { return fmt.Sprintf("shop.%05d.orders", i) }
	for from := 0; from < topics; from += batchSize {
		var names []string
		for i := range batchSize {
			names = append(names, name(from+i))
		}
		if _, err := admin.CreateTopics(t.Context(), 1, 1, nil, names...); err != nil {
			t.Fatal(err)
		}
	}
	var all sync.WaitGroup
	slots := make(chan struct{}, 32)
	for i := range groups {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			offsets := kadm.Offsets{}
			offsets.AddOffset(name(i), 0, 0, -1)
			if err := admin.CommitAllOffsets(t.Context(), fmt.Sprintf("readers-%04d", i), offsets); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	began := time.Now()
	console := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=")
	b := open(t, console)
	b.visit("topics")
	b.see("shop.00000.orders")
	t.Logf("first page of topics %s after the console's start", time.Since(began).Round(time.Millisecond))
	b.visit("groups")
	b.until("the lags", `document.body.innerText.includes('0 s')`)
	t.Logf("everything counted %s after it; %d MB of memory", time.Since(began).Round(time.Millisecond), memory(t, console)>>20)
	for _, path := range []string{"/overview", "/topics", "/topics?q=04711&sort=rate", "/groups?sort=behind", "/find?q=00999"} {
		var took []time.Duration
		for range visits {
			from := time.Now()
			resp, err := http.Get(console + "/api/clusters/" + url.PathEscape("this cluster") + path)
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatal(resp, err)
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			_ = resp.Body.Close()
			took = append(took, time.Since(from))
		}
		t.Logf("%s responded in %s (max %s)", path, quantile(took, 0.5).Round(time.Millisecond/10), quantile(took, 1).Round(time.Millisecond/10))
	}
	b.paints("topics", "topics")
	b.paints("groups", "groups")
}

// memory returns the resident memory of a process in bytes, as reported at /metrics.
func memory(t *testing.T, address string) int64 {
	t.Helper()
	resp, err := http.Get(address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var bytes float64
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if text, ok := strings.CutPrefix(lines.Text(), "process_resident_memory_bytes "); ok {
			if _, err := fmt.Sscan(text, &bytes); err != nil {
				t.Fatal(err)
			}
		}
	}
	return int64(bytes)
}

// producer produces one record at a time and records the latency of each acknowledgement.
type producer struct {
	mu   sync.Mutex
	took []time.Duration
}

func (p *producer) run(ctx context.Context, client *kgo.Client) {
	for tick := time.NewTicker(paceEvery); ctx.Err() == nil; <-tick.C {
		began := time.Now()
		client.Produce(ctx, kgo.StringRecord("a record from a producer that must stay undisturbed"), func(_ *kgo.Record, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if err == nil {
				p.took = append(p.took, time.Since(began))
			}
		})
	}
}

// since returns the latencies recorded since the previous call.
func (p *producer) since() []time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	took := p.took
	p.took = nil
	return took
}

// TestFiguresSearch measures a full scan of a large topic and its effect on producer latency.
func TestFiguresSearch(t *testing.T) {
	measures(t)
	n := node.Start(t, node.Options{})
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DefaultProduceTopic("large"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(100_000))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopics(t.Context(), 6, 1, nil, "large", "live"); err != nil {
		t.Fatal(err)
	}
	for i := range *many {
		client.Produce(t.Context(), kgo.StringRecord(fmt.Sprintf(`{"id":%d,"total":%d,"note":"paid, and sent to the customer the day after"}`, i, i%700)), func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := client.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	console := node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=")
	watched, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DefaultProduceTopic("live"), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	defer watched.Close()
	ctx, stop := context.WithCancel(t.Context())
	var p producer
	var running sync.WaitGroup
	running.Go(func() { p.run(ctx, watched) })
	defer running.Wait()
	defer stop()
	time.Sleep(quietTime / 4) // warm up
	p.since()
	time.Sleep(quietTime) // the producer records the baseline latencies
	quiet, before := p.since(), memory(t, console)

	began, most := time.Now(), before
	resp, err := http.Get(console + "/api/clusters/this%20cluster/topics/large/records?from=oldest&q=" + url.QueryEscape(fmt.Sprintf("value.id = %d", *many-1)))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var last struct {
		Progress struct{ Found, Looked, Bytes, Ms int64 }
		Done     bool
		Error    string
	}
	first, looked := time.Duration(0), time.Now()
	for lines := bufio.NewReader(resp.Body); !last.Done; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			t.Fatalf("the search ended early: %v after %+v", err, last)
		}
		if err := json.Unmarshal(line, &last); err != nil || last.Error != "" {
			t.Fatalf("%s %v", line, err)
		}
		if first == 0 {
			first = time.Since(began)
		}
		if time.Since(looked) > time.Second {
			looked, most = time.Now(), max(most, memory(t, console))
		}
	}
	disturbed := p.since()
	time.Sleep(quietTime)
	quiet = append(quiet, p.since()...)
	if last.Progress.Found != 1 || last.Progress.Looked < int64(*many) {
		t.Errorf("found %+v, want one record of %d", last.Progress, *many)
	}
	calm, busy := quantile(quiet, 0.99), quantile(disturbed, 0.99)
	t.Logf("%d records, %d MB in %s: %.0f MB/s; first progress after %s; the console's memory %d MB before, %d MB at most", last.Progress.Looked, last.Progress.Bytes/1e6,
		time.Duration(last.Progress.Ms)*time.Millisecond, float64(last.Progress.Bytes)/1e3/float64(last.Progress.Ms), first.Round(time.Millisecond), before>>20, most>>20)
	t.Logf("a producer's p99 %s undisturbed (%d records), %s during the search (%d): %.2f times", calm.Round(10*time.Microsecond), len(quiet), busy.Round(10*time.Microsecond), len(disturbed), float64(busy)/float64(calm))
}
