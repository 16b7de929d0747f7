package textenc

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

// sniffBytes is how much input NewReader inspects to distinguish UTF-16 from
// binary data that starts with the same two bytes.
const sniffBytes = 4096

// ErrInvalidUTF16 reports an unpaired surrogate or an incomplete character in a UTF-16 stream.
var ErrInvalidUTF16 = errors.New("the input starts as UTF-16 but contains an invalid character: save it as UTF-8")

// NewReader returns a reader, with a buffer of at least bufferBytes, that
// removes a byte order mark from the start of in and converts UTF-16 to UTF-8.
// All other input, including binary data, passes through unchanged. Input counts
// as UTF-16 only if it has the mark and its first 4 KiB contain a zero byte, as
// every line break does.
//
// NewReader waits for more than the first byte only if that byte can start a
// mark, so interactive input is not delayed. It returns io.EOF if in is empty.
// At invalid UTF-16, the reader returns the preceding text and then [ErrInvalidUTF16].
func NewReader(in io.Reader, bufferBytes int) (*bufio.Reader, error) {
	r := bufio.NewReaderSize(in, max(bufferBytes, sniffBytes))
	head, err := r.Peek(1)
	if err == nil && head[0] == BOM[0] {
		if head, err = r.Peek(len(BOM)); string(head) == BOM {
			_, err = r.Discard(len(BOM))
		}
	} else if err == nil && head[0] >= 0xfe {
		head, err = r.Peek(sniffBytes)
		e, size, _ := FromBOM(head[:min(2, len(head))]) // two bytes are never reported as UTF-32
		if e.IsUTF16() && bytes.IndexByte(head, 0) >= 0 {
			_, _ = r.Discard(size) // cannot fail: the mark is in the buffer
			r = bufio.NewReaderSize(&utf16Reader{in: r, order: e.order}, bufferBytes)
		}
	}
	if errors.Is(err, io.EOF) && len(head) > 0 { // the input is short, but not empty
		err = nil
	}
	return r, err
}

// utf16Reader converts a UTF-16 stream to UTF-8.
type utf16Reader struct {
	in      *bufio.Reader
	order   binary.ByteOrder
	decoded bytes.Buffer // converted, but not yet returned
	err     error        // returned after decoded is drained
}

// Read blocks only if it has nothing to return.
func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.err == nil && (u.decoded.Len() == 0 || u.decoded.Len() < len(p) && u.in.Buffered() >= 4) {
		var c rune
		if c, u.err = u.readRune(); u.err == nil {
			u.decoded.WriteRune(c)
		}
	}
	if u.decoded.Len() == 0 {
		return 0, u.err
	}
	return u.decoded.Read(p)
}

// readRune reads one character, which is one code unit or a surrogate pair.
func (u *utf16Reader) readRune() (rune, error) {
	c, err := u.readUnit()
	if err != nil || !utf16.IsSurrogate(c) {
		return c, err
	}
	low, err := u.readUnit()
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	if c = utf16.DecodeRune(c, low); c == utf8.RuneError {
		return 0, ErrInvalidUTF16
	}
	return c, nil
}

func (u *utf16Reader) readUnit() (rune, error) {
	b, err := u.in.Peek(2)
	switch {
	case len(b) == 1 && errors.Is(err, io.EOF):
		return 0, ErrInvalidUTF16
	case err != nil:
		return 0, err
	}
	c := rune(u.order.Uint16(b))
	_, err = u.in.Discard(2)
	return c, err
}
