package state

import (
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

func perform(m *Machine, op Op) (Result, []coord.Record) {
	out := m.Handle(coord.Times{}, oneTopic{exists: true}, coord.Request{Body: &Call{Op: op}})
	return out.Replies[0].Response.(*Reply).Result, out.Records
}

// TestRejectedOperations checks the error codes of invalid and fenced operations, which must not
// change the state.
func TestRejectedOperations(t *testing.T) {
	m, key := New(), Key{Group: "g"}
	m.SetMaxMessageBytes(0)
	perform(m, Op{kmsg.InitializeShareGroupState, key, Snapshot{StateEpoch: 2, Start: 5}})
	before, _ := perform(m, Op{kmsg.ReadShareGroupState, key, Snapshot{LeaderEpoch: 3}})
	large := Snapshot{StateEpoch: 2, LeaderEpoch: 3, Start: 6}
	for i := range int64(coord.BatchBytesMin / batchBytesMin) {
		large.Batches = append(large.Batches, Batch{First: 7 + 2*i, Last: 7 + 2*i, State: Acknowledged})
	}
	for name, c := range map[string]struct {
		op   Op
		want kafka.ErrorCode
	}{
		"empty group":         {Op{Verb: kmsg.InitializeShareGroupState}, kafka.ErrInvalidGroupID},
		"negative partition":  {Op{Verb: kmsg.InitializeShareGroupState, Key: Key{"g", kafka.TopicPartition{Partition: -1}}}, kafka.ErrInvalidRequest},
		"unknown partition":   {Op{Verb: kmsg.InitializeShareGroupState, Key: Key{"g", kafka.TopicPartition{Partition: 1}}}, kafka.ErrUnknownTopicOrPartition},
		"uninitialized read":  {Op{Verb: kmsg.ReadShareGroupState, Key: Key{Group: "h"}}, kafka.ErrInvalidRequest},
		"uninitialized write": {Op{Verb: kmsg.WriteShareGroupState, Key: Key{Group: "h"}}, kafka.ErrInvalidRequest},
		"older state epoch":   {Op{kmsg.InitializeShareGroupState, key, Snapshot{StateEpoch: 1}}, kafka.ErrFencedStateEpoch},
		"older leader epoch":  {Op{kmsg.ReadShareGroupState, key, Snapshot{LeaderEpoch: 2}}, kafka.ErrFencedLeaderEpoch},
		"oversized state":     {Op{kmsg.WriteShareGroupState, key, large}, kafka.ErrMessageTooLarge},
	} {
		got, records := perform(m, c.op)
		after, _ := perform(m, Op{kmsg.ReadShareGroupState, key, Snapshot{LeaderEpoch: None}})
		if got.Code != c.want || len(records) > 0 || !reflect.DeepEqual(after, before) {
			t.Errorf("%s: %s with %d records and the state %+v, want %s", name, got.Code.Name(), len(records), after, c.want.Name())
		}
	}
}

// TestDeletion checks that a deleted share partition has no start offset. A repeated deletion also
// writes a tombstone, so that a replaced coordinator cannot confirm it.
func TestDeletion(t *testing.T) {
	m, key := New(), Key{Group: "g"}
	m.SetMaxMessageBytes(0)
	perform(m, Op{kmsg.InitializeShareGroupState, key, Snapshot{Start: 5}})
	for _, start := range []int64{5, None} {
		if got, records := perform(m, Op{Verb: kmsg.ReadShareGroupStateSummary, Key: key}); got.Code != kafka.ErrNone || got.Start != start || len(records) > 0 {
			t.Errorf("summary %+v with %d records, want start offset %d", got, len(records), start)
		}
		if got, records := perform(m, Op{Verb: kmsg.DeleteShareGroupState, Key: key}); got.Code != kafka.ErrNone || len(records) != 1 || records[0].Value != nil {
			t.Errorf("deletion: %s with the records %+v", got.Code.Name(), records)
		}
	}
}

// TestReplayOfUpdate checks that a ShareUpdate record of Kafka advances the preceding snapshot.
func TestReplayOfUpdate(t *testing.T) {
	m, key := New(), Key{Group: "g"}
	update := coord.Record{Key: encodeKey(key), Value: []byte{
		0, 0, 0, 0, 0, 0, 0, 0, 0, 4, // version, SnapshotEpoch, LeaderEpoch
		0, 0, 0, 0, 0, 0, 0, 6, 2, // StartOffset, one batch
		0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 9, 2, 0, 1, 0, // offset 9 is acknowledged after one delivery
		1, 0, 4, 0, 0, 0, 2, // DeliveryCompleteCount
	}}
	update.Key[1] = typeUpdate
	snapshot := stored{Snapshot: Snapshot{StateEpoch: 2, LeaderEpoch: 3, Start: 5, Complete: 1, EpochsBelow: 4, Batches: []Batch{{First: 7, Last: 7, State: Archived, Count: 5}}}}
	for _, rec := range []coord.Record{update, snapshot.record(key, 0), update} { // an update without a snapshot is skipped
		if err := m.Replay(rec, 0); err != nil {
			t.Fatal(err)
		}
	}
	want := Snapshot{StateEpoch: 2, LeaderEpoch: 4, Start: 6, Complete: 2, Batches: []Batch{snapshot.Batches[0], {First: 9, Last: 9, State: Acknowledged, Count: 1}}}
	if got := m.states[key].Snapshot; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestSweepIsBatched checks that a load removes the state of deleted topics in batches that fit into
// max.message.bytes.
func TestSweepIsBatched(t *testing.T) {
	m := New()
	m.SetMaxMessageBytes(0)
	const size = 1000
	for i := range 2 * coord.BatchBytesMin / size {
		perform(m, Op{Verb: kmsg.InitializeShareGroupState, Key: Key{Group: strings.Repeat("g", size) + strconv.Itoa(i)}})
	}
	left := len(m.states)
	m.Loaded(coord.Times{}, oneTopic{})
	for _, due := m.Deadline(); due; _, due = m.Deadline() {
		records := m.Tick(coord.Times{}, oneTopic{}).Records
		if left -= len(records); len(records) == 0 || coord.BatchSize(records) > coord.BatchBytesMin {
			t.Fatalf("a batch has %d tombstones in %d bytes", len(records), coord.BatchSize(records))
		}
	}
	if left != 0 || len(m.states) > 0 {
		t.Errorf("%d tombstones are missing, and %d share partitions remain", left, len(m.states))
	}
}

// TestRepeatedRewindChangesNothing loads the coordinator from its last record before each write.
func TestRepeatedRewindChangesNothing(t *testing.T) {
	key := Key{Group: "g"}
	first := New()
	first.SetMaxMessageBytes(1000)
	_, records := perform(first, Op{kmsg.InitializeShareGroupState, key, Snapshot{}})
	rewind := Snapshot{LeaderEpoch: 2, Start: 5, Replaces: true}
	for i, step := range []struct {
		write Snapshot
		start int64
	}{
		{Snapshot{LeaderEpoch: 1, Start: 9}, 9},
		{rewind, 5},
		{Snapshot{LeaderEpoch: 2, Start: 7}, 7},
		{rewind, 7},
	} {
		m := New()
		m.SetMaxMessageBytes(1000)
		if err := m.Replay(records[0], 0); err != nil {
			t.Fatal(err)
		}
		_, records = perform(m, Op{kmsg.WriteShareGroupState, key, step.write})
		if got := m.states[key].Start; got != step.start {
			t.Fatalf("after write %d the start offset is %d, want %d", i, got, step.start)
		}
	}
}

// TestDelayedWriteKeepsTheEpochs repeats a write from before the group reached the records of epoch 2.
func TestDelayedWriteKeepsTheEpochs(t *testing.T) {
	m := New()
	key := Key{Group: "g"}
	m.SetMaxMessageBytes(1000)
	perform(m, Op{kmsg.InitializeShareGroupState, key, Snapshot{}})
	epochs := []EpochStart{{Epoch: 1, Offset: 0}, {Epoch: 2, Offset: 5}}
	perform(m, Op{kmsg.WriteShareGroupState, key, Snapshot{LeaderEpoch: 2, Start: 9, Epochs: epochs}})
	delayed := Snapshot{LeaderEpoch: 2, Batches: []Batch{{First: 1, Last: 1, State: Acknowledged}}, Epochs: epochs[:1]}
	_, records := perform(m, Op{kmsg.WriteShareGroupState, key, delayed})
	stored, err := Decode(records[0])
	if err != nil || !reflect.DeepEqual(stored.Epochs, epochs) {
		t.Errorf("the record has the epochs %v: %v", stored.Epochs, err)
	}
}
