package window

import (
	"bytes"
	"strconv"
	"time"
)

// dueBytesMax is the maximum length of a delay header's value.
const dueBytesMax = 64

// ParseDue returns the wall time in ms that the value of a delay header selects. The value is a
// Unix time in milliseconds, an RFC 3339 time, or a duration such as "90s" after the record's
// timestamp.
func ParseDue(value []byte, timestampMs int64) (dueMs int64, ok bool) {
	if len(value) > dueBytesMax {
		return 0, false
	}
	text := string(bytes.TrimSpace(value))
	if ms, err := strconv.ParseInt(text, 10, 64); err == nil {
		return ms, true
	}
	if d, err := time.ParseDuration(text); err == nil {
		return timestampMs + d.Milliseconds(), true
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t.UnixMilli(), true
	}
	return 0, false
}
