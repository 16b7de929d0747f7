package quorum

import (
	"log/slog"
	"net"
	"strconv"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// unreachedAfter is how long a voter may receive nothing from the active controller before it
	// reports that.
	unreachedAfter = 5 * time.Second
	// activeHintTTL is how long a value from NoteActive is valid. Brokers refresh it twice a
	// second.
	activeHintTTL = 2 * time.Second
)

// reachability tracks whether the leader's Raft reaches this voter. Nothing else would reveal that
// the other voters have a wrong address for it, because its broker finds the active controller on
// its own.
type reachability struct{ since clock.Mono } // when the voter became unreachable, or 0

// watchReach reports an active controller that this node's broker can reach but that does not reach
// this voter.
func (l *loop) watchReach(now clock.Mono) {
	leader, _ := l.leader()
	active := l.activeHint.Load()
	if leader >= 0 || active < 0 || active == l.cfg.Machine.NodeID || now.Sub(clock.Mono(l.activeHintAt.Load())) > activeHintTTL || !l.inst.Load().votes(l.cfg.self()) {
		l.reachability.since = 0
		return
	}
	if l.reachability.since == 0 {
		l.reachability.since = now
	}
	if now.Sub(l.reachability.since) >= unreachedAfter {
		at := l.cfg.Endpoints[0]
		l.cfg.Events.Emit(VoterNotReached{Active: active, Address: net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port)))})
	}
}

// VoterNotReached reports that the active controller cannot reach this voter, which therefore does
// not participate in the quorum.
type VoterNotReached struct {
	Active  int32
	Address string // the address that this voter advertises
}

// Kind returns the event's name.
func (VoterNotReached) Kind() string { return "voter-not-reached" }

// Level returns the event's severity.
func (VoterNotReached) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e VoterNotReached) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("active", int(e.Active)), slog.String("address", e.Address)}
}

// Lasts implements event.Lasting.
func (e VoterNotReached) Lasts() (string, bool) { return "not reached at " + e.Address, true }
