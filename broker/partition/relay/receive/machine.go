package receive

import (
	"errors"
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

const (
	// budgetBytes limits the downloads from one leader that are running or are still needed, together with
	// the records that wait behind them.
	budgetBytes = 256 << 20
	// never is the wait of a Machine that only an event can change.
	never = time.Hour
)

// The causes of a fallback, besides the error of a download.
var (
	ErrUpload  = errors.New("the leader could not upload a bundle")
	ErrCorrupt = errors.New("a bundle is corrupt")
	ErrLate    = errors.New("a bundle did not arrive in time")
	ErrBudget  = errors.New("the memory for downloads is full")
)

// Response is a leader's response for one partition. Value belongs to the caller.
type Response[T any] struct {
	Partition kafka.TopicPartition
	Reference *bundle.Reference // nil if the response needs no bundle
	Bytes     int64             // of the records that Value holds
	Value     T
}

// Delivery is a response that the caller must now apply.
type Delivery[T any] struct {
	Response[T]
	// Records holds the verified pieces of the reference. It is nil if the reference is lost, and the
	// stream must then end.
	Records [][]byte
}

// Ready holds the effects of a step.
type Ready[T any] struct {
	Deliveries []Delivery[T] // in the order of each partition's responses
	Downloads  []bundle.Upload
	Failure    error         // the cause, if the mode has become ModeNetwork
	Wait       time.Duration // until the next step
}

// Machine is the state of the store path on one connection to a leader.
type Machine[T any] struct {
	fallback Fallback
	queues   map[kafka.TopicPartition][]Response[T]
	order    []kafka.TopicPartition // the keys of queues
	probe    *bundle.Reference
	bundles  []*needed
	queued   int64 // the sum of Response.Bytes in queues
	limit    int64 // of bytes, besides budgetBytes
	// releasable is set if the front of a queue may no longer wait.
	releasable bool
	ready      Ready[T]
}

// needed is a bundle that held references name.
type needed struct {
	id       bundle.ID
	deadline clock.Mono
	pieces   int           // of those references
	upload   bundle.Upload // without ranges until the download starts
	data     [][]byte      // of each range; nil until the download ends
}

// New returns a Machine that waits at most timeout for a bundle.
func New[T any](timeout time.Duration) *Machine[T] {
	return &Machine[T]{
		fallback: newFallback(timeout), queues: map[kafka.TopicPartition][]Response[T]{}, limit: math.MaxInt64,
	}
}

// Limit sets the memory for later downloads and responses. It cannot exceed the default.
func (m *Machine[T]) Limit(bytes int64) { m.limit = bytes }

// Fallback returns a copy of the state that selects the path.
func (m *Machine[T]) Fallback() Fallback { return m.fallback }

// Receive queues a response behind the earlier ones of its partition. Outside ModeStore, its reference is lost.
func (m *Machine[T]) Receive(now clock.Mono, r Response[T]) {
	if m.fallback.grant.Mode != bundle.ModeStore { // nothing is queued
		m.ready.Deliveries = append(m.ready.Deliveries, Delivery[T]{Response: r})
		return
	}
	m.need(now, r.Reference)
	queue, waiting := m.queues[r.Partition]
	if !waiting {
		m.order = append(m.order, r.Partition)
		m.releasable = m.releasable || m.arrived(r.Reference)
	}
	m.queues[r.Partition] = append(queue, r)
	m.queued += r.Bytes
	if r.Bytes > 0 && !m.fits(0) {
		m.fail(now, ErrBudget)
	}
}

// Probe starts to wait for a probe.
func (m *Machine[T]) Probe(now clock.Mono, ref *bundle.Reference) {
	if m.fallback.grant.Mode == bundle.ModeProbe && m.probe == nil {
		m.probe = ref
		m.need(now, ref)
	}
}

// Uploaded starts the download of a bundle, if it is needed.
func (m *Machine[T]) Uploaded(now clock.Mono, u bundle.Upload) {
	b := m.find(u.Bundle)
	switch {
	case b == nil || b.upload.Bytes() > 0:
	case u.Bytes() == 0:
		m.fail(now, ErrUpload)
	case !m.fits(u.Bytes()):
		m.fail(now, ErrBudget)
	default:
		b.upload = u
		m.ready.Downloads = append(m.ready.Downloads, u)
	}
}

// Downloaded reports the end of the downloads of all ranges. The Machine keeps data.
func (m *Machine[T]) Downloaded(now clock.Mono, id bundle.ID, data [][]byte, err error) {
	b := m.find(id)
	switch {
	case b == nil || b.upload.Bytes() == 0: // it was started before a failure
	case err != nil:
		m.fail(now, err)
	case !b.upload.Matches(data):
		m.fail(now, ErrCorrupt)
	default:
		b.data = data
		m.releasable = true
	}
}

// Step releases the responses that no longer wait, checks the deadlines, and returns all effects since the
// previous step.
func (m *Machine[T]) Step(now clock.Mono) Ready[T] {
	if m.releasable {
		m.releasable = false
		err := m.release(now)
		if err != nil {
			m.fail(now, err)
		}
	}
	wait := m.untilDeadline(now)
	if wait <= 0 {
		m.fail(now, ErrLate)
		wait = never
	}
	ready := m.ready
	ready.Wait = min(wait, m.fallback.tick(now))
	m.ready = Ready[T]{}
	return ready
}

func (m *Machine[T]) release(now clock.Mono) error {
	if m.probe != nil && m.arrived(m.probe) {
		_, err := m.take(m.probe)
		if err != nil {
			return err
		}
		mark.Hit("receive.probe-verified")
		m.probe = nil
		m.fallback.succeed(now)
	}
	for _, partition := range m.order {
		err := m.releaseQueue(partition)
		if err != nil {
			return err
		}
	}
	m.order = slices.DeleteFunc(m.order, func(partition kafka.TopicPartition) bool { return m.queues[partition] == nil })
	m.bundles = slices.DeleteFunc(m.bundles, func(b *needed) bool { return b.pieces == 0 })
	return nil
}

// releaseQueue delivers a partition's responses up to the first whose bundles have not arrived.
func (m *Machine[T]) releaseQueue(partition kafka.TopicPartition) error {
	queue := m.queues[partition]
	for len(queue) > 0 && m.arrived(queue[0].Reference) {
		records, err := m.take(queue[0].Reference)
		if err != nil {
			m.queues[partition] = queue
			return err
		}
		m.ready.Deliveries = append(m.ready.Deliveries, Delivery[T]{Response: queue[0], Records: records})
		m.queued -= queue[0].Bytes
		queue[0] = Response[T]{}
		queue = queue[1:]
	}
	if len(queue) == 0 {
		delete(m.queues, partition)
	} else {
		m.queues[partition] = queue
	}
	return nil
}

// take returns the verified records of a reference whose bundles have arrived.
func (m *Machine[T]) take(ref *bundle.Reference) (records [][]byte, err error) {
	if ref == nil {
		return nil, nil
	}
	for _, p := range ref.Pieces {
		b := m.find(p.Bundle)
		var found bool
		records, found = b.upload.Extract(records, p, b.data)
		if !found {
			return nil, ErrCorrupt
		}
		b.pieces--
	}
	// The checksum of a batch covers neither its offset nor its leader epoch.
	if bundle.Checksum(records...) != ref.Checksum {
		return nil, ErrCorrupt
	}
	return records, nil
}

// fail releases all responses without their records, and starts the backoff.
func (m *Machine[T]) fail(now clock.Mono, cause error) {
	mark.Hit("receive.fell-back")
	for _, partition := range m.order {
		for _, r := range m.queues[partition] {
			m.ready.Deliveries = append(m.ready.Deliveries, Delivery[T]{Response: r})
		}
	}
	clear(m.queues)
	m.queued = 0
	m.order = nil
	m.probe = nil
	m.bundles = nil
	m.ready.Downloads = nil
	m.ready.Failure = cause
	m.fallback.fail(now)
}

func (m *Machine[T]) need(now clock.Mono, ref *bundle.Reference) {
	if ref == nil {
		return
	}
	for _, p := range ref.Pieces {
		b := m.find(p.Bundle)
		if b == nil {
			b = &needed{id: p.Bundle, deadline: now.Add(m.fallback.timeout)}
			m.bundles = append(m.bundles, b)
		}
		b.pieces++
	}
}

func (m *Machine[T]) arrived(ref *bundle.Reference) bool {
	return ref == nil || !slices.ContainsFunc(ref.Pieces, func(p bundle.Piece) bool { return m.find(p.Bundle).data == nil })
}

func (m *Machine[T]) find(id bundle.ID) *needed {
	for _, b := range m.bundles {
		if b.id == id {
			return b
		}
	}
	return nil
}

// fits reports whether the memory suffices for more bytes.
func (m *Machine[T]) fits(more int64) bool {
	return m.bytes()+more <= min(m.limit, bound.Of[int64]("receive.budget-bytes", budgetBytes, 4096, 262144))
}

func (m *Machine[T]) bytes() (total int64) {
	total = m.queued
	for _, b := range m.bundles {
		total += b.upload.Bytes()
	}
	return total
}

// untilDeadline returns the time until the first missing bundle is late.
func (m *Machine[T]) untilDeadline(now clock.Mono) time.Duration {
	wait := never
	for _, b := range m.bundles {
		if b.data == nil {
			wait = min(wait, b.deadline.Sub(now))
		}
	}
	return wait
}
