package logdir

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/witness"
	"github.com/moldau/moldau/disk/memfs"
)

// killedWithSeveralBlocks returns a log directory whose process was killed after commits to two blocks.
func killedWithSeveralBlocks(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, memfs.New(), func(c *Config) {
		c.DirectFilesMax, c.JournalBytes, c.lazyJournal = -1, 8*journalBlockBytesMin, false
	})
	w.open()
	w.drain()
	w.create(2, syncOptions())
	for range journalBlockBytesMin / journal.PageBytes * 3 / 2 {
		w.d.Submit([]Order{w.logs[0].appendOrder(1, 200)})
		w.settle()
		w.drain()
	}
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	return w
}

// rootFiles returns the paths of the files in the log directory whose names match.
func rootFiles(t *testing.T, fsys *memfs.FS, match func(name string) bool) []string {
	t.Helper()
	infos, err := fsys.List(testRoot)
	if err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, info := range infos {
		if match(info.Name) {
			paths = append(paths, testRoot+"/"+info.Name)
		}
	}
	return paths
}

func isBlock(name string) bool {
	return strings.HasPrefix(name, journal.FilePrefix) && !strings.HasSuffix(name, ".tmp")
}

func shortenTo(size int64) func(*memfs.FS, string) error {
	return func(fsys *memfs.FS, name string) error {
		f, err := fsys.Open(name)
		if err != nil {
			return err
		}
		return errors.Join(f.Truncate(size), f.Close())
	}
}

// requireStanding recovers a disk, checks the standing of all logs, and stops uncleanly.
func requireStanding(t *testing.T, w *world, image *memfs.FS, want seglog.Standing) {
	t.Helper()
	n, states := reopenOn(t, w, image)
	for _, l := range w.logs {
		if got := standing(states[l.id]); got != want {
			t.Errorf("%s is %s, want %s", l.topic, got, want)
		}
	}
	for _, l := range n.logs {
		if err := l.p.SetStanding(seglog.Intact); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}

func TestLostBlockMakesAllReplicasDoubtful(t *testing.T) {
	w := killedWithSeveralBlocks(t)
	killed := w.fs.(*memfs.FS)
	blocks := rootFiles(t, killed, isBlock)
	if len(blocks) < 2 {
		t.Fatalf("the journal has only the blocks %v", blocks)
	}
	requireStanding(t, w, killed.Clone(), seglog.Intact)
	damages := map[string]func(*memfs.FS, string) error{
		"removed":            (*memfs.FS).Remove,
		"emptied":            shortenTo(0),
		"cut after a commit": shortenTo(2 * journal.PageBytes),
	}
	for damage, apply := range damages {
		for first := range blocks {
			t.Run(damage+" from "+blocks[first], func(t *testing.T) {
				image := killed.Clone()
				for _, block := range blocks[first:] {
					if err := apply(image, block); err != nil {
						t.Fatal(err)
					}
				}
				requireStanding(t, w, image, seglog.Doubtful)
				requireStanding(t, w, image, seglog.Intact) // the loss counts only once
			})
		}
	}
}

// Earlier releases remove the witnesses and write none.
func TestJournalWithoutWitnessesIsIntact(t *testing.T) {
	w := killedWithSeveralBlocks(t)
	image := w.fs.(*memfs.FS).Clone()
	for _, name := range rootFiles(t, image, witness.Is) {
		if !strings.HasSuffix(name, ".tmp") {
			t.Errorf("earlier releases would keep %s after they have removed its block", name)
		}
		if err := image.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	requireStanding(t, w, image, seglog.Intact)
}

func TestCleanShutdownLeavesNoWitness(t *testing.T) {
	n, _ := reopen(t, killedWithSeveralBlocks(t))
	n.drain()
	if err := n.d.Close(true, 0); err != nil {
		t.Fatal(err)
	}
	if left := rootFiles(t, n.fs.(*memfs.FS), witness.Is); len(left) > 0 {
		t.Errorf("a clean shutdown has left %v", left)
	}
}
