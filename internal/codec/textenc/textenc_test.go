package textenc

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestFromBOM(t *testing.T) {
	for _, tc := range []struct {
		start string
		want  Encoding
		size  int
		err   error
	}{
		{"", Encoding{}, 0, nil},
		{"abc", Encoding{}, 0, nil},
		{"\xef\xbb", Encoding{}, 0, nil},
		{BOM + "a", Encoding{}, 3, nil},
		{"\xff\xfea\x00", UTF16(binary.LittleEndian), 2, nil},
		{"\xfe\xff", UTF16(binary.BigEndian), 2, nil},
		{"\xff\xfe\x00\x00", Encoding{}, 0, ErrUTF32},
		{"\x00\x00\xfe\xff", Encoding{}, 0, ErrUTF32},
	} {
		if got, size, err := FromBOM([]byte(tc.start)); got != tc.want || size != tc.size || !errors.Is(err, tc.err) {
			t.Errorf("FromBOM(%q) = %v, %d, %v; want %v, %d, %v", tc.start, got, size, err, tc.want, tc.size, tc.err)
		}
	}
}

func TestGuessUTF16(t *testing.T) {
	for _, tc := range []struct {
		start string
		chars int
		want  Encoding
	}{
		{"a\x00", 1, UTF16(binary.LittleEndian)},
		{"\x00a\x00b", 2, UTF16(binary.BigEndian)},
		{"a\x00", 2, Encoding{}},
		{"a\x00bc", 2, Encoding{}},
		{"a\x00\x00b", 2, Encoding{}},
		{"\x00\x00", 1, Encoding{}},
		{"ab", 1, Encoding{}},
	} {
		if got, ok := GuessUTF16([]byte(tc.start), tc.chars); got != tc.want || ok != tc.want.IsUTF16() {
			t.Errorf("GuessUTF16(%q, %d) = %v, %v; want %v", tc.start, tc.chars, got, ok, tc.want)
		}
	}
}

func TestDecodeAndSize(t *testing.T) {
	for _, tc := range []struct {
		e         Encoding
		raw, want string
		truncated bool
	}{
		{Encoding{}, "é\xff", "é\xff", false},
		{Latin1(), "Z\xfcrich", "Zürich", false},
		{UTF16(binary.BigEndian), "\x00\xe9\xd8\x3d\xde\x00", "é😀", false},
		{UTF16(binary.LittleEndian), "\x3d\xd8a\x00", "\ufffda", false},
		{UTF16(binary.LittleEndian), "a\x00b", "a", true},
	} {
		size := len(tc.raw)
		if tc.truncated {
			size--
		}
		got, truncated := tc.e.Decode([]byte(tc.raw)), tc.e.Truncated([]byte(tc.raw))
		if got != tc.want || tc.e.Size(got) != size || truncated != tc.truncated {
			t.Errorf("%q: got %q, size %d, truncated %v; want %q, %d, %v", tc.raw, got, tc.e.Size(got), truncated, tc.want, size, tc.truncated)
		}
	}
}

func TestReader(t *testing.T) {
	for _, tc := range []struct {
		name, in, want string
		err            error
	}{
		{"empty", "", "", io.EOF},
		{"UTF-8", "a\xff\n", "a\xff\n", nil},
		{"UTF-8 with BOM", BOM + "a", "a", nil},
		{"partial BOM", "\xef\xbb", "\xef\xbb", nil},
		{"binary data", "\xff\xfeab", "\xff\xfeab", nil},
		{"little endian", "\xff\xfea\x00\x3d\xd8\x00\xde", "a😀", nil},
		{"big endian, long", "\xfe\xff" + strings.Repeat("\x00a", sniffBytes), strings.Repeat("a", sniffBytes), nil},
		{"odd length", "\xff\xfea\x00b", "a", ErrInvalidUTF16},
		{"unpaired surrogate", "\xff\xfea\x00\x3d\xd8", "a", ErrInvalidUTF16},
	} {
		var got []byte
		r, err := NewReader(iotest.OneByteReader(strings.NewReader(tc.in)), 16)
		if err == nil {
			got, err = io.ReadAll(r)
		}
		if string(got) != tc.want || !errors.Is(err, tc.err) {
			t.Errorf("%s: got %q, %v; want %q, %v", tc.name, got, err, tc.want, tc.err)
		}
	}
}

// A short first line must be available before more input arrives.
func TestReaderDoesNotReadAhead(t *testing.T) {
	r, err := NewReader(io.MultiReader(strings.NewReader("\n"), iotest.ErrReader(errors.New("read too far"))), 16)
	if err != nil {
		t.Fatal(err)
	}
	if line, err := r.ReadString('\n'); line != "\n" || err != nil {
		t.Errorf("got %q, %v", line, err)
	}
}
