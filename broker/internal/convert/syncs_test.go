package convert

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/dirstore"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// crashTest runs a conversion on a file system that wrap returns, and returns the first violation.
type crashTest func(wrap func(vfs.FS) vfs.FS) error

// requireSyncs checks that a crash test fails without the syncs of each place.
func requireSyncs(t *testing.T, test crashTest, places []vfstest.Place) {
	for _, place := range places {
		t.Run(string(place), func(t *testing.T) {
			var left atomic.Int64
			err := test(func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, &left) })
			if err == nil || left.Load() == 0 {
				t.Fatalf("%d syncs were left out, and the crash test returned %v", left.Load(), err)
			}
			t.Log(err)
		})
	}
}

// TestImportNeedsItsSyncs repeats TestImportResumes without the syncs of one call site at a time.
func TestImportNeedsItsSyncs(t *testing.T) {
	start := kafkaNode().disk()
	requireSyncs(t, func(wrap func(vfs.FS) vfs.FS) error {
		return interruptions(start, func(f vfs.FS) error { return importAlone(wrap(f)) }, func(_, after files) files { return after })
	}, []vfstest.Place{
		"convert.syncDir SyncDir", "convert.syncFile Sync", "convert.replaceSegment Sync",
		"convert.(*partitionLog).convert ReplaceFile.Sync", "convert.(*partitionLog).convert ReplaceFile.SyncDir",
		"convert.(*importer).sealMetadata ReplaceFile.Sync", "convert.(*importer).sealMetadata ReplaceFile.SyncDir",
		// A later sync of the same directory covers the entries of these files, so only their contents
		// depend on ReplaceFile.
		"convert.(*partitionLog).recordStanding ReplaceFile.Sync",
		"convert.(*importer).convertDir ReplaceFile.Sync",
		"convert.(*importer).convert ReplaceFile.Sync",
	})
}

// tieredNode returns a node whose topic torn has the offsets 8 and 9 only in an object store, and a
// function that exports the node.
func tieredNode(t *testing.T) (*memfs.FS, func(vfs.FS) error) {
	bucket := memfs.New()
	check(t, bucket.MkdirAll("/store"))
	store := dirstore.New(bucket, "/store", manual.New(), manual.NewEntropy(1))
	root := metarecord.Root{TopicID: topicID("torn"), Tiered: true, Start: 8}
	var b format.Builder
	check(t, b.Add(data(0, 8, 9), 0))
	parts, ref := b.Finish("data", 0, nil, nil)
	var m format.Manifest
	m.Append(ref, b.Epochs())
	m.Describe(&root, "manifest")
	prefix := format.Prefix(clusterID, root.ID())
	check(t, store.Put(t.Context(), prefix+ref.Name, parts...))
	check(t, store.Put(t.Context(), prefix+root.Manifest, m.Encode()))
	fsys := moldauNode(t, self)
	appendEntry(t, fsys, &metarecord.NoOp{Roots: []metarecord.Root{root}})
	return contents(fsys).disk(), func(f vfs.FS) error {
		cfg := configFor(f)
		cfg.Store = store
		_, err := Export(cfg, "")
		return err
	}
}

// TestExportNeedsItsSyncs interrupts the export of a tiered partition, first with all syncs, and
// then without the syncs of one call site at a time.
func TestExportNeedsItsSyncs(t *testing.T) {
	start, export := tieredNode(t)
	done := start.Clone()
	check(t, export(done))
	if got := contents(done)[segmentPath("/b/torn-0", 8, ".log")]; !bytes.Equal(got, data(0, 8, 9)) {
		t.Fatalf("the downloaded segment is %x", got)
	}
	test := func(wrap func(vfs.FS) vfs.FS) error {
		return interruptions(start, func(f vfs.FS) error { return export(wrap(f)) }, func(before, _ files) files { return before })
	}
	check(t, test(func(f vfs.FS) vfs.FS { return f }))
	requireSyncs(t, test, []vfstest.Place{
		"convert.(*exporter).prepare ReplaceFile.Sync", "convert.(*exporter).prepare ReplaceFile.SyncDir",
		"convert.(*exporter).download ReplaceFile.Sync", "convert.(*exporter).download ReplaceFile.SyncDir",
		"convert.(*exporter).lowerStarts ReplaceFile.Sync", "convert.(*exporter).lowerStarts ReplaceFile.SyncDir",
	})
}

// TestSaveNeedsItsSyncs checks that saved metadata survives a power loss, but only with both syncs.
func TestSaveNeedsItsSyncs(t *testing.T) {
	const saved = "/shared/voter-1.json"
	start := moldauNode(t, self)
	check(t, start.MkdirAll("/shared"))
	check(t, start.SyncDir("/"))
	test := func(wrap func(vfs.FS) vfs.FS) error {
		fsys := start.Clone()
		must(SaveMetadata(configFor(wrap(fsys)), "/shared"))
		want := must(vfs.ReadFile(fsys, saved, fileBytesMax))
		for seed := range uint64(20) {
			if !bytes.Equal(contents(powerLoss(fsys, seed))[saved], want) {
				return fmt.Errorf("seed %d: %s is missing or incomplete", seed, saved)
			}
		}
		return nil
	}
	check(t, test(func(f vfs.FS) vfs.FS { return f }))
	requireSyncs(t, test, []vfstest.Place{"convert.(*exporter).save ReplaceFile.Sync", "convert.(*exporter).save ReplaceFile.SyncDir"})
}

// A promotion has cleared the producers that the snapshot of an earlier roll lists. The export adds an
// empty snapshot, which survives a power loss only with both syncs.
func TestExportKeepsProducersCleared(t *testing.T) {
	const dir, end = "/b/torn-0", 12
	start := moldauNode(t, self)
	check(t, vfs.ReplaceFile(start, dir, seglog.FileName(10, seglog.SnapshotSuffix), seglog.EncodeSnapshot([]seglog.ProducerEntry{{ProducerID: 7}})))
	test := func(wrap func(vfs.FS) vfs.FS) error {
		fsys := start.Clone()
		check(t, exportAlone(wrap(fsys)))
		for seed := range uint64(20) {
			if !bytes.Equal(contents(powerLoss(fsys, seed))[segmentPath(dir, end, seglog.SnapshotSuffix)], seglog.EncodeSnapshot(nil)) {
				return fmt.Errorf("seed %d: the empty snapshot is missing or incomplete", seed)
			}
		}
		return nil
	}
	check(t, test(func(f vfs.FS) vfs.FS { return f }))
	requireSyncs(t, test, []vfstest.Place{"convert.(*replica).supersedeSnapshot ReplaceFile.Sync", "convert.(*replica).supersedeSnapshot ReplaceFile.SyncDir"})
}

// TestModeNeedsItsSyncs checks that the mark of a directory survives a power loss, but only with both syncs.
func TestModeNeedsItsSyncs(t *testing.T) {
	const mark = "/a/" + identity.MixedName
	test := func(wrap func(vfs.FS) vfs.FS) error {
		fsys := kafkaBroker().disk()
		check(t, identity.Mark(wrap(fsys), identity.MixedName, "/a"))
		for seed := range uint64(20) {
			if !bytes.Equal(contents(powerLoss(fsys, seed))[mark], contents(fsys)[mark]) {
				return fmt.Errorf("seed %d: the mark is missing or incomplete", seed)
			}
		}
		return nil
	}
	check(t, test(func(f vfs.FS) vfs.FS { return f }))
	requireSyncs(t, test, []vfstest.Place{
		"identity.Mark ReplaceFile.Sync", "identity.Mark ReplaceFile.SyncDir",
	})
}

// A mark that returned after a power loss would make all replicas count as damaged.
func TestRemovalOfMixedMarkIsDurable(t *testing.T) {
	test := func(wrap func(vfs.FS) vfs.FS) error {
		fsys := kafkaBroker().disk()
		check(t, identity.Mark(fsys, identity.MixedName, "/a"))
		check(t, identity.UnmarkMixed(wrap(fsys), "/a"))
		for seed := range uint64(20) {
			if identity.IsMixed(powerLoss(fsys, seed), "/a") {
				return fmt.Errorf("seed %d: the mark has returned", seed)
			}
		}
		return nil
	}
	check(t, test(func(f vfs.FS) vfs.FS { return f }))
	requireSyncs(t, test, []vfstest.Place{"identity.UnmarkMixed SyncDir"})
}
