package broker_test

import (
	"fmt"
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

// A coordinator returns stable offsets if the controller or its followers confirm that it still
// leads. Without either, a successor may have newer offsets.
func TestStableOffsetsNeedConfirmedLeadership(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	defer c.stopAll()
	voter := config.Property{Name: "controller.quorum.voters", Value: "1@" + controllerAddress(1)}
	session := config.Property{Name: "broker.session.timeout.ms", Value: "600000"}
	c.begin(1, voter, session, config.Property{Name: "process.roles", Value: "controller"}, config.Property{Name: "listeners", Value: "CONTROLLER://n1:9093"})
	brokers := []int32{2, 3}
	for _, id := range brokers {
		c.begin(id, voter, session, unannounced, config.Property{Name: "process.roles", Value: "broker"},
			config.Property{Name: "broker.heartbeat.interval.ms", Value: "60000"}, // clients stay connected without a controller
			config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)},
			config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
			config.Property{Name: "offsets.topic.replication.factor", Value: "2"},
			config.Property{Name: "offsets.commit.timeout.ms", Value: "500"}).awaitReady()
	}
	cl := c.nodes[2].client()
	cl.createTopicRF("t", 2)
	cl.findCoordinator(testGroup)
	c.await("a commit", func() bool {
		brokers[0], brokers[1] = brokers[1], brokers[0]
		cl = c.nodes[brokers[0]].client()
		return cl.commit(testGroup, "t", 0, 7) == kafka.ErrNone
	})
	served := func() bool { offset, _ := cl.stableOffset(8); return offset == 7 }
	c.await("a stable offset without a write", func() bool {
		end := cl.groupsEnd(0)
		return served() && cl.groupsEnd(0) == end
	})

	c.stop(1)
	c.await("a stable offset without a controller", served)

	c.stop(brokers[1])
	if offset, err := cl.committed(testGroup, "t", 0); offset != 7 {
		t.Errorf("without require_stable: got offset %d and error %v, want 7", offset, err)
	}
	for _, version := range []int16{7, 8} {
		if offset, code := cl.stableOffset(version); code != kafka.ErrNotCoordinator {
			t.Errorf("version %d: an isolated coordinator returned offset %d and %s", version, offset, code.Name())
		}
	}
}
