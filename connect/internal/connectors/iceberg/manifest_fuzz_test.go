package iceberg

import (
	"reflect"
	"testing"
)

// FuzzManifestList checks that a commit carries over the entries of any list that it accepts.
func FuzzManifestList(f *testing.F) {
	s := &snapshot{ID: 7}
	seed, err := encodeList(s, []manifest{
		{path: "a.avro", length: 9, snapshot: 7, files: [3]int64{1, 2, 3}, keyMetadata: []byte{}},
		{path: "b.avro", content: 1, sequence: 2, partitions: []summary{{true, false, []byte{1}, nil}, {}}},
	})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, file []byte) {
		first, err := decodeList(file, s)
		if err != nil {
			return
		}
		written, err := encodeList(s, first)
		must(t, err)
		second, err := decodeList(written, s)
		if err != nil || !reflect.DeepEqual(first, second) {
			t.Errorf("read %+v, and after a commit %+v, %v", first, second, err)
		}
	})
}
