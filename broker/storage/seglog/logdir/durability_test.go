package logdir

import (
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
)

// The first append after a change from os to sync reports all earlier offsets as durable too. With many partitions, the
// appends are written during the commit.
func TestChangeOfDurabilitySyncsEarlierRecords(t *testing.T) {
	for _, partitions := range []int{1, 40} {
		w := newWorld(t, memfs.New(), nil)
		w.open()
		err := w.fs.SyncDir("/")
		if err != nil {
			t.Fatal(err)
		}
		w.create(partitions, cachedOptions())
		for range 3 {
			w.appendAll(1, 100)
		}
		w.settleWritten()
		for _, l := range w.logs {
			l.opt = syncOptions()
			l.p.SetOptions(l.opt)
		}
		w.appendAll(1, 100)
		for _, l := range w.logs {
			l.awaitDurable()
		}
		for seed := range uint64(5) {
			w.lossOf(t, rand.New(rand.NewPCG(seed, 1)))
		}
		err = w.d.Close(true, 0)
		if err != nil {
			t.Fatal(err)
		}
	}
}
