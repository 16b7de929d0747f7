package leader

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// TestSessionEpochs checks the session errors of KIP-932. The broker allows three sessions.
func TestSessionEpochs(t *testing.T) {
	run(t, nil, func(w *world) {
		for i, step := range []struct {
			member string
			epoch  int32
			want   kafka.ErrorCode
		}{
			{"a", 1, kafka.ErrShareSessionNotFound},
			{"a", EpochClose, kafka.ErrShareSessionNotFound},
			{"a", EpochOpen, kafka.ErrNone},
			{"a", 2, kafka.ErrInvalidShareSessionEpoch},
			{"a", 1, kafka.ErrNone},
			{"a", 1, kafka.ErrInvalidShareSessionEpoch},
			{"b", EpochOpen, kafka.ErrNone},
			{"c", EpochOpen, kafka.ErrNone},
			{"d", EpochOpen, kafka.ErrShareSessionLimitReached},
			{"a", EpochOpen, kafka.ErrNone}, // replaces a session
			{"a", 1, kafka.ErrNone},
			{"a", EpochClose, kafka.ErrNone},
			{"d", EpochOpen, kafka.ErrNone},
		} {
			ss, code := w.s.Begin(&Request{Group: "g", Member: step.member, Epoch: step.epoch})
			if code != step.want {
				w.t.Fatalf("step %d: %s, want %s", i, code.Name(), step.want.Name())
			}
			if ss != nil && step.epoch == EpochClose {
				w.s.End(ss)
			}
		}
	})
}

// TestDisconnectReleasesRecords checks that a member keeps its locks until its latest connection
// closes, even in a partition that its session has forgotten. An unused partition is unloaded.
func TestDisconnectReleasesRecords(t *testing.T) {
	run(t, nil, func(w *world) {
		a, b, partitions := w.open("a"), w.open("b"), []kafka.TopicPartition{jobs}
		w.produce("0")
		w.wantFetch(a, "0-0#1")
		w.s.Begin(&Request{Group: "g", Member: "a", Conn: "second", Add: partitions})
		w.s.Begin(&Request{Group: "g", Member: "a", Epoch: 1, Forget: partitions})
		w.s.Disconnected("a")
		w.produce("1")
		w.wantFetch(a, "")
		w.wantFetch(b, "1-1#1")
		w.s.Disconnected("second")
		w.wantFetch(b, "0-0#2")
		w.s.End(b)
		w.pass(0)
		if got := w.s.Stats(); got.Sessions+got.Partitions > 0 {
			w.t.Errorf("%d sessions and %d share partitions remain", got.Sessions, got.Partitions)
		}
		w.wantFetch(w.open("c"), "0-0#3 1-1#2")
	})
}
