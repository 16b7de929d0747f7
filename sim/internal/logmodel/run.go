package logmodel

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/sim/internal/records"
)

const (
	episodeSteps = 120
	// reportedLines is the number of lines from the end of an episode that an error includes.
	reportedLines = 30
)

// Config configures Run.
type Config struct {
	Seed     uint64
	Episodes int
	Clock    clock.Clock
	// Stop ends the run after the current episode.
	Stop <-chan struct{}
}

// shared is the state that all episodes of a run share.
type shared struct {
	rand   *rand.Rand
	clock  fastClock
	hits   map[site]int
	writer records.Writer
	reader records.Reader
	codecs *batch.Codecs
	serial int64 // the latest ID of a log or a producer
	lines  []string
}

// episode is the history of one node's disk.
type episode struct {
	*shared
	*process
	settings settings
	logs     []*log
}

// violation is the panic that ends a run. interruption is the panic that ends a step after a fault.
type (
	violation    string
	interruption struct{ err error }
)

// step is a kind of step, and its share of all steps.
type step struct {
	weight int
	run    func(*episode, *log)
}

func steps() []step {
	return []step{
		{30, (*episode).appendBurst}, {14, (*episode).commit}, {6, (*episode).truncate}, {1, (*episode).restartLog},
		{3, (*episode).deleteRecords}, {4, (*episode).applyRetention}, {1, (*episode).expireProducers}, {7, (*episode).clean},
		{2, (*episode).corrupt}, {2, (*episode).truncateCorrupt}, {1, (*episode).rewrite}, {3, (*episode).move}, {1, (*episode).recreate},
		{3, (*episode).idle}, {3, (*episode).pause}, {4, (*episode).reboot}, {4, (*episode).damageCopy},
		{4, (*episode).readSlowly}, {2, (*episode).ageTails}, {1, (*episode).closeTails}, {2, (*episode).freeze},
	}
}

// Run runs episodes and returns the first violation, with the steps that led to it.
func Run(cfg Config) (err error) {
	s := &shared{
		rand: rand.New(rand.NewPCG(cfg.Seed, 0)), clock: fastClock{cfg.Clock, cfg.Clock.Mono(), cfg.Clock.Wall(), new(atomic.Int64)},
		hits: map[site]int{}, codecs: batch.NewCodecs(batch.Limits{}),
	}
	defer func() {
		switch r := recover().(type) {
		case nil:
		case violation:
			err = errors.New(string(r) + "\nafter these steps:\n" + strings.Join(s.lines[max(0, len(s.lines)-reportedLines):], "\n"))
		default:
			panic(r)
		}
	}()
	for range cfg.Episodes {
		select {
		case <-cfg.Stop:
			return nil
		default:
			s.runEpisode()
		}
	}
	return nil
}

func (s *shared) runEpisode() {
	e := &episode{shared: s, settings: drawSettings(s.rand)}
	s.lines = s.lines[:0]
	defer e.abandon()
	image := memfs.New()
	for _, path := range e.settings.paths {
		e.require(image.MkdirAll(path) == nil && image.SyncDir("/") == nil, "cannot create %s", path)
	}
	e.recoverFrom(image, crash{})
	var deck []step
	for _, x := range steps() {
		for range x.weight * oneOf(s.rand, 0, 1, 1, 1, 1, 2) {
			deck = append(deck, x)
		}
	}
	deck = append(deck, steps()[0], steps()[0], steps()[1])
	for range episodeSteps {
		e.perform(func() {
			e.createLogs()
			l := oneOf(s.rand, e.logs...)
			oneOf(s.rand, deck...).run(e, l)
			if l.part != nil && s.rand.IntN(3) == 0 {
				e.verify(l)
			}
		})
	}
}

// perform runs a step under a random fault, and restarts the process if the fault requires it.
func (e *episode) perform(step func()) {
	e.disk.arm(e.drawFault())
	if x, interrupted := e.attempt(step); interrupted {
		e.recoverFrom(e.end(x))
	}
}

func (e *episode) drawFault() fault {
	if e.rand.IntN(e.settings.faultEvery) > 0 {
		return noFault
	}
	return oneOf(e.rand, kill, powerLoss, powerLoss, ioError, ioError, ioError, diskFull, noFiles)
}

// attempt runs f and reports whether a fault has interrupted the process.
func (e *episode) attempt(f func()) (x interruption, interrupted bool) {
	defer func() {
		if r := recover(); r != nil {
			if x, interrupted = r.(interruption); !interrupted {
				panic(r)
			}
		}
	}()
	f()
	e.checkAlive()
	if injected, _ := e.disk.state(); injected.fault == ioError {
		return x, true
	}
	return x, false
}

// require ends the run unless a condition holds.
func (s *shared) require(holds bool, format string, args ...any) {
	if !holds {
		panic(violation(fmt.Sprintf(format, args...)))
	}
}

// must ends the step if a call has failed. A fault must explain the error.
func (e *episode) must(err error) {
	if err != nil {
		panic(interruption{err})
	}
}

// note adds a line to the steps that a violation reports.
func (s *shared) note(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// between returns a random number from least to most.
func (s *shared) between(least, most int64) int64 { return least + s.rand.Int64N(most-least+1) }
