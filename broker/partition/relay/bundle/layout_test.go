package bundle

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
)

// placement is the partitions that one broker leads. Broker b is in rack b % racks, and the leader is broker 0.
type placement struct {
	racks     int
	followers [][]Follower // of each partition, without those in the leader's rack
	loads     []float64    // cumulative
}

func drawPlacement(draw *rand.Rand, brokers, racks, replicas int) placement {
	p := placement{racks: racks}
	skew := []float64{0, 1, 3}[draw.IntN(3)]
	total := 0.0
	for i := range 1 + draw.IntN(150) {
		byRack := make([][]Follower, racks)
		for _, b := range draw.Perm(brokers - 1) {
			byRack[(b+1)%racks] = append(byRack[(b+1)%racks], Follower(b+1))
		}
		var followers []Follower
		order := append(draw.Perm(racks-1), -1) // the leader's rack gets its next replica last
		for turn, left := 0, replicas-1; left > 0; turn++ {
			rack := order[turn%racks] + 1
			if len(byRack[rack]) == 0 {
				continue
			}
			if rack != 0 {
				followers = append(followers, byRack[rack][0])
			}
			byRack[rack] = byRack[rack][1:]
			left--
		}
		total += math.Pow(float64(i+1), -skew)
		p.followers = append(p.followers, followers)
		p.loads = append(p.loads, total)
	}
	return p
}

// request is a follower's read of some batches.
type request struct {
	follower  Follower
	partition int
	batches   [][]byte
	pieces    []Piece
}

// trial sends a workload through a Packer. Some followers read late, when the bundle with their batch is cut.
type trial struct {
	t        *testing.T
	packer   *Packer
	objects  map[ID][]byte
	requests []request
}

func (x *trial) add(r request) {
	partition := kafka.TopicPartition{Partition: int32(r.partition)}
	r.pieces = x.packer.Add(0, r.follower, partition, slices.Concat(r.batches...))
	x.requests = append(x.requests, r)
}

func (x *trial) cut() {
	for _, b := range x.packer.pending {
		if x.objects[b.id] == nil {
			x.objects[b.id] = slices.Concat(x.packer.Cut(b.id, LayoutSections)...)
		}
	}
}

func (x *trial) run(draw *rand.Rand, p placement, latePercent int) {
	var late []request
	offset := 0
	for range 3 {
		for range 1 + draw.IntN(200) {
			partition, _ := slices.BinarySearch(p.loads, draw.Float64()*p.loads[len(p.loads)-1])
			var batches [][]byte
			for range 1 + draw.IntN(2) {
				offset++
				batches = append(batches, testBatch(offset, 64<<draw.IntN(6)+draw.IntN(64)))
			}
			for _, follower := range p.followers[partition] {
				r := request{follower: follower, partition: partition, batches: batches}
				if draw.IntN(100) < latePercent {
					late = append(late, r)
				} else {
					x.add(r)
				}
			}
		}
		x.cut()
		for _, r := range late {
			x.add(r)
		}
		late = nil
	}
	x.cut()
}

// download does what a follower does with the end of an upload.
func (x *trial) download(id ID, follower Follower) (Upload, [][]byte) {
	sent := []Upload{x.packer.Upload(id, follower)}
	encode, decode := AppendRanges, ReadRanges
	if AreWhole(sent) {
		encode, decode = AppendUploads, ReadUploads
	}
	r := kafka.NewReader(encode(nil, sent))
	got := decode(&r)
	if r.Bad() || !reflect.DeepEqual(got, sent) {
		x.t.Fatalf("%+v is decoded as %+v", sent, got)
	}
	var data [][]byte
	for _, part := range got[0].Ranges {
		data = append(data, x.objects[id][part.Offset:][:part.Length])
	}
	return got[0], data
}

// checkDownloads checks that each follower gets its records, within the limits of a download.
func (x *trial) checkDownloads(requestsMax int) {
	type key struct {
		id       ID
		follower Follower
	}
	type state struct {
		upload Upload
		data   [][]byte
		need   int64
	}
	downloads := map[key]*state{}
	for _, r := range x.requests {
		var got [][]byte
		for _, piece := range r.pieces {
			k := key{piece.Bundle, r.follower}
			if downloads[k] == nil {
				upload, data := x.download(k.id, k.follower)
				downloads[k] = &state{upload: upload, data: data}
			}
			d := downloads[k]
			d.need += int64(piece.Length)
			got, _ = d.upload.Extract(got, piece, d.data)
		}
		if !bytes.Equal(slices.Concat(got...), slices.Concat(r.batches...)) {
			x.t.Fatalf("follower %d gets other records from the pieces %v", r.follower, r.pieces)
		}
	}
	for k, d := range downloads { //det:ok all are checked
		if len(d.upload.Ranges) > requestsMax || d.upload.Bytes() > 2*d.need {
			x.t.Fatalf("follower %d needs %d bytes, and downloads %v", k.follower, d.need, d.upload.Ranges)
		}
	}
}

// checkCopies checks that no batch is stored more often than it has followers in other racks. That is once for each
// rack, unless a rack has several followers of the partition.
func (x *trial) checkCopies(p placement) {
	copies := map[batchKey]int{}
	for _, b := range x.packer.pending {
		size := 0
		for key, e := range b.index { //det:ok sums
			copies[key] += len(e.positions)
			size += len(e.positions) * len(e.bytes)
		}
		if size != len(x.objects[b.id]) {
			x.t.Fatalf("an object has %d bytes, and its copies %d", len(x.objects[b.id]), size)
		}
	}
	for key, n := range copies { //det:ok all are checked
		followers := p.followers[key.partition.Partition]
		if n > len(followers) {
			x.t.Fatalf("a batch for the followers %v in %d racks has %d copies", followers, p.racks, n)
		}
	}
}

func TestLayoutLimitsDownloads(t *testing.T) {
	for seed := range uint64(200) {
		draw := rand.New(rand.NewPCG(seed, 0))
		replicas := 2 + draw.IntN(4)
		brokers := max(replicas, []int{3, 6, 9, 30, 60, 2 + draw.IntN(59)}[draw.IntN(6)])
		racks := min(2+draw.IntN(4), brokers)
		latePercent := []int{0, 2, 50}[draw.IntN(3)]
		name := fmt.Sprintf("seed=%d,brokers=%d,racks=%d,replicas=%d", seed, brokers, racks, replicas)
		t.Run(name, func(t *testing.T) {
			p := drawPlacement(draw, brokers, racks, replicas)
			x := &trial{t: t, packer: NewPacker(seed), objects: map[ID][]byte{}}
			x.run(draw, p, latePercent)
			x.checkDownloads(1 + min(latePercent, 1))
			x.checkCopies(p)
		})
	}
}

func TestFollowersWithEqualNeedsShareOneCopy(t *testing.T) {
	p := NewPacker(0)
	var id ID
	for offset := range 10 {
		for follower := range Follower(4) {
			id = p.Add(0, follower, kafka.TopicPartition{}, testBatch(offset, 100))[0].Bundle
		}
	}
	size := len(slices.Concat(p.Cut(id, LayoutSections)...))
	if size != 1000 || !reflect.DeepEqual(p.Upload(id, 3), Whole(id, 1000)) {
		t.Errorf("the object has %d bytes, and a follower gets %+v", size, p.Upload(id, 3))
	}
}

// Neither the copies in an object nor the repetitions for a late follower fill a bundle.
func TestCopiesCauseNoUploads(t *testing.T) {
	const size, batches = 64 << 10, 4 * fullBytes / (64 << 10)
	x := &trial{t: t, packer: NewPacker(0), objects: map[ID][]byte{}}
	var late []request
	for offset := range batches {
		r := request{partition: offset % 20, batches: [][]byte{testBatch(offset, size)}}
		for _, follower := range []int{offset % 5, 5 + offset%4} {
			r.follower = Follower(follower)
			x.add(r)
		}
		r.follower = Follower(10 + offset%7)
		late = append(late, r)
		if x.packer.IsOpen(x.packer.pending[len(x.packer.pending)-1].id) || offset == batches-1 {
			continue
		}
		x.cut()
		for _, r := range late {
			x.add(r)
		}
		late = nil
	}
	x.cut()
	x.checkDownloads(2)
	if len(x.objects) != 4 || x.packer.Bytes() == batches*size {
		t.Errorf("%d bytes became %d bundles with %d bytes", batches*size, len(x.objects), x.packer.Bytes())
	}
}
