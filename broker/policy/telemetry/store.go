package telemetry

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
)

const (
	// instancesMax is the maximum number of tracked clients, as in Kafka, and seriesMax the maximum
	// number of their series. The broker accepts the pushes beyond them and counts the dropped points.
	instancesMax = 16_384
	seriesMax    = 50_000
	// A client is forgotten after three push intervals without a request, but not before lifetimeMin.
	lifetimeMin, lifetimeIntervals = time.Minute, 3
	// sweepInterval is the minimum time between two searches for expired clients.
	sweepInterval = 10 * time.Second
)

// Store holds the clients of one broker and their latest metrics. The zero value is ready for use.
type Store struct {
	img           *metaimage.Image
	subscriptions []subscription
	instances     map[instanceKey]*instance
	series        int
	nextSweep     clock.Mono
	// Pushes counts the accepted pushes, Rejected the other ones, and Dropped the points that
	// exceeded the limits.
	Pushes, Rejected, Dropped uint64
}

// instanceKey includes the principal, so that one user cannot replace the metrics of another.
type instanceKey struct {
	id        kafka.UUID
	principal string
}

type instance struct {
	client  Client
	request Request
	expires clock.Mono
	// next is when the client may send its next request. A push may also directly follow a
	// GetTelemetrySubscriptions, and a client that was told to resubscribe may do so immediately.
	next                    clock.Mono
	mayPush, mayResubscribe bool
	terminated              bool
	series                  map[string]Point
}

// instanceOf returns the state of a client under the current subscriptions.
func (s *Store) instanceOf(img *metaimage.Image, c *Client, now clock.Mono) *instance {
	if s.img == nil || !s.img.SameConfigs(img) {
		s.img, s.subscriptions = img, subscriptionsOf(img)
	}
	s.sweep(now)
	key := instanceKey{c.Instance, c.Principal}
	in := s.instances[key]
	if in == nil {
		in = &instance{client: *c, next: now}
		if s.instances == nil {
			s.instances = map[instanceKey]*instance{}
		}
	}
	if r := requestFor(s.subscriptions, &in.client); r.ID != in.request.ID {
		in.request, in.next = r, now
		s.series -= len(in.series)
		maps.DeleteFunc(in.series, func(_ string, p Point) bool { return !r.covers(p.Name) })
		s.series += len(in.series)
	}
	// Clients without a subscription use at most half of the capacity.
	if n := len(s.instances); n < instancesMax/2 || n < instancesMax && len(in.request.Metrics) > 0 {
		s.instances[key] = in
	}
	in.expires = now.Add(max(lifetimeMin, lifetimeIntervals*in.request.Interval))
	return in
}

func (s *Store) sweep(now clock.Mono) {
	if now < s.nextSweep {
		return
	}
	s.nextSweep = now.Add(sweepInterval)
	for key, in := range s.instances { //det:ok each entry is independent
		if now >= in.expires {
			s.series -= len(in.series)
			delete(s.instances, key)
		}
	}
}

// Subscribe handles GetTelemetrySubscriptions.
func (s *Store) Subscribe(img *metaimage.Image, c *Client, now clock.Mono) (Request, kafka.ErrorCode) {
	in := s.instanceOf(img, c, now)
	if now < in.next && !in.mayResubscribe {
		return Request{}, kafka.ErrThrottlingQuotaExceeded
	}
	in.next, in.mayPush, in.mayResubscribe = now.Add(in.request.Interval), true, false
	return in.request, kafka.ErrNone
}

// Push is a PushTelemetry request.
type Push struct {
	SubscriptionID int32
	Terminating    bool
	// Invalid is the error code if the payload has an unknown compression type or is too large.
	Invalid kafka.ErrorCode
}

// Admit checks a push before its payload is decoded. The caller then passes the points to Record.
func (s *Store) Admit(img *metaimage.Image, c *Client, p Push, now clock.Mono) (code kafka.ErrorCode) {
	if c.Instance.IsZero() || c.Instance == kafka.MetadataTopicUUID {
		s.Rejected++
		return kafka.ErrInvalidRequest
	}
	in := s.instanceOf(img, c, now)
	switch {
	case in.terminated:
		code = kafka.ErrInvalidRequest
	case now < in.next && !in.mayPush && !p.Terminating:
		code = kafka.ErrThrottlingQuotaExceeded
	case p.SubscriptionID != in.request.ID:
		code = kafka.ErrUnknownSubscriptionID
	default:
		code = p.Invalid
		in.next, in.mayPush = now.Add(in.request.Interval), false
	}
	in.mayResubscribe = code == kafka.ErrUnknownSubscriptionID || code == kafka.ErrUnsupportedCompressionType
	if p.Terminating {
		in.terminated, in.expires = true, now.Add(lifetimeMin)
	}
	if code != kafka.ErrNone {
		s.Rejected++
	}
	return code
}

// Record stores the points of an admitted push. They replace the client's previous points, so that
// a metric that the client has removed disappears. Points that no subscription requests are ignored.
func (s *Store) Record(c *Client, points []Point) {
	s.Pushes++
	in := s.instances[instanceKey{c.Instance, c.Principal}]
	if in == nil {
		s.Dropped += uint64(len(points))
		return
	}
	s.series -= len(in.series)
	series := make(map[string]Point, min(len(points), seriesMax-s.series))
	for _, p := range points {
		key := fmt.Sprintf("%q%q", p.Name, p.Attributes)
		switch {
		case !in.request.covers(p.Name) || math.IsNaN(p.Value):
		case s.series+len(series) >= seriesMax:
			s.Dropped++
		case p.Delta:
			p.Value += in.series[key].Value
			fallthrough
		default:
			series[key] = p
		}
	}
	in.series = series
	s.series += len(series)
}

// Metrics is the latest metrics of one client. It must not be modified.
type Metrics struct {
	Client Client
	Points []Point
}

// All returns the metrics of the clients that have pushed some.
func (s *Store) All(now clock.Mono) (all []Metrics) {
	s.sweep(now)
	for _, in := range s.instances { //det:ok sorted below
		if len(in.series) > 0 {
			m := Metrics{Client: in.client}
			for _, key := range slices.Sorted(maps.Keys(in.series)) {
				m.Points = append(m.Points, in.series[key])
			}
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b Metrics) int { return bytes.Compare(a.Client.Instance[:], b.Client.Instance[:]) })
	return all
}
