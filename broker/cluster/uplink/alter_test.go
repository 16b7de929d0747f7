package uplink

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/memfs"
)

type results chan replica.ProposalResult

func (r results) ProposalDone(d replica.ProposalResult) { r <- d }

// TestLeadershipLostDuringProposal deposes a controller that has written an ISR change to its log.
// The change may still be committed, so it must not be reported as rejected.
func TestLeadershipLostDuringProposal(t *testing.T) {
	c := newCluster(t, func(cfg *quorum.Config) {
		cfg.Alone, cfg.Addresses = true, func(int32) []string { return []string{"127.0.0.1:2"} }
	})
	u := c.broker(2, nil)
	c.ready(u)
	create(c, u, "a")
	topic := c.holder.Load().TopicByName("a")
	p := topic.Partition(0)
	writing, release := make(chan struct{}, 64), make(chan struct{})
	c.fsys.OnCall(func(call memfs.Call) error {
		if call.Op == memfs.OpSync && strings.Contains(call.Name, "moldau.raft.") {
			writing <- struct{}{}
			<-release
		}
		return nil
	})
	done := make(results, 1)
	u.Alter([]Alteration{{Done: done, Proposal: replica.Proposal{
		ID: kafka.TopicPartition{Topic: topic.ID}, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, Recovered: true,
		ISR: []replica.Member{{Broker: 2, Epoch: c.holder.Load().Broker(2).BrokerEpoch}},
	}}})
	<-writing
	add := kmsg.NewPtrAddRaftVoterRequest() // this restarts a single voter's Raft, which ends its leadership
	add.VoterID, add.VoterDirectoryID, add.TimeoutMillis = 9, [16]byte{9}, 1000
	c.q.Dispatch(add, func(kmsg.Response) {})
	if d := <-done; !d.Unanswered {
		t.Errorf("got %+v", d)
	}
	c.fsys.OnCall(nil)
	close(release)
}
