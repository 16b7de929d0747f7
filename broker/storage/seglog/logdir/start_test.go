package logdir

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestLogStartOfTheCheckpoint checks that Kafka's checkpoint may raise the log start offset after a
// clean shutdown, but only if the leader epoch file agrees. Any other offset may be corrupt, and deletes nothing.
func TestLogStartOfTheCheckpoint(t *testing.T) {
	cases := []struct{ checkpoint, epochStart, want int64 }{
		{5, 5, 5}, {30, 30, 30}, {5, 0, 0}, {25, 0, 0}, {30, 0, 0}, {31, 0, 0}, {99_999, 0, 0},
	}
	for _, hasMarks := range []bool{true, false} {
		for _, c := range cases {
			w := newWorld(t, memfs.New(), nil)
			l := w.openWith(30, 1, 100)
			offsets := seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: l.topic, Offset: c.checkpoint}})
			epochs := seglog.EncodeEpochs([]seglog.EpochStart{{Offset: c.epochStart}})
			err := errors.Join(
				w.d.Close(true, 7),
				vfs.ReplaceFile(w.fs, testRoot, seglog.LogStartFile, offsets),
				vfs.ReplaceFile(w.fs, l.p.path(), seglog.LeaderEpochFile, epochs),
			)
			if !hasMarks {
				err = errors.Join(err, w.fs.Remove(testRoot+"/"+journal.MarksFile))
			}
			if err != nil {
				t.Fatal(err)
			}
			n, states := reopen(t, w)
			if st := states[l.id]; st.LogStart != c.want || st.End != 30 {
				t.Errorf("marks %t, %+v: the log is %d to %d", hasMarks, c, st.LogStart, st.End)
			}
			if err := n.logs[0].verify(n.logs[0].p, c.want, 30, l.history); err != nil {
				t.Errorf("marks %t, %+v: %v", hasMarks, c, err)
			}
			w.events.mu.Lock()
			warned := slices.ContainsFunc(w.events.list, func(e event.Event) bool {
				return e.Kind() == "log-start-checkpoint-ignored"
			})
			w.events.mu.Unlock()
			if warned != (c.want != c.checkpoint) {
				t.Errorf("marks %t, %+v: warned %t", hasMarks, c, warned)
			}
		}
	}
}

// TestLogStartOfARestoredLog checks that the checkpoint applies if nothing else could show the log start offset.
func TestLogStartOfARestoredLog(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	l := w.openWith(30, 1, 100)
	offsets := seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: l.topic, Offset: 5}})
	err := errors.Join(
		w.d.Close(true, 7),
		vfs.ReplaceFile(w.fs, testRoot, seglog.LogStartFile, offsets),
		w.fs.Remove(l.p.path()+"/"+seglog.LeaderEpochFile),
		w.fs.Remove(testRoot+"/"+journal.MarksFile),
		w.fs.Remove(testRoot+"/"+seglog.CleanShutdownFile),
	)
	if err != nil {
		t.Fatal(err)
	}
	if _, states := reopen(t, w); states[l.id].LogStart != 5 {
		t.Errorf("the log starts at %d, want 5", states[l.id].LogStart)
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
