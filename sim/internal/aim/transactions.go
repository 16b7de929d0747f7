package aim

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/fault"
)

// TransactionFaults returns the faults that hold the messages between transaction coordinators and
// partition leaders. They are dams, but do not compete with all other kinds of messages.
func (a *Aimer) TransactionFaults() []fault.Fault {
	if !a.Has(Dam) {
		return nil
	}
	return []fault.Fault{
		{Name: "aim-verifications", Every: 500 * time.Millisecond, Strike: a.damVerifications},
		{Name: "aim-markers", Every: 2 * time.Second, Strike: a.damMarkers},
	}
}

// damVerifications holds the responses to verifications. A transaction may then end before its first
// batch is appended, also on another leader.
func (a *Aimer) damVerifications(s *fault.Site) {
	a.damKind(s, "AddPartitionsToTxn response", func(m moment) {
		if s.Rand.IntN(8) == 0 {
			a.bounce(s, m)
		}
	})
}

// damMarkers holds markers or their responses while the coordinators move away and back, or while a
// leader loses its replicas.
func (a *Aimer) damMarkers(s *fault.Site) {
	kind := [...]string{"WriteTxnMarkers request", "WriteTxnMarkers response"}[s.Rand.IntN(2)]
	a.damKind(s, kind, func(m moment) {
		if a.evicts(s, m) {
			return
		}
		led := slices.DeleteFunc(a.ledBy(m.peer), func(p partition) bool { return p.topic != kafka.TransactionsTopicName })
		if a.elect(s, led, nil) && s.Hold(about(s, 10*time.Millisecond, 200*time.Millisecond)) {
			a.elect(s, led, m.peer)
		}
	})
}

// damKind holds all messages of a kind, calls change for the first of them, and then delivers them.
func (a *Aimer) damKind(s *fault.Site, kind string, change func(moment)) {
	var first moment
	caught := make(chan struct{})
	d := a.dams.open(moment{kind: kind, release: func() {}})
	a.dams.watch(d, func(m moment) {
		first = m
		close(caught)
	})
	drain := func() {
		for _, release := range a.dams.close(d) {
			release()
		}
	}
	defer drain()
	defer a.World.Timebase().AfterFunc(stallMax, drain).Stop()
	for left := windowMax; !a.World.Await(caught, stopEvery); left -= stopEvery {
		if left <= 0 || stopped(s) {
			return
		}
	}
	a.World.Marks.Counter("aim.dam").Hit(kind + " " + first.text)
	if s.Timed = true; a.movesRoles() && !stopped(s) {
		change(first)
	}
	s.Hold(about(s, 50*time.Millisecond, 500*time.Millisecond))
	s.Trace("delivers each %s", kind)
}

// watch makes a dam pass its next message to seen, which must not block.
func (ds *dams) watch(d *dam, seen func(moment)) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d.seen = seen
}
