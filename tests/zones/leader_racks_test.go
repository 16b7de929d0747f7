package zones

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestMovesHonorLeaderRacks runs the executor that reassignments and the balancer share. A move must neither
// take a leadership out of the topic's racks, nor wait for an election that the controller will not make.
func TestMovesHonorLeaderRacks(t *testing.T) {
	peer.Heavy(t)
	c := newRacks(t)
	c.start("file://" + c.storeDir())
	admin := kadm.NewClient(c.client())
	// wantLeaders waits until the brokers 1 to 3 lead so many partitions of a topic.
	wantLeaders := func(topic string, want [node.Nodes]int) {
		t.Helper()
		c.await(func() error {
			topics, err := admin.ListTopics(c.context(), topic)
			var got [node.Nodes]int
			for _, p := range topics[topic].Partitions {
				if p.Leader > 0 {
					got[p.Leader-1]++
				}
			}
			return wait.Expect(got == want, "the brokers lead %v partitions of %s, want %v: %v", got, topic, want, err)
		})
	}

	c.moldau("topic create moved --replicas 2 -c moldau.leader.racks=" + node.Rack(1))
	for _, move := range []struct {
		replicas string
		leader   int32
	}{{"1,2", 1}, {"2,1", 1}, {"3,2", 3}, {"2,1", 1}} {
		c.moldau("topic reassign moved:0 --replicas " + move.replicas)
		c.awaitLeader("moved", move.leader)
	}
	c.moldau("topic delete moved")

	// Broker 1 leads all partitions. Only the ordinary topic can give the others their share.
	c.moldau("topic create pinned --partitions 4 -c moldau.leader.racks=" + node.Rack(1))
	c.moldau("topic create free --partitions 8")
	for p := range 8 {
		c.moldau(fmt.Sprintf("topic reassign free:%d --replicas 1,2,3", p))
	}
	wantLeaders("free", [...]int{8, 0, 0})
	c.moldau("cluster rebalance --goals leaders --tolerance 0.01 --disk-limit 1 --measure 0 --execute", "completed 8 moves")
	wantLeaders("free", [...]int{0, 4, 4})
	wantLeaders("pinned", [...]int{4, 0, 0})
}
