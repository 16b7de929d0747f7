package api

import (
	"bytes"

	"github.com/moldau/moldau/internal/codec/textenc"
)

// inUTF8 converts a UTF-8 or UTF-16 JSON body to UTF-8 without a byte-order mark. Like Confluent's
// parser, it detects the encoding from the first two bytes instead of the header. This works
// because JSON starts with an ASCII character.
func inUTF8(body []byte) []byte {
	body = bytes.TrimPrefix(body, []byte(textenc.BOM))
	e, size, _ := textenc.FromBOM(body) // the JSON parser rejects UTF-32
	if size == 0 {
		e, _ = textenc.GuessUTF16(body, 1)
	}
	if !e.IsUTF16() || e.Truncated(body) {
		return body
	}
	return []byte(e.Decode(body[size:]))
}
