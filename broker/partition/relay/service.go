package relay

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/partition/relay/receive"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/protocol/zones"
)

const (
	// longestTimeout is how long a follower waits for a bundle, unless the allowed lag is short.
	longestTimeout = 1500 * time.Millisecond
	// lagShare divides the allowed lag to give the timeout. A follower's measured lag can be twice its wait,
	// and it must still have the time to request the records.
	lagShare = 3
	// intervalShare divides the timeout to give the time between two uploads.
	intervalShare = 6
	// blockedMax limits the requests that continue after their timeout. A request to a hung file system cannot be
	// canceled and occupies a thread, and each probe would add one.
	blockedMax = 16
)

// Config configures a Service. All fields except FormerStore, Lifetime, MemoryBytes and Life must be set.
type Config struct {
	NodeID    int32
	ClusterID string
	Rack      string
	Store     object.Store
	Clock     clock.Clock
	Events    event.Sink
	Life      *life.Life
	// FormerStore is the cluster's store if the bundles have their own. It may still have earlier bundles.
	FormerStore object.Store
	// Layout returns a layout that all brokers of the cluster can read.
	Layout func() bundle.Layout
	// Brokers returns the IDs of the registered brokers.
	Brokers func() []int32
	// Incarnation is random for each run of the broker, and makes the names of its bundles unique.
	Incarnation kafka.UUID
	// LagMax is replica.lag.time.max.ms.
	LagMax time.Duration
	// Lifetime is how long the broker keeps its bundles. The default is two minutes.
	Lifetime time.Duration
	// MemoryBytes limits the bundles that wait for their upload. The downloads from all leaders get twice as much,
	// because each leader may fill its own memory. Beyond either limit, records use the network.
	MemoryBytes int64
}

// Service is the store path of a broker that has a rack.
type Service struct {
	cfg     Config
	timeout time.Duration
	ctx     context.Context
	cancel  func()
	wg      sync.WaitGroup

	active atomic.Bool
	// senders numbers the connections of followers.
	senders atomic.Uint64
	// uploadsFail is set if the last upload has failed.
	uploadsFail atomic.Bool
	// failingLoops counts the sweep and the searches whose last attempt has failed.
	failingLoops atomic.Int32
	// blocked counts the requests that have timed out, and have not returned.
	blocked atomic.Int32

	puts, gets, deletes, lists counters
	failures                   atomic.Uint64

	mu      sync.Mutex
	packer  *bundle.Packer
	cadence bundle.Cadence
	uploads map[bundle.ID]*upload // the packer's pending bundles
	paths   []*path               // of the open receivers
	// undeleted has the bundles of this incarnation, oldest first. Only sweep removes elements.
	undeleted []undeleted
}

// New returns an idle Service. The caller must call Close.
func New(cfg Config) *Service {
	cfg.Lifetime = cmp.Or(cfg.Lifetime, defaultLifetime)
	cfg.MemoryBytes = cmp.Or(cfg.MemoryBytes, math.MaxInt64)
	ctx, cancel := context.WithCancel(context.Background())
	forget := cfg.Life.OnEnd(cancel)
	s := &Service{
		cfg: cfg, timeout: min(longestTimeout, cfg.LagMax/lagShare), ctx: ctx,
		packer: bundle.NewPacker(binary.BigEndian.Uint64(cfg.Incarnation[8:])), uploads: map[bundle.ID]*upload{},
	}
	s.packer.Limit(cfg.MemoryBytes)
	s.cadence.Interval = s.timeout / intervalShare
	s.cancel = func() {
		cancel()
		forget()
	}
	return s
}

// Close cancels all requests to the store. It waits for them only briefly, because a hung file system must not
// prevent a clean shutdown. Senders and receivers must no longer be in use.
func (s *Service) Close() {
	s.cancel()
	returned := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(returned)
	}()
	s.cfg.Clock.Sleep(s.timeout, returned)
}

// Activate reports that the broker has a replica of a topic that uses the store.
func (s *Service) Activate() { s.active.Store(true) }

// Active reports whether Activate has been called.
func (s *Service) Active() bool { return s.active.Load() }

// Selected reports whether a topic replicates through the store.
func Selected(img *metaimage.Image, topic string) bool {
	path, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: topic}, zones.PathProperty)
	return zones.IsStore(path.Value)
}

// InOtherRack reports whether a broker has a rack, and not that of this broker.
func (s *Service) InOtherRack(img *metaimage.Image, broker int32) bool {
	b := img.Broker(broker)
	return b != nil && b.Rack != nil && *b.Rack != "" && *b.Rack != s.cfg.Rack
}

type counters struct{ requests, errors, bytes atomic.Uint64 }

var (
	errTimeout = errors.New("the object store did not respond in time")
	errBlocked = errors.New("earlier requests to the object store are still blocked")
)

// call makes one request to a store.
func (s *Service) call(
	store object.Store, n *counters, timeout time.Duration, request func(context.Context) error,
) error {
	n.requests.Add(1)
	if s.blocked.Load() >= blockedMax {
		n.errors.Add(1)
		return fmt.Errorf("%w (%s)", errBlocked, store)
	}
	ctx, cancel := context.WithCancelCause(s.ctx)
	defer cancel(nil)
	returned := make(chan struct{})
	defer close(returned)
	s.wg.Go(func() {
		if s.cfg.Clock.Sleep(timeout, ctx.Done()) {
			s.blocked.Add(1)
			cancel(errTimeout)
			<-returned
			s.blocked.Add(-1)
		}
	})
	err := request(ctx)
	if err == nil {
		return nil
	}
	n.errors.Add(1)
	if errors.Is(context.Cause(ctx), errTimeout) {
		return fmt.Errorf("%w (%s, %v)", errTimeout, store, timeout)
	}
	return err
}

// Stats holds the counters and the state of a Service.
type Stats struct {
	Requests []Requests
	// PendingBytes is the size of the bundles that are being filled or uploaded.
	PendingBytes int
	// Failures counts the fallbacks and the failed probes of this broker's followers.
	Failures uint64
	Outages  []Outage
	// DeletionsFail is set if the last attempt to find or delete expired bundles has failed.
	DeletionsFail bool
}

// Requests counts the requests of one kind to the store.
type Requests struct {
	Operation        string
	Requests, Errors uint64
	Bytes            uint64 // uploaded or downloaded
}

// Outage describes a leader whose records use the network because the store fails.
type Outage struct {
	Leader int32
	Lasted time.Duration
}

// path is the state of a Receiver that other goroutines read. It is guarded by Service.mu.
type path struct {
	leader   int32
	fallback receive.Fallback
}

// Requests returns the number of all requests to the store.
func (s *Service) Requests() uint64 {
	return s.puts.requests.Load() + s.gets.requests.Load() + s.deletes.requests.Load() + s.lists.requests.Load()
}

// Stats returns the current statistics.
func (s *Service) Stats() Stats {
	read := func(operation string, n *counters) Requests {
		return Requests{
			Operation: operation, Requests: n.requests.Load(), Errors: n.errors.Load(), Bytes: n.bytes.Load(),
		}
	}
	stats := Stats{
		Requests: []Requests{read("put", &s.puts), read("get", &s.gets), read("delete", &s.deletes), read("list", &s.lists)},
		Failures: s.failures.Load(), DeletionsFail: s.failingLoops.Load() > 0,
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	stats.PendingBytes = s.packer.Bytes()
	for _, p := range s.paths {
		lasted, failing := p.fallback.Outage(now)
		if failing {
			stats.Outages = append(stats.Outages, Outage{Leader: p.leader, Lasted: lasted})
		}
	}
	return stats
}
