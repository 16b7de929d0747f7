package status

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/cluster/prober"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

// stuckAfter is the time without a loop iteration after which a shard is considered stuck. Even an
// idle shard iterates every 100 ms.
const stuckAfter = 30 * time.Second

// LostDirs records which log directories are offline, since when, and why.
type LostDirs struct {
	mu   sync.Mutex
	list []lostDir
}

type lostDir struct {
	path  string
	since clock.Mono
	err   error
}

// Add records that a log directory is offline.
func (l *LostDirs) Add(path string, since clock.Mono, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, lostDir{path, since, err})
	slices.SortFunc(l.list, func(x, y lostDir) int { return cmp.Compare(x.path, y.path) })
}

// Health is a snapshot of the state that the health checks evaluate.
type Health struct {
	Running error // nil while the node is serving
	// ControllerOnly is set if the node is not a broker. The broker's fields below are then unset.
	ControllerOnly bool
	Now            clock.Mono
	Wall           int64 // ms
	// Shard is the shard with the oldest last iteration, and Round is the time of that iteration.
	Shard int
	Round clock.Mono
	// Contact is the state of the connection to the controllers, and Session is the broker session
	// timeout.
	Contact uplink.Contact
	Session time.Duration
	Stall   time.Duration // moldau.disk.stall.ms
	// Peers and Silent are what the broker NodeID knows about its links to other nodes.
	NodeID int32
	Peers  prober.Status
	Silent []uplink.SilentController

	dirs []dirHealth
	lost []lostDir
}

// dirHealth is the health of a log directory.
type dirHealth struct {
	path string
	err  error         // nil if online
	sync time.Duration // time without a completed write or sync
	full time.Duration // time without free space
}

// ReadDirs adds the state of the log directories.
func (s *Health) ReadDirs(dirs []Dir, lost *LostDirs) {
	for _, d := range dirs {
		h := dirHealth{path: d.Path, err: logdir.ErrOffline}
		if d.Open != nil {
			stats := d.Open.Stats()
			h.err = d.Open.Err()
			h.sync = time.Duration(stats.StalledMs) * time.Millisecond
			h.full = time.Duration(stats.FullMs) * time.Millisecond
		}
		s.dirs = append(s.dirs, h)
	}
	lost.mu.Lock()
	defer lost.mu.Unlock()
	s.lost = slices.Clone(lost.list)
}

// Live returns an error if a shard is stuck.
func (s Health) Live() error {
	if s.Running == nil && !s.ControllerOnly && s.Now.Sub(s.Round) > stuckAfter {
		return fmt.Errorf("shard %d has been stalled since %s", s.Shard, s.since(s.Round))
	}
	return nil
}

// Healthy returns the reason why the node cannot serve clients, or nil.
func (s Health) Healthy() error {
	if s.Running != nil || s.ControllerOnly {
		return s.Running
	}
	if err := s.Live(); err != nil {
		return err
	}
	if s.Contact.Fenced {
		return fmt.Errorf("fenced since %s", s.since(s.Contact.FencedSince))
	}
	if !slices.ContainsFunc(s.dirs, func(d dirHealth) bool { return d.err == nil }) {
		return fmt.Errorf("all %d log directories are offline", len(s.dirs))
	}
	return nil
}

// Problems returns the problems that need attention, each with its start time.
func (s Health) Problems() (problems []string) {
	if s.Running != nil || s.ControllerOnly {
		return nil
	}
	sendOnly := func(since clock.Mono, format string, args ...any) {
		problems = append(problems, fmt.Sprintf(format, args...)+" since "+s.since(since))
	}
	for _, d := range s.lost {
		sendOnly(d.since, "log directory %s is offline (%v)", d.path, d.err)
	}
	for _, d := range s.dirs {
		if d.err == nil && d.sync > s.Stall {
			sendOnly(s.Now.Add(-d.sync), "log directory %s has not finished a write or sync", d.path)
		}
		if d.err == nil && d.full > 0 {
			sendOnly(s.Now.Add(-d.full), "log directory %s is full", d.path)
		}
	}
	switch rejected := s.Contact.Refused; {
	case rejected != nil:
		sendOnly(s.Contact.FencedSince, "not registered (%v)", rejected)
	case s.Now.Sub(s.Contact.Answered) > s.Session:
		sendOnly(s.Contact.Answered, "no controller has responded")
	}
	if s.Contact.Fenced {
		sendOnly(s.Contact.FencedSince, "fenced")
	}
	s.hostProblems(sendOnly)
	if ahead := s.Contact.ClockAheadMs; ahead != 0 {
		sendOnly(s.Contact.ClockSince, "the wall clock differs from the cluster's by %d s, so time-based expiration has been suspended", max(ahead, -ahead)/1000)
	}
	if s.Now.Sub(s.Round) > stuckAfter {
		sendOnly(s.Round, "shard %d has been stalled", s.Shard)
	}
	return problems
}

// since formats a monotonic time as wall-clock time.
func (s Health) since(at clock.Mono) string {
	return time.UnixMilli(s.Wall - s.Now.Sub(at).Milliseconds()).UTC().Format(time.RFC3339)
}
