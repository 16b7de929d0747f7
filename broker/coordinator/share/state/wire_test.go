package state

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// TestWireRoundTrip checks that operations and results survive the encoding of each request type.
// That includes the tagged fields.
func TestWireRoundTrip(t *testing.T) {
	list := []Batch{{First: 7, Last: 8, State: Acknowledged, Count: 1}, {First: 9, Last: 9, Count: 2, DueMs: 1e12}}
	epochs := []EpochStart{{Epoch: 1, Offset: 0}, {Epoch: 3, Offset: 6}}
	for verb, c := range map[kmsg.Key]struct{ op, result Snapshot }{
		kmsg.InitializeShareGroupState:  {op: Snapshot{StateEpoch: 3, Start: 5, EpochsBelow: 4}},
		kmsg.ReadShareGroupState:        {op: Snapshot{LeaderEpoch: 4}, result: Snapshot{StateEpoch: 3, Start: 5, Batches: list, EpochsBelow: 4, Epochs: epochs}},
		kmsg.WriteShareGroupState:       {op: Snapshot{StateEpoch: 3, LeaderEpoch: 4, Start: 5, Complete: 2, Batches: list, Replaces: true, Epochs: epochs}},
		kmsg.DeleteShareGroupState:      {},
		kmsg.ReadShareGroupStateSummary: {result: Snapshot{StateEpoch: 3, LeaderEpoch: 4, Start: 5, Complete: 2}},
	} {
		t.Run(verb.Name(), func(t *testing.T) {
			var ops []Op
			results := []Result{{Snapshot: c.result}, {kafka.ErrFencedStateEpoch, "fenced", c.result}, {Snapshot: c.result}}
			want := map[kafka.TopicPartition]Result{}
			for i, id := range []kafka.TopicPartition{{Topic: kafka.UUID{1}}, {Topic: kafka.UUID{1}, Partition: 6}, {Topic: kafka.UUID{2}, Partition: 6}} {
				ops, want[id] = append(ops, Op{verb, Key{"g", id}, c.op}), results[i]
			}
			sent, received := NewRequest(ops), verb.Request()
			received.SetVersion(sent.GetVersion())
			if err := received.ReadFrom(sent.AppendTo(nil)); err != nil || !reflect.DeepEqual(Ops(received), ops) {
				t.Errorf("received %+v (%v), want %+v", Ops(received), err, ops)
			}
			resp := sent.ResponseKind()
			if err := resp.ReadFrom(NewResponse(received, ops, results).AppendTo(nil)); err != nil || !reflect.DeepEqual(Results(resp), want) {
				t.Errorf("results %+v (%v), want %+v", Results(resp), err, want)
			}
		})
	}
}

// TestOtherBatchTagsAreIgnored checks that only a well-formed extension.TagShareDue field delays a batch.
func TestOtherBatchTagsAreIgnored(t *testing.T) {
	var w wireBatch
	w.UnknownTags.Set(extension.TagShareDue, []byte{1})
	w.UnknownTags.Set(extension.TagShareDue+1, []byte{0, 0, 0, 0, 0, 0, 0, 1})
	if due := batchOf(w).DueMs; due != 0 {
		t.Errorf("the batch is due at %d", due)
	}
}
