package leader

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/internal/share/state"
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

// TestResetIsNotRewound resets a group to an offset of a later leader epoch than its last write.
func TestResetIsNotRewound(t *testing.T) {
	run(t, nil, func(w *world) {
		w.produce("0")
		w.coordinate(kmsg.WriteShareGroupState, state.Snapshot{StateEpoch: state.None, Start: 1})
		w.elect(1)
		w.produce("1")
		w.produce("2")
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: 2})
		w.wantFetch(w.open("a"), "2-2#1")
		w.wantEvents()
	})
}
