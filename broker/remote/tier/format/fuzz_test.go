package format

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// FuzzObjects decodes bodies that have a valid checksum, so that the input reaches the fields.
func FuzzObjects(f *testing.F) {
	ref := Ref{Name: "a", End: 2, Bytes: 10}
	manifest := (&Manifest{Refs: []Ref{ref}}).Encode()
	f.Add(manifest[len(newEncoder(manifestMagic)) : len(manifest)-4])
	var index encoder
	index.ints(0, 1, 2, 10, 0, 0, 1, 7, 0, 1, 2) // one chunk and one aborted transaction
	f.Add([]byte(index))
	f.Fuzz(func(t *testing.T, body []byte) {
		if m, err := DecodeManifest(append(newEncoder(manifestMagic), body...).finish(), ref.End); err == nil {
			if again, err := DecodeManifest(m.Encode(), ref.End); err != nil || !reflect.DeepEqual(again, m) {
				t.Errorf("%+v became %+v: %v", m, again, err)
			}
		}
		if _, err := Scan(append(newEncoder(indexMagic), body...).finish()); err == nil {
			t.Error("an object without batches was accepted")
		}
		if x, err := DecodeIndex(&ref, append(newEncoder(indexMagic), body...).finish()); err == nil {
			if c := x.Chunks[x.Find(1)]; c.Start > 1 || c.End <= 1 || c.Position+c.Bytes > ref.Bytes {
				t.Errorf("the chunk for offset 1 is %+v", c)
			}
		}
	})
}

// FuzzScan checks that the chunks of an accepted data object cover its offsets.
func FuzzScan(f *testing.F) {
	records := batch.NewBuilder(batch.BuilderOptions{})
	if err := records.Append(batch.NewRecord{Value: []byte("value")}); err != nil {
		f.Fatal(err)
	}
	data, err := records.Build(batch.NewCodecs(batch.Limits{}))
	var b Builder
	if err := errors.Join(err, b.Add(data, 0)); err != nil {
		f.Fatal(err)
	}
	parts, _ := b.Finish("a", 0, nil, nil)
	if _, err := Scan(slices.Concat(parts...)); err != nil {
		f.Fatal(err)
	}
	f.Add(slices.Concat(parts...))
	f.Fuzz(func(t *testing.T, object []byte) {
		c, err := Scan(object)
		if err != nil {
			return
		}
		chunks := c.Index.Chunks
		if chunks[0].Start != c.Start || chunks[len(chunks)-1].End != c.End || c.Epochs[0].Offset != c.Start {
			t.Errorf("offsets %d to %d have the chunks %+v and the epochs %+v", c.Start, c.End, chunks, c.Epochs)
		}
	})
}
