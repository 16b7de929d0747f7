package restore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/broker/remote/backup/catalog"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// restoreOne restores a log with one batch of an open transaction, and returns that batch.
func restoreOne(t *testing.T, fsys vfs.FS, stale bool) []byte {
	t.Helper()
	b := batch.NewBuilder(batch.BuilderOptions{BaseOffset: 5, Producer: &batch.Producer{ID: 7, Epoch: 2}, Transactional: true})
	err := b.Append(batch.NewRecord{Value: []byte("v")})
	raw, buildErr := b.Build(nil)
	source := &archive.Archive{Store: &simstore.Client{Bucket: &simstore.Bucket{}}, Clock: sysclock.New(), Cluster: "c"}
	e := catalog.Extent{Ref: catalog.NewRef(catalog.Object{Sequence: 1}, 0, raw), From: 5, To: 6}
	d := &download{Config: Config{Source: source, Image: metaimage.New("c"), FS: fsys, LogDirs: []string{"data"}, Log: func(string) seglog.Config { return seglog.DefaultConfig() }}}
	parts := []partition{{Partition: Partition{Log: catalog.Log{Start: 5, End: 6, Stale: stale, Extents: []catalog.Extent{e}}, Topic: "t"}, dir: "data"}}
	err = errors.Join(err, buildErr, fsys.MkdirAll("data"), fsys.SyncDir("."),
		source.Put(t.Context(), e.Name("c"), raw), d.partition(t.Context(), &parts[0]), d.finishDir("data", parts))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

var segment = "data/t-0/" + seglog.FileName(5, seglog.LogSuffix)

// lossAfterPowerFailure returns an error if a power loss can lose a part of a finished download.
func lossAfterPowerFailure(t *testing.T, without vfstest.Place) error {
	disk := memfs.New()
	raw := restoreOne(t, vfstest.NewLeaveOut(disk, without, nil), false)
	for seed := range uint64(50) {
		left := disk.CrashClone(rand.New(rand.NewPCG(seed, 1)))
		for name, want := range map[string][]byte{
			segment: raw, "data/" + seglog.LogStartFile: seglog.EncodeOffsets([]seglog.OffsetEntry{{Topic: "t", Offset: 5}}),
		} {
			if got, err := vfs.ReadFile(left, name, 1<<20); !bytes.Equal(got, want) {
				return fmt.Errorf("%s has %d bytes: %v", name, len(got), err)
			}
		}
	}
	return nil
}

func TestDownloadIsDurable(t *testing.T) {
	if err := lossAfterPowerFailure(t, ""); err != nil {
		t.Error(err)
	}
	for _, place := range []vfstest.Place{"restore.(*segmentWriter).closeSegment Sync", "restore.writeFile ReplaceFile.Sync", "restore.writeFile ReplaceFile.SyncDir"} {
		if lossAfterPowerFailure(t, place) == nil {
			t.Errorf("nothing is lost without %s", place)
		}
	}
}

func TestOpenTransactionOfAStaleLogIsAborted(t *testing.T) {
	disk := memfs.New()
	raw := restoreOne(t, disk, true)
	log, _ := vfs.ReadFile(disk, segment, 1<<20)
	h, b, _, err := batch.Next(log[len(raw):])
	if err != nil {
		t.Fatal(err)
	}
	if marker, err := seglog.ReadBatch(&h, b); marker.Marker != seglog.MarkerAbort || h.BaseOffset != 6 || h.ProducerID != 7 || h.ProducerEpoch != 2 {
		t.Errorf("the log ends with %+v: %v", marker, err)
	}
}

// Two transactions are open before a lost piece with one offset. Their markers displace a record.
func TestLostPieceAbortsAllOpenTransactions(t *testing.T) {
	source := &archive.Archive{Store: &simstore.Client{Bucket: &simstore.Bucket{}}, Clock: sysclock.New(), Cluster: "c"}
	p := partition{Partition: Partition{Log: catalog.Log{Start: 5, End: 10}, Topic: "t"}, dir: "data"}
	for offset := int64(5); offset < 10; offset++ {
		b := batch.NewBuilder(batch.BuilderOptions{BaseOffset: offset, Producer: &batch.Producer{ID: offset}, Transactional: offset < 7})
		err := b.Append(batch.NewRecord{Value: []byte("v")})
		raw, buildErr := b.Build(nil)
		e := catalog.Extent{Ref: catalog.NewRef(catalog.Object{Sequence: offset}, 0, raw), From: offset, To: offset + 1}
		p.Extents = append(p.Extents, e)
		if offset != 7 {
			err = errors.Join(err, source.Put(t.Context(), e.Name("c"), raw))
		}
		if err != nil || buildErr != nil {
			t.Fatal(err, buildErr)
		}
	}
	disk, omitted := memfs.New(), &omissions{}
	d := &download{Config: Config{Source: source, FS: disk, Events: omitted, AllowPartial: true, Log: func(string) seglog.Config { return seglog.DefaultConfig() }}}
	err := d.writeLog(t.Context(), &p)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for rest, _ := vfs.ReadFile(disk, segment, 1<<20); len(rest) > 0 && err == nil; {
		var h batch.Header
		h, _, rest, err = batch.Next(rest)
		got = append(got, fmt.Sprint(h.BaseOffset, h.ProducerID, h.IsControl()))
	}
	if fmt.Sprint(got, *omitted) != "[5 5 false 6 6 false 7 5 true 8 6 true 9 9 false] [7 8 [5 6] 8 9 []]" {
		t.Errorf("batches %q, omissions %q: %v", got, *omitted, err)
	}
}

type omissions []string

func (o *omissions) Emit(e event.Event) {
	x := e.(ObjectOmitted)
	*o = append(*o, fmt.Sprint(x.Piece.From, x.Piece.To, x.Aborted))
}
