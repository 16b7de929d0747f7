package validation

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/fair"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// lookupsMax is the maximum number of concurrent lookups of all topics.
const lookupsMax = 64

// Config configures a Service.
type Config struct {
	Clock  clock.Clock
	Events event.Sink
	Life   *life.Life
	// Resolver may be nil, in which case all lookups fail.
	Resolver schemaapi.Resolver
	// Policy returns the current policy of a topic, or nil if it has none or is deleted.
	Policy func(topic kafka.UUID) *schemaapi.Policy
	// HeldBytesMax limits the memory of the batches that wait for lookups or for payload checks.
	HeldBytesMax int64
}

// Service holds a broker's cached schemas and its counts of violations.
type Service struct {
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	lookupSlots chan struct{}
	// slots and bodies are the CPU time and the memory of payload checks. Topics own the shares of all pools.
	slots, bodies *fair.Pool[kafka.UUID]
	// started is the number of lookups that have started. It orders lookups and batches.
	started atomic.Uint64
	// held and copied are the bytes of the waiting batches that may be rejected, and that are only counted.
	held, copied *fair.Pool[kafka.UUID]

	leaving atomic.Bool // see Leave

	mu         sync.RWMutex // also guards the topics and their entries
	topics     map[kafka.UUID]*topic
	refreshing bool
}

// New returns a Service.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, topics: map[kafka.UUID]*topic{},
		lookupSlots: make(chan struct{}, lookupsMax),
		slots:       fair.NewPool[kafka.UUID](slotsMax), bodies: fair.NewPool[kafka.UUID](bodyBytesMax),
		held: fair.NewPool[kafka.UUID](cfg.HeldBytesMax), copied: fair.NewPool[kafka.UUID](cfg.HeldBytesMax),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	cfg.Life.OnEnd(s.cancel)
	return s
}

// Leave stops the reports of failed lookups. A broker's own shutdown can leave the registry's topic without a leader.
func (s *Service) Leave() { s.leaving.Store(true) }

// Cancel ends all lookups and payload checks, for which the connections may be waiting.
func (s *Service) Cancel() { s.cancel() }

// Close cancels all work and waits for its goroutines. Call it after the connections have closed.
func (s *Service) Close() {
	s.cancel()
	s.wg.Wait()
}

// topic returns the state of a topic, which it creates if necessary.
func (s *Service) topic(id kafka.UUID, name string) *topic {
	s.mu.RLock()
	t := s.topics[id]
	s.mu.RUnlock()
	if t != nil {
		return t
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topics[id] == nil {
		s.topics[id] = &topic{
			id: id, name: name, entries: map[schemaapi.Query]*entry{}, retried: map[fingerprint]arrival{}, changed: make(chan struct{}),
		}
	}
	if !s.refreshing {
		s.refreshing = true
		s.wg.Go(s.refresh)
	}
	return s.topics[id]
}
