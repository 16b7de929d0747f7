package quorum

import (
	"time"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/clock"
)

// electionWaitMax is how long the response to a preferred leader election waits for the leaders to hand over.
// It covers a drain that times out.
const electionWaitMax = 5 * time.Second

// awaitedElections is a response that waits for planned changes of leaders. As in Kafka, a successful
// result then means that the preferred replica leads.
type awaitedElections struct {
	waiting
	pending controller.PendingElections
	until   clock.Mono
}

// releaseElections sends the responses whose elections have ended or timed out.
func (l *loop) releaseElections() {
	if l.leadership == nil || len(l.leadership.elections) == 0 {
		return
	}
	var kept []awaitedElections
	for _, e := range l.leadership.elections {
		committed := e.after < l.feed.next
		if committed {
			e.pending = e.pending.Settle(l.cfg.Holder.Load())
		}
		if !committed || (len(e.pending) > 0 && l.cfg.Clock.Mono() < e.until) {
			kept = append(kept, e)
			continue
		}
		e.pending.TimeOut()
		e.reply(e.resp)
	}
	l.leadership.elections = kept
}
