package gather

import (
	"context"
	"time"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// commitPoll is the pause between two descriptions of a quorum that has pending records.
const commitPoll = 250 * time.Millisecond

// watchCommits waits until the active controller commits a record, if it has any pending. A controller that
// cannot commit keeps its role as long as the voters respond to its heartbeats.
func (g *gatherer) watchCommits(ctx context.Context) {
	first := g.facts.Quorum
	if first == nil || !hasPending(first) {
		return
	}
	deadline := g.Clock.Mono().Add(healthapi.StallLimit)
	for g.Clock.Mono() < deadline {
		if !g.Clock.Sleep(commitPoll, ctx.Done()) {
			return
		}
		g.step(ctx, "the quorum", g.quorum)
		later := g.facts.Quorum
		if later == nil || later.LeaderEpoch != first.LeaderEpoch || later.HighWatermark > first.HighWatermark {
			return
		}
	}
	g.facts.CommitsStuck = true
}

func hasPending(q *admin.Quorum) bool {
	for _, v := range q.Voters {
		if v.ReplicaID == q.LeaderID {
			return v.LogEndOffset > q.HighWatermark
		}
	}
	return false
}
