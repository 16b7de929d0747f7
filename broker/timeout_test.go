package broker_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// DeleteRecords for a partition with too few in-sync replicas gets a response when its timeout
// expires, and the connection remains usable.
func TestDeleteRecordsTimesOut(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	c := n.client()
	c.createTopic("whole", 1)
	n.createUnderReplicated("lacking")
	c.produce("whole", 0, -1, records(t, batch.CodecNone, "x"))
	// A new log start offset must reach the disk, which may take longer than the timeout below.
	if p := c.deleteRecords("whole", 0, -1); p.ErrorCode != 0 || p.LowWatermark != 1 {
		t.Fatalf("with time enough: %s, low watermark %d", kafka.ErrorCode(p.ErrorCode), p.LowWatermark)
	}
	req := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: 1}
	for _, name := range []string{"whole", "lacking"} {
		req.Topics = append(req.Topics, kmsg.DeleteRecordsRequestTopic{Topic: name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}})
	}
	for range 2 {
		got := c.roundTrip(req).(*kmsg.DeleteRecordsResponse).Topics
		if p := got[0].Partitions[0]; p.ErrorCode != 0 || p.LowWatermark != 1 {
			t.Errorf("a fully replicated partition: %s, low watermark %d", kafka.ErrorCode(p.ErrorCode), p.LowWatermark)
		}
		if p := got[1].Partitions[0]; kafka.ErrorCode(p.ErrorCode) != kafka.ErrRequestTimedOut || p.LowWatermark != -1 {
			t.Errorf("a partition with a missing replica: %s, low watermark %d", kafka.ErrorCode(p.ErrorCode), p.LowWatermark)
		}
	}
}

// An admin request that finds no controller gets a response when its own timeout expires, if that
// is shorter than request.timeout.ms.
func TestCreateTopicsTimesOutWithoutAMajority(t *testing.T) {
	c := newCluster(t)
	for id := int32(1); id <= 3; id++ {
		c.begin(id, config.Property{Name: "controller.quorum.voters", Value: threeVoters},
			config.Property{Name: "controlled.shutdown.enable", Value: "false"}, config.Property{Name: "request.timeout.ms", Value: "3600000"})
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
	c.stop(2)
	c.stop(3)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, 50
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "t", 1, 1
	req.Topics = append(req.Topics, topic)
	got := c.nodes[1].client().roundTrip(req).(*kmsg.CreateTopicsResponse).Topics[0]
	if kafka.ErrorCode(got.ErrorCode) != kafka.ErrRequestTimedOut {
		t.Errorf("responded with %s, want REQUEST_TIMED_OUT", kafka.ErrorCode(got.ErrorCode))
	}
	c.stopAll()
}
