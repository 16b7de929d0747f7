package textenc

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

// FuzzReader checks that the decoded text does not depend on the size of the buffer.
func FuzzReader(f *testing.F) {
	f.Add("\xff\xfe" + strings.Repeat("a\x00\x3d\xd8\x00\xde", 30))
	f.Add("\xfe\xff\x00a\xd8\x3d")
	f.Add("\xef\xbb\xbfä")
	f.Fuzz(func(t *testing.T, raw string) {
		decode := func(bufferBytes int) (text []byte, err error) {
			r, err := NewReader(strings.NewReader(raw), bufferBytes)
			if err != nil {
				return nil, err
			}
			return io.ReadAll(r)
		}
		want, wantErr := decode(1 << 16)
		if got, err := decode(65); (err == nil) != (wantErr == nil) || err == nil && !bytes.Equal(got, want) {
			t.Errorf("got %q, %v, want %q, %v", got, err, want, wantErr)
		}
	})
}
