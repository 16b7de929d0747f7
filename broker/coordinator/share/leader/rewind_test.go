package leader

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
)

// TestReusedOffsetsAreDelivered elects a leader that has only two of the records that its predecessor delivered.
func TestReusedOffsetsAreDelivered(t *testing.T) {
	for want, lost := range map[string]state.Snapshot{
		"2-4#1":       {StateEpoch: state.None, Start: 4},
		"0-0#1 2-4#1": {StateEpoch: state.None, Batches: []state.Batch{{First: 1, Last: 3, State: state.Acknowledged, Count: 1}}},
	} {
		run(t, nil, func(w *world) {
			w.produce("0", "1")
			w.coordinate(kmsg.WriteShareGroupState, lost)
			w.elect(1)
			w.produce("2", "3", "4")
			w.elect(1)
			w.wantFetch(w.open("a"), want)
			w.wantEvents("share-state-rewound [from=4 to=2]")
			w.wantStoredStart(min(lost.Start, 2))
		})
	}
}

// reset resets the group while the leader reports a log end offset.
func (w *world) reset(start, end int64) {
	w.t.Helper()
	w.reportedEnd = end
	op := state.Op{Verb: kmsg.InitializeShareGroupState, Key: state.Key{Group: "g", TopicPartition: jobs}, Snapshot: state.Snapshot{StateEpoch: 2, Start: start}}
	if code := w.s.Do([]state.Op{op})[0].Code; code != kafka.ErrNone {
		w.t.Fatal(code)
	}
}

// TestResetIsNotRewound resets a group to an offset of a later leader epoch than its last write.
func TestResetIsNotRewound(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0")
		w.coordinate(kmsg.WriteShareGroupState, state.Snapshot{StateEpoch: state.None, Start: 1})
		w.elect(1)
		w.produce("1")
		w.produce("2")
		w.reset(2, 3)
		w.elect(1)
		w.wantFetch(w.open("a"), "2-2#1")
		w.wantEvents()
	})
}

// TestResetBeforeAnUncleanElection resets a group to offset 4, and elects a leader that has two records.
func TestResetBeforeAnUncleanElection(t *testing.T) {
	for name, c := range map[string]struct {
		end  int64
		want string
	}{
		"the leader has four records": {4, "2-2#1 3-3#1 4-4#1"},
		"the leader does not respond": {-1, "2-2#1 3-3#1 4-4#1"},
		"the reset is beyond the end": {2, "4-4#1"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, nil, func(w *world) {
				w.produce("0", "1")
				w.reset(4, c.end)
				w.elect(1)
				w.produce("2")
				w.produce("3")
				w.produce("4")
				w.wantFetch(w.open("a"), c.want, func(f *Fetch) { f.BatchSize = 1 })
			})
		})
	}
}

// TestRecordsThatReturnAreDelivered elects a leader that has the records 2 and 3 of epoch 0. The group has
// received other records at those offsets, from two leaders whose epochs the log does not have.
func TestRecordsThatReturnAreDelivered(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0", "1")
		w.produce("2", "3")
		other := []state.EpochStart{{Epoch: 0, Offset: 0}, {Epoch: 1, Offset: 2}, {Epoch: 2, Offset: 3}}
		w.coordinate(kmsg.WriteShareGroupState, state.Snapshot{StateEpoch: state.None, LeaderEpoch: 2, Start: 4, Epochs: other})
		for range 3 {
			w.elect(1)
		}
		w.wantFetch(w.open("a"), "2-3#1")
		w.wantEvents("share-state-rewound [from=4 to=2]")
	})
}

// TestStateNamesItsEpochs checks the epochs that a leader stores, and that a clean election repeats nothing.
func TestStateNamesItsEpochs(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0")
		w.elect(1)
		w.produce("1")
		w.elect(1)
		ss := w.open("a")
		w.wantFetch(ss, "0-1#1")
		w.wantAck(ss, acks(0, 1, 1), kafka.ErrNone)
		got := w.coordinate(kmsg.ReadShareGroupStateSummary, state.Snapshot{}).Epochs
		if !slices.Equal(got, []state.EpochStart{{Epoch: 0, Offset: 0}, {Epoch: 1, Offset: 1}}) {
			t.Errorf("the state has the epochs %v", got)
		}
		w.elect(1)
		w.produce("2")
		w.wantFetch(w.open("b"), "2-2#1")
		w.wantEvents()
	})
}

// TestStateWithoutEpochsIsReported loads a state as a coordinator of version 0.3.0 stores it.
func TestStateWithoutEpochsIsReported(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0")
		w.produce("1")
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: 1})
		w.elect(1)
		w.wantFetch(w.open("a"), "1-1#1")
		w.wantEvents("share-state-unverified [offset=1]")
	})
}
