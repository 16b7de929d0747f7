package quorum

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestRaftRestarts checks that Raft restarts once on the same store after a snapshot has replaced
// the log, and that the node keeps its state.
func TestRaftRestarts(t *testing.T) {
	n := mustStart(t, newFS(), 1, nil)
	n.unfence(n.register())
	n.create("before", 1)
	n.q.inbox.Offer(raftStale{generation: 1})
	n.q.inbox.Offer(raftStale{generation: 1}) // may be sent again before it is handled
	for created := false; !created; {
		generation := n.q.inst.Load().generation // not newer than the instance that responds
		r := n.call(createTopic("after", 1)).(*kmsg.CreateTopicsResponse)
		switch code := kafka.ErrorCode(r.Topics[0].ErrorCode); code {
		case kafka.ErrNone, kafka.ErrTopicAlreadyExists:
			created = generation > 1
		case kafka.ErrNotController:
		default:
			t.Fatal(code)
		}
	}
	n.q.inbox.Offer(raftStale{generation: 1}) // late
	n.create("last", 1)
	if generation := n.q.inst.Load().generation; generation != 2 {
		t.Errorf("raft runs for the %d. time, want the second", generation)
	}
	img := n.holder.Load()
	for _, topic := range []string{"before", "after", "last"} {
		if img.TopicByName(topic) == nil {
			t.Errorf("topic %s is gone", topic)
		}
	}
	if err := n.q.Stop(); err != nil {
		t.Fatal(err)
	}
	if len(n.fails) > 0 {
		t.Fatalf("the node was to stop: %v", <-n.fails)
	}
}
