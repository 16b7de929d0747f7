package format_test

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/seglog"
)

func manifest() *format.Manifest {
	m := &format.Manifest{}
	m.Append(format.Ref{Name: "a.page", Start: 3, End: 10, Bytes: 700, MaxTimestamp: 9, Written: 5}, []seglog.EpochStart{{Epoch: 1, Offset: 3}})
	m.Append(format.Ref{Name: "b.data", Start: 10, End: 12, Bytes: 200, MaxTimestamp: -1, Written: 6, IndexBytes: 20, ProducerBytes: 10}, []seglog.EpochStart{{Epoch: 4, Offset: 11}})
	return m
}

func TestManifestRoundTrip(t *testing.T) {
	want := manifest()
	got, err := format.DecodeManifest(want.Encode(), 12)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, err := format.DecodeManifest(want.Encode(), 13); err == nil {
		t.Error("accepted the manifest of another root")
	}
}

func TestDamagedManifestIsRejected(t *testing.T) {
	whole := manifest().Encode()
	for i := range whole {
		flipped := bytes.Clone(whole)
		flipped[i] ^= 0x10
		for _, damaged := range [][]byte{whole[:i], flipped} {
			if _, err := format.DecodeManifest(damaged, 12); err == nil {
				t.Errorf("accepted damage at byte %d", i)
			}
		}
	}
}
