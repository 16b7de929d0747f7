package shard

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestRemovedOnceThereIsSpace checks that a removal that failed on a full disk is retried, and that
// a replica of a new topic with the same name is then created.
func TestRemovedOnceThereIsSpace(t *testing.T) {
	faults := faultfs.New(memfs.New(), sysclock.New())
	w := newWorld(t, faults, 1)
	defer w.close()
	if w.createNamed("t", 0, 0) == nil {
		t.Fatal("the first is not open")
	}
	space := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRename}, Pattern: "d/t-0", Err: vfs.ErrNoSpace})
	w.remove(0)
	if w.createNamed("t", 1, 0) != nil || !w.manager.HasPending() {
		t.Fatal("a replica was created over a deleted one, or no creation is pending")
	}
	space()
	w.manager.RetryPending()
	if w.manager.Find(kafka.TopicPartition{Topic: topicID(1)}) == nil || w.manager.HasPending() || w.dir.Stats().Partitions != 1 {
		t.Error("with space again the new one is not open, or the old one still there")
	}
}

// TestNoCopyIsInTheWay checks that neither of two copies of a replica blocks a new topic with the
// same name. Two copies exist if one directory was offline when the replica was recreated.
func TestNoCopyIsInTheWay(t *testing.T) {
	fsys := memfs.New()
	for _, path := range []string{"d", "e"} {
		dir := openDir(t, fsys, path)
		if _, err := dir.Create([]logdir.Spec{{Topic: "t", ID: kafka.TopicPartition{Topic: topicID(0)}}}); err != nil {
			t.Fatal(err)
		}
		if err := dir.Close(true, 1); err != nil {
			t.Fatal(err)
		}
	}
	w := newWorld(t, fsys, 1, "e")
	defer w.close()
	if w.createNamed("t", 0, 1) == nil {
		t.Fatal("the copy in the second directory is not open")
	}
	w.remove(0)
	if w.createNamed("t", 1, 0) == nil {
		t.Error("the replica of a new topic is not open")
	}
}

// TestRemovalsAreBatched checks that the number of disk syncs does not grow with the number of
// partitions or topics that one image deletes.
func TestRemovalsAreBatched(t *testing.T) {
	for _, topics := range []int{1, 100} {
		t.Run(fmt.Sprint(topics), func(t *testing.T) { removeTogether(t, topics, 100/topics) })
	}
}

func removeTogether(t *testing.T, topics, partitions int) {
	fsys := memfs.New()
	w := newWorld(t, fsys, 2)
	defer w.close()
	var removals []metarecord.Record
	for i := range topics {
		w.create(i, int32(partitions))
		removals = append(removals, &metarecord.RemoveTopic{TopicID: topicID(i)})
	}
	var syncs atomic.Int64
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync || c.Op == memfs.OpSyncDir {
			syncs.Add(1)
		}
		return nil
	})
	w.apply(removals...)
	fsys.OnCall(nil)
	if n := syncs.Load(); n > 25 { // allows for unrelated syncs of the workers
		t.Errorf("%d syncs for %d partitions", n, topics*partitions)
	}
	if n := w.dir.Stats().Partitions; n > 0 {
		t.Errorf("%d partitions are left", n)
	}
}

// TestTicksOutliveRemovals checks that frequent removals do not make the tick skip other replicas.
// Even the last replica applies retention.
func TestTicksOutliveRemovals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time advances only when all goroutines are blocked
		w := newWorld(t, memfs.New(), 1)
		defer w.close()
		topic := w.manager.cfg.Topic
		w.manager.cfg.Topic = func(img *metaimage.Image, name string) TopicConfig {
			cfg := topic(img, name)
			cfg.Replica.RetentionCheck = tickEvery
			return cfg
		}
		const removed, others = 50, 200
		for i := range removed {
			w.create(i, 1)
		}
		last := w.create(removed, others)[others-1]
		c := &collector{}
		c.produce(t, last, replica.AcksAll, time.Minute)
		c.wg.Wait()
		for i := range removed {
			time.Sleep(3 * tickEvery) // virtual: removals arrive while the shard sweeps its replicas
			w.remove(i)
		}
		if s, _ := last.Status(); s.LogStart != 1 {
			t.Errorf("the log start is %d", s.LogStart)
		}
	})
}
