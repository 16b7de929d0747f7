package broker_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// If the records that a replica is missing were deleted while it was offline, it restarts at the
// leader's log start offset.
func TestComesBackBelowTheLogStart(t *testing.T) {
	tr, c := newTrioWithoutThird(t)
	for i := range 5 {
		tr.append(c, 0, fmt.Sprint("b", i))
	}
	if a := c.deleteRecords(trioTopic, 0, 4); a.ErrorCode != 0 || a.LowWatermark != 4 {
		t.Fatalf("%+v", a)
	}
	tr.start(2)
	tr.awaitISR()
	tr.append(c, 0, "c")
	for _, offset := range []int64{0, 3} {
		if a := tr.client(2).fetchNow(offset, tr.partition(0).LeaderEpoch); kafka.ErrorCode(a.ErrorCode) != kafka.ErrOffsetOutOfRange || a.LogStartOffset != 4 {
			t.Errorf("offset %d: %s, the log starts at %d", offset, kafka.ErrorCode(a.ErrorCode), a.LogStartOffset)
		}
	}
	// Without a leader epoch, only a consumer with a rack can know that this node is a follower.
	for rack, want := range map[string]kafka.ErrorCode{"": kafka.ErrNotLeaderOrFollower, "r": kafka.ErrOffsetOutOfRange} {
		spec := fetchSpec{topic: trioTopic, offsets: map[int32]int64{0: 0}}
		req := fetchOf(11, spec.topics())
		req.Rack, req.Topics[0].Partitions[0].CurrentLeaderEpoch = rack, -1
		if got := kafka.ErrorCode(tr.client(2).fetchAll(req).Topics[0].Partitions[0].ErrorCode); got != want {
			t.Errorf("with the rack %q: got %s, want %s", rack, got, want)
		}
	}
	at2 := tr.client(2)
	for _, preferred := range []int32{tr.partition(0).Leader, -1, tr.partition(0).Leader} {
		spec := fetchSpec{topic: trioTopic, offsets: map[int32]int64{0: 1000}}
		req := fetchOf(11, spec.topics())
		req.Rack = "r"
		req.Topics[0].Partitions[0].CurrentLeaderEpoch = -1
		p := at2.fetchAll(req).Topics[0].Partitions[0]
		if kafka.ErrorCode(p.ErrorCode) != kafka.ErrNotLeaderOrFollower || p.PreferredReadReplica != preferred {
			t.Errorf("beyond the end: got %s and the replica %d, want %d", kafka.ErrorCode(p.ErrorCode), p.PreferredReadReplica, preferred)
		}
	}
	var got []string
	for len(got) < 3 {
		a := at2.fetch(trioTopic, 0, int64(4+len(got)))
		if code := kafka.ErrorCode(a.ErrorCode); code != kafka.ErrNone && code != kafka.ErrOffsetNotAvailable {
			t.Fatal(code)
		}
		got = append(got, values(t, a.RecordBatches)...)
	}
	if !slices.Equal(got, []string{"4=b3", "5=b4", "6=c"}) {
		t.Errorf("%q", got)
	}
}

// A recreated topic has none of the old topic's records on any replica, even one that was offline
// during the deletion.
func TestTopicIsMadeAgain(t *testing.T) {
	c := replicated(t)
	c.any().client().createTopicRF("t", 3)
	c.append("t", "old")
	away := c.seen("t").Leader%3 + 1
	c.stop(away)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Version, req.TimeoutMillis, req.TopicNames = 5, 10_000, []string{"t"}
	if code := c.any().client().roundTrip(req).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode; code != 0 {
		t.Fatal(kafka.ErrorCode(code))
	}
	c.comeBack(away).awaitReady()
	c.any().client().createTopicRF("t", 3)
	c.append("t", "new")
	c.await("ISR of three", func() bool { return len(c.seen("t").ISR) == 3 })
	for id, n := range c.nodes {
		c.await("the new record", func() bool { return len(n.readAll("t")) > 0 })
		if got := n.readAll("t"); got[0] != "0=new" {
			t.Errorf("node %d: %q", id, got)
		}
	}
	c.stopAll()
}

// With fewer in-sync replicas than min.insync.replicas, acks=all is rejected and acks=1 is
// accepted. acks=all is accepted again when a replica returns.
func TestTooFewReplicas(t *testing.T) {
	tr := newTrio(t, 1)
	c := tr.client(0)
	tr.append(c, 0, "a")
	tr.stop(1)
	tr.stop(2)
	tr.elect(0, 0, 0)
	tr.appliedEverywhere()
	if a := c.produce(trioTopic, 0, -1, records(t, batch.CodecNone, "refused")); kafka.ErrorCode(a.ErrorCode) != kafka.ErrNotEnoughReplicas {
		t.Errorf("acks=all of too few: %s", kafka.ErrorCode(a.ErrorCode))
	}
	if a := c.produce(trioTopic, 0, 1, records(t, batch.CodecNone, "b")); a.ErrorCode != 0 || a.BaseOffset != 1 {
		t.Errorf("acks=1: %s", kafka.ErrorCode(a.ErrorCode))
	}
	tr.start(1)
	tr.append(c, 0, "c")
	if got := tr.read(1, 0, 3); !slices.Equal(got, []string{"0=a", "1=b", "2=c"}) {
		t.Errorf("%q", got)
	}
}

// A fetch arrives late on a connection that the follower has abandoned. The follower's current
// connection still receives new records.
func TestOlderConnectionOfAFollower(t *testing.T) {
	tr := newTrio(t, 1)
	c := tr.client(0)
	tr.append(c, 0, "a")
	m := tr.members[1]
	for hw := int64(0); hw < 1; tr.clock.Sleep(time.Millisecond, nil) { // then it has nothing more to fetch
		s, _ := m.manager.Find(kafka.TopicPartition{Topic: tr.topic}).Status()
		hw = s.HighWatermark
	}
	late := fetchOf(17, nil)
	late.ReplicaState = kmsg.FetchRequestReplicaState{ID: m.id, Epoch: m.epoch}
	late.SessionEpoch = 0
	p := kmsg.NewFetchRequestTopicPartition()
	p.CurrentLeaderEpoch, p.LastFetchedEpoch, p.PartitionMaxBytes = tr.partition(0).LeaderEpoch, -1, 1<<20
	late.Topics = []kmsg.FetchRequestTopic{{TopicID: tr.topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	older := tr.client(0).conn
	if _, err := older.Write(kmsg.NewRequestFormatter().AppendRequest(nil, late, 1)); err != nil {
		t.Fatal(err)
	}
	// The leader responds, or closes the connection because the follower has reconnected.
	if _, err := older.Read(make([]byte, 1)); err != nil && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	tr.append(c, 0, "b")
	for leo := int64(0); leo < 2; leo, _ = tr.ends(1) { // loops forever if the follower is not notified
		tr.clock.Sleep(time.Millisecond, nil)
	}
}
