package shard

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
)

// TestPendingPlacementsAreCounted checks that the number of pending placements per directory stays
// correct through all changes.
func TestPendingPlacementsAreCounted(t *testing.T) {
	w, _ := newPlaces(t, memfs.New())
	defer w.close()
	checkPending := func(when string, want ...int) {
		t.Helper()
		listed := make(map[*logdir.Dir]int)
		for _, p := range w.manager.placing.byID {
			listed[p.dir]++
		}
		for i, dir := range w.dirs {
			if counted := w.manager.placing.counts[dir]; counted != want[i] || listed[dir] != want[i] {
				t.Errorf("%s: directory %d gets %d, of which %d are listed, want %d", when, i, counted, listed[dir], want[i])
			}
		}
	}
	topic := metarecord.NewTopic()
	topic.Name, topic.TopicID = "t1", topicID(1)
	records := []metarecord.Record{topic}
	for i := range int32(6) {
		p := metarecord.NewPartition()
		p.PartitionID, p.TopicID, p.Replicas, p.ISR, p.Leader, p.LeaderEpoch = i, topicID(1), []int32{testNode}, []int32{testNode}, testNode, 0
		p.Directories = []kafka.UUID{kafka.DirUnassigned}
		records = append(records, p)
	}
	w.apply(records...)
	checkPending("new", 3, 3)
	w.apply(changed(keeps, nil, nil, directoryID(0)))
	checkPending("one is created", 2, 3)
	second := metarecord.NewPartitionChange()
	second.PartitionID, second.TopicID, second.Leader, second.Replicas, second.ISR = 1, topicID(1), 2, []int32{2}, []int32{2}
	second.Directories = []kafka.UUID{elsewhere}
	w.apply(second)
	checkPending("one is removed", 2, 2)
	third := kafka.TopicPartition{Topic: topicID(1), Partition: 2}
	w.manager.placing.set(third, placing{dir: w.dirs[1]})
	checkPending("one is moved", 1, 3)
	w.remove(1)
	checkPending("the topic is deleted", 0, 0)
}
