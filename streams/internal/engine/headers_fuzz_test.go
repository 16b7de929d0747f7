package engine

import (
	"reflect"
	"testing"
)

// FuzzHeaders checks that decoded headers have a stable encoding.
func FuzzHeaders(f *testing.F) {
	f.Add(EncodeHeaders([]Header{{"a", []byte("b")}, {"empty", []byte{}}, {"null", nil}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		want := DecodeHeaders(data)
		if got := DecodeHeaders(EncodeHeaders(want)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
