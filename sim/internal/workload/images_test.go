package workload_test

import (
	"bytes"
	"testing"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// TestImagesCompareByContent checks that an image from a snapshot equals an image from the log, and
// differs if the snapshot omits anything, even only the ELR.
func TestImagesCompareByContent(t *testing.T) {
	p := metarecord.NewPartition()
	p.Replicas, p.ISR, p.EligibleLeaderReplicas, p.Leader = []int32{1, 2, 3}, []int32{1}, []int32{2}, 1
	applied, _, err := metaimage.New("c").Apply([]metarecord.Record{&metarecord.Topic{Name: "t"}, p}, 0, 1)
	if err != nil {
		t.Fatal(err)
	}
	load := func(change func(*metarecord.Partition)) *metaimage.Image {
		l := metaimage.NewLoader("c")
		for r := range applied.Records() {
			if p, is := r.(*metarecord.Partition); is {
				change(p)
			}
			if err := l.Add(r); err != nil {
				t.Fatal(err)
			}
		}
		return l.Image(applied.Offset(), applied.Epoch())
	}
	var out bytes.Buffer
	r := newRecorder(t, &out, history.Header{})
	actor.ScanImage(r, 1, metaimage.New("c")) // an empty image is skipped
	actor.ScanImage(r, 1, applied)
	actor.ScanImage(r, 2, load(func(*metarecord.Partition) {}))
	actor.ScanImage(r, 3, load(func(p *metarecord.Partition) { p.EligibleLeaderReplicas = nil }))
	h := loadHistory(t, r, &out)
	if len(h.Ops) != 3 {
		t.Fatalf("%d images were recorded, want 3", len(h.Ops))
	}
	value := func(i int) history.Record { return h.Ops[i].Read.Records[0] }
	if value(0) != value(1) || value(0).Value == value(2).Value || value(0).Offset != 1 {
		t.Errorf("recorded %v, %v and %v", value(0), value(1), value(2))
	}
}
