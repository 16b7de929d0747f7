package herder

import (
	"context"
	"errors"

	"github.com/moldau/moldau/connect/internal/journal"
)

// LeaderID returns the transactional ID of a group's leader. Kafka Connect uses the same ID.
func LeaderID(group string) string { return "connect-cluster-" + group }

// claim fences the previous leader, which may not know yet that it was deposed.
func (h *Herder) claim(ctx context.Context) error {
	h.mu.Lock()
	done := h.claimed
	h.mu.Unlock()
	if done {
		return nil
	}
	if err := h.Configs.Claim(ctx, LeaderID(h.GroupID)); err != nil {
		return err
	}
	if err := h.Configs.Barrier(ctx); err != nil { // include the previous leader's last writes
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.claimed = h.rebalance != nil && h.rebalance.isLeader
	return nil
}

// store writes configuration records. Only the leader may call it. If the leader has been fenced,
// it rejoins the group to find the current leader.
func (h *Herder) store(ctx context.Context, entries ...journal.Entry) error {
	err := h.Configs.Write(ctx, entries...)
	if errors.Is(err, journal.ErrFenced) {
		h.mu.Lock()
		h.claimed = false
		h.mu.Unlock()
		h.member.Rejoin()
		return errNotLeader
	}
	return err
}

// readConfigs reads the configuration topic to its end. The first read in each generation uses a
// write barrier, so that this worker does not start its tasks with outdated configurations.
func (h *Herder) readConfigs(ctx context.Context, r *rebalance) error {
	if h.barrierGeneration == r.generation {
		return h.Configs.CatchUp(ctx)
	}
	err := h.Configs.Barrier(ctx)
	if err == nil {
		h.barrierGeneration = r.generation
	}
	return err
}
