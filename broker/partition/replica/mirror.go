package replica

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// This file implements mirror topics (ADR 0051). Copied batches get this cluster's leader epochs, so
// the replication contract applies to them unchanged.

// MirrorRole is the part of a role that describes a current or former mirror topic.
type MirrorRole struct {
	State  mirrorapi.State
	Source string
	// Rewind is the partition's latest truncation, or nil.
	Rewind *mirrorapi.Rewind
}

// MirrorOp is an operation of a mirror. Batches describes the consecutive batches in Produce.Data.
type MirrorOp struct {
	mirrorapi.Request
	Batches []seglog.Batch
}

// fillersMax is the maximum number of empty batches that one OpSkip appends.
const fillersMax = 64

func (r *Replica) readOnly() bool { return r.role.Mirror != nil && r.role.Mirror.State.ReadOnly() }

// restoring reports whether the topic is an unfinished restore, which consumers must not see (ADR 0077).
func (r *Replica) restoring() bool {
	return r.role.Mirror != nil && mirrorapi.Restoring(r.role.Mirror.State, r.role.Mirror.Source)
}

// produceMirrored handles a mirror's operation, or any other write to a mirror topic.
func (r *Replica) produceMirrored(now Times, p *Produce, ready *Ready) {
	code, message := r.checkLeader(p)
	switch {
	case code != kafka.ErrNone:
	case p.Mirror != nil:
		code, message = r.executeMirrorOp(now, p, ready)
	case p.Batch.ResetsProducers():
		code, message = kafka.ErrInvalidProducerIDMapping, "the producer ID is reserved"
	case p.Coordinator && p.Batch.Control:
		// The transaction is from before the topic became a mirror topic. The source's markers end it,
		// and an error would block the coordinator.
	case r.restoring():
		code, message = kafka.ErrPolicyViolation, fmt.Sprintf("the restore of topic %s is not finished: if moldau backup restore was interrupted, run it again", r.cfg.Topic)
	default:
		code, message = kafka.ErrPolicyViolation, fmt.Sprintf("topic %s is a read-only mirror topic: write to its source, or run moldau mirror promote", r.cfg.Topic)
	}
	p.Data.Release()
	if code != kafka.ErrNone {
		r.reject(p.Token, code, message, ready)
		return
	}
	r.await(p, wait{base: r.log.Next(), end: r.log.Next(), token: p.Token, appendTime: -1}, ready)
}

// executeMirrorOp executes p.Mirror. It clears p.Data if the log has taken it.
func (r *Replica) executeMirrorOp(now Times, p *Produce, ready *Ready) (kafka.ErrorCode, string) {
	op, role := p.Mirror, r.role.Mirror
	if role == nil || op.State != role.State || op.Source != role.Source || !op.Op.AllowedIn(role.State) {
		return kafka.ErrStaleControllerEpoch, fmt.Sprintf("topic %s is not in the state %q with the source %q", r.cfg.Topic, op.State, op.Source)
	}
	if op.Op == mirrorapi.OpEnd {
		return kafka.ErrNone, ""
	}
	if code, message := r.checkAppend(p); code != kafka.ErrNone {
		return code, message
	}
	switch op.Op {
	case mirrorapi.OpAppend:
		return r.appendCopies(now, p, ready)
	case mirrorapi.OpSkip:
		return r.skipTo(now, op.Offset, ready)
	case mirrorapi.OpAbort:
		return r.abortAll(now, ready)
	}
	if r.log.Producers().FirstUnstable() >= 0 {
		return kafka.ErrConcurrentTransactions, "the partition has open transactions"
	}
	if r.log.Next() > 0 {
		r.appendMarker(now, batch.ControlAbort, mirrorapi.ResetProducerID, 0, 0, ready)
	}
	return kafka.ErrNone, ""
}

// appendCopies appends the batches of an OpAppend if they continue the log.
func (r *Replica) appendCopies(now Times, p *Produce, ready *Ready) (kafka.ErrorCode, string) {
	if batches := p.Mirror.Batches; len(batches) > 0 {
		if first := batches[0].BaseOffset; first != r.log.Next() {
			return kafka.ErrOffsetOutOfRange, fmt.Sprintf("the batch starts at offset %d, but the log ends at %d", first, r.log.Next())
		}
		if r.log.Outstanding()+len(batches) > seglog.OutstandingMax {
			return kafka.ErrNotLeaderOrFollower, "too many appends are in progress"
		}
		for i, rest := 0, p.Data.Bytes; i < len(batches); i++ {
			batch.SetLeaderEpoch(rest, r.role.LeaderEpoch)
			batches[i].LeaderEpoch, rest = r.role.LeaderEpoch, rest[batches[i].Size:]
		}
		op, err := r.log.AppendFollower(now.Wall, r.role.LeaderEpoch, batches, p.Data)
		if err != nil {
			return kafka.ErrInvalidRecord, err.Error()
		}
		p.Data = buffer.Slice{}
		r.appended(now, op, ready)
	}
	r.followSourceStart(p.Mirror.Offset, ready)
	return kafka.ErrNone, ""
}

func (r *Replica) appended(now Times, op seglog.Op, ready *Ready) {
	ready.Ops = append(ready.Ops, op)
	if op.Append.Roll != nil {
		r.rolled(op.Append.Roll, op.Append.FirstOffset, ready)
	}
	r.flushAppended(now, op.Append.FirstOffset, ready)
}

// followSourceStart raises the log start offset towards the source's.
func (r *Replica) followSourceStart(offset int64, ready *Ready) {
	switch offset = min(offset, r.hw); {
	case offset <= r.logStart():
	case r.tiered():
		r.wantStart, ready.Tier = max(r.wantStart, offset), true
	default:
		r.raiseLogStart(offset, 0, ready)
		r.timers.retentionSoon = true
	}
}

// skipTo performs the next step of an OpSkip. The records are deleted before their producer state is
// reset, because the reset would make the records of open transactions visible.
func (r *Replica) skipTo(now Times, offset int64, ready *Ready) (kafka.ErrorCode, string) {
	r.followSourceStart(offset, ready)
	next := r.log.Next()
	if next >= offset {
		return kafka.ErrNone, ""
	}
	if next > 0 {
		if r.logStart() < next || !r.tiered() && r.minDurableStart() < next {
			return kafka.ErrNone, ""
		}
		r.appendMarker(now, batch.ControlAbort, mirrorapi.ResetProducerID, 0, 0, ready)
	}
	r.fill(now, offset, ready)
	return kafka.ErrNone, ""
}

// fill extends the log towards offset with at most fillersMax empty batches.
func (r *Replica) fill(now Times, offset int64, ready *Ready) {
	for i := 0; i < fillersMax && r.log.Next() < offset; i++ {
		raw := make([]byte, batch.HeaderSize)
		batch.PutEmpty(raw, r.log.Next(), r.log.Next()+min(offset-r.log.Next(), mirrorapi.SpanMax)-1, r.role.LeaderEpoch)
		r.appendOwn(now, raw, ready)
	}
}

// abortAll aborts the open transactions.
func (r *Replica) abortAll(now Times, ready *Ready) (kafka.ErrorCode, string) {
	for _, e := range r.log.Producers().Entries() {
		if e.FirstTxnOffset < 0 {
			continue
		}
		if r.log.Outstanding() >= seglog.OutstandingMax {
			return kafka.ErrNotLeaderOrFollower, "too many appends are in progress"
		}
		r.appendMarker(now, batch.ControlAbort, e.ProducerID, e.Epoch, max(e.CoordinatorEpoch, 0), ready)
	}
	return kafka.ErrNone, ""
}

func (r *Replica) appendMarker(now Times, control batch.ControlType, producer int64, epoch int16, coordinatorEpoch int32, ready *Ready) {
	opts := batch.BuilderOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch, BaseSequence: batch.NoSequence}}
	raw, err := batch.EncodeControl(opts, now.Wall, batch.Control{Type: control, EndTxn: &batch.EndTxnMarker{CoordinatorEpoch: coordinatorEpoch}})
	invariant.Check(err == nil, "encode a marker: %v", err)
	r.appendOwn(now, raw, ready)
}

// appendOwn appends a batch without user data that this replica has encoded.
func (r *Replica) appendOwn(now Times, raw []byte, ready *Ready) {
	h, err := batch.ParseHeader(raw)
	invariant.Check(err == nil, "parse a generated batch: %v", err)
	b, err := seglog.ReadBatch(&h, raw)
	invariant.Check(err == nil, "read a generated batch: %v", err)
	r.appended(now, r.log.Append(now.Wall, b, r.role.LeaderEpoch, buffer.Own(raw)), ready)
}

// rewindDue reports whether the log has records that the role's Rewind voids. Such a replica neither
// leads nor follows. Every replica applies the truncation from the metadata, even if it was offline.
func (r *Replica) rewindDue() bool {
	if r.role.Mirror == nil || r.role.Mirror.Rewind == nil {
		return false
	}
	w, last := r.role.Mirror.Rewind, r.log.EpochBefore(r.log.Next())
	return r.role.LeaderEpoch > w.Epoch && r.log.Next() > w.Offset && last != NoEpoch && last <= w.Epoch
}

// rewind starts a truncation that is due, if the log is idle.
func (r *Replica) rewind(now Times, ready *Ready) {
	if r.rewindDue() && r.settled() {
		r.truncateOrRestart(now, r.role.Mirror.Rewind.Offset, ready)
	}
}
