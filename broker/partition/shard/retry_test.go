package shard

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// notOpened holds the errors of replicas that were not opened, by partition.
type notOpened map[int32]string

func (n notOpened) Emit(e event.Event) {
	if e, ok := e.(ReplicaNotOpened); ok {
		n[e.ID.Partition] = e.Err.Error()
	}
}

// TestGroupCreationError checks that replicas that are created together fail together. The error
// names the file of one replica, so the message must explain that it applies to the group.
func TestGroupCreationError(t *testing.T) {
	faults := faultfs.New(memfs.New(), sysclock.New())
	w := newWorld(t, faults, 1)
	defer w.close()
	seen := notOpened{}
	w.manager.cfg.Events = seen
	faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "d/t0-1/*", Err: vfs.ErrNoSpace})
	w.announce(0, 2)
	for partition := range int32(2) {
		if got := seen[partition]; !strings.HasPrefix(got, "cannot create a group of 2 replicas: ") || !strings.Contains(got, "d/t0-1/") {
			t.Errorf("partition %d: got %q", partition, got)
		}
	}
}

// TestCreatedOnceThereIsSpace checks that replicas that failed on a full disk are created when
// space returns, without a newer image, unless their topic has been deleted.
func TestCreatedOnceThereIsSpace(t *testing.T) {
	faults := faultfs.New(memfs.New(), sysclock.New())
	w := newWorld(t, faults, 2)
	defer w.close()
	space := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "d/*/*", Err: vfs.ErrNoSpace})
	for i := range 2 {
		topic := metarecord.NewTopic()
		topic.Name, topic.TopicID = []string{"kept", "deleted"}[i], topicID(i)
		part := metarecord.NewPartition()
		part.PartitionID, part.TopicID, part.Replicas, part.ISR, part.Leader = 0, topicID(i), []int32{testNode}, []int32{testNode}, testNode
		part.Directories = []kafka.UUID{testDirectory}
		w.apply(topic, part)
	}
	kept, deleted := kafka.TopicPartition{Topic: topicID(0)}, kafka.TopicPartition{Topic: topicID(1)}
	w.manager.RetryPending()
	if w.manager.Find(kept) != nil || w.manager.Find(deleted) != nil || !w.manager.HasPending() {
		t.Fatal("a replica was opened on a full disk, or no creation is pending")
	}
	w.remove(1)
	space()
	w.manager.RetryPending()
	h := w.manager.Find(kept)
	if h == nil || w.manager.Find(deleted) != nil || w.manager.HasPending() || w.dir.Stats().Partitions != 1 {
		t.Fatalf("with space again: %v, %v of a deleted topic, left %v", h, w.manager.Find(deleted), w.manager.HasPending())
	}
	c := &collector{}
	d := c.produce(t, h, 1, 0)
	c.wg.Wait()
	if d.part.Code != kafka.ErrNone {
		t.Errorf("produce: %s", d.part.Code)
	}
}
