package relay

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/partition/relay/receive"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/inbox"
)

// Receiver is the store path on a follower's connection to one leader. It has its own goroutine, so that a
// download delays neither the connection nor another partition.
type Receiver[T any] struct {
	s       *Service
	path    *path
	machine *receive.Machine[T]
	deliver func([]receive.Delivery[T])
	// in is limited by the leader's window, because held records are not reported.
	in *inbox.Inbox[func(now clock.Mono)]
	// reported is set from a fallback's event until the store works again.
	reported bool

	mu   sync.Mutex
	held map[kafka.TopicPartition]int // the responses whose delivery has not returned
}

// NewReceiver returns a Receiver, on which the caller must call Run. deliver applies responses in order.
func NewReceiver[T any](s *Service, leader int32, deliver func([]receive.Delivery[T])) *Receiver[T] {
	m := receive.New[T](s.timeout)
	return &Receiver[T]{
		s: s, path: &path{leader: leader, fallback: m.Fallback()}, machine: m, deliver: deliver,
		in: inbox.New[func(clock.Mono)](1), held: map[kafka.TopicPartition]int{},
	}
}

// Grant returns the grant for the next Fetch request.
func (r *Receiver[T]) Grant() bundle.Grant {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.path.fallback.Grant()
}

// Holds reports whether a partition's next response must pass through the Receiver to stay in order.
func (r *Receiver[T]) Holds(id kafka.TopicPartition) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.held[id] > 0
}

// Receive takes the parts of one Fetch response that concern the store. probe may be nil. It does not block.
func (r *Receiver[T]) Receive(responses []receive.Response[T], probe *bundle.Reference, uploads []bundle.Upload) {
	r.mu.Lock()
	for i := range responses {
		r.held[responses[i].Partition]++
	}
	r.mu.Unlock()
	r.in.Offer(func(now clock.Mono) {
		for _, response := range responses {
			r.machine.Receive(now, response)
		}
		if probe != nil {
			r.machine.Probe(now, probe)
		}
		for _, u := range uploads {
			r.machine.Uploaded(now, u)
		}
	})
}

// Close makes Run return. The held responses are lost with their connection.
func (r *Receiver[T]) Close() { r.in.Close() }

// Run runs the state machine until Close.
func (r *Receiver[T]) Run() {
	r.s.addPath(r.path)
	defer r.s.removePath(r.path)
	timer := r.s.cfg.Clock.NewTimer(r.s.timeout)
	defer timer.Stop()
	for {
		events, open := r.in.Take(nil)
		if !open {
			return
		}
		now := r.s.cfg.Clock.Mono()
		r.machine.Limit(r.s.receiverBytes())
		for _, apply := range events {
			apply(now)
		}
		ready := r.machine.Step(now)
		r.execute(&ready)
		if len(events) > 0 {
			continue // more events may have arrived
		}
		timer.Reset(ready.Wait)
		select {
		case <-r.in.Wake():
		case <-timer.C():
		case <-r.s.ctx.Done():
			return
		}
	}
}

// receiverBytes returns the memory for each running Receiver; see Config.MemoryBytes.
func (s *Service) receiverBytes() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return 2 * min(s.cfg.MemoryBytes/int64(len(s.paths)), math.MaxInt64/2)
}

func (r *Receiver[T]) execute(ready *receive.Ready[T]) {
	r.publish(ready.Failure) // the requests for lost records must have the new grant
	for _, u := range ready.Downloads {
		r.s.wg.Go(func() { r.download(u) })
	}
	if len(ready.Deliveries) == 0 {
		return
	}
	r.deliver(ready.Deliveries)
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range ready.Deliveries {
		id := ready.Deliveries[i].Partition
		r.held[id]--
		if r.held[id] == 0 {
			delete(r.held, id)
		}
	}
}

// publish makes the current path visible, and reports its changes.
func (r *Receiver[T]) publish(failure error) {
	fallback := r.machine.Fallback()
	if fallback == r.path.fallback && failure == nil {
		return
	}
	r.s.mu.Lock()
	r.path.fallback = fallback
	r.s.mu.Unlock()
	if failure != nil {
		r.s.failures.Add(1)
	}
	switch {
	case failure != nil && !r.reported:
		r.reported = true
		r.s.cfg.Events.Emit(FellBack{Leader: r.path.leader, Err: failure})
	case fallback.Grant().Mode == bundle.ModeStore:
		r.reported = false
		r.s.cfg.Events.Emit(UsingStore{Leader: r.path.leader})
	}
}

// download requests all ranges of a bundle concurrently.
func (r *Receiver[T]) download(u bundle.Upload) {
	s := r.s
	name := u.Bundle.Name(s.cfg.ClusterID, r.path.leader)
	data := make([][]byte, len(u.Ranges))
	errs := make([]error, len(u.Ranges))
	var wg sync.WaitGroup
	for i, part := range u.Ranges {
		wg.Go(func() {
			errs[i] = s.call(s.cfg.Store, &s.gets, s.timeout, func(ctx context.Context) (err error) {
				data[i], err = s.cfg.Store.Get(ctx, name, int64(part.Offset), int64(part.Length))
				return err
			})
			s.gets.bytes.Add(uint64(len(data[i])))
		})
	}
	wg.Wait()
	r.in.Offer(func(now clock.Mono) { r.machine.Downloaded(now, u.Bundle, data, cmp.Or(errs...)) })
}

func (s *Service) addPath(p *path) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paths = append(s.paths, p)
}

func (s *Service) removePath(p *path) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paths = slices.DeleteFunc(s.paths, func(other *path) bool { return other == p })
}
