package quorum

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TestNewControllerReportsUncleanLeaders checks that a controller counts an unclean election of its
// predecessor, which may have died before it reported the election.
func TestNewControllerReportsUncleanLeaders(t *testing.T) {
	mem := newFS()
	n := mustStart(t, mem, 1, nil)
	kill := func() {
		if err := n.q.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	defer kill()
	n.unfence(n.register())
	id := kafka.TopicPartition{Topic: n.create("lost", 1)}

	kill()
	n = mustStart(t, mem, 2, nil)
	<-n.q.replayed
	n.unfence(n.register(metarecord.End(id, -1, -1)))
	n.call(&kmsg.ElectLeadersRequest{Version: 2, ElectionType: 1})
	if p := n.holder.Load().Partition(id); p.Recovery != metaimage.Recovering {
		t.Fatalf("the election was clean: %+v", p)
	}
	n.create("intact", 1)

	kill()
	n = mustStart(t, mem, 3, nil)
	<-n.q.replayed
	n.register() // waits for the activation
	if got := n.q.UncleanElections(); got != 1 {
		t.Errorf("the controller counts %d unclean elections, want 1", got)
	}
}
