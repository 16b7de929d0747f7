package shard

import (
	"errors"
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
)

// TestCheckedReadsTwice checks that a single bad read does not count as corruption and that other
// errors are not retried.
func TestCheckedReadsTwice(t *testing.T) {
	other := errors.New("the disk's")
	for name, c := range map[string]struct {
		errs  []error
		want  error
		calls int
	}{
		"whole":        {[]error{nil}, nil, 1},
		"wrong once":   {[]error{fmt.Errorf("read: %w", logdir.ErrCorrupt), nil}, nil, 2},
		"another":      {[]error{other}, other, 1},
		"then another": {[]error{logdir.ErrCorrupt, other}, other, 2},
	} {
		calls := 0
		var h Handle
		err := h.Checked(func() error {
			calls++
			return c.errs[calls-1]
		})
		if !errors.Is(err, c.want) || (err == nil) != (c.want == nil) || calls != c.calls || h.damaged.Load() {
			t.Errorf("%s: %v after %d calls", name, err, calls)
		}
	}
}

// TestDamageOutlivesOlderStanding checks that corruption found while a replica catches up stays
// recorded when the replica joins the ISR and its earlier standing is cleared. The next start must
// still read the whole log.
func TestDamageOutlivesOlderStanding(t *testing.T) {
	fsys := memfs.New()
	id := kafka.TopicPartition{Topic: topicID(1)}
	dir := openDir(t, fsys, "d")
	parts, err := dir.Create([]logdir.Spec{{Topic: "t1", ID: id}})
	if err == nil {
		err = errors.Join(parts[0].SetStanding(seglog.Doubtful), dir.Close(true, 1))
	}
	if err != nil {
		t.Fatal(err)
	}
	w := newWorld(t, fsys, 1)
	h := w.replicated(2)
	if h.standing != seglog.Doubtful {
		t.Fatalf("the replica is %s", h.standing)
	}
	h.foundDamage(logdir.ErrCorrupt)
	caughtUp := metarecord.NewPartitionChange()
	caughtUp.TopicID, caughtUp.PartitionID, caughtUp.ISR = id.Topic, id.Partition, []int32{testNode, 2}
	w.apply(caughtUp)
	w.close()
	dir = openDir(t, fsys, "d")
	if got := dir.Recovered()[0].State.Evidence.Recorded; got != seglog.Damaged {
		t.Errorf("the next start finds it %s", got)
	}
	if err := dir.Close(true, 1); err != nil {
		t.Fatal(err)
	}
}

// TestFailedTruncationReportsLoss checks that the controller is informed of a replica that cannot
// truncate its corrupt log. The report is repeated only while the metadata assigns the replica to a
// directory.
func TestFailedTruncationReportsLoss(t *testing.T) {
	fsys := memfs.New()
	w, reported := newPlaces(t, fsys)
	defer w.close()
	h := w.create(1, 1)[0]
	c := &collector{}
	c.produce(t, h, replica.AcksAll, 1e10)
	c.wg.Wait()
	w.apply(changed(2, []int32{testNode, 2}, []int32{testNode, 2}, testDirectory, elsewhere))
	f, err := fsys.Open("d/t1-0/" + seglog.FileName(0, seglog.LogSuffix))
	if err == nil {
		_, err = f.WriteAt([]byte{9}, 16) // the magic
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	h.Dir().Submit([]logdir.Order{{P: h.Partition(), Op: seglog.Op{Kind: seglog.OpTruncate}}})
	for s, open := h.Status(); open && !s.Offline; s, open = h.Status() {
	}
	for _, step := range []struct {
		leader   int32
		assigned kafka.UUID
		times    int
	}{{keeps, testDirectory, 2}, {2, kafka.DirLost, 0}, {keeps, directoryID(1), 1}} {
		w.apply(changed(step.leader, nil, []int32{2}, step.assigned, elsewhere))
		if n := len(w.lost); n != step.times || len(reported[w.dir]) > 0 || w.manager.Find(h.ID) != h {
			t.Errorf("assigned to %s: %d reports of loss, %d reports of its directory; the same replica is open: %t",
				step.assigned, n, len(reported[w.dir]), w.manager.Find(h.ID) == h)
		}
		for len(w.lost) > 0 {
			<-w.lost
		}
	}
}
