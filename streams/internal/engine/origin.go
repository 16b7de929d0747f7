package engine

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/protocol/extension"
)

// originHeader carries the input record from which a repartitioned or buffered record derives. It is
// the last header, and the task removes it. Its value is two encoded headers: the topic with the key,
// and the position with the value.
const originHeader = extension.HeaderStreamsOrigin

// begin makes a queued record the current record.
func (t *Task) begin(in *input, m *Message) {
	t.Now, t.At, t.last, t.duplicates, t.origin = *m, in.name, in, nil, nil
	if in.source.Internal {
		t.Now.Headers, t.origin = cutOrigin(m.Headers)
	}
}

// cutOrigin is the inverse of WithOrigin.
func cutOrigin(headers []Header) (rest []Header, origin []byte) {
	last := len(headers) - 1
	if last < 0 || headers[last].Key != originHeader {
		return headers, nil
	}
	return headers[:last:last], headers[last].Value
}

// WithOrigin returns the current headers, followed by the input record that caused the current work. A
// buffered record has such a cause only if it was buffered with these headers.
func (t *Task) WithOrigin() []Header {
	m, origin := &t.Now, t.origin
	if origin == nil {
		if t.held != nil || t.last == nil || m.Topic != t.last.topic || m.Offset < 0 {
			return m.Headers
		}
		position := strconv.Itoa(int(m.Partition)) + " " + strconv.FormatInt(m.Offset, 10) + " " +
			strconv.FormatInt(m.Time, 10)
		origin = EncodeHeaders([]Header{{m.Topic, m.Key}, {position, m.Value}})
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
	partition, rest, _ := strings.Cut(parts[1].Key, " ")
	offset, at, _ := strings.Cut(rest, " ")
	var errs [3]error
	var number int64
	number, errs[0] = strconv.ParseInt(partition, 10, 32)
	o.Offset, errs[1] = strconv.ParseInt(offset, 10, 64)
	o.Time, errs[2] = strconv.ParseInt(at, 10, 64)
	if errs != [3]error{} {
		return m
	}
	o.Partition = int32(number)
	return o
}
