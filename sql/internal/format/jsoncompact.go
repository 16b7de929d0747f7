package format

import (
	"math"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// compactDecoder is a fast path for JSON records whose members have the same names and order as in the
// previous records. It passes every other record to the general decoder, which also reports all errors.
// The results therefore do not depend on which decoder reads a record.
type compactDecoder struct {
	general *decoder
	reader  *jsonReader // of general
	members []compactMember
	lookups int // the value of jsonNode.lookups for which members is valid
}

// compactMember is an expected member. It sets at most one column, which no earlier member sets.
type compactMember struct {
	prefix     []byte    // shared with a jsonMember, which a lookup can overwrite
	node       *jsonNode // nil if the member has no column
	column     int       // -1 if the value is only checked
	text       bool      // any string is valid
	integerMax int64     // the integers from 0 to this value are valid; -1 if there are none
}

func (d *compactDecoder) Decode(data []byte, into row.Row) (bool, error) {
	if len(d.members) > 0 && d.read(data, into) {
		return true, nil
	}
	present, err := d.general.Decode(data, into)
	d.learn()
	return present, err
}

// learn adopts the members that the general decoder remembers. It waits for a record without a new name, so
// that records whose members keep changing are not read twice.
func (d *compactDecoder) learn() {
	root := d.reader.root
	if root.lookups != d.lookups {
		d.lookups = root.lookups
		d.members = d.members[:0]
		return
	}
	if len(d.members) > 0 {
		return
	}
	clear(root.state)
	for _, m := range root.members {
		next := compactMember{prefix: m.prefix, column: -1, text: true, integerMax: math.MaxInt64}
		field := max(m.exact, m.upper)
		if field >= 0 {
			if min(m.exact, m.upper) >= 0 || root.state[field].set {
				return // the general decoder knows which member takes precedence
			}
			root.state[field].set = true
			next.node = root.fields[field]
			next.text = next.node.t.Kind == types.KindString
			next.integerMax = integerMax(next.node.t.Kind)
			if next.node.keep {
				next.column = field
			}
		}
		d.members = append(d.members, next)
	}
}

func integerMax(kind types.Kind) int64 {
	switch kind {
	case types.KindInt:
		return math.MaxInt32
	case types.KindBigInt, types.KindTimestamp:
		return math.MaxInt64
	}
	return -1
}

// read reports whether it has decoded the record. The record may end after any of the expected members.
func (d *compactDecoder) read(data []byte, into row.Row) bool {
	r, pos := d.reader, 0
	if r.registry {
		pos = headerSize
	}
	if pos >= len(data) || data[pos] != '{' || r.registry && data[0] != 0 {
		return false
	}
	r.Data = data
	r.Err = nil
	d.general.arena.reset()
	clear(into)
	for i := range d.members {
		m := &d.members[i]
		start := pos + 1 + len(m.prefix)
		if start >= len(data) || !equalWords(data[pos+1:start], m.prefix) {
			return false
		}
		var v row.Value
		if data[start] == '"' && m.text {
			pos = jsonscan.PlainEnd(data, start+1)
			if pos < len(data) && data[pos] == '"' {
				v = row.Borrow(data[start+1 : pos])
				pos++
			}
		} else {
			var n int64
			n, pos = smallInteger(data, start)
			if pos > start && n <= m.integerMax {
				v = row.Int(n)
			}
		}
		if v.IsNull() {
			v = r.valueAt(start, m.node)
			if r.Err != nil {
				return false
			}
			pos = r.Pos
		}
		if m.column >= 0 {
			into[m.column] = v
		}
		if pos >= len(data) || data[pos] != ',' {
			r.Pos = pos
			return r.endsRecord()
		}
	}
	return false
}

// equalWords compares two names of the same length. For most names, it is faster than a call of bytes.Equal.
func equalWords(a, b []byte) bool {
	if last := len(a) - 8; uint(last) <= 8 {
		return [8]byte(a) == [8]byte(b) && [8]byte(a[last:]) == [8]byte(b[last:])
	}
	return string(a) == string(b)
}

// smallInteger returns the JSON number at start and its end, if the number consists of at most 18 digits. For
// any other text, the end is start.
func smallInteger(data []byte, start int) (n int64, end int) {
	for end = start; end < len(data) && data[end]-'0' <= 9; end++ {
		n = n*10 + int64(data[end]-'0')
	}
	if end == len(data) || data[end] == '.' || data[end]|0x20 == 'e' || end > start+18 || data[start] == '0' && end > start+1 {
		return 0, start
	}
	return n, end
}

// valueAt reads the value at a position. If n is nil, it only checks the syntax.
func (r *jsonReader) valueAt(pos int, n *jsonNode) row.Value {
	r.Pos = pos
	if n == nil {
		r.Skip()
		return row.Null
	}
	return r.value(n)
}

// endsRecord reports whether only the closing brace and white space follow.
func (r *jsonReader) endsRecord() bool {
	if r.Peek() != '}' {
		return false
	}
	r.Pos++
	r.Peek()
	return r.Pos == len(r.Data)
}
