package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// ErrCorrupt means that the bytes of an object are not those that were written.
var ErrCorrupt = errors.New("object is corrupt")

const (
	version   = 1
	magicLen  = 4
	frameHead = magicLen + 1
	frameTail = 4
)

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// encoder builds a frame.
type encoder []byte

func newEncoder(magic string) encoder { return append([]byte(magic), version) }

func (e *encoder) ints(values ...int64) {
	for _, v := range values {
		*e = binary.AppendVarint(*e, v)
	}
}

func (e *encoder) string(s string) {
	e.ints(int64(len(s)))
	*e = append(*e, s...)
}

func (e encoder) finish() []byte { return binary.BigEndian.AppendUint32(e, checksum(e)) }

// decoder reads the body of a frame. After an error it returns zero values.
type decoder struct {
	b   []byte
	err error
}

func newDecoder(magic string, b []byte) *decoder {
	end := len(b) - frameTail
	switch {
	case end < frameHead || string(b[:magicLen]) != magic:
		return &decoder{err: corrupt("the header %q is missing", magic)}
	case binary.BigEndian.Uint32(b[end:]) != checksum(b[:end]):
		return &decoder{err: corrupt("the checksum does not match")}
	case b[magicLen] != version:
		return &decoder{err: corrupt("version %d is not supported", b[magicLen])}
	}
	return &decoder{b: b[frameHead:end]}
}

func (d *decoder) fail(what string) {
	if d.b = nil; d.err == nil {
		d.err = corrupt("%s", what)
	}
}

func (d *decoder) int() int64 {
	v, n := binary.Varint(d.b)
	if n <= 0 {
		d.fail("a number is truncated")
		return 0
	}
	d.b = d.b[n:]
	return v
}

// count reads the length of a list whose elements take at least elemBytes each.
func (d *decoder) count(elemBytes int) int {
	n := d.int()
	if n < 0 || n > int64(len(d.b)/elemBytes) {
		d.fail("a list is truncated")
		return 0
	}
	return int(n)
}

func (d *decoder) string() string {
	n := d.count(1)
	s := string(d.b[:n])
	d.b = d.b[n:]
	return s
}

func (d *decoder) finish() error {
	if len(d.b) > 0 {
		d.fail("bytes follow the last field")
	}
	return d.err
}
