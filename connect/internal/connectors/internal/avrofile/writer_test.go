package avrofile

import (
	"bytes"
	"errors"
	"testing"
)

// TestBytes fixes the bytes of a file, because a restarted S3 sink must write the same file again.
func TestBytes(t *testing.T) {
	const marker = "\xba\x78\x16\xbf\x8f\x01\xcf\xea\x41\x41\x40\xde\x5d\xae\x22\x23" // from the SHA-256 of abc
	const want = "Obj\x01\x06\x14avro.codec\x08null\x16avro.schema\x0a\"int\"\x02k\x02v\x00" + marker +
		"\x04\x04\x02\x04" + marker
	var file bytes.Buffer
	h := Header{Schema: `"int"`, Codec: "null", Metadata: map[string]string{"k": "v"}, Seed: []byte("abc")}
	w, err := NewWriter(&file, h)
	err = errors.Join(err, w.WriteBlock(0, nil), w.WriteBlock(2, []byte{2, 4}))
	if err != nil || file.String() != want {
		t.Errorf("got %q, %v; want %q", file.String(), err, want)
	}
}
