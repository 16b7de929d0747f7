package logdir

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestCreateTriesAgain checks that a Create on a full disk leaves no directory that would block a
// retry.
func TestCreateTriesAgain(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	specs := []Spec{
		{Topic: "t0", ID: kafka.TopicPartition{Topic: topicID(0)}, Options: syncOptions()},
		{Topic: "t1", ID: kafka.TopicPartition{Topic: topicID(1)}, Options: syncOptions()},
	}
	before, err := fsys.List(testRoot)
	if err != nil {
		t.Fatal(err)
	}
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpWrite && strings.HasPrefix(c.Name, testRoot+"/t1-") {
			return vfs.ErrNoSpace
		}
		return nil
	})
	if _, err := w.d.Create(specs); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatalf("created without space: %v", err)
	}
	fsys.OnCall(nil)
	if after, err := fsys.List(testRoot); err != nil || len(after) != len(before) {
		t.Errorf("left behind: %v, %v", after, err)
	}
	if _, err := w.d.Create(specs); err != nil {
		t.Error(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

// TestCheckpointsOfAFormerTopic recreates a topic under the same name. The checkpoints must no
// longer have the old topic's high watermark or log start offset, whether it was deleted just now
// or before a crash.
func TestCheckpointsOfAFormerTopic(t *testing.T) {
	defer goleak.VerifyNone(t)
	for _, crash := range []bool{false, true} {
		w := newWorld(t, memfs.New(), nil)
		l := w.openWith(1, 3, 50)
		l.p.SetHighWatermark(3)
		w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: 2}}})
		w.await(func() bool { return l.startDone == 2 })
		if err := w.d.background.call(w.d.background.writeCheckpoints); err != nil {
			t.Fatal(err)
		}
		if err := w.d.Delete(l.p); err != nil {
			t.Fatal(err)
		}
		if crash {
			if err := w.d.Close(false, 0); err != nil {
				t.Fatal(err)
			}
			w.open()
		}
		told := func() (hw, start int64) {
			n := seglog.PartitionName{Topic: l.topic, Partition: 0}
			root := recovery.Root{Dir: testRoot, Disk: w.d.disk}
			return root.ReadOffsets(seglog.HighWatermarkFile)[n], root.ReadOffsets(seglog.LogStartFile)[n]
		}
		if hw, start := told(); hw != 3 || start != 2 {
			t.Fatalf("the files have %d and %d", hw, start)
		}
		if _, err := w.d.Create([]Spec{{Topic: l.topic, ID: kafka.TopicPartition{Topic: topicID(9)}, Options: l.opt}}); err != nil {
			t.Fatal(err)
		}
		if hw, start := told(); hw != 0 || start != 0 {
			t.Errorf("after a crash %t: a new topic has the high watermark %d and the log start %d", crash, hw, start)
		}
		if err := w.d.Close(true, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// TestKillWhileAFormerPartitionIsCreated covers a replica that moves away and back. The marks still list
// its former log, which proves nothing about the new partition.metadata.
func TestKillWhileAFormerPartitionIsCreated(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	l := w.openWith(1, 1, 50)
	defer func() { _ = w.d.Close(false, 0) }()
	w.checkpoint(true)
	dir := l.p.path()
	w.delete(l)
	killed := fsys.Clone()
	if err := errors.Join(killed.SyncDir("/"), killed.MkdirAll(dir)); err != nil {
		t.Fatal(err)
	}
	f, err := killed.Create(dir + "/" + seglog.PartitionMetadataFile)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(seglog.EncodePartitionMetadata(l.id.Topic), 0)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	recovers := func(disk *memfs.FS) {
		cfg := w.cfg
		cfg.FS = disk
		d, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = d.Close(false, 0) }()
		if logs := d.Recovered(); len(logs) != 1 || logs[0].Err != nil {
			t.Fatalf("recovery finds %+v", logs)
		}
	}
	recovers(killed)
	for seed := range uint64(10) {
		recovers(killed.CrashClone(rand.New(rand.NewPCG(seed, 9))))
	}
}

// TestCopyingFile checks that the file survives a power loss, until the standing is cleared.
func TestCopyingFile(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.open()
	defer w.d.Close(false, 0)
	id := kafka.TopicPartition{Topic: topicID(0)}
	parts, err := w.d.Create([]Spec{{Topic: "t0", ID: id, Options: syncOptions(), Copying: true}})
	must(t, err)
	must(t, fsys.SyncDir("/"))
	for seed := range uint64(10) {
		_, states := reopenOn(t, w, fsys.CrashClone(rand.New(rand.NewPCG(seed, 1))))
		if !states[id].Copying {
			t.Fatalf("seed %d: the log is not a copy after a power loss", seed)
		}
	}
	must(t, parts[0].SetStanding(seglog.Intact))
	_, states := reopenClone(t, w)
	if states[id].Copying {
		t.Error("the log is still a copy")
	}
}
