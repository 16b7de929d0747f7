package coord

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestEncodedBatches decodes batches with an independent implementation of Kafka's format. Attribute
// 0x10 marks a transactional batch and 0x20 a control batch. A marker's key has type 0 for an abort
// and 1 for a commit, and its value has the coordinator epoch.
func TestEncodedBatches(t *testing.T) {
	producer, offsets := Producer{ID: 7, Epoch: 2}, []Record{{Key: []byte{1}, Value: []byte{2}}}
	var enc Encoder
	for _, c := range []struct {
		batch Batch
		want  string
	}{
		{Batch{Records: offsets, Txn: &producer}, "attributes 0x10, producer 7/2: 01=02"},
		{Batch{Records: offsets}, "attributes 0x0, producer -1/-1: 01=02"},
		{Batch{Marker: &Marker{Producer: producer, CoordinatorEpoch: 5, Commit: true}}, "attributes 0x30, producer 7/2: 00000001=000000000005"},
		{Batch{Marker: &Marker{Producer: producer, CoordinatorEpoch: 6}}, "attributes 0x30, producer 7/2: 00000000=000000000006"},
	} {
		raw, err := enc.Encode(Times{Wall: 9}, c.batch, 1000)
		if err != nil {
			t.Fatal(err)
		}
		var b kmsg.RecordBatch
		var rec kmsg.Record
		if err := b.ReadFrom(raw); err != nil {
			t.Fatal(err)
		}
		if err := rec.ReadFrom(b.Records); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("attributes %#x, producer %d/%d: %x=%x", b.Attributes, b.ProducerID, b.ProducerEpoch, rec.Key, rec.Value)
		if got != c.want || b.NumRecords != 1 || b.FirstSequence != -1 || b.MaxTimestamp != 9 {
			t.Errorf("got %q in %+v, want %q", got, b, c.want)
		}
	}
}
