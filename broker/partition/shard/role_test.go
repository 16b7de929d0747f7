package shard

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/disk/memfs"
)

// TestRoleOfALeader checks that a leader does not add a follower with an offline log directory to
// the ISR, and that the minimum ISR size does not exceed the number of replicas.
func TestRoleOfALeader(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	configure := w.manager.cfg.Topic
	w.manager.cfg.Topic = func(img *metaimage.Image, topic string) TopicConfig {
		c := configure(img, topic)
		c.Replica.MinISR = 3
		return c
	}
	follower, directory := metarecord.NewRegisterBroker(), kafka.UUID{15: 78}
	follower.BrokerID, follower.Fenced, follower.LogDirs = testNode+1, false, []kafka.UUID{directory, {15: 79}}
	topic, p := metarecord.NewTopic(), metarecord.NewPartition()
	topic.Name, topic.TopicID = "t1", topicID(1)
	p.PartitionID, p.TopicID, p.Replicas, p.ISR, p.Leader = 0, topicID(1), []int32{testNode, testNode + 1}, []int32{testNode}, testNode
	p.Directories = []kafka.UUID{testDirectory, directory}
	w.apply(follower, topic, p)
	id := kafka.TopicPartition{Topic: topicID(1)}
	if r := w.manager.role(w.img, "t1", w.img.Partition(id)); !r.Addable[1] || r.MinISR != 2 {
		t.Errorf("the follower may join: %t; %d in-sync replicas are needed of 2", r.Addable[1], r.MinISR)
	}
	lost := metarecord.NewPartitionChange()
	lost.PartitionID, lost.TopicID, lost.Directories = 0, topicID(1), []kafka.UUID{testDirectory, kafka.DirLost}
	w.apply(lost)
	if r := w.manager.role(w.img, "t1", w.img.Partition(id)); r.Addable[1] {
		t.Error("a follower without its log directory may join ISR")
	}
}

// TestRoleOfANewReplica checks that a replica that a reassignment adds may discard its log, even if the
// topic is not compacted now.
func TestRoleOfANewReplica(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	for _, adding := range []int32{testNode, testNode + 1} {
		r := w.manager.role(w.img, "plain", &metaimage.Partition{Adding: []int32{adding}})
		if r.CopiesCompacted != (adding == testNode) {
			t.Errorf("with the new replica %d, CopiesCompacted is %t", adding, r.CopiesCompacted)
		}
	}
}

// TestLogIsACopyUntilItJoins creates one log in the ISR and one outside it.
func TestLogIsACopyUntilItJoins(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	first, refilled := w.create(0, 1)[0], w.replicated(2)
	if first.copying || !refilled.copying {
		t.Errorf("copying is %t for the first replica, and %t outside the ISR", first.copying, refilled.copying)
	}
	joined := metarecord.NewPartitionChange()
	joined.PartitionID, joined.TopicID, joined.ISR = 0, topicID(1), []int32{testNode, 2}
	w.apply(joined)
	if refilled.copying {
		t.Error("a member of the ISR is still copying")
	}
}
