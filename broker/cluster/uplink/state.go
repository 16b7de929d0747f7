package uplink

import (
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
)

// state is the session's state, which other goroutines can read and wait on.
type state struct {
	mu               sync.Mutex
	changed          chan struct{} // closed and replaced on each change
	hurried          chan struct{} // closed and replaced to trigger heartbeats
	wanted           bool          // Register has been called
	epoch            int64         // broker epoch, or -1 if not registered
	known            bool          // the broker is or has been registered
	registrationSent bool          // a registration was sent, and its outcome is unknown
	fenced           bool
	fencedAt         clock.Mono // when fenced last changed
	lastResponse     clock.Mono // when a controller last responded
	ready            bool       // the broker wants to be unfenced
	leaving          bool       // a controlled shutdown was requested
	released         bool       // the controller has allowed the shutdown
	rejected         error      // why the last registration was rejected, or nil
	retried          string     // the last retried request and the reason
	failed           error

	silent      map[string]SilentController // by the key of the heartbeat target
	failedDials []failedDials
}

func (s *state) init() {
	s.changed, s.hurried = make(chan struct{}), make(chan struct{})
	s.epoch, s.fenced = -1, true
	s.silent = map[string]SilentController{}
}

// update changes the state and wakes the waiting goroutines.
func (s *state) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	close(s.changed)
	s.changed = make(chan struct{})
}

// noteRetry records a retried request and the reason.
func (s *state) noteRetry(request string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.retried = request + ": " + err.Error()
}

// Trouble returns the last controller request that was retried and the reason, or "".
func (u *Uplink) Trouble() string {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	return u.state.retried
}

// hurry triggers immediate heartbeats.
func (s *state) hurry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.hurried)
	s.hurried = make(chan struct{})
}

// hurries returns a channel that the next hurry closes.
func (s *state) hurries() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hurried
}

// leavingPace is the longest heartbeat interval during a controlled shutdown. The permission to
// stop arrives in a heartbeat response.
const leavingPace = 100 * time.Millisecond

// pace returns the longest heartbeat interval that the state allows.
func (s *state) pace() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return leavingPace
	}
	return math.MaxInt64
}

// unregistered reports whether the broker needs to register.
func (s *state) unregistered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.wanted && s.epoch < 0
}

// Register registers the broker and starts its heartbeats. The broker registers again whenever its
// registration becomes invalid.
func (u *Uplink) Register() {
	u.state.update(func() { u.state.wanted = true })
	u.state.hurry()
}

// BrokerEpoch returns the epoch of the current registration, or -1 if there is none.
func (u *Uplink) BrokerEpoch() int64 {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	return u.state.epoch
}

// MayBeRegistered reports whether this incarnation is or may have been registered. That is the case
// if a registration was accepted, or was sent with an unknown outcome.
func (u *Uplink) MayBeRegistered() bool {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	return u.state.known || u.state.registrationSent
}

// Fenced reports whether the broker is fenced, according to the last heartbeat response.
func (u *Uplink) Fenced() bool {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	return u.state.fenced
}

// Contact is the status of the broker's session with the controllers.
type Contact struct {
	Answered    clock.Mono // when a controller last responded to a heartbeat
	Fenced      bool
	FencedSince clock.Mono
	// ClockAheadMs is how far the wall clock has been ahead of the cluster's since ClockSince. It
	// is 0 unless the difference exceeds the limit.
	ClockAheadMs int64
	ClockSince   clock.Mono
	// Refused is the reason why the broker is no longer registered, or nil.
	Refused error
}

// Contact returns the status of the broker's session with the controllers.
func (u *Uplink) Contact() Contact {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	c := Contact{Answered: u.state.lastResponse, Fenced: u.state.fenced, FencedSince: u.state.fencedAt, Refused: u.state.rejected}
	c.ClockAheadMs, c.ClockSince = u.wall.Told()
	return c
}

// SetReady marks the broker as ready to serve. Its heartbeats then request unfencing.
func (u *Uplink) SetReady() {
	u.state.update(func() { u.state.ready = true })
	u.state.hurry()
}

// WaitRegistered waits until the broker is registered. It fails if stop is closed, the uplink is
// closed, or the cluster rejects the broker permanently.
func (u *Uplink) WaitRegistered(stop <-chan struct{}) error {
	return u.await(stop, func(s *state) bool { return s.epoch >= 0 })
}

// WaitUnfenced waits until the broker is registered and unfenced. SetReady must have been called.
// It fails in the same cases as WaitRegistered.
func (u *Uplink) WaitUnfenced(stop <-chan struct{}) error {
	return u.await(stop, func(s *state) bool { return s.epoch >= 0 && !s.fenced })
}

// ControlledShutdown asks the controller to move the broker's leaderships and waits for permission
// to stop (KIP-631). It fails if stop is closed first.
func (u *Uplink) ControlledShutdown(stop <-chan struct{}) error {
	u.state.update(func() { u.state.leaving = true })
	u.state.hurry()
	return u.await(stop, func(s *state) bool { return s.released })
}

// Refused returns the reason why the last registration was rejected. It returns nil if the
// registration was accepted or there has been no response.
func (u *Uplink) Refused() error {
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	return u.state.rejected
}

// errSilent marks a rejection after which a registration got no response.
var errSilent = errors.New("then no response")

// noteSilence records that a registration got no response, so that an earlier rejection does not
// appear to be current.
func (s *state) noteSilence() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rejected != nil && !errors.Is(s.rejected, errSilent) {
		s.rejected = fmt.Errorf("%w; %w", s.rejected, errSilent)
	}
}

var errStopped = errors.New("stopped waiting")

func (u *Uplink) await(stop <-chan struct{}, holds func(*state) bool) error {
	for {
		u.state.mu.Lock()
		done, failed, changed := holds(&u.state), u.state.failed, u.state.changed
		u.state.mu.Unlock()
		switch {
		case done:
			return nil
		case failed != nil:
			return failed
		}
		select {
		case <-changed:
		case <-stop:
			return errStopped
		case <-u.stop:
			return ErrClosed
		}
	}
}
