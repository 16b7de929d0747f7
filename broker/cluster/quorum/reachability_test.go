package quorum

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/manual"
)

// unreachedRecorder is an event sink that records the last VoterNotReached event.
type unreachedRecorder struct{ last VoterNotReached }

func (r *unreachedRecorder) Emit(e event.Event) {
	if v, ok := e.(VoterNotReached); ok {
		r.last = v
	}
}

// TestVoterNotReached checks that a voter without a Raft leader reports the condition only if its
// broker has been in contact with another active controller for the whole period.
func TestVoterNotReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2)
		c.start(3) // not a voter
		_ = c.nodes[1].q.Kill()
		c.settle()
		for _, tc := range []struct {
			name   string
			node   int32
			active []int32 // the active controller that the broker reports each second, or 0 for no report
			want   VoterNotReached
		}{
			{"unreached", 2, []int32{1, 1, 1, 1, 1, 1}, VoterNotReached{Active: 1, Address: "n2:9093"}},
			{"too short", 2, []int32{1, 1, 1, 1, 1}, VoterNotReached{}},
			{"interrupted", 2, []int32{1, 1, -1, 1, 1, 1, 1}, VoterNotReached{}},
			{"stale report", 2, []int32{1, 0, 0, 0, 0, 0}, VoterNotReached{}},
			{"this node is active", 2, []int32{2, 2, 2, 2, 2, 2}, VoterNotReached{}},
			{"not a voter", 3, []int32{1, 1, 1, 1, 1, 1}, VoterNotReached{}},
		} {
			clk, events, running := manual.New(), new(unreachedRecorder), c.nodes[tc.node].q
			q := &Quorum{cfg: running.cfg}
			q.cfg.Clock, q.cfg.Events = clk, events
			q.inst.Store(running.inst.Load())
			l := newLoop(q)
			for _, active := range tc.active {
				if clk.Advance(time.Second); active != 0 {
					q.NoteActive(active)
				}
				l.watchReach(clk.Mono())
			}
			if events.last != tc.want {
				t.Errorf("%s: got %+v, want %+v", tc.name, events.last, tc.want)
			}
		}
	})
}
