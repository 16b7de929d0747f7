package aim

import (
	"strings"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/simhook/mark"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

// trigger injects a fault or moves a role just after an event or a rare state.
func (a *Aimer) trigger(s *fault.Site) {
	m, ok := a.await(s, &a.events, "aim.trigger")
	if !ok {
		return
	}
	if s.Rand.IntN(3) > 0 && !s.Hold(about(s, 100*time.Microsecond, 200*time.Millisecond)) {
		return
	}
	if s.Rand.IntN(4) == 0 { // any node, such as the leader from which the event's node fetches
		m.node = s.Node
	}
	if a.movesRoles() && s.Rand.IntN(2) == 0 {
		a.move(s, m)
	} else {
		a.strike(s, m.node)
	}
}

// observeEvents offers the nodes' events and rare states to the lottery.
func (a *Aimer) observeEvents() {
	offer := func(n *world.Node, name string, weight int) {
		a.events.offer(name, weight, func() moment {
			return moment{node: n, control: isControl(name), text: "on " + n.Host, release: func() {}}
		})
	}
	a.World.Emitted = func(n *world.Node, e event.Event) {
		if weight := eventWeight(e.Kind()); weight > 0 {
			offer(n, eventName(e), weight)
		}
	}
	mark.Observe(func(name, process string) {
		if n := a.process(process); n != nil {
			offer(n, name, 2)
		}
	})
}

// isControl reports whether the name of an event, a rare state or a function belongs to the
// controller.
func isControl(name string) bool {
	return strings.HasPrefix(name, "controller") || strings.HasPrefix(name, "quorum") || strings.HasPrefix(name, "raft")
}

// eventName returns the kind of an event. The start of a coordinator, which then loads its log, is a
// kind of its own.
func eventName(e event.Event) string {
	if started, ok := e.(replica.LeaderEpochStarted); ok && metaimage.IsInternal(started.Topic) {
		return e.Kind() + " " + started.Topic
	}
	return e.Kind()
}

// eventWeight returns the weight of a kind of event. It is 0 for the symptoms of a fault in
// progress.
func eventWeight(kind string) int {
	switch kind {
	case "leader-epoch-started", "log-truncated", "log-restarted", "metadata-snapshot-installed", "transaction-timed-out":
		return weightMax
	case "controller-elected", "isr-proposed", "log-cleaned", "log-start-moved":
		return 3
	case "raft", "voter-not-reached", "raft-connection-refused", "controller-request-retried", "follower-disconnected", "waiting-for-controllers",
		"controller-away", "controller-back":
		return 0
	}
	return 1
}
