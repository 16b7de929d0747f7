package status

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/metadata/leaderracks"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/clock"
)

// quorumWait is how long a snapshot waits for the controller goroutine.
const quorumWait = 100 * time.Millisecond

// Controller asks the local controller for the quorum leader. Only the active controller
// reports cluster-wide metrics.
func Controller(s *observe.Snapshot, node int32, local *quorum.Quorum, img *metaimage.Image, clk clock.Clock) {
	s.Raft = observe.Raft{State: "unattached", Leader: -1, Epoch: img.Epoch(), HighWatermark: img.Offset() + 1}
	if q := describeQuorum(local, clk); q != nil {
		s.Raft.Leader, s.Raft.Epoch, s.Raft.HighWatermark, s.Raft.Voters = q.LeaderID, q.LeaderEpoch, q.HighWatermark, len(q.CurrentVoters)
		s.Raft.State = "follower"
		for _, v := range q.CurrentVoters {
			if v.ReplicaID == node {
				s.Raft.LogEnd = v.LogEndOffset
			}
		}
	}
	if s.Raft.Leader != node {
		return
	}
	s.Raft.State = "leader"
	c := &s.Controller
	c.Active, c.Topics, c.Partitions = true, img.NumTopics(), img.NumPartitions()
	c.UncleanElections = local.UncleanElections()
	for _, broker := range img.Brokers() {
		if broker.Fenced {
			c.FencedBrokers++
		} else {
			c.ActiveBrokers++
		}
	}
	for _, t := range img.Topics() {
		racks := leaderracks.Of(img, t.Name)
		for _, p := range t.Partitions() {
			if p.Leader < 0 {
				c.OfflinePartitions++
			} else if len(p.Replicas) > 0 && p.Leader != racks.Preferred(img, p.Replicas) {
				c.PreferredAway++
			}
		}
	}
}

// describeQuorum returns the quorum state, or nil if the controller does not know it or does not
// respond.
func describeQuorum(local *quorum.Quorum, clk clock.Clock) *kmsg.DescribeQuorumResponseTopicPartition {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	req.Version = 2
	response := make(chan kmsg.Response, 1)
	if !local.Dispatch(req, func(resp kmsg.Response) { response <- resp }) {
		return nil
	}
	timer := clk.NewTimer(quorumWait)
	defer timer.Stop()
	select {
	case resp := <-response:
		q, ok := resp.(*kmsg.DescribeQuorumResponse)
		if !ok || q.ErrorCode != 0 || len(q.Topics) == 0 || len(q.Topics[0].Partitions) == 0 || q.Topics[0].Partitions[0].ErrorCode != 0 {
			return nil
		}
		return &q.Topics[0].Partitions[0]
	case <-timer.C():
		return nil
	}
}
