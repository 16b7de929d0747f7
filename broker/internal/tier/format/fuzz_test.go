package format

import (
	"reflect"
	"testing"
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
