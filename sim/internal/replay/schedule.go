// Package replay records when a run injects its faults, and repeats a subset of them.
//
// A track is a loop that has its own random stream: one fault of the swarm, or a scenario's script.
// A round is one iteration of that loop. The start time of a round and the position of the stream
// determine what the round does, so a round can be repeated without the rounds before it.
//
// Recording must not change a run. This package therefore takes no lock, creates no map and reads
// no clock of its own, because each of those affects a guest's schedule, random numbers or time.
package replay

import (
	"cmp"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Script is the name of the track of a scenario's script. The names of the tracks that a script
// spawns start with Script and a slash.
const Script = "script"

// Round is one injection of a fault, or one iteration of a script.
type Round struct {
	Track string `json:"track"`
	// At and End are relative to the start of the clients.
	At  time.Duration `json:"at"`
	End time.Duration `json:"end"`
	// Draws is the number of values that the track had drawn from its stream before the round.
	Draws uint64 `json:"draws"`
	// Node is the host that was drawn for a fault. It is empty for a script.
	Node string `json:"node,omitzero"`
}

// Scripted reports whether the round belongs to a script.
func (r Round) Scripted() bool { return r.Track == Script || strings.HasPrefix(r.Track, Script+"/") }

// Record describes the parts of a run that a Reduction can remove.
type Record struct {
	// Began is the start of the clients, relative to the start of the history.
	Began   time.Duration `json:"began"`
	Rounds  []Round       `json:"rounds"`
	Clients []string      `json:"clients"`
	Nodes   int           `json:"nodes"`
	// LeftDead lists the nodes that stayed down after the heal.
	LeftDead []string `json:"leftDead"`
	// States holds the rare states and the kinds of events that a completed run has reached. A Branch can
	// start at one of them.
	States map[string]Span `json:"states,omitzero"`
}

// Span holds the first and the last time at which a run reached a state, relative to the start of the clients.
type Span struct {
	First time.Duration `json:"first"`
	Last  time.Duration `json:"last"`
}

// Schedule holds the tracks of a run.
type Schedule struct {
	// Now returns the time since the start of the clients.
	Now func() time.Duration
	// Sleep waits for d. It returns false if faults are stopped first.
	Sleep func(d time.Duration) bool
	// Reduction selects the rounds.
	Reduction Reduction
	// Journal, if not nil, receives a line whenever a round changes. See Record.Apply.
	Journal io.Writer
	// Suspended keeps rounds from starting.
	Suspended atomic.Bool

	newest  atomic.Pointer[Track]
	playing atomic.Int32
}

// The bounds of the pause of a track that finds the schedule suspended.
const suspendedWaitMin, suspendedWaitMax = 100 * time.Millisecond, 3 * time.Second

// Idle reports whether no round is in progress.
func (s *Schedule) Idle() bool { return s.playing.Load() == 0 }

// Track starts a track. The function open returns the track's stream, positioned at its start.
func (s *Schedule) Track(name string, open func() *rand.Rand) *Track {
	t := &Track{schedule: s, name: name, source: source{open: open, stream: open()}}
	t.Rand = rand.New(&t.source)
	if !s.Reduction.Fixed {
		t.branches = s.Reduction.Branches
	}
	for _, r := range s.Reduction.Rounds {
		if r.Track == name {
			t.pending = append(t.pending, r)
		}
	}
	for {
		if t.older = s.newest.Load(); s.newest.CompareAndSwap(t.older, t) {
			return t
		}
	}
}

// Rounds returns the rounds of all tracks in the order of their start. The tracks must have ended.
func (s *Schedule) Rounds() (rounds []Round) {
	for t := s.newest.Load(); t != nil; t = t.older {
		rounds = append(rounds, t.played...)
	}
	sortRounds(rounds)
	return rounds
}

func sortRounds(rounds []Round) {
	slices.SortStableFunc(rounds, func(a, b Round) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Track, b.Track)) })
}

// Track is a sequence of rounds. Only one goroutine may use it.
type Track struct {
	// Rand is the track's random stream.
	Rand *rand.Rand

	schedule *Schedule
	name     string
	source   source
	pending  []Round  // the rounds of a fixed schedule that have not started
	branches []Branch // those that the track has not taken yet
	played   []Round
	playing  bool
	older    *Track
}

// Next ends the current round and waits for the start of the next round. It returns false if faults
// are stopped first. A fixed schedule ignores wait and uses the recorded start.
func (t *Track) Next(wait time.Duration) bool {
	s := t.schedule
	now := s.Now()
	t.endAt(now)
	if s.Reduction.Fixed {
		if len(t.pending) == 0 {
			for s.Sleep(time.Hour) {
			}
			return false
		}
		wait = max(t.pending[0].At-now, 0)
		t.source.seek(t.pending[0].Draws)
		t.pending = t.pending[1:]
	}
	if !s.Sleep(wait) {
		return false
	}
	for s.Suspended.Load() { // each track repeats its own wait, so that the faults do not all resume together
		if !s.Sleep(max(min(wait, suspendedWaitMax), suspendedWaitMin)) {
			return false
		}
	}
	s.playing.Add(1)
	at := max(s.Now(), now+wait) // Now may lag behind the clock
	t.branch(at)
	t.played, t.playing = append(t.played, Round{Track: t.name, At: at, End: at, Draws: t.source.draws}), true
	t.journal()
	return true
}

// End ends the current round of a track that has no further rounds.
func (t *Track) End() { t.endAt(t.schedule.Now()) }

func (t *Track) endAt(now time.Duration) {
	if t.playing {
		current := &t.played[len(t.played)-1]
		current.End, t.playing = max(current.At, now), false
		t.schedule.playing.Add(-1)
		t.journal()
	}
}

// Hits records the node that the current round affects.
func (t *Track) Hits(host string) {
	t.played[len(t.played)-1].Node = host
	t.journal()
}

// source is a rand.Source that knows its position in a stream.
type source struct {
	open   func() *rand.Rand
	stream *rand.Rand
	draws  uint64
}

// Uint64 implements rand.Source.
func (s *source) Uint64() uint64 {
	s.draws++
	return s.stream.Uint64()
}

// seek positions the stream after the given number of values.
func (s *source) seek(draws uint64) {
	if draws < s.draws {
		s.stream, s.draws = s.open(), 0
	}
	for s.draws < draws {
		s.Uint64()
	}
}
