package engine

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// CloneHeaders returns a copy of the headers that shares no memory with them.
func CloneHeaders(headers []Header) []Header {
	if len(headers) == 0 {
		return nil
	}
	clone := make([]Header, len(headers))
	for i, h := range headers {
		clone[i] = Header{h.Key, bytes.Clone(h.Value)}
	}
	return clone
}

// EncodeHeaders returns the stored form of headers, or nil if there are none. Each header is its
// key and its value, each preceded by a 4-byte length. The value starts with a 1, or is empty for
// null.
func EncodeHeaders(headers []Header) (b []byte) {
	size := 0
	for _, h := range headers {
		size += 9 + len(h.Key) + len(h.Value)
	}
	b = slices.Grow(b, size)
	for _, h := range headers {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(h.Key))), h.Key...)
		if h.Value == nil {
			b = binary.BigEndian.AppendUint32(b, 0)
		} else {
			b = append(append(binary.BigEndian.AppendUint32(b, uint32(1+len(h.Value))), 1), h.Value...)
		}
	}
	return b
}

// DecodeHeaders decodes the result of EncodeHeaders. If a length is invalid, the remaining fields
// are empty.
func DecodeHeaders(b []byte) (headers []Header) {
	next := func() (field []byte) {
		if len(b) < 4 || int64(binary.BigEndian.Uint32(b)) > int64(len(b)-4) {
			b = nil
			return nil
		}
		end := 4 + int(binary.BigEndian.Uint32(b))
		field, b = b[4:end:end], b[end:]
		return field
	}
	for len(b) > 0 {
		h := Header{Key: string(next())}
		if value := next(); len(value) > 0 {
			h.Value = value[1:]
		}
		headers = append(headers, h)
	}
	return headers
}

// Headers returns the headers of the record that last changed a key. The store must have
// StoreSpec.Headers set.
func (s *Store) Headers(key []byte) []Header {
	if c := s.cell(key); c.changed {
		return c.headers
	}
	b, err := s.base.Get(headersKey(key))
	s.task.must(err)
	return DecodeHeaders(b)
}

func headersKey(key []byte) []byte { return append([]byte{headersPrefix}, key...) }

// withHeaders appends the change of a key's headers, if the store keeps headers.
func (spec *StoreSpec) withHeaders(changes []Entry, key []byte, headers []Header) []Entry {
	if !spec.Headers {
		return changes
	}
	return append(changes, Entry{headersKey(key), EncodeHeaders(headers)})
}
