package quorum

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
)

// Any client of the controller listener can claim a node ID, so the number of observers is bounded.
func TestObserversAreBounded(t *testing.T) {
	l := &loop{Quorum: &Quorum{cfg: Config{Clock: manual.New()}}, observers: map[observerKey]observer{}}
	for node := range int32(observersMax - 1) {
		l.observers[observerKey{node, kafka.UUID{}}] = observer{fetched: l.cfg.Clock.Wall()}
	}
	for node := range int32(3) {
		l.observe(&kmsg.FetchRequest{Version: 12, ReplicaID: observersMax + node}, &kmsg.FetchRequestTopicPartition{})
	}
	if len(l.observers) != observersMax {
		t.Errorf("%d observers, want %d", len(l.observers), observersMax)
	}
}

// Fetch names its topic up to version 12, and uses the topic ID from version 13.
func TestOnlyTheMetadataTopicIsFetched(t *testing.T) {
	for version := int16(12); version <= 14; version++ {
		for _, topic := range []kmsg.FetchRequestTopic{{Topic: kafka.MetadataTopicName}, {TopicID: kafka.MetadataTopicUUID}} {
			topic.Partitions = make([]kmsg.FetchRequestTopicPartition, 1)
			accepted := fetchPartition(&kmsg.FetchRequest{Version: version, Topics: []kmsg.FetchRequestTopic{topic}}) != nil
			if named := topic.Topic != ""; accepted != (named == (version <= 12)) {
				t.Errorf("version %d, by name %t: accepted %t", version, named, accepted)
			}
		}
	}
}

// TestDescribeQuorumErrors checks that only the active controller describes the quorum, and only
// for the metadata partition. Each error names the leader.
func TestDescribeQuorumErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2)
		for _, tc := range []struct {
			node, partition int32
			topic           string
			want            kafka.ErrorCode
		}{
			{1, 0, "orders", kafka.ErrUnknownTopicOrPartition},
			{1, 1, kafka.MetadataTopicName, kafka.ErrUnknownTopicOrPartition},
			{2, 0, kafka.MetadataTopicName, kafka.ErrNotLeaderOrFollower},
		} {
			req := kmsgDescribe()
			req.Topics[0].Topic, req.Topics[0].Partitions[0].Partition = tc.topic, tc.partition
			p := c.nodes[tc.node].call(req).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
			if kafka.ErrorCode(p.ErrorCode) != tc.want || p.Partition != tc.partition || p.LeaderID != 1 || len(p.CurrentVoters) != 0 {
				t.Errorf("%+v: got %+v", tc, p)
			}
		}
	})
}

// TestDescribeVoters checks the log end offsets, times and endpoints of a running and a failed voter.
func TestDescribeVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startCluster(t, 2, 3)
		n := c.nodes[1]
		_ = c.nodes[3].q.Kill()
		failedEnd, failedAt := n.holder.Load().Offset()+1, time.Now().UnixMilli()
		n.call(createACL("orders"))
		c.settle()
		resp := n.call(kmsgDescribe()).(*kmsg.DescribeQuorumResponse)
		p := resp.Topics[0].Partitions[0]
		if len(p.CurrentVoters) != 3 || len(resp.Nodes) != 3 || p.HighWatermark != failedEnd+1 {
			t.Fatalf("got %+v, want three voters and the high watermark %d", resp, failedEnd+1)
		}
		for _, v := range p.CurrentVoters {
			running, end := v.ReplicaID != 3, failedEnd
			if running {
				end = p.HighWatermark
			}
			if v.LogEndOffset != end || (v.LastFetchTimestamp > failedAt) != running || (v.LastCaughtUpTimestamp > failedAt) != running {
				t.Errorf("got %+v, want the log end offset %d; voter 3 failed at %d", v, end, failedAt)
			}
		}
		for _, node := range resp.Nodes {
			want := c.nodes[node.NodeID].q.cfg.Endpoints[0]
			if l := node.Listeners; len(l) != 1 || l[0].Name != want.Name || l[0].Host != want.Host || l[0].Port != want.Port {
				t.Errorf("node %d has the listeners %+v, want %+v", node.NodeID, l, want)
			}
		}
	})
}

// TestDescribeObservers checks that observers are listed with their fetch offsets until they have
// not fetched for five minutes. A fetch without a replica ID does not create an observer.
func TestDescribeObservers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := startCluster(t).nodes[1]
		end, first := n.holder.Load().Offset()+1, time.Now().UnixMilli()
		check := func(want ...replicaState) {
			t.Helper()
			if got := n.describe().Observers; !slices.EqualFunc(got, want, func(a, b replicaState) bool {
				return a.ReplicaID == b.ReplicaID && a.LogEndOffset == b.LogEndOffset && a.LastFetchTimestamp == b.LastFetchTimestamp && a.LastCaughtUpTimestamp == b.LastCaughtUpTimestamp
			}) {
				t.Errorf("got the observers %+v, want %+v", got, want)
			}
		}
		n.fetchAs(6, end)
		n.fetchAs(5, end-1)
		n.fetchAs(-1, end)
		n.call(createACL("orders"))
		time.Sleep(4 * time.Minute) // virtual time
		n.fetchAs(6, end)
		lagging := replicaState{ReplicaID: 6, LogEndOffset: end, LastFetchTimestamp: time.Now().UnixMilli(), LastCaughtUpTimestamp: first}
		check(replicaState{ReplicaID: 5, LogEndOffset: end - 1, LastFetchTimestamp: first, LastCaughtUpTimestamp: -1}, lagging)
		time.Sleep(time.Minute + time.Second) // virtual time, until the first observer expires
		check(lagging)
	})
}
