package consumer

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/rest/internal/wire"
)

// A rebalance waits for the application, as it does for Kafka's Java consumer. Otherwise the application
// could not commit the records that it is processing, and the group would receive them again.

// assignmentState says whether the positions of an instance may change hands.
type assignmentState int

const (
	owned assignmentState = iota
	// revoking means that a rebalance waits for the positions. Polls take no further records.
	revoking
	// lost means that positions were revoked before their commit. Commits fail until the next poll.
	lost
)

func errPositionsLost() error {
	return wire.Errorf(wire.IllegalState, "The offsets were not committed, because the group has reassigned the partitions since the last poll. "+
		"The records will be delivered again. Poll or commit within consumer.max.poll.interval.ms.")
}

// uncommitted reports whether a commit would store new positions. The caller holds mu.
func (in *Instance) uncommitted() bool {
	for _, p := range in.positions { //det:ok any position suffices
		if p.dirty && p.offset >= 0 {
			return true
		}
	}
	return false
}

// processing reports whether the client has records that it has not confirmed. The caller holds mu.
func (in *Instance) processing() bool {
	for _, p := range in.positions { //det:ok any position suffices
		if p.unconfirmed != nil {
			return true
		}
	}
	return false
}

// revoke gives up the positions for a rebalance. It waits for a response that is being sent, and then
// for the commit or the next poll.
func (in *Instance) revoke(ctx context.Context, member *kgo.Client) {
	h := in.config.Host
	deadline := h.Clock.Mono().Add(in.config.PollInterval)
	for !in.requestRevocation() && h.Clock.Mono() < deadline {
		if !h.Clock.Sleep(checkInterval, ctx.Done()) {
			break
		}
	}
	err := in.autoCommitAs(ctx, member)
	if err != nil {
		h.Logger.Warn("cannot commit the offsets of a consumer instance before a rebalance", "group", in.id.Group, "error", err)
	}
	in.dropPositions()
}

// requestRevocation stops polls from taking records, and reports whether the rebalance may proceed.
func (in *Instance) requestRevocation() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.positions) == 0 || in.state == lost {
		return true
	}
	in.state = revoking
	if in.AutoCommit {
		return !in.responding && !in.processing()
	}
	return !in.responding && !in.uncommitted()
}

// dropPositions ends the assignment, and notes whether the application can still expect a commit to succeed.
func (in *Instance) dropPositions() {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.responding || in.uncommitted() {
		in.state = lost
	} else if in.state == revoking {
		in.state = owned
	}
	in.positions = nil
}

// acceptRebalance is called by a poll that has no records yet. The application has then finished with the
// earlier records. The caller holds mu.
func (in *Instance) acceptRebalance() {
	switch {
	case in.state == lost:
		in.state = owned
	case in.state == revoking && !in.AutoCommit:
		in.positions = nil
	}
}

// claim reports whether a poll may add records of a partition. A rebalance then waits for the response.
func (p *poll) claim(c *cursor) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.positions[c.key] != c.position || (p.state == revoking && !p.responding) {
		return false
	}
	p.responding = true
	return true
}
