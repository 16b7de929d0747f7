package engine

import (
	"fmt"
	"slices"
)

// originHeader carries the input record from which a record of a repartition topic derives. It is the
// last header, and the reading task removes it. Its value is two encoded headers: the topic with the key,
// and the position with the value.
const originHeader = "__streams.origin"

// begin makes a queued record the current record.
func (t *Task) begin(in *input, m *Message) {
	t.Now, t.At, t.last, t.duplicates, t.origin = *m, in.name, in, nil, nil
	if last := len(m.Headers) - 1; in.source.Internal && last >= 0 && m.Headers[last].Key == originHeader {
		t.Now.Headers, t.origin = m.Headers[:last:last], m.Headers[last].Value
	}
}

// WithOrigin returns the current headers, followed by the input record that caused the current work. A
// buffered record has no such cause.
func (t *Task) WithOrigin() []Header {
	m, origin := &t.Now, t.origin
	if t.held != nil || t.last == nil || m.Topic != t.last.topic || m.Offset < 0 {
		return m.Headers
	}
	if origin == nil {
		origin = EncodeHeaders([]Header{{m.Topic, m.Key}, {fmt.Sprint(m.Partition, m.Offset, m.Time), m.Value}})
	}
	return append(slices.Clip(m.Headers), Header{originHeader, origin})
}

// original returns the input record from which the current record m derives, or else m.
func (t *Task) original(m Message) Message {
	parts := DecodeHeaders(t.origin)
	if len(parts) != 2 {
		return m
	}
	o := Message{Topic: parts[0].Key, Key: parts[0].Value, Value: parts[1].Value, Headers: t.Now.Headers}
	if _, err := fmt.Sscan(parts[1].Key, &o.Partition, &o.Offset, &o.Time); err != nil {
		return m
	}
	return o
}
