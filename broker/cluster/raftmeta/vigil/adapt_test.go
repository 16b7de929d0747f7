package vigil

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

const configured = 250 * time.Millisecond

// adapting is a watch whose time passes without pauses.
type adapting struct {
	*Watch
	now clock.Mono
}

func newAdapting() *adapting {
	cfg := Config{Self: "b", Silence: configured, SilenceMax: 4 * time.Second, Ended: configured / 4}
	a := &adapting{Watch: New(cfg, 0)}
	a.Heard(a.now, "a", 1)
	return a
}

func (a *adapting) pass(d time.Duration) {
	for end := a.now.Add(d); a.now < end; a.now = a.now.Add(10 * time.Millisecond) {
		a.Look(a.now, nil)
	}
}

func (a *adapting) want(t *testing.T, leaderTimeout, electionTime time.Duration) {
	t.Helper()
	if a.LeaderTimeout() != leaderTimeout || a.ElectionTime(a.now) != electionTime {
		t.Fatalf("the leader timeout is %v, and an election may take %v", a.LeaderTimeout(), a.ElectionTime(a.now))
	}
}

func TestLeaderTimeoutFollowsTheGaps(t *testing.T) {
	a := newAdapting()
	for _, want := range []time.Duration{configured, 2 * time.Second} {
		a.pass(time.Second)
		a.Heard(a.now, "a", 1)
		a.want(t, want, configured)
	}
	for range 500 {
		a.pass(50 * time.Millisecond)
		a.Heard(a.now, "a", 1)
	}
	a.want(t, configured, configured)
}

func TestSeparateOutagesDoNotLengthenTheLeaderTimeout(t *testing.T) {
	a := newAdapting()
	for range 2 {
		for range 100 {
			a.pass(50 * time.Millisecond)
			a.Heard(a.now, "a", 1)
		}
		a.pass(time.Second)
		a.Heard(a.now, "a", 1)
		a.want(t, configured, configured)
	}
}

func TestElectionsWithoutAWinnerGetMoreTime(t *testing.T) {
	a := newAdapting()
	a.Election(a.now, 2)
	a.Election(a.now, 2)
	a.want(t, configured, configured)
	a.Election(a.now, 3)
	a.want(t, configured, 2*configured)
	a.Heard(a.now, "c", 3)
	a.Election(a.now, 4)
	a.want(t, 2*configured, 2*configured)
}

func TestOnlyResponsesThatAnElectionNeedsCount(t *testing.T) {
	a := newAdapting()
	a.Canvassed(a.now, time.Second) // from a voter that was paused while the leader was elected
	a.want(t, configured, configured)
	a.pass(time.Second)
	a.Canvassed(a.now, time.Second)
	a.want(t, configured, 2*time.Second)
}
