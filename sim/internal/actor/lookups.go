package actor

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
)

// ListOffset looks up an offset by a time in milliseconds or by a special timestamp. The offset is
// Unknown if the broker found none.
func (f *Fetcher) ListOffset(at *Cursor, target int64) (offset int64, ok bool) {
	known, l := f.Lead(at.Topic, at.Number)
	if l == nil {
		return 0, false
	}
	req := kmsg.NewPtrListOffsetsRequest()
	f.SetVersion(req, LeastFor(target))
	req.ReplicaID, req.TimeoutMillis = -1, int32(f.CallTimeout.Milliseconds())
	if req.Version >= ListCommitted && f.Env.Rand.IntN(2) == 0 {
		req.IsolationLevel = 1
	}
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = at.Number, known.Epoch, target
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: at.Topic.Spec.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}

	op := &history.Op{Client: f.Env.Name, Node: l.Node, Kind: history.KindListOffsets, Topic: at.Topic.Text(), Partition: at.Number}
	call := f.Record(l, req, op)
	if call.Err != nil {
		return 0, false
	}
	resp := call.Resp.(*kmsg.ListOffsetsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.Number {
		f.Mismatch(op, call)
		return 0, false
	}
	response := &resp.Topics[0].Partitions[0]
	f.Moved(response.ErrorCode)
	if f.Env.Recorder.flips(op) {
		f.Env.Recorder.End(op, history.OutcomeFailed, 0, call.At)
		return 0, false
	}
	if response.ErrorCode == 0 {
		op.ListOffsets = &history.ListOffsets{Target: target, Committed: req.IsolationLevel == 1, Offset: response.Offset, TimestampMs: response.Timestamp}
		op.ListOffsets.Tiered = at.Topic.Spec.Tiered()
	}
	f.Env.Recorder.Answered(op, response.ErrorCode, call.At)
	return response.Offset, response.ErrorCode == 0
}

// LeastFor returns the first ListOffsets version that supports a timestamp.
func LeastFor(target int64) int16 {
	switch target {
	case history.MaxTimestamp:
		return ListMaxTimestamp
	case history.EarliestLocal:
		return listEarliestLocal
	case history.LatestTiered:
		return ListLatestTiered
	}
	return AnyVersion
}

// EpochEnd requests the end offset of a leader epoch.
func (f *Fetcher) EpochEnd(at *Cursor, epoch int32) {
	known, l := f.Lead(at.Topic, at.Number)
	if l == nil {
		return
	}
	req := EpochEndRequest(at.Topic.Spec.Name, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: at.Number, CurrentLeaderEpoch: known.Epoch, LeaderEpoch: epoch})
	f.SetVersion(req, AnyVersion)

	op := &history.Op{Client: f.Env.Name, Node: l.Node, Kind: history.KindEpochEnd, Topic: at.Topic.Text(), Partition: at.Number}
	call := f.Record(l, req, op)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.OffsetForLeaderEpochResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.Number {
		f.Mismatch(op, call)
		return
	}
	response := &resp.Topics[0].Partitions[0]
	f.Moved(response.ErrorCode)
	if response.ErrorCode == 0 {
		op.EpochEnd = &history.EpochEnd{Asked: epoch, Epoch: response.LeaderEpoch, EndOffset: response.EndOffset}
	}
	f.Env.Recorder.Answered(op, response.ErrorCode, call.At)
}

// EpochEndRequest returns a consumer's OffsetForLeaderEpoch request for one partition.
func EpochEndRequest(topic string, p kmsg.OffsetForLeaderEpochRequestTopicPartition) *kmsg.OffsetForLeaderEpochRequest {
	return &kmsg.OffsetForLeaderEpochRequest{
		ReplicaID: -1, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}}},
	}
}

func SettingOp(c *Client, l *Link, topic *Topic, name string, kind history.Kind) *history.Op {
	return &history.Op{
		Client: c.Env.Name, Node: l.Node, Kind: kind, Topic: topic.Text(),
		Config: &history.Config{Resource: "topic/" + topic.Text(), Name: name},
	}
}

// AlterOp returns the operation that changes a topic's setting. Nil deletes the setting.
func AlterOp(c *Client, l *Link, topic *Topic, name string, value *string) *history.Op {
	op := SettingOp(c, l, topic, name, history.KindAlterConfig)
	op.Config.Unset = value == nil
	if value != nil {
		op.Config.Value = *value
	}
	return op
}
