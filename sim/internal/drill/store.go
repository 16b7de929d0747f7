package drill

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/sim/internal/world"
)

// Store is the bucket of the cluster that is backed up, with its faults.
type Store struct {
	Bucket simstore.Bucket
	// TrueMs returns the true time. It may be nil if the nodes' clocks are correct.
	TrueMs func() int64

	watched *simstore.Bucket // replaces Bucket, unless it is nil

	mu     sync.Mutex
	rand   *rand.Rand
	faulty bool
	down   map[string]bool // by host
	// stored holds the time in ms at which each restore point was first written.
	stored map[string]int64
	// started holds the true time at which each backup started, by the time of its restore point.
	started map[int64]int64
	// oldest is the sequence number of the oldest restore point that stays, or 0 if it is unknown.
	oldest int64
	// streak counts the whole restore points that were written since the last partial one, and since
	// the last call of ResetStreak. Reading it is not a scheduling point.
	streak atomic.Int64
}

// NewStore returns an empty store without faults.
func NewStore(draw *rand.Rand) *Store {
	return &Store{rand: draw, down: map[string]bool{}, stored: map[string]int64{}, started: map[int64]int64{}}
}

// SetFaulty starts or ends the random faults of single requests.
func (s *Store) SetFaulty(faulty bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faulty = faulty
}

// SetDown starts or ends an outage for one host.
func (s *Store) SetDown(host string, down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down[host] = down
}

// Client returns the connection of one process, which has the given clock.
func (s *Store) Client(host string, clk clock.Clock) object.Store {
	return s.client(&s.Bucket, host, clk)
}

func (s *Store) client(bucket *simstore.Bucket, host string, clk clock.Clock) object.Store {
	return &simstore.Client{Bucket: bucket, Clock: clk, Faults: func(op simstore.Op, name string) simstore.Fault {
		return s.fault(host, op, name, clk.Wall()) // the clock stops a process that has crashed
	}}
}

func (s *Store) fault(host string, op simstore.Op, name string, nowMs int64) simstore.Fault {
	if op == simstore.Put {
		s.writing(name, nowMs)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f := simstore.Fault{Delay: time.Duration(1+s.rand.IntN(20)) * time.Millisecond}
	switch n := s.rand.IntN(200); {
	case s.down[host]:
		f.Err = simstore.ErrUnavailable
	case !s.faulty:
	case n < 10:
		f.Err, f.Lands, f.LandsAfterCalls = simstore.ErrUnavailable, n < 5, s.rand.IntN(50)
	case n < 14:
		f.Delay *= 50
	case n < 24:
		f.Flip, f.Short = n < 20, n >= 20
	case n < 60:
		f.Stale = host != drillHost // a restore may choose an older point if the listing is stale
	}
	return f
}

// Emit receives the events of the cluster's nodes. It needs TrueMs.
func (s *Store) Emit(e event.Event) {
	switch e.Kind() {
	case "backup-started":
		timeMs := e.Attrs()[0].Value.Int64()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.started[timeMs] = cmp.Or(s.started[timeMs], s.TrueMs())
	case "backup-expiring":
		s.mu.Lock()
		defer s.mu.Unlock()
		s.oldest = max(s.oldest, e.Attrs()[0].Value.Int64())
	}
}

// keeps reports whether the cluster has announced neither the expiry of a restore point nor its damage.
func (s *Store) keeps(p backupapi.Point) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.oldest > 0 && p.Sequence >= s.oldest && !p.Damaged
}

// span returns the true times at which the backup of a restore point started and was stored.
func (s *Store) span(cluster string, p backupapi.Point) (startedMs, storedMs int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.started[p.TimeMs], p.TimeMs), s.stored[p.Name(cluster)]
}

func (s *Store) writing(name string, nowMs int64) {
	if s.TrueMs != nil {
		nowMs = s.TrueMs()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if strings.Contains(name, "/points/") && s.stored[name] == 0 {
		s.stored[name] = nowMs
		if strings.HasSuffix(name, ".whole") {
			s.streak.Add(1)
		} else if strings.HasSuffix(name, ".partial") {
			s.streak.Store(0)
		}
	}
}

// ResetStreak makes EndsWhole ignore the restore points that were written so far.
func (s *Store) ResetStreak() { s.streak.Store(0) }

// EndsWhole reports whether a restore point was written since ResetStreak, and the latest one is whole.
func (s *Store) EndsWhole() bool { return s.streak.Load() > 0 }

// Points returns the bucket that has the restore points.
func (s *Store) Points() *simstore.Bucket { return cmp.Or(s.watched, &s.Bucket) }

// Watch makes the drills restore from another store, which the cluster uses instead of Client.
func (s *Store) Watch(other *world.Store) { s.watched, other.Writing = &other.Bucket, s.writing }
