package watch

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/client/admin"
)

// confirmTimeout replaces adminTimeout in the request that tells a slow quorum from a lost one.
const confirmTimeout = 4 * adminTimeout

// quorumWatch decides whether the metadata quorum has lost its leader.
type quorumWatch struct {
	voters []admin.QuorumReplica // from the latest response
	isLost bool
}

// readQuorum sets the active controller in meta, or -1 if it is unknown. A Metadata response names an
// arbitrary broker instead. readQuorum reports whether the quorum has lost its leader.
func (w *Watcher) readQuorum(ctx context.Context, meta *kadm.Metadata) (lost bool) {
	meta.Controller = -1
	if w.raw != nil {
		meta.Controller = w.quorum.read(w.downBrokers, func(timeout time.Duration) (*admin.Quorum, error) {
			return admin.NewClient(w.raw, timeout).DescribeQuorumAt(ctx, w.raw)
		})
	}
	return w.quorum.isLost
}

// read returns the leader, or -1. One failure proves nothing, unless the probes have found a majority to be down.
func (q *quorumWatch) read(down func() map[int32]bool, describe func(time.Duration) (*admin.Quorum, error)) int32 {
	quorum, err := describe(adminTimeout)
	// A cluster that runs on ZooKeeper, or does not support the request, fails in the same way.
	isSuspect := errors.Is(err, admin.ErrNoQuorum) && (len(q.voters) > 0 || len(down()) > 0)
	if isSuspect && !q.isLost && !q.lacksMajority(down()) {
		quorum, err = describe(confirmTimeout)
	}
	q.isLost = isSuspect && errors.Is(err, admin.ErrNoQuorum)
	if err != nil {
		return -1
	}
	q.voters = quorum.Voters
	return quorum.LeaderID
}

func (q *quorumWatch) lacksMajority(down map[int32]bool) bool {
	up := 0
	for _, voter := range q.voters {
		if !down[voter.ReplicaID] {
			up++
		}
	}
	return len(q.voters) > 0 && 2*up <= len(q.voters)
}
