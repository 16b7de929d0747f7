package logdir

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestLogStartOfTheCheckpoint checks that Kafka's checkpoint may raise the log start offset after a
// clean shutdown, but that an offset beyond the log deletes nothing.
func TestLogStartOfTheCheckpoint(t *testing.T) {
	for start, want := range map[int64]int64{5: 5, 30: 30, 31: 0, 99_999: 0} {
		w := newWorld(t, memfs.New(), nil)
		w.open()
		w.create(1, syncOptions())
		l := w.logs[0]
		for range 30 {
			l.append(1, 100)
		}
		l.awaitDurable()
		if err := w.d.Close(true, 7); err != nil {
			t.Fatal(err)
		}
		b := seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: l.topic, Offset: start}})
		if err := vfs.ReplaceFile(w.fs, testRoot, seglog.LogStartFile, b); err != nil {
			t.Fatal(err)
		}
		n, states := reopen(t, w)
		st := states[l.id]
		if st.LogStart != want || st.End != 30 {
			t.Errorf("checkpoint %d: the log is %d to %d, want %d to 30", start, st.LogStart, st.End, want)
		}
		if err := n.logs[0].verify(n.logs[0].p, want, 30, l.history); err != nil {
			t.Errorf("checkpoint %d: %v", start, err)
		}
	}
}

// TestRemovedDirectoryIsNotMadeAgain checks that a log directory that is removed while in use goes
// offline at the next partition creation, before any further acknowledgement.
func TestRemovedDirectoryIsNotMadeAgain(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	if err := w.fs.RemoveAll(testRoot); err != nil {
		t.Fatal(err)
	}
	spec := Spec{Topic: "late", ID: kafka.TopicPartition{Topic: topicID(9)}, Options: syncOptions()}
	if _, err := w.d.Create([]Spec{spec}); err == nil || w.d.Err() == nil {
		t.Errorf("create: %v; the directory: %v", err, w.d.Err())
	}
	if list, err := w.fs.List(testRoot); err == nil {
		t.Errorf("the directory is back with %v", list)
	}
	_ = w.d.Close(false, 0)
}

// TestRemovedDirectoryIsNamed checks that the error reports the removal of the log directory,
// whichever call fails first.
func TestRemovedDirectoryIsNamed(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	if err := w.fs.RemoveAll(testRoot); err != nil {
		t.Fatal(err)
	}
	if w.d.fail(io.ErrUnexpectedEOF); !errors.Is(w.d.Err(), ErrRemoved) {
		t.Errorf("offline for %v", w.d.Err())
	}
	_ = w.d.Close(false, 0)
}

// TestOneSnapshotOfTheEnd checks that startup removes the producer snapshots that earlier clean
// shutdowns left at older log end offsets.
func TestOneSnapshotOfTheEnd(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.openWith(1, 1, 50)
	for range 4 {
		if err := w.d.Close(true, 0); err != nil {
			t.Fatal(err)
		}
		w, _ = reopen(t, w)
		list, err := w.fs.List(testRoot + "/t0-0")
		if err != nil {
			t.Fatal(err)
		}
		var found []string
		for _, info := range list {
			if strings.HasSuffix(info.Name, seglog.SnapshotSuffix) {
				found = append(found, info.Name)
			}
		}
		if want := seglog.FileName(w.logs[0].log.Next(), seglog.SnapshotSuffix); len(found) != 1 || found[0] != want {
			t.Errorf("%v are there, want %s", found, want)
		}
		w.logs[0].append(1, 50)
		w.logs[0].awaitDurable()
	}
}

// TestPartitionFromAnotherLogDir checks that a partition directory that was moved here, and that
// begins at its log start offset, is served in full.
func TestPartitionFromAnotherLogDir(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.restartAt(5)
	l.append(3, 50)
	l.awaitDurable()
	if err := w.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	const here = "/here"
	if err := w.fs.MkdirAll(here); err != nil {
		t.Fatal(err)
	}
	open := func() *Dir {
		d, err := Open(Config{FS: w.fs, Clock: w.clk, Path: here, Events: event.Discard{}})
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if err := open().Close(true, 0); err != nil {
		t.Fatal(err)
	}
	folder := "/" + seglog.FolderName(l.topic, 0)
	if err := w.fs.Rename(testRoot+folder, here+folder); err != nil {
		t.Fatal(err)
	}
	d := open()
	if r := d.Recovered(); len(r) != 1 || r[0].State.LogStart != 5 || r[0].State.End != 8 {
		t.Errorf("%+v", r)
	}
	if err := d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
}

// TestPowerLossTakesTheFirstSegment covers a never-synced log that loses only the directory entries
// of its first files. The replica must not mistake the rest for the complete log.
func TestPowerLossTakesTheFirstSegment(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	w.create(1, syncOptions())
	w.create(1, Options{Durability: kafka.DurabilityOS, IndexBytes: 1 << 10})
	l := w.logs[1]
	for range 10 {
		l.append(3, 400)
		l.awaitWritten()
	}
	w.logs[0].append(1, 10)
	w.logs[0].awaitDurable()
	b := w.d.background
	if err := b.call(func() error { return b.checkpoint(wantMarks) }); err != nil { // without a sync of t1
		t.Fatal(err)
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	folder := testRoot + "/" + seglog.FolderName(l.topic, 0)
	files, err := w.fs.List(folder)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name, seglog.FileName(0, "")) {
			if err := w.fs.Remove(folder + "/" + f.Name); err != nil {
				t.Fatal(err)
			}
		}
	}
	_, states := reopen(t, w)
	if st := states[l.id]; !st.Evidence.Hole || st.LogStart == 0 || st.End != 30 {
		t.Errorf("%+v", st)
	}
}

// A kill during a roll can leave an empty snapshot at the log end offset, which Kafka cannot read.
func TestCleanShutdownReplacesAnEmptySnapshot(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.openWith(1, 1, 50)
	name := seglog.FileName(w.logs[0].log.Next(), seglog.SnapshotSuffix)
	must(t, w.d.Close(true, 0))
	must(t, vfs.ReplaceFile(w.fs, testRoot+"/t0-0", name, nil))
	w, _ = reopen(t, w)
	must(t, w.d.Close(true, 0))
	info, err := w.fs.Stat(testRoot + "/t0-0/" + name)
	if err != nil || info.Size == 0 {
		t.Errorf("the snapshot is %+v (%v), want one with the producer", info, err)
	}
}
