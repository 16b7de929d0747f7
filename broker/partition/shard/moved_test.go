package shard

import (
	"errors"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// elsewhere is the directory of another broker.
var elsewhere = kafka.UUID{15: 200}

// newPlaces returns a registered broker with two directories, and the placements that it reports to
// the controller.
func newPlaces(t *testing.T, fsys vfs.FS) (w *world, reported map[*logdir.Dir][]kafka.TopicPartition) {
	w = newWorld(t, fsys, 1, "e")
	reported = make(map[*logdir.Dir][]kafka.TopicPartition)
	w.manager.cfg.Place = func(where map[*logdir.Dir][]kafka.TopicPartition) {
		for _, dir := range w.dirs {
			reported[dir] = append(reported[dir], where[dir]...)
		}
	}
	me := metarecord.NewRegisterBroker()
	me.BrokerID, me.LogDirs = testNode, []kafka.UUID{directoryID(0), directoryID(1)}
	w.apply(me)
	return w, reported
}

// changed returns a change record for t1-0.
func changed(leader int32, replicas, isr []int32, dirs ...kafka.UUID) metarecord.Record {
	c := metarecord.NewPartitionChange()
	c.PartitionID, c.TopicID, c.Leader, c.Replicas, c.ISR, c.Directories = 0, topicID(1), leader, replicas, isr, dirs
	return c
}

// keeps leaves the leader and its epoch unchanged.
const keeps = -2

// TestReassignedBackRestartsLog checks that a replica that was removed and assigned again between
// two images restarts with an empty log, in the directory that the metadata has or that is reported
// to the controller. With its old log it would join the ISR, and its loss would go unnoticed if its
// directory failed.
func TestReassignedBackRestartsLog(t *testing.T) {
	for _, assigned := range []kafka.UUID{kafka.DirUnassigned, directoryID(1)} {
		w, reported := newPlaces(t, memfs.New())
		h := w.create(1, 1)[0]
		c := &collector{}
		c.produce(t, h, replica.AcksAll, 1e10)
		c.wg.Wait()
		w.apply(changed(2, []int32{2}, []int32{2}, elsewhere), changed(keeps, []int32{2, testNode}, nil, elsewhere, assigned))
		for i, dir := range w.dirs {
			if len(reported[dir]) > 0 {
				w.apply(changed(keeps, nil, nil, elsewhere, directoryID(i)))
			}
		}
		now, has := w.manager.Find(h.ID), w.img.Partition(h.ID).DirectoryOf(testNode)
		if now == nil || now.Dir() != w.manager.cfg.Directory(has) {
			t.Fatalf("assigned to %s: the replica is not open in %s, where the metadata has it", assigned, has)
		}
		if s, _ := now.Status(); s.LEO != 0 {
			t.Errorf("assigned to %s: it has %d records of the log that was to be deleted", assigned, s.LEO)
		}
		w.close()
	}
}

// TestMisplacedReplicaIsReported checks that the broker reports the actual directory of a misplaced
// replica. The log is kept, because it belongs to the leader epoch in which the replica is in sync.
func TestMisplacedReplicaIsReported(t *testing.T) {
	w, reported := newPlaces(t, memfs.New())
	defer w.close()
	h := w.create(1, 1)[0]
	w.apply(changed(keeps, nil, nil, directoryID(1)))
	if w.manager.Find(h.ID) != h || !slices.Equal(reported[w.dirs[0]], []kafka.TopicPartition{h.ID}) {
		t.Errorf("the same replica is open: %t, %d reported to the controller", w.manager.Find(h.ID) == h, len(reported[w.dirs[0]]))
	}
}

// TestLostReplicaIsNotReported checks that a replica in a failed directory is not reported if the
// metadata shows it as lost, because the controller would let it rejoin the ISR. If the metadata
// shows another directory, the replica is reported so that the controller removes it from the ISR.
func TestLostReplicaIsNotReported(t *testing.T) {
	for assigned, times := range map[kafka.UUID]int{kafka.DirLost: 0, directoryID(1): 1} {
		faults := faultfs.New(memfs.New(), sysclock.New())
		w, reported := newPlaces(t, faults)
		h, other := w.replicated(2), w.create(2, 1)[0]
		faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Err: errors.New("the disk is broken")})
		c := &collector{}
		c.produce(t, other, replica.AcksAll, 1e10)
		<-w.dir.Offline()
		w.apply(changed(keeps, nil, nil, assigned, elsewhere))
		if n := len(reported[w.dir]); n != times || w.manager.Find(h.ID) != h {
			t.Errorf("assigned to %s: reported %d times; the same replica is open: %t", assigned, n, w.manager.Find(h.ID) == h)
		}
		c.wg.Wait()
		w.manager.Close()
		for _, dir := range w.dirs {
			_ = dir.Close(true, 1) // one directory has failed
		}
	}
}

// TestPlacementIsReportedAgain checks that a pending placement is reported again if the replica was
// removed and assigned again, because the controller has discarded it.
func TestPlacementIsReportedAgain(t *testing.T) {
	w, reported := newPlaces(t, memfs.New())
	defer w.close()
	topic, p := metarecord.NewTopic(), metarecord.NewPartition()
	topic.Name, topic.TopicID = "t1", topicID(1)
	p.PartitionID, p.TopicID, p.Replicas, p.ISR, p.Leader = 0, topicID(1), []int32{2, testNode}, []int32{2}, 2
	p.Directories = []kafka.UUID{elsewhere, kafka.DirUnassigned}
	w.apply(topic, p)
	w.apply(
		changed(keeps, nil, nil, elsewhere, directoryID(0)),
		changed(2, []int32{2}, nil, elsewhere),
		changed(keeps, []int32{2, testNode}, nil, elsewhere, kafka.DirUnassigned))
	if n := len(reported[w.dirs[0]]); n != 2 {
		t.Errorf("reported %d times", n)
	}
}
