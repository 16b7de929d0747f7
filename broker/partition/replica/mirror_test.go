package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// copyAt returns an OpAppend with one record of an open transaction of the source cluster.
func copyAt(t *testing.T, offset int64, source string) Produce {
	t.Helper()
	b := batch.NewBuilder(batch.BuilderOptions{BaseOffset: offset, LeaderEpoch: 77, Producer: &batch.Producer{ID: 4}, Transactional: true})
	if err := b.Append(batch.NewRecord{}); err != nil {
		t.Fatal(err)
	}
	raw, err := b.Build(nil)
	if err != nil {
		t.Fatal(err)
	}
	h, _ := batch.ParseHeader(raw)
	return Produce{Data: buffer.Own(raw), Mirror: &MirrorOp{
		Request: mirrorapi.Request{Op: mirrorapi.OpAppend, State: mirrorapi.Following, Source: source}, Batches: []seglog.Batch{seglog.BatchOf(&h)},
	}}
}

// TestMirrorWrites follows a mirror topic until its promotion (ADR 0051). Only the current mirror may
// write, and only at the log end offset. An open transaction blocks the reset of the producer state.
func TestMirrorWrites(t *testing.T) {
	const following, stopping = mirrorapi.Following, mirrorapi.Stopping
	op := func(op mirrorapi.Op) Produce {
		return Produce{Mirror: &MirrorOp{Request: mirrorapi.Request{Op: op, State: stopping, Source: "s"}}}
	}
	r, ready := leaderOfTen(func(*Role) {})
	copied := copyAt(t, 10, "s")
	for _, step := range []struct {
		name  string
		state mirrorapi.State
		write Produce
		code  kafka.ErrorCode
		next  int64
	}{
		{"producer", following, Produce{Batch: seglog.Batch{ProducerID: -1}}, kafka.ErrPolicyViolation, 10},
		{"local marker", following, Produce{Batch: seglog.Batch{Control: true}, Coordinator: true}, kafka.ErrNone, 10},
		{"replaced mirror", following, copyAt(t, 10, "other"), kafka.ErrStaleControllerEpoch, 10},
		{"gap", following, copyAt(t, 11, "s"), kafka.ErrOffsetOutOfRange, 10},
		{"copy", following, copied, kafka.ErrNone, 11},
		{"duplicate", following, copyAt(t, 10, "s"), kafka.ErrOffsetOutOfRange, 11},
		{"early abort", following, op(mirrorapi.OpAbort), kafka.ErrStaleControllerEpoch, 11},
		{"late copy", stopping, copyAt(t, 11, "s"), kafka.ErrStaleControllerEpoch, 11},
		{"early reset", stopping, op(mirrorapi.OpReset), kafka.ErrConcurrentTransactions, 11},
		{"abort", stopping, op(mirrorapi.OpAbort), kafka.ErrNone, 12},
		{"repeated abort", stopping, op(mirrorapi.OpAbort), kafka.ErrNone, 12},
	} {
		role := r.role
		role.Mirror = &MirrorRole{State: step.state, Source: "s"}
		r.Apply(Times{}, role, ready)
		ready.Reset()
		step.write.Acks, step.write.Token, step.write.LeaderEpoch = AcksAll, 1, NoEpoch
		r.Produce(Times{}, step.write, ready)
		code := kafka.ErrNone
		if len(ready.Acks) > 0 {
			code = ready.Acks[0].Code
		}
		if next := r.Status().Next; code != step.code || next != step.next {
			t.Fatalf("%s: %s with the next offset %d, want %s and %d", step.name, code.Name(), next, step.code.Name(), step.next)
		}
	}
	if h, _ := batch.ParseHeader(copied.Data.Bytes); h.LeaderEpoch != r.role.LeaderEpoch {
		t.Errorf("the copy has leader epoch %d, want this cluster's epoch %d", h.LeaderEpoch, r.role.LeaderEpoch)
	}
}

// TestMirrorRewind checks that a rewind voids only the records from its offset on whose leader epoch
// it covers. The replica does not lead until it has removed them.
func TestMirrorRewind(t *testing.T) {
	for rewind, truncates := range map[mirrorapi.Rewind]bool{
		{Offset: 9, Epoch: 1}:  true,
		{Offset: 10, Epoch: 1}: false,
		{Offset: 9, Epoch: 0}:  false, // the records were written after the rewind
		{Offset: 9, Epoch: 2}:  false, // the leader epoch has not advanced yet
	} {
		r, ready := leaderOfTen(func(role *Role) { role.Mirror = &MirrorRole{State: mirrorapi.Reversing, Rewind: &rewind} })
		r.Tick(Times{}, ready)
		if r.truncating() != truncates || r.Status().Leader == truncates {
			t.Errorf("%+v: truncating %t, leading %t", rewind, r.truncating(), r.Status().Leader)
		}
	}
}
