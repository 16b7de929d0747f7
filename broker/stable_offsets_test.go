package broker_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
)

// stableOffset fetches the offset of testGroup in t-0 with require_stable.
func (c *client) stableOffset(version int16) (int64, kafka.ErrorCode) {
	c.t.Helper()
	resp := c.roundTrip(&kmsg.OffsetFetchRequest{
		Version: version, RequireStable: true, Group: testGroup, Groups: []kmsg.OffsetFetchRequestGroup{{Group: testGroup}},
	}).(*kmsg.OffsetFetchResponse)
	switch {
	case version < 8 && resp.ErrorCode != 0:
		return -1, kafka.ErrorCode(resp.ErrorCode)
	case version < 8:
		return resp.Topics[0].Partitions[0].Offset, kafka.ErrNone
	case resp.Groups[0].ErrorCode != 0:
		return -1, kafka.ErrorCode(resp.Groups[0].ErrorCode)
	}
	return resp.Groups[0].Topics[0].Partitions[0].Offset, kafka.ErrNone
}

// replicatedCoordinator starts controller 1 and two brokers, both of which must be in sync for a commit. It
// commits offset 7, and returns a client of the coordinator and the ID of the other broker.
func (c *cluster) replicatedCoordinator(announced bool) (cl *client, follower int32) {
	c.t.Helper()
	least := config.Property{Name: "min.insync.replicas", Value: "2"}
	voter := config.Property{Name: "controller.quorum.voters", Value: "1@" + controllerAddress(1)}
	session := config.Property{Name: "broker.session.timeout.ms", Value: "600000"}
	c.begin(1, voter, session, least, config.Property{Name: "process.roles", Value: "controller"}, config.Property{Name: "listeners", Value: "CONTROLLER://n1:9093"})
	brokers := []int32{2, 3}
	for _, id := range brokers {
		c.begin(id, voter, session, least, config.Property{Name: "controlled.shutdown.enable", Value: fmt.Sprint(announced)},
			config.Property{Name: "process.roles", Value: "broker"},
			config.Property{Name: "broker.heartbeat.interval.ms", Value: "60000"}, // clients stay connected without a controller
			config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)},
			config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
			config.Property{Name: "offsets.topic.replication.factor", Value: "2"},
			config.Property{Name: "offsets.commit.timeout.ms", Value: "500"}).awaitReady()
	}
	cl = c.nodes[2].client()
	cl.createTopicRF("t", 2)
	cl.findCoordinator(testGroup)
	c.await("a commit", func() bool {
		brokers[0], brokers[1] = brokers[1], brokers[0]
		cl = c.nodes[brokers[0]].client()
		return cl.commit(testGroup, "t", 0, 7) == kafka.ErrNone
	})
	return cl, brokers[1]
}

// wantNoStableOffset requires an error after which all clients retry.
func (c *client) wantNoStableOffset() {
	c.t.Helper()
	for _, version := range []int16{7, 8} {
		if offset, code := c.stableOffset(version); code != kafka.ErrCoordinatorLoadInProgress {
			c.t.Errorf("version %d: an isolated coordinator returned offset %d and %s", version, offset, code.Name())
		}
	}
}

// A coordinator returns stable offsets if its followers confirm that it still leads. Otherwise a
// successor may have newer offsets.
func TestStableOffsetsNeedConfirmedLeadership(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	defer c.stopAll()
	cl, follower := c.replicatedCoordinator(false)
	served := func() bool { offset, _ := cl.stableOffset(8); return offset == 7 }
	end := cl.groupsEnd(0)
	if c.await("a stable offset", served); cl.groupsEnd(0) == end {
		t.Error("the coordinator has not committed a record")
	}
	c.stop(1)
	c.await("a stable offset without a controller", served)
	c.stop(follower)
	if offset, err := cl.committed(testGroup, "t", 0); offset != 7 {
		t.Errorf("without require_stable: got offset %d and error %v, want 7", offset, err)
	}
	cl.wantNoStableOffset()
}

// One record confirms the offsets of all groups of a coordinator.
func TestStableOffsetsOfSeveralGroups(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	defer c.stopAll()
	cl, _ := c.replicatedCoordinator(false)
	c.await("a request that writes one record", func() bool {
		end := cl.groupsEnd(0)
		req := &kmsg.OffsetFetchRequest{Version: 8, RequireStable: true, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "a"}, {Group: testGroup}, {Group: "b"}}}
		groups := cl.roundTrip(req).(*kmsg.OffsetFetchResponse).Groups
		return len(groups) == 3 && len(groups[1].Topics) == 1 && groups[2].Group == "b" && cl.groupsEnd(0) == end+1
	})
}

// With too few in-sync replicas, the controller confirms the leadership.
func TestStableOffsetsWithoutAppends(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	defer c.stopAll()
	cl, follower := c.replicatedCoordinator(true)
	c.stop(follower)
	c.await("a smaller ISR", func() bool {
		req := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: new("__consumer_offsets")}}}
		return len(cl.roundTrip(req).(*kmsg.MetadataResponse).Topics[0].Partitions[0].ISR) == 1
	})
	if code := cl.commit(testGroup, "t", 0, 8); code != kafka.ErrCoordinatorNotAvailable {
		t.Fatalf("a commit returned %s", code.Name())
	}
	for _, version := range []int16{7, 8} {
		c.await("a stable offset", func() bool { offset, _ := cl.stableOffset(version); return offset == 7 })
	}
	c.stop(1)
	cl.wantNoStableOffset()
}

// A controller that confirms a leadership may have been replaced too, so it commits a record first.
func TestConfirmationCommitsMetadata(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	defer c.stopAll()
	c.voters(config.Property{Name: "transaction.state.log.num.partitions", Value: "1"})
	clients := []*client{c.nodes[1].client(), c.nodes[2].client(), c.nodes[3].client()}
	rejected := func() bool { // a fatal error, which the coordinator confirms like stable offsets
		clients[0].roundTrip(&kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "unknown", CoordinatorType: 1})
		return slices.ContainsFunc(clients, func(cl *client) bool {
			resp := cl.roundTrip(&kmsg.EndTxnRequest{Version: 3, TransactionalID: "unknown"}).(*kmsg.EndTxnResponse)
			return kafka.ErrorCode(resp.ErrorCode) == kafka.ErrInvalidProducerIDMapping
		})
	}
	committed := func() int64 { return c.nodes[1].describeQuorum().Topics[0].Partitions[0].HighWatermark }
	c.await("a coordinator", rejected)
	const checks = 10
	before := committed()
	for range checks {
		c.await("a rejection", rejected)
	}
	if got := committed() - before; got < checks {
		t.Errorf("%d checks have committed %d metadata records", checks, got)
	}
}
