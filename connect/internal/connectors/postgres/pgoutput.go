package postgres

import (
	"encoding/binary"
	"errors"
	"time"
)

var errLog = errors.New("a logical replication message is too short")

// decoder decodes a pgoutput message. After an error it returns zero values.
type decoder struct {
	b   []byte
	err error
}

func (d *decoder) take(n int) []byte {
	if n < 0 || n > len(d.b) {
		d.b, d.err = nil, errLog
		return make([]byte, 8)
	}
	out := d.b[:n]
	d.b = d.b[n:]
	return out
}

func (d *decoder) byte() byte     { return d.take(1)[0] }
func (d *decoder) int16() int     { return int(int16(binary.BigEndian.Uint16(d.take(2)))) }
func (d *decoder) uint32() uint32 { return binary.BigEndian.Uint32(d.take(4)) }
func (d *decoder) uint64() uint64 { return binary.BigEndian.Uint64(d.take(8)) }
func (d *decoder) text() string {
	for i, c := range d.b {
		if c == 0 {
			out := string(d.b[:i])
			d.b = d.b[i+1:]
			return out
		}
	}
	d.err = errLog
	return ""
}

// cell is a column value in the WAL: text, null ('n'), or unchanged and omitted ('u').
type cell struct {
	kind byte
	text []byte
}

// cellOf returns the cell for a value from a query.
func cellOf(text []byte) cell {
	if text == nil {
		return cell{kind: 'n'}
	}
	return cell{kind: 't', text: text}
}

// tuple decodes a row into out, a slice that the caller reuses. The result is never nil.
func (d *decoder) tuple(out []cell) []cell {
	if out == nil {
		out = []cell{}
	}
	for n := d.int16(); n > 0 && d.err == nil; n-- {
		c := cell{kind: d.byte()}
		if c.kind == 't' {
			c.text = d.take(int(int32(d.uint32())))
		}
		out = append(out, c)
	}
	return out
}

func (d *decoder) time() time.Time { return epoch().Add(time.Duration(d.uint64()) * time.Microsecond) }

// commit reads a commit message, and returns the end of its transaction and its time.
func (d *decoder) commit() (end uint64, when time.Time) {
	d.byte()
	d.uint64()
	return d.uint64(), d.time()
}
