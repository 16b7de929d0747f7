package logdir

import (
	"errors"
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
)

// A log that was moved here after retention deleted its first segments is complete. It is reported
// as moved until it is adopted, however the process stops before that. After adoption it is
// reported as lost if its directory disappears.
func TestMovedHereUntilItIsAdopted(t *testing.T) {
	for _, c := range []struct{ used, clean, journal bool }{{true, true, false}, {true, false, true}, {false, false, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			fsys := memfs.New()
			from, l := fewSegments(t, fsys, false)
			l.deleteClosed()
			if err := from.d.Close(true, 0); err != nil {
				t.Fatal(err)
			}
			w := newWorld(t, fsys, func(cfg *Config) {
				if cfg.Path = "/other"; c.journal {
					cfg.DirectFilesMax, cfg.lazyJournal = -1, false
				}
			})
			if err := fsys.MkdirAll(w.cfg.Path); err != nil {
				t.Fatal(err)
			}
			again(t, w, c.used, func(*Dir) {})
			folder := w.cfg.Path + "/" + seglog.FolderName(l.topic, 0)
			if err := fsys.Rename(l.p.path(), folder); err != nil {
				t.Fatal(err)
			}
			check := func(moved bool) func(d *Dir) {
				return func(d *Dir) {
					t.Helper()
					st := d.Recovered()[0].State
					if d.MovedHere(l.id, l.log.Next()) != moved || standing(st) != seglog.Intact || st.LogStart != l.log.LogStart() || st.End != l.log.Next() {
						t.Errorf("moved here %t, want %t; %s from %d to %d, want %d to %d: %+v", d.MovedHere(l.id, l.log.Next()), moved,
							standing(st), st.LogStart, st.End, l.log.LogStart(), l.log.Next(), st.Evidence)
					}
				}
			}
			for range 3 {
				again(t, w, c.clean, check(true))
			}
			again(t, w, false, func(d *Dir) {
				_, _, err := d.Adopt(l.id, l.opt)
				if err = errors.Join(err, d.background.call(func() error { return d.background.checkpoint(wantMarks | wantJournal) })); err != nil {
					t.Fatal(err)
				}
			})
			again(t, w, c.clean, check(false))
			if err := fsys.RemoveAll(folder); err != nil {
				t.Fatal(err)
			}
			again(t, w, c.clean, func(d *Dir) {
				if !d.Lost(l.topic, l.id) {
					t.Error("the partition is not reported as lost")
				}
			})
		})
	}
}

// Without marks, as in a Kafka log directory, the recovery point checkpoint shows what was synced.
// A partition directory that disappears later is reported as lost, even if nothing was written to
// it since.
func TestMissedWithoutMarks(t *testing.T) {
	fsys := memfs.New()
	w, l := fewSegments(t, fsys, false)
	if err := errors.Join(w.d.Close(true, 0), fsys.Remove(w.cfg.Path+"/"+journal.MarksFile)); err != nil {
		t.Fatal(err)
	}
	again(t, w, false, func(d *Dir) {
		if _, _, err := d.Adopt(l.id, l.opt); err != nil {
			t.Fatal(err)
		}
	})
	if err := fsys.RemoveAll(l.p.path()); err != nil {
		t.Fatal(err)
	}
	again(t, w, true, func(d *Dir) {
		if !d.Lost(l.topic, l.id) {
			t.Error("the partition is not reported as lost")
		}
	})
}
