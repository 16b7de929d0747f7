package broker_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
)

// unannounced disables controlled shutdown, so that a stop looks like a kill to the other nodes.
var unannounced = config.Property{Name: "controlled.shutdown.enable", Value: "false"}

// replicated starts three nodes without controlled shutdown.
func replicated(t *testing.T) *cluster { return newCluster(t).replicate() }

// replicate starts the three nodes.
func (c *cluster) replicate() *cluster {
	for id := int32(1); id <= 3; id++ {
		c.comeBack(id)
	}
	for id := int32(1); id <= 3; id++ {
		c.nodes[id].awaitReady()
	}
	return c
}

// comeBack restarts a node of a replicated cluster.
func (c *cluster) comeBack(id int32) *node {
	return c.begin(id, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, unannounced,
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"},
		config.Property{Name: "group.initial.rebalance.delay.ms", Value: "0"})
}

// any returns a running node.
func (c *cluster) any() *node {
	for id := int32(1); id <= 3; id++ {
		if n := c.nodes[id]; n != nil {
			return n
		}
	}
	c.t.Fatal("no node runs")
	return nil
}

// seen returns a partition's metadata from a running node.
func (c *cluster) seen(topic string) kmsg.MetadataResponseTopicPartition {
	c.t.Helper()
	return c.any().sees(topic)
}

// sees returns a partition's metadata from this node. Other nodes may have newer metadata.
func (n *node) sees(topic string) kmsg.MetadataResponseTopicPartition {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	rt := kmsg.NewMetadataRequestTopic()
	rt.Topic = &topic
	req.Topics = append(req.Topics, rt)
	cl := n.client()
	defer cl.conn.Close()
	resp := cl.roundTrip(req).(*kmsg.MetadataResponse)
	if len(resp.Topics[0].Partitions) != 1 {
		return kmsg.MetadataResponseTopicPartition{Leader: -1}
	}
	return resp.Topics[0].Partitions[0]
}

// append writes a record to the current leader with acks=all and retries until it is acknowledged.
// It also retries when the outcome is unknown, so the record may be duplicated.
func (c *cluster) append(topic, value string) {
	c.t.Helper()
	c.await("an ack for "+value, func() bool {
		p := c.seen(topic)
		n := c.nodes[p.Leader]
		if n == nil {
			return false
		}
		cl := n.client()
		defer cl.conn.Close()
		return cl.produce(topic, 0, -1, records(c.t, batch.CodecNone, value)).ErrorCode == 0
	})
}

// readAll reads a topic's only partition from one node, up to the high watermark.
func (n *node) readAll(topic string) []string {
	n.t.Helper()
	out, code := n.tryReadAll(topic)
	if code != 0 {
		n.t.Fatalf("read %s at %d: %s", topic, len(out), code)
	}
	return out
}

func (n *node) tryReadAll(topic string) (out []string, code kafka.ErrorCode) {
	n.t.Helper()
	cl := n.client()
	defer cl.conn.Close()
	for at := int64(0); ; {
		a := cl.fetchAt(topic, at)
		if a.ErrorCode != 0 {
			return out, kafka.ErrorCode(a.ErrorCode)
		}
		got := values(n.t, a.RecordBatches)
		if out = append(out, got...); len(got) == 0 {
			return out, kafka.ErrNone
		}
		at += int64(len(got))
	}
}

// readAll reads from the leader, which may change during the read.
func (c *cluster) readAll(topic string) (out []string) {
	c.t.Helper()
	c.await("a leader that can be read to the end", func() bool {
		n := c.nodes[c.seen(topic).Leader]
		if n == nil {
			return false
		}
		var code kafka.ErrorCode
		out, code = n.tryReadAll(topic)
		return code == kafka.ErrNone
	})
	return out
}

// fetchAt reads without waiting.
func (c *client) fetchAt(topic string, offset int64) kmsg.FetchResponseTopicPartition {
	c.t.Helper()
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxBytes, req.SessionEpoch = 11, 1<<20, -1
	tp := kmsg.NewFetchRequestTopic()
	tp.Topic = topic
	p := kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes, p.CurrentLeaderEpoch = offset, 1<<20, -1
	tp.Partitions = append(tp.Partitions, p)
	req.Topics = append(req.Topics, tp)
	return c.roundTrip(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// An acks=0 Produce to a follower closes the connection, so that the client refreshes its metadata.
// The client has no other way to learn that its records are lost.
func TestProduceWithoutAcksToFollower(t *testing.T) {
	c := replicated(t)
	defer c.stopAll()
	c.any().client().createTopicRF("t", 3)
	c.append("t", "first")
	cl := c.nodes[c.seen("t").Leader%3+1].client()
	for cl.produce("t", 0, 1, records(t, batch.CodecNone, "x")).ErrorCode != int16(kafka.ErrNotLeaderOrFollower) {
	}
	req := produceRequest(0, "t", kafka.UUID{}, 0, records(t, batch.CodecNone, "lost"))
	req.Version = 9
	if _, err := cl.conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	_ = cl.conn.SetReadTimeout(testTimeout)
	if k, err := cl.conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("%d bytes, %v, want the end of the connection", k, err)
	}
}

// When each leader is killed in turn, no acknowledged record is lost, the ISR shrinks and recovers,
// and all replicas end up identical.
func TestLeadersAreKilled(t *testing.T) {
	c := replicated(t)
	c.any().client().createTopicRF("t", 3)
	want := 0
	write := func() {
		t.Helper()
		for range 5 {
			c.append("t", fmt.Sprint("v", want))
			want++
		}
	}
	write()
	for range 3 {
		leader := c.seen("t").Leader
		c.stop(leader)
		write()
		if isr := c.seen("t").ISR; slices.Contains(isr, leader) {
			t.Fatalf("ISR %v has %d, which was killed", isr, leader)
		}
		c.comeBack(leader).awaitReady()
		c.await("ISR of three", func() bool { return len(c.seen("t").ISR) == 3 })
	}
	write()
	all := c.nodes[c.seen("t").Leader].readAll("t")
	next := 0
	for _, v := range all { // a record may be duplicated
		if _, value, _ := cut(v); value == fmt.Sprint("v", next) {
			next++
		}
	}
	if next != want {
		t.Fatalf("%d of %d records are there: %q", next, want, all)
	}
	for id, n := range c.nodes {
		c.await("the same records everywhere", func() bool { return slices.Equal(n.readAll("t"), all) })
		var s observe.Snapshot
		n.broker.Snapshot(&s)
		if s.Replication.BytesIn+s.Replication.BytesOut == 0 {
			t.Errorf("node %d replicated nothing: %+v", id, s.Replication)
		}
	}
	c.stopAll()
}

// cut splits "offset=value".
func cut(s string) (offset, value string, ok bool) {
	for i := range s {
		if s[i] == '=' {
			return s[:i], s[i+1:], true
		}
	}
	return "", s, false
}

// Committed offsets are available from the next leader of the offsets partition, and the previous
// leader stops serving them.
func TestOffsetsOutliveTheirCoordinator(t *testing.T) {
	c := replicated(t)
	c.any().client().createTopicRF("t", 3)
	for round := range int64(3) {
		var coordinator int32
		c.await("a commit", func() bool {
			coordinator = c.coordinator()
			n := c.nodes[coordinator]
			return n != nil && n.commit(round+1) == kafka.ErrNone
		})
		c.stop(coordinator)
		c.await("the offset at another coordinator", func() bool {
			n := c.nodes[c.coordinator()]
			if n == nil {
				return false
			}
			offset, code := n.committed()
			if code == kafka.ErrNone && offset != round+1 {
				t.Fatalf("offset %d, committed was %d", offset, round+1)
			}
			return code == kafka.ErrNone
		})
		c.comeBack(coordinator).awaitReady()
		c.await("ISR of three", func() bool { return len(c.seen(kafka.OffsetsTopicName).ISR) == 3 })
	}
	for id, n := range c.nodes {
		if _, code := n.committed(); id != c.coordinator() && code != kafka.ErrNotCoordinator {
			t.Errorf("node %d is not the coordinator but responds with %s", id, code)
		}
	}
	c.stopAll()
}

const testGroup = "g"

// coordinator returns the group's coordinator, or -1 if there is none.
func (c *cluster) coordinator() int32 {
	c.t.Helper()
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKeys = 4, []string{testGroup}
	cl := c.any().client()
	defer cl.conn.Close()
	found := cl.roundTrip(req).(*kmsg.FindCoordinatorResponse).Coordinators[0]
	if found.ErrorCode != 0 {
		return -1
	}
	return found.NodeID
}

func (n *node) commit(offset int64) kafka.ErrorCode {
	n.t.Helper()
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 8, testGroup, -1
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = "t"
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Offset = offset
	topic.Partitions = append(topic.Partitions, p)
	req.Topics = append(req.Topics, topic)
	cl := n.client()
	defer cl.conn.Close()
	return kafka.ErrorCode(cl.roundTrip(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func (n *node) committed() (int64, kafka.ErrorCode) {
	n.t.Helper()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Version = 8
	g := kmsg.NewOffsetFetchRequestGroup()
	g.Group = testGroup
	topic := kmsg.NewOffsetFetchRequestGroupTopic()
	topic.Topic, topic.Partitions = "t", []int32{0}
	g.Topics = append(g.Topics, topic)
	req.Groups = append(req.Groups, g)
	cl := n.client()
	defer cl.conn.Close()
	found := cl.roundTrip(req).(*kmsg.OffsetFetchResponse).Groups[0]
	if found.ErrorCode != 0 || len(found.Topics) == 0 {
		return -1, kafka.ErrorCode(found.ErrorCode)
	}
	return found.Topics[0].Partitions[0].Offset, kafka.ErrorCode(found.Topics[0].Partitions[0].ErrorCode)
}
