package hosted

import "google.golang.org/protobuf/encoding/protowire"

// Message is an encoded Protobuf message. Its methods read and append fields by number.
type Message []byte

// WithInt appends a varint field.
func (m Message) WithInt(field protowire.Number, n int64) Message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(n))
}

// WithText appends a string field.
func (m Message) WithText(field protowire.Number, text string) Message {
	return protowire.AppendString(protowire.AppendTag(m, field, protowire.BytesType), text)
}

// With appends a bytes or message field.
func (m Message) With(field protowire.Number, value []byte) Message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

// scan calls visit with the encoded value of each field. It reports whether the message is valid.
func (m Message) scan(visit func(field protowire.Number, kind protowire.Type, value []byte)) bool {
	for len(m) > 0 {
		field, kind, size := protowire.ConsumeField(m)
		if size < 0 {
			return false
		}
		_, _, tagSize := protowire.ConsumeTag(m)
		visit(field, kind, m[tagSize:size])
		m = m[size:]
	}
	return true
}

func (m Message) valid() bool { return m.scan(func(protowire.Number, protowire.Type, []byte) {}) }

// Int returns a varint field, or 0 if it is absent.
func (m Message) Int(field protowire.Number) (n int64) {
	m.scan(func(f protowire.Number, kind protowire.Type, value []byte) {
		if f == field && kind == protowire.VarintType {
			v, _ := protowire.ConsumeVarint(value)
			n = int64(v)
		}
	})
	return n
}

// All returns the values of a repeated bytes or message field.
func (m Message) All(field protowire.Number) (values []Message) {
	m.scan(func(f protowire.Number, kind protowire.Type, value []byte) {
		if f == field && kind == protowire.BytesType {
			v, _ := protowire.ConsumeBytes(value)
			values = append(values, v)
		}
	})
	return values
}

// Get returns a bytes or message field. The result is nil only if the field is absent.
func (m Message) Get(field protowire.Number) Message {
	if all := m.All(field); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// Text returns a string field, or "" if it is absent.
func (m Message) Text(field protowire.Number) string { return string(m.Get(field)) }
