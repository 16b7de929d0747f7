package produce

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Headers count toward the window size, because the client library counts them and fails records
// that exceed its buffer.
func TestWindowsCountHeaders(t *testing.T) {
	const each, count = 4, 10 // each is the number of lines that fit in a window
	headers := []kgo.RecordHeader{{Key: "h", Value: make([]byte, windowBytesMax/each)}}
	lines, windows := make(chan group, count), make(chan []*outgoing)
	for i := range count {
		var g group
		if !g.add(&outgoing{line: i, record: &kgo.Record{Value: []byte("a"), Headers: headers}}) {
			t.Fatal("a large line does not fill a group")
		}
		lines <- g
	}
	close(lines)
	go gather(lines, windows)
	got := 0
	for window := range windows {
		if got += len(window); len(window) > each {
			t.Errorf("a window has %d lines, want at most %d", len(window), each)
		}
	}
	if got != count {
		t.Errorf("%d lines came, want %d", got, count)
	}
}
