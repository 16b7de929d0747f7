package bootstrap

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/metadata/historyid"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// historySurvives reports whether a node knows its history after each of several power losses.
func historySurvives(t *testing.T, wrap func(vfs.FS) vfs.FS) bool {
	t.Helper()
	const cluster, dir = "cluster", "data"
	entry := metaimage.New(cluster).RecoveryEntry(metaimage.Recovery{Offset: 1, Term: 7, Random: 42})
	loader := metaimage.NewLoader(cluster)
	disk := memfs.New()
	for _, err := range []error{loader.Add(&metarecord.NoOp{Entries: []metarecord.Entry{entry}}), disk.MkdirAll(dir), disk.SyncDir(".")} {
		if err != nil {
			t.Fatal(err)
		}
	}
	err := WriteHistory(wrap(disk), dir, loader.Image(1, 7), historyid.ID{})
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(50) {
		got, err := ReadHistory(disk.CrashClone(rand.New(rand.NewPCG(seed, 1))), dir, cluster)
		if err != nil || got != (historyid.ID{Term: 7, Random: 42}) {
			return false
		}
	}
	return true
}

func TestHistorySurvivesPowerLoss(t *testing.T) {
	if !historySurvives(t, func(f vfs.FS) vfs.FS { return f }) {
		t.Fatal("the history was lost")
	}
	for _, place := range []vfstest.Place{"bootstrap.WriteHistory ReplaceFile.Sync", "bootstrap.WriteHistory ReplaceFile.SyncDir"} {
		var left atomic.Int64
		if historySurvives(t, func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, &left) }) {
			t.Errorf("the history survives without %d syncs of %s", left.Load(), place)
		}
	}
}
