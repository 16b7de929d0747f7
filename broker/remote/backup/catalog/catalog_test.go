package catalog

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

func extent(from, to int64, epoch int32) Extent {
	return Extent{Ref: Ref{Length: 100 * (to - from)}, From: from, To: to, Epoch: epoch}
}

func TestPlanKeepsOnlyWhatTheLogHas(t *testing.T) {
	have := []Extent{extent(10, 20, 1), extent(20, 30, 1), extent(30, 40, 2)}
	epochs := func(second int32, at int64) []seglog.EpochStart {
		return []seglog.EpochStart{{Epoch: 1}, {Epoch: second, Offset: at}}
	}
	for name, c := range map[string]struct {
		note Note
		kept []Extent
		from int64
	}{
		"growth":             {Note{Start: 10, End: 50, Epochs: epochs(2, 30)}, have, 40},
		"retention":          {Note{Start: 25, End: 40, Epochs: epochs(2, 30)}, have[1:], 40},
		"retention past all": {Note{Start: 45, End: 50, Epochs: epochs(2, 30)}, nil, 45},
		"empty log":          {Note{Start: 35, End: 35, Epochs: epochs(2, 30)}, nil, 35},
		"replaced tail":      {Note{Start: 10, End: 50, Epochs: epochs(3, 25)}, have[:1], 20},
		"shorter log":        {Note{Start: 10, End: 35, Epochs: epochs(2, 30)}, have[:2], 30},
		"lower start":        {Note{Start: 0, End: 40, Epochs: epochs(2, 30)}, nil, 0},
		"compacted to 1/3":   {Note{Start: 10, End: 40, Epochs: epochs(2, 30), CompactedBytes: 1000}, nil, 10},
	} {
		if kept, job := Plan(have, c.note, 1, 0); !slices.Equal(kept, c.kept) || job.From != c.from {
			t.Errorf("%s: keeps %v and uploads from %d", name, kept, job.From)
		}
	}
}

// A slow log keeps few extents, uses no old packs, and is not uploaded again at every cut.
func TestPlanMergesPackedExtents(t *testing.T) {
	const cuts = 2000
	var extents []Extent
	uploaded := int64(0)
	for sequence := int64(1); sequence <= cuts; sequence++ {
		kept, job := Plan(extents, Note{End: sequence, Epochs: []seglog.EpochStart{{}}}, sequence, 0)
		e := extent(job.From, sequence, 0)
		e.Packed, e.Sequence, uploaded = true, sequence, uploaded+sequence-job.From
		extents = Splice(kept, []Extent{e})
		if l := (Log{End: sequence, Extents: extents}); !l.Complete() || len(extents) > tailMax || sequence-extents[0].Sequence > sharedAgeMax {
			t.Fatalf("cut %d has the extents %v", sequence, extents)
		}
	}
	if uploaded > 12*cuts {
		t.Errorf("%d records were uploaded for %d", uploaded, cuts)
	}
}

func TestUnchangedPagesAreShared(t *testing.T) {
	content := make([]byte, 2<<20)
	rand.NewChaCha8([32]byte{}).Read(content)
	first := Index{Object: Object{Sequence: 1}, After: Pages{}}
	first.Add(content, nil)
	content = slices.Insert(content, 1000, 1, 2, 3)
	second := Index{Object: Object{Sequence: 2}, Before: first.After, After: Pages{}}
	refs, _ := second.Add(content, nil)
	var joined []byte
	for _, r := range refs {
		page := [][]byte{first.Data, second.Data}[r.Sequence-1][r.Offset:][:r.Length]
		if joined = append(joined, page...); r.Check(page) != nil {
			t.Fatalf("page %+v fails its checksum", r)
		}
	}
	if !bytes.Equal(joined, content) || len(second.Data) > pageBytesMax {
		t.Errorf("an insertion wrote %d bytes; content equal: %t", len(second.Data), bytes.Equal(joined, content))
	}
}

func TestOldestKept(t *testing.T) {
	points := []backupapi.Point{{Sequence: 1, TimeMs: 10}, {Sequence: 2, TimeMs: 20}, {Sequence: 3, TimeMs: 30}, {Sequence: 4, TimeMs: 40, Partial: true}}
	for _, c := range []struct{ current, cutoff, pinned, want int64 }{
		{0, 0, 0, 1}, {1, 25, 0, 2}, {1, 99, 0, 3}, {1, 99, 2, 2}, {3, 15, 1, 3},
	} {
		var current backupapi.Point
		if c.current > 0 {
			current = points[c.current-1]
		}
		if got := OldestKept(points, current, c.cutoff, 100, c.pinned); got.Sequence != c.want {
			t.Errorf("%+v: got %d", c, got.Sequence)
		}
	}
}

// The retention is 24, and the time is 100.
func TestOldestKeptWithAWrongClock(t *testing.T) {
	for want, times := range map[int64][]int64{1: {80, 90, 99, 52, 100}, 2: {60, 70, 90, 52, 100}, 4: {50, 9000, 60, 70, 100}} {
		var points []backupapi.Point
		for i, timeMs := range times {
			points = append(points, backupapi.Point{Sequence: int64(i + 1), TimeMs: timeMs})
		}
		if got := OldestKept(points, points[0], 76, 100, 0); got.Sequence != want {
			t.Errorf("of the times %v, the oldest kept point is %d, want %d", times, got.Sequence, want)
		}
	}
}

func TestOldestKeptWithDamage(t *testing.T) {
	points := []backupapi.Point{{Sequence: 1}, {Sequence: 2}, {Sequence: 3, Damaged: true}, {Sequence: 4, Damaged: true}}
	got := OldestKept(points, points[0], 99, 100, 0)
	if got != points[1] {
		t.Errorf("the newest whole point expires: %+v", got)
	}
	got = OldestKept(points[2:], backupapi.Point{Sequence: 3}, 99, 100, 0)
	if got != (backupapi.Point{Sequence: 4}) {
		t.Errorf("without a whole point: %+v", got)
	}
}

func FuzzDecodeLogs(f *testing.F) {
	f.Add(AppendLog(nil, &Log{Start: 15, End: 30, Stale: true, Extents: []Extent{extent(10, 20, 1), extent(20, 30, 2)}}))
	f.Add(AppendLog(nil, &Log{End: 30, Extents: []Extent{extent(0, 10, 1), extent(20, 30, 2)}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		logs, _ := DecodeLogs(b)
		for i := range logs {
			if again, err := DecodeLogs(AppendLog(nil, &logs[i])); err != nil || !logs[i].Complete() || !reflect.DeepEqual(again[0], logs[i]) {
				t.Errorf("%+v becomes %+v: %v", logs[i], again, err)
			}
		}
	})
}
