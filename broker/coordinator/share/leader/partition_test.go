package leader

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
)

// TestInitialOffsetIsStored checks that the offset that share.auto.offset.reset selects is stored
// before the first fetch completes. The next leader epoch must not select a later offset.
func TestInitialOffsetIsStored(t *testing.T) {
	for _, reset := range []string{"latest", "by_duration:PT1S"} {
		run(t, config.Map{"share.auto.offset.reset": reset}, func(w *world) {
			w.produce("old")
			w.pass(2 * time.Second)
			a := w.open("a")
			w.wantFetch(a, "")
			w.wantStoredStart(1)
			w.produce("new")
			w.elect(1)
			w.wantFetch(a, "1-1#1")
		})
	}
}

// TestReplacedLeader checks that a leader neither delivers records nor confirms acknowledgements
// after its successor has read the state (ADR 0034).
func TestReplacedLeader(t *testing.T) {
	for _, acknowledges := range []bool{false, true} {
		run(t, nil, func(w *world) {
			a := w.open("a")
			w.produce("0")
			w.wantFetch(a, "0-0#1")
			w.coordinate(kmsg.ReadShareGroupState, state.Snapshot{LeaderEpoch: 1})
			if w.produce("1"); acknowledges {
				w.wantAck(a, acks(0, window.Accept), kafka.ErrNotLeaderOrFollower)
			} else {
				w.wantFetch(a, "")
			}
			w.wantFetch(a, "NOT_LEADER_OR_FOLLOWER")
			w.wantStoredStart(0)
		})
	}
}

// TestOffsetResetReloadsState checks that a new member gets the reset start offset, although an
// unresponsive member has kept the previous state in memory.
func TestOffsetResetReloadsState(t *testing.T) {
	run(t, nil, func(w *world) {
		a := w.open("a")
		w.produce("0", "1")
		w.wantFetch(a, "0-1#1")
		w.wantAck(a, acks(0, window.Accept, window.Accept), kafka.ErrNone)
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: 1})
		w.wantFetch(w.open("b"), "1-1#1")
	})
}

// TestUnavailableCoordinator checks that a partition delivers nothing while its state cannot be
// written. The failed fetch does not count as a delivery.
func TestUnavailableCoordinator(t *testing.T) {
	run(t, nil, func(w *world) {
		a := w.open("a")
		w.produce("0")
		w.wantFetch(a, "0-0#1")
		w.produce("1")
		w.setOffline(true)
		list := acks(0, window.Accept)
		if w.wantFetch(a, "", func(f *Fetch) { f.Acks = list }); list[0].Code != kafka.ErrCoordinatorNotAvailable {
			w.t.Errorf("acknowledgement: %s", list[0].Code.Name())
		}
		w.wantEvents("share-state-unavailable")
		w.setOffline(false)
		w.wantFetch(a, "1-1#1")
	})
}

// TestMissingState checks that the coordinator's INVALID_REQUEST is logged and is not passed to the
// client, which would treat it as fatal.
func TestMissingState(t *testing.T) {
	run(t, nil, func(w *world) {
		w.coordinate(kmsg.DeleteShareGroupState, state.Snapshot{})
		w.wantFetch(w.open("a"), "UNKNOWN_SERVER_ERROR", func(f *Fetch) { f.MaxWait = initializeWait + 2*retryMax })
		w.wantEvents("share-state-unavailable [code=INVALID_REQUEST")
	})
}

// TestBackoffSurvivesLeaderChange checks that the next leader epoch keeps the backoff and the
// delivery count of a released record.
func TestBackoffSurvivesLeaderChange(t *testing.T) {
	run(t, config.Map{"moldau.share.redelivery.backoff.ms": "5000"}, func(w *world) {
		a := w.open("a")
		w.produce("0")
		w.wantFetch(a, "0-0#1")
		w.wantAck(a, acks(0, window.Release), kafka.ErrNone)
		w.elect(1)
		w.wantFetch(a, "")
		w.pass(4 * time.Second)
		w.wantFetch(a, "0-0#2")
	})
}

// TestFetchBeforeInitialization checks that the consumer of a recreated topic sees no error while its
// group has not initialized the new partitions.
func TestFetchBeforeInitialization(t *testing.T) {
	run(t, nil, func(w *world) {
		w.coordinate(kmsg.DeleteShareGroupState, state.Snapshot{})
		w.produce("0")
		a := w.open("a")
		w.wantFetch(a, "")
		w.pass(15 * time.Second)
		w.coordinate(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 2, Start: state.None})
		w.pass(retryMax)
		w.wantFetch(a, "0-0#1")
		w.wantEvents()
	})
}
