package workload

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// listOffset looks up an offset by a time in milliseconds or by a special timestamp. The offset is
// Unknown if the broker found none.
func (f *fetcher) listOffset(at *cursor, target int64) (offset int64, ok bool) {
	known, l := f.lead(at.topic, at.number)
	if l == nil {
		return 0, false
	}
	req := kmsg.NewPtrListOffsetsRequest()
	f.setVersion(req, leastFor(target))
	req.ReplicaID, req.TimeoutMillis = -1, int32(f.limit.Milliseconds())
	if req.Version >= listCommitted && f.env.Rand.IntN(2) == 0 {
		req.IsolationLevel = 1
	}
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = at.topic.Spec.Name
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = at.number, known.epoch, target
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)

	op := &history.Op{Client: f.env.Name, Node: l.node, Kind: history.KindListOffsets, Topic: at.topic.Text(), Partition: at.number}
	call := f.record(l, req, op)
	if call.err != nil {
		return 0, false
	}
	resp := call.resp.(*kmsg.ListOffsetsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.number {
		f.mismatch(op, call)
		return 0, false
	}
	response := &resp.Topics[0].Partitions[0]
	f.moved(response.ErrorCode)
	if f.env.Recorder.flips(op) {
		f.env.Recorder.End(op, history.OutcomeFailed, 0, call.at)
		return 0, false
	}
	if response.ErrorCode == 0 {
		op.ListOffsets = &history.ListOffsets{Target: target, Committed: req.IsolationLevel == 1, Offset: response.Offset, TimestampMs: response.Timestamp}
		op.ListOffsets.Tiered = at.topic.Spec.Tiered()
	}
	f.env.Recorder.Answered(op, response.ErrorCode, call.at)
	return response.Offset, response.ErrorCode == 0
}

// leastFor returns the first ListOffsets version that supports a timestamp.
func leastFor(target int64) int16 {
	switch target {
	case history.MaxTimestamp:
		return listMaxTimestamp
	case history.EarliestLocal:
		return listEarliestLocal
	case history.LatestTiered:
		return listLatestTiered
	}
	return anyVersion
}

// epochEnd requests the end offset of a leader epoch.
func (f *fetcher) epochEnd(at *cursor, epoch int32) {
	known, l := f.lead(at.topic, at.number)
	if l == nil {
		return
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	f.setVersion(req, anyVersion)
	req.ReplicaID = -1
	t := kmsg.NewOffsetForLeaderEpochRequestTopic()
	t.Topic = at.topic.Spec.Name
	p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = at.number, known.epoch, epoch
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)

	op := &history.Op{Client: f.env.Name, Node: l.node, Kind: history.KindEpochEnd, Topic: at.topic.Text(), Partition: at.number}
	call := f.record(l, req, op)
	if call.err != nil {
		return
	}
	resp := call.resp.(*kmsg.OffsetForLeaderEpochResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.number {
		f.mismatch(op, call)
		return
	}
	response := &resp.Topics[0].Partitions[0]
	f.moved(response.ErrorCode)
	if response.ErrorCode == 0 {
		op.EpochEnd = &history.EpochEnd{Asked: epoch, Epoch: response.LeaderEpoch, EndOffset: response.EndOffset}
	}
	f.env.Recorder.Answered(op, response.ErrorCode, call.at)
}

// record starts an operation and sends its request. It ends the operation if there is no response.
func (c *client) record(l *link, req kmsg.Request, op *history.Op) *call {
	return c.recordUntil(l, req, op, c.limit, nil)
}

// recordUntil is like record, but has its own timeout and abandons the call when stop is closed.
func (c *client) recordUntil(l *link, req kmsg.Request, op *history.Op, limit time.Duration, stop <-chan struct{}) *call {
	c.env.Recorder.Begin(op)
	call := l.roundTripUntil(req, limit, stop)
	if call.err == nil {
		c.succeeded()
		return call
	}
	outcome := call.unknown()
	if history.Classify(op.Kind, int16(kafka.ErrUnknownServerError)) == history.OutcomeFailed {
		outcome = history.OutcomeFailed // the operation has no effect
	}
	c.env.Recorder.End(op, outcome, 0, call.at)
	c.failed(call.err)
	return call
}

// mismatch ends an operation whose response does not match the request.
func (c *client) mismatch(op *history.Op, call *call) {
	c.env.Recorder.Fail(c.env.Name, "the response to "+kmsg.NameForKey(call.req.Key())+" does not match the request")
	outcome := history.OutcomeMaybe
	if history.Classify(op.Kind, int16(kafka.ErrUnknownServerError)) == history.OutcomeFailed {
		outcome = history.OutcomeFailed
	}
	c.env.Recorder.End(op, outcome, 0, call.at)
}
