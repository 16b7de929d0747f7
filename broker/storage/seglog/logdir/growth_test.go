package logdir

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
)

// journalFiles returns the number of journal files in a log directory, and their total size.
func journalFiles(t *testing.T, fsys *memfs.FS, dir string) (files int, bytes int64) {
	t.Helper()
	infos, err := fsys.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, info := range infos {
		if strings.HasPrefix(info.Name, journal.FilePrefix) {
			files++
			bytes += info.Size
		}
	}
	return files, bytes
}

func TestJournalGrowsInPiecesAheadOfItsCommits(t *testing.T) {
	const blockBytes = 2 << 20
	fsys := memfs.New()
	defaults := func(c *Config) {
		c.DirectFilesMax, c.JournalBlockBytes, c.JournalBytes, c.lazyJournal = 0, blockBytes, 8*blockBytes, false
	}
	w := newWorld(t, fsys, defaults)
	w.open()
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.drain()
	w.create(1, syncOptions())
	l := w.logs[0]
	l.log = seglog.NewLog(seglog.DefaultConfig(), EmptyState(w.clk.Wall()))
	had := int64(blockBytes)
	for range 3*blockBytes/2/(8*journal.PageBytes) + 10 {
		w.d.Submit([]Order{l.appendOrder(1, 7*journal.PageBytes)})
		w.settle()
		w.drain()
		w.drain() // the first call may precede the tick that it causes
		_, has := journalFiles(t, fsys, w.d.Path())
		if has-had > 2*pieceBytesMin {
			t.Fatalf("one commit has made the journal grow from %d to %d bytes", had, has)
		}
		had = has
	}
	if s := w.d.Stats(); had < 3*blockBytes || had%blockBytes == 0 || s.DirectSyncs != 0 {
		t.Errorf("the journal has %d bytes, and %d appends have bypassed it", had, s.DirectSyncs)
	}
	survivesPowerLoss(t, "with a partly written block", w, fsys, defaults)
	if err := w.d.Close(true, 1); err != nil {
		t.Error(err)
	}
	if files, _ := journalFiles(t, fsys, w.d.Path()); files != 0 {
		t.Errorf("a clean shutdown has left %d journal files", files)
	}
}
