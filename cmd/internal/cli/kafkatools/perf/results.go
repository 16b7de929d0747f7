package perf

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

// period sums up the acknowledged records of a period. Latencies are in milliseconds.
type period struct {
	start                               time.Time
	records, bytes, latency, maxLatency int64
}

func (p *period) add(bytes, latency int64) {
	p.records, p.bytes, p.latency, p.maxLatency = p.records+1, p.bytes+bytes, p.latency+latency, max(p.maxLatency, latency)
}

// figures returns the records and MiB per second, and the average and highest latency.
func (p *period) figures(now time.Time) []any {
	d := now.Sub(p.start)
	return []any{perSecond(float64(p.records), d), perSecond(float64(p.bytes)/mebibyte, d), float64(p.latency) / float64(max(p.records, 1)), float64(p.maxLatency)}
}

// summary is a period with the distribution of its latencies.
type summary struct {
	period
	counts []int64 // by latency
}

func (s *summary) add(bytes, latency int64) {
	s.period.add(bytes, latency)
	if missing := int(latency) + 1 - len(s.counts); missing > 0 {
		s.counts = append(s.counts, make([]int64, missing)...)
	}
	s.counts[latency]++
}

// percentile returns the latency of the record with the given rank, as a fraction of all records.
func (s *summary) percentile(fraction float64) int {
	rank := int64(fraction * float64(s.records))
	for latency, count := range s.counts {
		if rank -= count; rank < 0 {
			return latency
		}
	}
	return 0
}

// results collects and prints the results of the producer test. It is safe for concurrent use.
type results struct {
	call     *tool.Call
	interval time.Duration

	mu          sync.Mutex
	window      period
	all, steady summary
	announced   bool // the start of the steady state has been printed
	failures    int64
	firstError  error
}

func newResults(c *tool.Call) *results {
	return &results{call: c, interval: time.Duration(c.Long("reporting-interval")) * time.Millisecond}
}

// begin starts the test or its steady state, and returns the callback for its records.
func (r *results) begin(steady bool) func(*kgo.Record, error) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if steady {
		r.steady.start = now
	} else {
		r.all.start, r.window.start = now, now
	}
	return func(record *kgo.Record, err error) { r.record(record, err, steady) }
}

// latencyMax bounds the distribution if the wall clock jumps.
const latencyMax = time.Hour

func (r *results) record(record *kgo.Record, err error, steady bool) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		if r.failures++; r.firstError == nil {
			r.firstError = clients.Explain(err)
			r.call.Warnf("ERROR %s", java.Describe(r.firstError))
		}
		return
	}
	bytes, latency := int64(len(record.Value)), min(max(now.UnixMilli()-record.Timestamp.UnixMilli(), 0), latencyMax.Milliseconds())
	r.all.add(bytes, latency)
	if r.window.add(bytes, latency); steady {
		r.steady.add(bytes, latency)
	}
	if now.Sub(r.window.start) < r.interval {
		return
	}
	if steady && !r.announced {
		r.call.Println("In steady state.")
		r.announced = true
	}
	r.call.Printf("%d records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency.\n", append([]any{r.window.records}, r.window.figures(now)...)...)
	r.window = period{start: now}
}

func (r *results) failed() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failures > 0
}

// finish prints the summaries. As in Kafka, failed records do not change the exit status, but
// finish fails if none succeeded.
func (r *results) finish(clientID string) error {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.all.start.IsZero() {
		return nil
	}
	for i, s := range []*summary{&r.all, &r.steady} {
		if !s.start.IsZero() {
			r.call.Printf("%d%s records sent, %f records/sec (%.2f MB/sec), %.2f ms avg latency, %.2f ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
				append(append([]any{s.records, []string{"", " steady state"}[i]}, s.figures(now)...), s.percentile(0.5), s.percentile(0.95), s.percentile(0.99), s.percentile(0.999))...)
		}
	}
	if r.call.Has("print-metrics") {
		printMetrics(r.call, "producer-metrics", clientID, map[string]float64{
			"record-send-total": float64(r.all.records), "record-error-total": float64(r.failures), "record-send-rate": perSecond(float64(r.all.records), now.Sub(r.all.start)),
		})
	}
	if r.failures > 0 {
		r.call.Warnf("ERROR %d records were not acknowledged", r.failures)
	}
	if r.failures > 0 && r.all.records == 0 {
		return tool.Exit(1)
	}
	return nil
}
