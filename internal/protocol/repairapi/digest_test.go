package repairapi

import (
	"bytes"
	"testing"
)

// FuzzDigests checks that digests survive their encoding.
func FuzzDigests(f *testing.F) {
	f.Add(Digest{5, 1, 2, 8}.Append(Digest{0, 5, 1, 7}.Append(nil)))
	f.Add([]byte{1})
	f.Fuzz(func(t *testing.T, data []byte) {
		var encoded []byte
		digests := ParseDigests(data)
		for _, d := range digests {
			encoded = d.Append(encoded)
		}
		if !bytes.Equal(encoded, data[:len(data)-len(data)%DigestBytes]) {
			t.Errorf("%x was decoded as %v", data, digests)
		}
		Differences(nil, digests)
	})
}
