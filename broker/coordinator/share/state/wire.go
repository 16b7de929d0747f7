package state

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// This file converts operations and results to and from the requests with the keys 83 to 87.

// wireBatch has the fields of a state batch in requests and responses.
type wireBatch = kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch

func (b Batch) wire() wireBatch {
	w := wireBatch{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.State), DeliveryCount: b.Count}
	if b.DueMs != 0 {
		w.UnknownTags.Set(extension.TagShareDue, binary.BigEndian.AppendUint64(nil, uint64(b.DueMs)))
	}
	return w
}

func batchOf(w wireBatch) Batch {
	b := Batch{First: w.FirstOffset, Last: w.LastOffset, State: Delivery(w.DeliveryState), Count: w.DeliveryCount}
	if due := extension.Value(&w.UnknownTags, extension.TagShareDue); len(due) == 8 {
		b.DueMs = int64(be.Uint64(due))
	}
	return b
}

func setEpochs(tags *kmsg.Tags, epochs []EpochStart) {
	if len(epochs) > 0 {
		tags.Set(extension.TagShareEpochs, appendEpochs(nil, epochs))
	}
}

func epochsIn(tags *kmsg.Tags) []EpochStart {
	return decodeEpochs(extension.Value(tags, extension.TagShareEpochs))
}

func epochsBelowIn(tags *kmsg.Tags) int32 {
	value := extension.Value(tags, extension.TagShareEpochsBelow)
	if len(value) != 4 {
		return 0
	}
	return int32(be.Uint32(value))
}

func mapped[A, B any](list []A, f func(A) B) []B {
	out := make([]B, len(list))
	for i := range list {
		out[i] = f(list[i])
	}
	return out
}

// NewRequest returns the request for operations that have the same verb and group.
func NewRequest(ops []Op) kmsg.Request {
	switch group := ops[0].Key.Group; ops[0].Verb {
	case kmsg.InitializeShareGroupState:
		return &kmsg.InitializeShareGroupStateRequest{GroupID: group, Topics: mapped(ops, func(op Op) (t kmsg.InitializeShareGroupStateRequestTopic) {
			t.TopicID = op.Key.Topic
			t.Partitions = []kmsg.InitializeShareGroupStateRequestTopicPartition{{Partition: op.Key.Partition, StateEpoch: op.StateEpoch, StartOffset: op.Start}}
			if op.EpochsBelow != 0 {
				t.Partitions[0].UnknownTags.Set(extension.TagShareEpochsBelow, be.AppendUint32(nil, uint32(op.EpochsBelow)))
			}
			return t
		})}
	case kmsg.ReadShareGroupState:
		req := &kmsg.ReadShareGroupStateRequest{GroupID: group, Topics: mapped(ops, func(op Op) (t kmsg.ReadShareGroupStateRequestTopic) {
			t.TopicID = op.Key.Topic
			t.Partitions = []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: op.Key.Partition, LeaderEpoch: op.LeaderEpoch}}
			return t
		})}
		req.UnknownTags.Set(extension.TagShareEpochsBelow, []byte{1})
		return req
	case kmsg.WriteShareGroupState:
		return &kmsg.WriteShareGroupStateRequest{Version: 1, GroupID: group, Topics: mapped(ops, func(op Op) (t kmsg.WriteShareGroupStateRequestTopic) {
			t.TopicID = op.Key.Topic
			t.Partitions = []kmsg.WriteShareGroupStateRequestTopicPartition{{
				Partition: op.Key.Partition, StateEpoch: op.StateEpoch, LeaderEpoch: op.LeaderEpoch, StartOffset: op.Start,
				DeliveryCompleteCount: op.Complete, StateBatches: mapped(op.Batches, Batch.wire),
			}}
			setEpochs(&t.Partitions[0].UnknownTags, op.Epochs)
			if op.Replaces {
				t.Partitions[0].UnknownTags.Set(extension.TagShareReplaces, []byte{1})
			}
			return t
		})}
	case kmsg.DeleteShareGroupState:
		return &kmsg.DeleteShareGroupStateRequest{GroupID: group, Topics: mapped(ops, func(op Op) (t kmsg.DeleteShareGroupStateRequestTopic) {
			t.TopicID = op.Key.Topic
			t.Partitions = []kmsg.DeleteShareGroupStateRequestTopicPartition{{Partition: op.Key.Partition}}
			return t
		})}
	default:
		return &kmsg.ReadShareGroupStateSummaryRequest{Version: 1, GroupID: group, Topics: mapped(ops, func(op Op) (t kmsg.ReadShareGroupStateSummaryRequestTopic) {
			t.TopicID = op.Key.Topic
			t.Partitions = []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{Partition: op.Key.Partition}}
			return t
		})}
	}
}

// Ops returns the operations of a request.
func Ops(req kmsg.Request) (ops []Op) {
	add := func(group string, topic kafka.UUID, partition int32, s Snapshot) {
		ops = append(ops, Op{kmsg.Key(req.Key()), Key{group, kafka.TopicPartition{Topic: topic, Partition: partition}}, s})
	}
	switch r := req.(type) {
	case *kmsg.InitializeShareGroupStateRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(r.GroupID, t.TopicID, p.Partition, Snapshot{StateEpoch: p.StateEpoch, Start: p.StartOffset, EpochsBelow: epochsBelowIn(&p.UnknownTags)})
			}
		}
	case *kmsg.ReadShareGroupStateRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(r.GroupID, t.TopicID, p.Partition, Snapshot{LeaderEpoch: p.LeaderEpoch})
			}
		}
	case *kmsg.WriteShareGroupStateRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(r.GroupID, t.TopicID, p.Partition, Snapshot{
					StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset, Complete: p.DeliveryCompleteCount,
					Batches: mapped(p.StateBatches, batchOf), Replaces: len(extension.Value(&p.UnknownTags, extension.TagShareReplaces)) > 0,
					Epochs: epochsIn(&p.UnknownTags),
				})
			}
		}
	case *kmsg.DeleteShareGroupStateRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(r.GroupID, t.TopicID, p.Partition, Snapshot{})
			}
		}
	case *kmsg.ReadShareGroupStateSummaryRequest:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(r.GroupID, t.TopicID, p.Partition, Snapshot{})
			}
		}
	}
	return ops
}

// byTopic builds the topics of a response from the runs of operations on the same topic.
func byTopic[T, P any](ops []Op, results []Result, topic func(kafka.UUID, []P) T, partition func(int32, *Result) P) (topics []T) {
	var run []P
	for i, op := range ops {
		run = append(run, partition(op.Key.Partition, &results[i]))
		if i+1 == len(ops) || ops[i+1].Key.Topic != op.Key.Topic {
			topics, run = append(topics, topic(op.Key.Topic, run)), nil
		}
	}
	return topics
}

func (r *Result) message() *string {
	if r.Message == "" {
		return nil
	}
	return &r.Message
}

// NewResponse returns the response to req, which contains ops.
func NewResponse(req kmsg.Request, ops []Op, results []Result) kmsg.Response {
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		type T = kmsg.InitializeShareGroupStateResponseTopic
		type P = kmsg.InitializeShareGroupStateResponseTopicPartition
		r.Topics = byTopic(ops, results, func(id kafka.UUID, ps []P) T { return T{TopicID: id, Partitions: ps} }, func(p int32, r *Result) P {
			return P{Partition: p, ErrorCode: int16(r.Code), ErrorMessage: r.message()}
		})
	case *kmsg.ReadShareGroupStateResponse:
		type T = kmsg.ReadShareGroupStateResponseTopic
		type P = kmsg.ReadShareGroupStateResponseTopicPartition
		type B = kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch
		asked := len(extension.Value(&req.(*kmsg.ReadShareGroupStateRequest).UnknownTags, extension.TagShareEpochsBelow)) > 0
		r.Topics = byTopic(ops, results, func(id kafka.UUID, ps []P) T { return T{TopicID: id, Partitions: ps} }, func(p int32, r *Result) P {
			out := P{
				Partition: p, ErrorCode: int16(r.Code), ErrorMessage: r.message(), StateEpoch: r.StateEpoch, StartOffset: r.Start,
				StateBatches: mapped(r.Batches, func(b Batch) B { return B(b.wire()) }),
			}
			if asked {
				out.UnknownTags.Set(extension.TagShareEpochsBelow, be.AppendUint32(nil, uint32(r.EpochsBelow)))
				setEpochs(&out.UnknownTags, r.Epochs)
			}
			return out
		})
	case *kmsg.WriteShareGroupStateResponse:
		type T = kmsg.WriteShareGroupStateResponseTopic
		type P = kmsg.WriteShareGroupStateResponseTopicPartition
		r.Topics = byTopic(ops, results, func(id kafka.UUID, ps []P) T { return T{TopicID: id, Partitions: ps} }, func(p int32, r *Result) P {
			return P{Partition: p, ErrorCode: int16(r.Code), ErrorMessage: r.message()}
		})
	case *kmsg.DeleteShareGroupStateResponse:
		type T = kmsg.DeleteShareGroupStateResponseTopic
		type P = kmsg.DeleteShareGroupStateResponseTopicPartition
		r.Topics = byTopic(ops, results, func(id kafka.UUID, ps []P) T { return T{TopicID: id, Partitions: ps} }, func(p int32, r *Result) P {
			return P{Partition: p, ErrorCode: int16(r.Code), ErrorMessage: r.message()}
		})
	case *kmsg.ReadShareGroupStateSummaryResponse:
		type T = kmsg.ReadShareGroupStateSummaryResponseTopic
		type P = kmsg.ReadShareGroupStateSummaryResponseTopicPartition
		r.Topics = byTopic(ops, results, func(id kafka.UUID, ps []P) T { return T{TopicID: id, Partitions: ps} }, func(p int32, r *Result) P {
			return P{
				Partition: p, ErrorCode: int16(r.Code), ErrorMessage: r.message(),
				StateEpoch: r.StateEpoch, LeaderEpoch: r.LeaderEpoch, StartOffset: r.Start, DeliveryCompleteCount: r.Complete,
			}
		})
	}
	return resp
}

// Results returns the results in a response by partition. resp may be nil.
func Results(resp kmsg.Response) map[kafka.TopicPartition]Result {
	out := map[kafka.TopicPartition]Result{}
	add := func(topic kafka.UUID, partition int32, code int16, message *string, s Snapshot) {
		r := Result{Code: kafka.ErrorCode(code), Snapshot: s}
		if message != nil {
			r.Message = *message
		}
		out[kafka.TopicPartition{Topic: topic, Partition: partition}] = r
	}
	switch r := resp.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, Snapshot{})
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				batches := mapped(p.StateBatches, func(b kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch) Batch { return batchOf(wireBatch(b)) })
				s := Snapshot{StateEpoch: p.StateEpoch, Start: p.StartOffset, Batches: batches, EpochsBelow: epochsBelowIn(&p.UnknownTags), Epochs: epochsIn(&p.UnknownTags)}
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, s)
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, Snapshot{})
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, Snapshot{})
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, p.ErrorMessage, Snapshot{
					StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, Start: p.StartOffset, Complete: p.DeliveryCompleteCount,
				})
			}
		}
	}
	return out
}
