package bundle

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
)

// testBatch returns bytes with the header of a batch.
func testBatch(offset, size int) []byte {
	b := bytes.Repeat([]byte{byte(offset)}, max(size, batch.HeaderSize))
	clear(b[:batch.HeaderSize])
	length := len(b) - batch.LogOverhead
	copy(b[6:], []byte{byte(offset >> 8), byte(offset), 0, byte(length >> 16), byte(length >> 8), byte(length)})
	b[16] = 2
	return b
}

// Followers read the same logs in different steps. Each gets its records back, and LayoutWhole has no batch twice.
func TestOneBundleServesAllFollowers(t *testing.T) {
	for seed := range uint64(50) {
		draw := rand.New(rand.NewPCG(seed, 0))
		var logs [2][][]byte
		total := 0
		for offset := range 40 {
			for i := range logs {
				logs[i] = append(logs[i], testBatch(offset, draw.IntN(500)))
				total += len(logs[i][offset])
			}
		}
		p := NewPacker(seed)
		objects := map[ID][]byte{}
		object := func(id ID) []byte {
			if objects[id] == nil {
				objects[id] = bytes.Join(p.Cut(id, LayoutWhole), nil)
			}
			return objects[id]
		}
		var cursors [3][2]int
		var sent [][]byte
		var references [][]Piece
		for range 500 {
			follower, partition := draw.IntN(3), draw.IntN(2)
			from := cursors[follower][partition]
			to := min(from+1+draw.IntN(4), 40)
			if from == to {
				continue
			}
			cursors[follower][partition] = to
			records := bytes.Join(logs[partition][from:to], nil)
			pieces := p.Add(0, Follower(follower), kafka.TopicPartition{Partition: int32(partition)}, records)
			sent = append(sent, slices.Clone(records))
			references = append(references, pieces)
			clear(records) // the caller reuses its buffer
			if draw.IntN(10) == 0 {
				object(pieces[0].Bundle)
			}
		}
		if p.Bytes() != total {
			t.Fatalf("seed %d: the bundles have %d bytes, and the logs %d", seed, p.Bytes(), total)
		}
		for i, pieces := range references {
			var got []byte
			for _, piece := range pieces {
				got = append(got, object(piece.Bundle)[piece.Offset:piece.Offset+piece.Length]...)
			}
			if !bytes.Equal(got, sent[i]) {
				t.Fatalf("seed %d: the pieces %v have other records", seed, pieces)
			}
		}
	}
}

func TestBundlesHaveASizeAndABudget(t *testing.T) {
	const size = 4 << 20
	p := NewPacker(0)
	var ids []ID
	for offset := range budgetBytes / size {
		ids = append(ids, p.Add(0, 0, kafka.TopicPartition{}, testBatch(offset, size))[0].Bundle)
	}
	ids = slices.Compact(ids)
	if len(ids) != budgetBytes/fullBytes || p.IsOpen(ids[len(ids)-1]) {
		t.Errorf("there are %d bundles", len(ids))
	}
	if p.Add(0, 0, kafka.TopicPartition{}, testBatch(99, 100)) != nil || p.AddProbe(0, 0) != nil {
		t.Error("the budget was exceeded")
	}
	p.Finish(ids[0])
	again := p.Add(0, 0, kafka.TopicPartition{}, testBatch(0, size))
	if len(again) != 1 || slices.Contains(ids, again[0].Bundle) {
		t.Errorf("a batch of a finished bundle has the pieces %v", again)
	}
	before := p.Bytes()
	if p.Add(0, 0, kafka.TopicPartition{}, append(testBatch(98, 100), 1, 2, 3)) != nil || p.Bytes() != before {
		t.Error("records with a partial batch were accepted")
	}
}

func TestProbesShareOnlyTheOpenBundle(t *testing.T) {
	p := NewPacker(0)
	first := p.AddProbe(0, 0).Pieces[0]
	second := p.AddProbe(0, 0).Pieces[0]
	p.Cut(first.Bundle, LayoutSections)
	third := p.AddProbe(0, 0).Pieces[0]
	if second != first || third.Bundle == first.Bundle {
		t.Errorf("the probes are %v, %v and %v", first, second, third)
	}
}

func TestExpiry(t *testing.T) {
	const minute, now = 60_000, 1_800_000_000_000
	e := Expiry{Cluster: "c", Broker: 1, Lifetime: 2 * time.Minute}
	name := func(broker int32, age int64) string {
		return ID{CreatedMs: now - age, Number: 1<<64 - 1}.Name("c", broker)
	}
	for _, c := range []struct {
		name              string
		isBundle, expired bool
	}{
		{name(1, minute), true, false},
		{name(1, 3*minute), true, true},
		{name(1, -3*minute), true, true},
		{name(2, 29*minute), true, false},
		{name(2, 31*minute), true, true},
		{name(1, 3*minute) + ".copy", false, false},
		{"c/bundles/notes", false, false},
	} {
		owner, id, isBundle := ParseName("c", c.name)
		expired := isBundle && e.Expired(owner, id, now)
		if isBundle != c.isBundle || expired != c.expired || object.CheckName(c.name) != nil {
			t.Errorf("%s: got %t and %t", c.name, isBundle, expired)
		}
	}
}

func FuzzWire(f *testing.F) {
	want := Reference{Checksum: 7, Pieces: []Piece{{ID{1, 2}, 3, 4}, {ID{-5, 6}, 7, 8}}}
	r := kafka.NewReader(want.AppendTo(nil))
	if !reflect.DeepEqual(*ReadReference(&r), want) || r.Bad() {
		f.Fatal("a reference does not survive its encoding")
	}
	f.Add(want.AppendTo(nil))
	f.Add(AppendUploads(nil, []Upload{Whole(ID{1, 2}, 3)}))
	f.Add(AppendRanges(nil, []Upload{Whole(ID{1, 2}, 3)}))
	f.Add([]byte{0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		r := kafka.NewReader(b)
		ref := ReadReference(&r)
		if !r.Bad() && !bytes.Equal(ref.AppendTo(nil), b) {
			t.Errorf("the reference %+v has another encoding", ref)
		}
		r = kafka.NewReader(b)
		uploads := ReadUploads(&r)
		if !r.Bad() && !bytes.Equal(AppendUploads(nil, uploads), b) {
			t.Errorf("the uploads %+v have another encoding", uploads)
		}
		r = kafka.NewReader(b)
		uploads = ReadRanges(&r)
		if !r.Bad() && !bytes.Equal(AppendRanges(nil, uploads), b) {
			t.Errorf("the ranges %+v have another encoding", uploads)
		}
	})
}

func TestCadenceSpacesUploads(t *testing.T) {
	c := Cadence{Interval: 250 * time.Millisecond}
	for _, bundle := range []struct {
		about            string
		openedMs, waitMs int64
	}{
		{"the first", 1000, 25},
		{"soon after an upload", 1030, 245},
		{"late in the interval", 1450, 75},
		{"after a full bundle", 1460, 250},
		{"after another full bundle", 1470, 250},
		{"after a pause", 3000, 25},
	} {
		wait := c.Open(clock.Mono(bundle.openedMs) * clock.Mono(time.Millisecond))
		if wait.Milliseconds() != bundle.waitMs {
			t.Errorf("%s: waits %v, want %d ms", bundle.about, wait, bundle.waitMs)
		}
	}
}
