package workload_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
)

// TestScanEndsWhereOffsetsGoBack scans a log in which a power loss zeroed a batch's base offset at
// the end of a sector and left the following data intact.
func TestScanEndsWhereOffsetsGoBack(t *testing.T) {
	var out bytes.Buffer
	r := newRecorder(t, &out, history.Header{})
	topic := r.Declare(actor.TopicSpec{Name: "t", Partitions: 1, Durability: history.DurabilityOS}, [16]byte{1})
	var raw []byte
	for _, base := range []int64{5, 6, 0, 8} {
		b, err := new(records.Writer).Write(&records.Batch{BaseOffset: base, ProducerID: -1, Records: []records.Record{{Value: []byte("v")}}})
		if err != nil {
			t.Fatal(err)
		}
		raw = append(raw, b...)
	}
	actor.NewScanner(r).Scan(1, topic, 0, raw, true)
	h := loadHistory(t, r, &out)
	var got []int64
	for _, op := range h.Ops {
		for _, record := range op.Read.Records {
			got = append(got, record.Offset)
		}
	}
	if !slices.Equal(got, []int64{5, 6}) {
		t.Errorf("scanned offsets %v", got)
	}
}
