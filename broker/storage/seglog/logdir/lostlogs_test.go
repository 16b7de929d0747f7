package logdir

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// again opens the log directory of w, passes it to a callback, and closes it.
func again(t *testing.T, w *world, clean bool, look func(d *Dir)) {
	t.Helper()
	d, err := Open(w.cfg)
	if err != nil {
		t.Fatal(err)
	}
	look(d)
	if err := d.Close(clean, 0); err != nil {
		t.Fatal(err)
	}
}

// withoutPartitionDir returns a stopped log directory from which the directory of t0 was removed.
// The marks show that all of its records were synced.
func withoutPartitionDir(t *testing.T, clean bool) (w *world, before *memfs.FS) {
	t.Helper()
	w = filled(t)
	if clean {
		again(t, w, true, func(*Dir) {})
	}
	fsys := w.fs.(*memfs.FS)
	before = fsys.Clone()
	if err := fsys.RemoveAll(testRoot + "/t0-0"); err != nil {
		t.Fatal(err)
	}
	return w, before
}

// A removed partition directory is reported as lost at every startup, not only at the first.
func TestLostOutlivesRestarts(t *testing.T) {
	for _, clean := range []bool{true, false} {
		t.Run(fmt.Sprintf("clean %t", clean), func(t *testing.T) {
			w, _ := withoutPartitionDir(t, clean)
			for i := range 4 {
				again(t, w, i%2 == 1, func(d *Dir) {
					if !d.Lost(w.logs[0].topic, w.logs[0].id) {
						t.Errorf("start %d: the partition is not reported as lost", i+1)
					}
					if d.Lost(w.logs[1].topic, w.logs[1].id) || d.Lost("other", kafka.TopicPartition{Topic: topicID(9)}) {
						t.Errorf("start %d: others are missed, too", i+1)
					}
				})
			}
		})
	}
}

// A partition directory that is removed right after its first record was acknowledged is reported
// as lost, although it has no durable mark yet.
func TestLostBeforeItsFirstMark(t *testing.T) {
	w := newWorld(t, memfs.New(), func(c *Config) { c.lazyJournal = false })
	w.open()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.append(1, 200)
	l.awaitDurable()
	left := w.fs.(*memfs.FS).Clone() // the process is killed
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	if err := left.RemoveAll(testRoot + "/t0-0"); err != nil {
		t.Fatal(err)
	}
	w.fs, w.cfg.FS = left, left
	for i := range 2 {
		again(t, w, false, func(d *Dir) {
			if !d.Lost(l.topic, l.id) {
				t.Errorf("start %d: the partition is not reported as lost", i+1)
			}
		})
	}
}

// Restoring the partition directory restores the complete replica.
func TestLostDirIsRestored(t *testing.T) {
	w, before := withoutPartitionDir(t, true)
	again(t, w, false, func(*Dir) {})
	list, err := before.List(testRoot + "/t0-0")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.fs.MkdirAll(testRoot + "/t0-0"); err != nil {
		t.Fatal(err)
	}
	for _, info := range list {
		copyFile(t, before, w.fs.(*memfs.FS), testRoot+"/t0-0/"+info.Name)
	}
	w, states := reopen(t, w)
	st := states[w.logs[0].id]
	if standing(st) != seglog.Intact || st.End != 4 || w.d.Lost(w.logs[0].topic, w.logs[0].id) {
		t.Errorf("ends at %d, %s, lost %t: %+v", st.End, standing(st), w.d.Lost(w.logs[0].topic, w.logs[0].id), st.Evidence)
	}
}

func copyFile(t *testing.T, from, to *memfs.FS, name string) {
	t.Helper()
	f, err := from.OpenRead(name)
	if err != nil {
		t.Fatal(err)
	}
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	data := make([]byte, size)
	if _, err := f.ReadAt(data, 0); err != nil && size > 0 {
		t.Fatal(err)
	}
	g, err := to.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := g.WriteAt(data, 0); err != nil {
		t.Fatal(err)
	}
	if err := g.Close(); err != nil {
		t.Fatal(err)
	}
}

// Creating a lost partition restarts its log. It is then an empty, intact replica, regardless of
// its earlier marks.
func TestLostIsRecreated(t *testing.T) {
	for _, clean := range []bool{true, false} {
		w, _ := withoutPartitionDir(t, clean)
		l := w.logs[0]
		again(t, w, false, func(d *Dir) {
			if _, err := d.Create([]Spec{{Topic: l.topic, ID: l.id, Options: l.opt}}); err != nil {
				t.Fatal(err)
			}
			if d.Lost(l.topic, l.id) {
				t.Error("lost though it was created")
			}
		})
		again(t, w, false, func(d *Dir) {
			if d.Lost(l.topic, l.id) {
				t.Error("lost again")
			}
			for _, r := range d.Recovered() {
				if r.ID == l.id && (r.State.End != 0 || standing(r.State) != seglog.Intact) {
					t.Errorf("ends at %d, %s: %+v", r.State.End, standing(r.State), r.State.Evidence)
				}
			}
		})
	}
}

// A partition is no longer lost once the metadata shows that it was deleted.
func TestForgetLost(t *testing.T) {
	w, _ := withoutPartitionDir(t, true)
	again(t, w, true, func(d *Dir) { d.ForgetLost([]kafka.TopicPartition{w.logs[0].id, w.logs[1].id}) })
	again(t, w, false, func(d *Dir) {
		if d.Lost(w.logs[0].topic, w.logs[0].id) {
			t.Error("lost though it was deleted")
		}
	})
}

// A deleted partition is not lost, even right after the deletion.
func TestDeletedIsNotLost(t *testing.T) {
	w := filled(t)
	w, _ = reopen(t, w)
	fsys, id := w.fs.(*memfs.FS), w.logs[0].id
	if err := w.d.Delete(w.logs[0].p); err != nil {
		t.Fatal(err)
	}
	w.fs = fsys.Clone()
	w.cfg.FS = w.fs
	again(t, w, false, func(d *Dir) {
		if d.Lost("t0", id) {
			t.Error("a deleted partition is missed")
		}
	})
}

// The journal of the killed process has the last batch of the lost log. A crash while the log is created again must not
// replay that batch into the empty directory, because the marks would then vouch for the hole before it.
func TestCrashWhileALostLogIsCreated(t *testing.T) {
	w := newWorld(t, memfs.New(), func(c *Config) { c.lazyJournal, c.DirectFilesMax = false, -1 })
	w.open()
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	for _, recycle := range []bool{true, false} {
		l.append(1, 200)
		l.awaitDurable()
		if recycle {
			_ = w.d.committer.call(func(c *committer) error { c.j.end(); return nil }) // the directory is open
			w.checkpoint(true)
		}
	}
	left := w.fs.(*memfs.FS).Clone()
	err := errors.Join(w.d.Close(false, 0), left.RemoveAll(testRoot+"/t0-0"))
	if err != nil {
		t.Fatal(err)
	}
	w.fs, w.cfg.FS = left, left
	var killed *memfs.FS
	again(t, w, false, func(d *Dir) {
		left.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.PartitionMetadataFile) {
				killed = left.Clone()
			}
			return nil
		})
		_, err = d.Create([]Spec{{Topic: l.topic, ID: l.id, Options: syncOptions()}})
	})
	if err != nil || killed == nil {
		t.Fatalf("the log was not created: %v", err)
	}
	w.fs, w.cfg.FS = killed, killed
	again(t, w, false, func(d *Dir) {
		if st := d.Recovered()[0].State; st.End != 0 || seglog.Classify(kafka.DurabilitySync, st.Evidence) != seglog.Damaged {
			t.Errorf("recovery finds %+v, want an empty log that is damaged", st.Evidence)
		}
	})
}
