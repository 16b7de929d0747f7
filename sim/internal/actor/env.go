package actor

import (
	"math/rand/v2"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/causes"
)

// Env is the environment of one actor. All fields except Limited, Earliest, Calm, Clings and Causes are required.
// Actors do not share an Env.
type Env struct {
	Network   transport.Network // the network as seen from the client's host
	Clock     clock.Clock       // the client's clock, which has no faults
	Rand      *rand.Rand        // used only by this actor
	Recorder  *Recorder
	Bootstrap []string // addresses, host:port
	Name      string   // the client's name in operations; unique within a run
	// Limited, if not nil, reports whether a quota or the object store may keep the record at an offset
	// out of a client's fetch.
	Limited func(client string, topic *Topic, partition int32, offset int64) bool
	// Earliest, if not nil, returns the least true time in which a timeout can expire on a node.
	Earliest func(timeout time.Duration) time.Duration
	// Calm is closed to end an actor's disruptive behavior. Members then stay in their groups,
	// admin clients delete no topics or records, and producers keep producing. It is closed from the
	// time when all faults are healed. A nil channel is never closed.
	Calm <-chan struct{}
	// Stop is closed to prevent new operations. Run returns when the operations in progress have
	// completed or timed out.
	Stop <-chan struct{}
	// Clings, if not nil, draws when the actor keeps using a former leader or coordinator.
	Clings *rand.Rand
	// Causes, if not nil, receives every request with its response or its failure.
	Causes *causes.Log
}

// Actor is one client of a run.
type Actor interface {
	// Run runs until env.Stop is closed and releases all its resources.
	Run(env *Env)
}

// Stopping reports whether Stop is closed.
func (e *Env) Stopping() bool { return Closed(e.Stop) }

// IsCalm reports whether Calm is closed.
func (e *Env) IsCalm() bool { return e.Calm != nil && Closed(e.Calm) }

// restOneIn is the inverse probability that an actor with idle periods is idle before a step.
const restOneIn = 4

// Rest occasionally makes the actor idle before its next step. It does nothing if mean is zero.
func (e *Env) Rest(mean time.Duration) {
	if mean > 0 && !e.IsCalm() && e.Rand.IntN(restOneIn) == 0 {
		e.SleepIdle(mean)
	}
}

// About draws a duration between half of mean and one and a half times mean.
func (e *Env) About(mean time.Duration) time.Duration {
	return mean/2 + time.Duration(e.Rand.Int64N(int64(mean)+1))
}

// Chance draws whether a disruptive event with a probability of perMille occurs. None occurs after Calm.
func (e *Env) Chance(perMille int) bool { return !e.IsCalm() && e.Rand.IntN(PerMille) < perMille }

// SleepIdle sleeps for about mean, or until Calm or Stop is closed.
func (e *Env) SleepIdle(mean time.Duration) {
	timer := e.Clock.NewTimer(e.About(mean))
	defer timer.Stop()
	select {
	case <-timer.C():
	case <-e.Calm:
	case <-e.Stop:
	}
}

func Closed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// Trace writes a line to the actor's lane of the trace.
func (e *Env) Trace(what string) { e.Recorder.Trace(e.Name, what) }

const (
	// RetryLater is the pause before a request is sent again.
	RetryLater = 40 * time.Millisecond
	// PerMille is the denominator of the actors' probabilities.
	PerMille = 1000
)

func Pick[T any](draw *rand.Rand, list ...T) T { return list[draw.IntN(len(list))] }
