package consume

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/schema"
)

// appendRecord appends the JSON object of a record, without its closing brace. field appends the key and the value.
func appendRecord(b []byte, r *kgo.Record, field func(b, data []byte) []byte) []byte {
	b = appendText(append(b, `{"topic":`...), r.Topic)
	b = strconv.AppendInt(append(b, `,"partition":`...), int64(r.Partition), 10)
	b = strconv.AppendInt(append(b, `,"offset":`...), r.Offset, 10)
	b = strconv.AppendInt(append(b, `,"leaderEpoch":`...), int64(r.LeaderEpoch), 10)
	b = strconv.AppendInt(append(b, `,"timestamp":`...), r.Timestamp.UnixMilli(), 10)
	if r.Attrs.TimestampType() == 1 {
		b = append(b, `,"timestampType":"LogAppendTime","headers":[`...)
	} else {
		b = append(b, `,"timestampType":"CreateTime","headers":[`...)
	}
	for i, h := range r.Headers {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendText(append(b, `{"key":`...), h.Key)
		b = appendRaw(append(b, `,"value":`...), h.Value)
		if !utf8.ValidString(h.Key) { // a JSON string cannot preserve it
			b = appendBase64(append(b, `,"keyBase64":`...), []byte(h.Key))
		}
		b = append(b, '}')
	}
	b = field(append(b, `],"key":`...), r.Key)
	return field(append(b, `,"value":`...), r.Value)
}

// appendDecodedRecord is like appendRecord for a record that has been decoded. It adds the stored bytes of the key
// and the value if decoding has lost them, with a checksum that identifies the decoded JSON.
func appendDecodedRecord(b []byte, r *kgo.Record, storedKey, storedValue []byte) []byte {
	b = appendRecord(b, r, appendDecoded)
	key, value := unlessRestorable(storedKey, r.Key), unlessRestorable(storedValue, r.Value)
	if key != nil {
		b = appendBase64(append(b, `,"keyBase64":`...), *key)
	}
	if value != nil {
		b = appendBase64(append(b, `,"valueBase64":`...), *value)
	}
	if key != nil {
		b = appendText(append(b, `,"keyChecksum":`...), schema.Checksum(appendDecoded(nil, r.Key)))
	}
	if value != nil {
		b = appendText(append(b, `,"valueChecksum":`...), schema.Checksum(appendDecoded(nil, r.Value)))
	}
	return b
}

// appendRaw appends null, a string if the data is valid UTF-8, or else an object with a base64 field.
func appendRaw(b, data []byte) []byte {
	switch {
	case data == nil:
		return append(b, "null"...)
	case utf8.Valid(data):
		return appendText(b, data)
	}
	return append(appendBase64(append(b, `{"base64":`...), data), '}')
}

// appendDecoded embeds a decoded key or value if it is valid JSON, and is like appendRaw otherwise.
func appendDecoded(b, data []byte) []byte {
	out := bytes.NewBuffer(b)
	if json.Compact(out, data) != nil {
		return appendRaw(b, data)
	}
	return out.Bytes()
}

// appendText appends a JSON string. It escapes U+2028 and U+2029, at which some programs split lines.
func appendText[T string | []byte](b []byte, text T) []byte {
	start := len(b)
	b, _ = jsontext.AppendQuote(b, text) // invalid UTF-8 becomes U+FFFD
	if bytes.IndexByte(b[start:], "\u2028"[0]) < 0 {
		return b
	}
	quoted := bytes.ReplaceAll(b[start:], []byte("\u2028"), []byte(`\u2028`))
	return append(b[:start], bytes.ReplaceAll(quoted, []byte("\u2029"), []byte(`\u2029`))...)
}

func appendBase64(b, data []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(b, '"'), data), '"')
}
