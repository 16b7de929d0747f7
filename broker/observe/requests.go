package observe

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/histogram"
)

// quantiles are the quantiles that the JMX exporter reports for Kafka's histograms. The labels use
// its exact spelling, because dashboards match the text.
var quantiles = [...]struct {
	label string
	q     float64
}{{"0.50", 0.5}, {"0.75", 0.75}, {"0.95", 0.95}, {"0.98", 0.98}, {"0.99", 0.99}, {"0.999", 0.999}}

const requestMetrics = "kafka_network_requestmetrics_"

// requests exports each request type. Quantiles cover only the requests recorded after earlier.
func (e emitter) requests(requests []Request, earlier map[string]*Times) {
	for i := range requests {
		r := &requests[i]
		before := earlier[r.Name]
		if before == nil {
			before = &Times{}
		}
		e.counter(requestMetrics+"requests_total", "Requests received.", r.Count, "request", r.Name)
		e.summary(requestMetrics+"requestbytes", "Request size in bytes.", r.Count, float64(r.Bytes), "request", r.Name)
		e.times(r.Name, "totaltimems", "Time from the last byte of the request to the last byte of the response, in milliseconds", &r.Times.Total, &before.Total)
		e.times(r.Name, "requestqueuetimems", "Time that a request waited before processing, in milliseconds", &r.Times.RequestQueue, &before.RequestQueue)
		e.times(r.Name, "localtimems", "Time spent processing a request, in milliseconds", &r.Times.Local, &before.Local)
		e.times(r.Name, "remotetimems", "Time that a request waited for disks, other brokers, records or group members, in milliseconds", &r.Times.Remote, &before.Remote)
		e.times(r.Name, "responsequeuetimems", "Time that a completed response waited to be sent, in milliseconds", &r.Times.ResponseQueue, &before.ResponseQueue)
		e.times(r.Name, "responsesendtimems", "Time spent sending a response, in milliseconds", &r.Times.ResponseSend, &before.ResponseSend)
	}
}

// times exports one phase of the request time. It does not use a Prometheus summary, which would
// label the median 0.5 instead of 0.50.
func (e emitter) times(request, name, help string, c, before *histogram.Counts) {
	name = requestMetrics + name
	recent := c.Since(before)
	for _, q := range quantiles {
		e.gauge(name, help+": quantiles over the last few minutes.", millis(recent.Quantile(q.q)), "quantile", q.label, "request", request)
	}
	e.counter(name+"_count", help+": number of requests.", c.Total(), "request", request)
	e.send(prometheus.CounterValue, name+"_sum", help+": total.", millis(time.Duration(c.Nanos)), "request", request)
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// recentMin is the minimum window of the quantiles, once the node has run that long. The maximum is
// twice that, or the interval between two scrapes.
const recentMin = 150 * time.Second

// recent holds the request times as of a few minutes ago.
type recent struct {
	at           clock.Mono // when newer was recorded
	newer, older map[string]*Times
}

// before returns the request times that quantiles exclude.
func (r *recent) before() map[string]*Times { return r.older }

// note saves the request times of a scrape if the previously saved times are old enough.
func (r *recent) note(now clock.Mono, requests []Request) {
	if now.Sub(r.at) < recentMin {
		return
	}
	r.older, r.newer, r.at = r.newer, make(map[string]*Times, len(requests)), now
	for i := range requests {
		times := requests[i].Times
		r.newer[requests[i].Name] = &times
	}
}
