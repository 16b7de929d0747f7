package layout

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/base/units"
)

// The kinds of windowed keys, in the formats of Kafka Streams. Times are 8-byte milliseconds.
const (
	None    = "none"
	Time    = "time"    // key | start
	Session = "session" // key | end | start
	Store   = "store"   // key | start | 4-byte sequence number, in the changelog of a window store
)

const (
	year2001Ms  = 978_307_200_000
	year2100Ms  = 4_102_444_800_000
	year10000Ms = 253_402_300_800_000
)

// Window describes the end of a windowed key. The zero value means that nothing is known.
type Window struct {
	Kind   string
	SizeMs int64 // 0 if it is unknown
	// KeyFormat is the display format of the key before the window, or empty.
	KeyFormat string
}

// Bounds are the start and end of a window, in milliseconds since the Unix epoch.
type Bounds struct {
	Start int64  `json:"start"`
	End   *int64 `json:"end,omitempty"` // nil if the size of the window is unknown
}

// ParseWindow parses a kind of window, or the size of a time window.
func ParseWindow(text string) (Window, error) {
	switch text {
	case None, Time, Session, Store:
		return Window{Kind: text}, nil
	}
	size, err := units.Duration(text)
	if err != nil || size < time.Millisecond {
		return Window{}, fmt.Errorf("invalid window %q: must be time, session, store, none or a size such as 5m", text)
	}
	return Window{Kind: Time, SizeMs: size.Milliseconds()}, nil
}

// Cut splits a windowed key. It returns false if the key does not end with such a window.
func (w Window) Cut(key []byte) (rest []byte, b Bounds, ok bool) {
	at := len(key) - 8
	switch w.Kind {
	case Session:
		at -= 8
	case Store:
		at -= 4
	}
	if at < 0 {
		return nil, b, false
	}
	b.Start = int64(binary.BigEndian.Uint64(key[at:]))
	end := b.Start + w.SizeMs
	if w.Kind == Session {
		b.Start, end = int64(binary.BigEndian.Uint64(key[at+8:])), b.Start
	}
	if w.Kind == Session || w.SizeMs > 0 {
		b.End = &end
	}
	return key[:at], b, 0 <= b.Start && b.Start <= end && end < year10000Ms
}

// Suggest returns the kind of window that a key may end with, or "". Any other key that ends with a
// timestamp looks the same, so the user must confirm it.
func Suggest(key []byte) string {
	for _, kind := range []string{Session, Time, Store} {
		rest, b, ok := Window{Kind: kind}.Cut(key)
		if ok && len(rest) > 0 && b.Start >= year2001Ms && b.Start < year2100Ms && (b.End == nil || *b.End < year2100Ms) {
			return kind
		}
	}
	return ""
}
