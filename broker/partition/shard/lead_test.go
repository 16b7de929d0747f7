package shard

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/memfs"
)

// inTurn runs a function on a shard's goroutine.
type inTurn struct {
	do   func(s *Shard)
	done chan struct{}
}

func (m *inTurn) on(s *Shard) { m.do(s); close(m.done) }

func (h *Handle) inTurn(do func(s *Shard)) {
	m := &inTurn{do, make(chan struct{})}
	h.shard.in.Put(m)
	<-m.done
}

// TestEndedSessionsAreForgotten checks that a leader drops ended sessions even if the partition is
// idle.
func TestEndedSessionsAreForgotten(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	h := w.replicated(testNode)
	for range 10 { // the follower is caught up, and its connection breaks
		s := NewFollowerSession()
		s.Arm(1)
		f := &FollowerFetch{Session: s, Parts: []FollowerPart{{
			Handle: h, Position: replica.Position{Broker: 2, LastEpoch: -1, DurableEpoch: -1},
			Ask: replica.Fetch{LastFetchedEpoch: -1, MaxBytes: 1},
		}}}
		f.Send()
		<-s.Wake()
		if code := f.Parts[0].Answer.Code; code != kafka.ErrNone {
			t.Fatal(code)
		}
		s.End()
	}
	h.inTurn(func(*Shard) {
		if len(h.followers) != 1 {
			t.Errorf("%d sessions are kept", len(h.followers))
		}
	})
}
