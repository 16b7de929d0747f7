package actor

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// moves holds the reassignments that operators requested for a partition. A nil list matches any
// brokers, because a canceled reassignment restores the previous replicas.
type moves struct {
	to      []int32   // the last accepted reassignment
	perhaps [][]int32 // reassignments with unknown outcomes, which may apply at any later time
}

// Moved records the result of a reassignment request: its error code, or that there was no
// response. Nil replicas mean a cancellation.
func (t *Topic) Moved(partition int32, replicas []int32, responded bool, code int16) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.moves[partition]
	switch {
	case responded && code == 0:
		m.to = replicas
	case responded && kafka.ErrorCode(code) == kafka.ErrNoReassignmentInProgress:
		m.to = nil // a broker that retried at the controller may have canceled it
	default:
		m.perhaps = append(m.perhaps, replicas)
	}
	if t.moves == nil {
		t.moves = map[int32]moves{}
	}
	t.moves[partition] = m
}

// Home reports whether a partition's replicas match the requested reassignments. It also returns
// the last accepted assignment.
func (t *Topic) Home(partition int32, replicas []int32) (granted []int32, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.moves[partition]
	replicas = slices.Sorted(slices.Values(replicas))
	fits := func(to []int32) bool { return to == nil || slices.Equal(slices.Sorted(slices.Values(to)), replicas) }
	return m.to, fits(m.to) || slices.ContainsFunc(m.perhaps, fits)
}

// MayMove records a reassignment that no Operator requested, and that may apply at any later time.
func (t *Topic) MayMove(partition int32, replicas []int32) { t.Moved(partition, replicas, false, 0) }
