package broker_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/behind"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
)

// lag returns the lag that the group's coordinator reports, or nil if it reports none yet.
func (c *cluster) lag() *observe.Group {
	var s observe.Snapshot
	c.nodes[c.coordinator()].broker.Snapshot(&s)
	if i := slices.IndexFunc(s.Groups, func(g observe.Group) bool { return g.Name == testGroup }); i >= 0 {
		return &s.Groups[i]
	}
	return nil
}

// A group's coordinator reports the group's lag in records and in time, regardless of which broker
// leads the partitions.
func TestGroupLag(t *testing.T) {
	c := newCluster(t)
	c.tuning.GroupsEvery = time.Millisecond
	for id := int32(1); id <= 3; id++ {
		c.comeBack(id)
	}
	for id := int32(1); id <= 3; id++ {
		c.nodes[id].awaitReady()
	}
	defer c.stopAll()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "t", -1, -1
	for p := range int32(3) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{p + 1}})
	}
	c.nodes[1].client().createNew(topic)
	write := func(p int32, values ...string) { // their timestamps are years old
		t.Helper()
		c.await("an ack", func() bool {
			return c.nodes[p+1].client().produce("t", p, 1, records(t, batch.CodecNone, values...)).ErrorCode == 0
		})
	}
	commit := func(offsets ...int64) {
		t.Helper()
		req := &kmsg.OffsetCommitRequest{Version: 8, Group: testGroup, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t"}}}
		for p, offset := range offsets {
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: int32(p), Offset: offset, LeaderEpoch: -1})
		}
		c.await("a commit", func() bool {
			n := c.nodes[c.coordinator()]
			return n != nil && n.client().roundTrip(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode == 0
		})
	}
	const year = 365 * 24 * 3600
	want := func(what string, records int64, holds func(seconds float64) bool) {
		t.Helper()
		c.await(what, func() bool { g := c.lag(); return g != nil && g.Records == records && holds(g.Seconds) })
	}
	none := func(seconds float64) bool { return seconds == 0 }
	old := func(seconds float64) bool { return seconds > year }
	for p := range int32(3) {
		write(p, "a", "b", "c")
	}
	for p := range 3 { // the coordinator leads one of them
		offsets := []int64{3, 3, 3}
		offsets[p] = 1
		commit(offsets...)
		want("two records of one partition, by their timestamps", 2, old)
	}
	if code := c.nodes[3].client().deleteRecords("t", 2, 2).ErrorCode; code != 0 {
		t.Fatalf("delete: %s", kafka.ErrorCode(code))
	}
	want("the record that was not deleted", 1, old)
	commit(3, 3, 3)
	want("nothing to read", 0, none)
	write(0, "d")
	want("a newly written record, regardless of its timestamp", 1, func(seconds float64) bool { return seconds < year })
	for id, n := range c.nodes {
		var s observe.Snapshot
		if n.broker.Snapshot(&s); id != c.coordinator() && len(s.Groups) > 0 {
			t.Errorf("node %d coordinates no group and shows %v", id, s.Groups)
		}
	}
}

// Markers and aborted records in the object store are no lag.
func TestFirstRecordSkipsTieredMarkers(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, tieredTopic("local.retention.ms=1")...)
	w.writeTransaction(false)
	w.awaitOffset(replica.TimestampEarliestLocal, 36)
	wantFirst := func(from, written int64) {
		t.Helper()
		found := w.firstRecord(from)
		if found != (kafka.RecordFrom{From: from, Offset: 36, Written: written}) {
			t.Errorf("got %+v, want the offset 36 and the time %d", found, written)
		}
	}
	wantFirst(29, 0)
	wantFirst(35, 0)
	w.write(36, 38)
	wantFirst(29, w.base+36)
	wantFirst(35, w.base+36)
}

// firstRecord returns the result of a search for the first record of t-0 at or after an offset.
func (w *tierWorld) firstRecord(from int64) kafka.RecordFrom {
	p := kmsg.ListOffsetsRequestTopicPartition{Timestamp: replica.TimestampLatest, CurrentLeaderEpoch: -1}
	p.UnknownTags.Set(kafka.TagRecords, kafka.AppendOffsets(nil, []int64{from}))
	req := &kmsg.ListOffsetsRequest{Version: 11, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}}
	var found []kafka.RecordFrom
	w.eventually("the blocks in the cache", func() bool {
		w.roundTrip(req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].UnknownTags.Each(func(_ uint32, value []byte) {
			found = kafka.ReadRecordsFrom(value)
		})
		return len(found) == 1
	})
	return found[0]
}

// A search through more blocks than one query may read reports where the next query must continue.
func TestFirstRecordContinuesInTheStore(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "local.retention.bytes=0", "local.retention.ms=1", "internal.segment.bytes=700", "file.delete.delay.ms=0")
	w.writeTransaction(false)
	w.awaitOffset(replica.TimestampEarliestLocal, 36)
	found := w.firstRecord(0)
	if found.Written != behind.SearchIncomplete || found.Offset == 0 {
		t.Fatalf("the first query returns %+v", found)
	}
	for found.Written == behind.SearchIncomplete && found.Offset > found.From {
		found = w.firstRecord(found.Offset)
	}
	if found.Offset != 36 {
		t.Errorf("the search ends with %+v, want the offset 36", found)
	}
}
