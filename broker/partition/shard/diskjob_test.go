package shard

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// hanging returns a world whose second directory stalls on the changes of an image until release is
// called.
func hanging(t *testing.T, before, change func(*world)) (w *world, release func()) {
	t.Helper()
	clk := manual.New()
	faults := faultfs.New(memfs.New(), clk)
	w = newWorldAt(t, clk, faults, 1, "e")
	before(w)
	hold := make(chan struct{})
	for _, pattern := range []string{"e/*", "e/*/*"} {
		faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Pattern: pattern, Hold: hold})
	}
	applied, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-applied:
				return
			default:
				clk.Advance(time.Minute)
			}
		}
	}()
	change(w)
	close(applied)
	<-ended
	late := w.manager.late[w.dirs[1]]
	if late == nil || !w.manager.HasPending() {
		t.Fatal("nothing waits for the directory that hangs")
	}
	return w, func() {
		close(hold)
		<-late.done
		w.manager.RetryPending()
	}
}

// TestCreatedAfterStall checks that a replica in a stalled directory is created when the directory
// recovers, unless its topic has been deleted. Replicas in other directories are created
// immediately.
func TestCreatedAfterStall(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		w, release := hanging(t, func(*world) {}, func(w *world) {
			if w.createNamed("t", 1, 1) != nil {
				t.Error("a replica is open although its directory is not durable")
			}
		})
		if w.createNamed("other", 2, 0) == nil {
			t.Error("the replica in the other directory is not open")
		}
		left := 1
		if deleted {
			w.remove(1)
			left = 0
		}
		release()
		if n := w.dirs[1].Stats().Partitions; n != left || (w.manager.Find(kafka.TopicPartition{Topic: topicID(1)}) == nil) != deleted || w.manager.HasPending() {
			t.Errorf("deleted %v: %d partitions are left, left to do %v", deleted, n, w.manager.HasPending())
		}
		w.close()
	}
}

// TestRemovedAfterStall checks that a replica in a stalled directory is deleted when the directory
// recovers, and that a replica of a new topic with the same name is then created.
func TestRemovedAfterStall(t *testing.T) {
	w, release := hanging(t, func(w *world) { w.createNamed("t", 1, 1) }, func(w *world) { w.remove(1) })
	defer w.close()
	if w.createNamed("t", 2, 1) != nil || w.createNamed("other", 3, 0) == nil {
		t.Error("a replica is open where a deleted one is, or the one in the other directory is not")
	}
	release()
	if n := w.dirs[1].Stats().Partitions; n != 1 || w.manager.Find(kafka.TopicPartition{Topic: topicID(2)}) == nil || w.manager.HasPending() {
		t.Errorf("%d partitions are there, left to do %v", n, w.manager.HasPending())
	}
}
