package dump

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestProducerThatAMarkerReopens covers a producer in moldau.marks that is followed by the
// transaction that truncating its marker would reopen.
func TestProducerThatAMarkerReopens(t *testing.T) {
	schema, err := parseSchema(schemaText)
	if err != nil {
		t.Fatal(err)
	}
	fields := schema.topics["moldau.marks"][1].value
	producers := fields[len(fields)-1].fields
	earlier := []seglog.ProducerBatch{{LastSequence: 4, LastOffset: 14}}
	open := seglog.ProducerEntry{ProducerID: 7, LastOffset: 20, FirstTxnOffset: 19, Earlier: earlier}
	ended := seglog.ProducerEntry{ProducerID: 7, LastOffset: 20, FirstTxnOffset: -1, Earlier: earlier, Marker: 21, Reopens: &open}
	for _, e := range []seglog.ProducerEntry{open, ended} {
		r := newReader(e.AppendTo(nil))
		o := r.fields(producers)
		if err := r.done("producer"); err != nil {
			t.Fatalf("%v: %v", e, err)
		}
		last := o[len(o)-1]
		if (last.name == "reopens") != (e.Reopens != nil) {
			t.Errorf("%v ends with %v", e, last)
		}
		if e.Reopens != nil {
			if first := last.value.(object)[7]; first.name != "currentTxnFirstOffset" || first.value != int64(19) {
				t.Errorf("reopens %v", last.value)
			}
		}
	}
}
