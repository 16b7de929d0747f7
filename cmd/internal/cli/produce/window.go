package produce

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// windowRecordsMax and windowBytesMax limit a window, which is the set of records that are sent
	// before waiting for all responses.
	windowRecordsMax = 40_000
	windowBytesMax   = 16 << 20
	// A group ends with the line that reaches one of these limits.
	groupLinesMax, groupBytesMax = 1000, 256 << 10
	// windowLinger is how long the first record of a window waits for more records.
	windowLinger = 10 * time.Millisecond
	// heapHeadroom is how much the producer allocates between two garbage collections. Each window is garbage.
	heapHeadroom = 4 * windowBytesMax
)

// outgoing is a line that is being written, together with its result.
type outgoing struct {
	line   int
	record *kgo.Record // nil if the line cannot be converted
	large  bool        // must be sent in a batch of its own
	why    string      // the reason why the line was skipped, or ""

	written bool  // written and err are guarded by writer.mu
	err     error // the error of the last attempt
}

// bytes returns the size that the client library counts against produceBytesMax.
func (o *outgoing) bytes() int {
	if o.record == nil {
		return 0
	}
	n := len(o.record.Key) + len(o.record.Value)
	for _, h := range o.record.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// slabLen is the number of values in one allocation. It is small, because one value keeps all their lines alive.
const slabLen = 16

// slab allocates several values at a time.
type slab[T any] []T

func (s *slab[T]) next() *T {
	if len(*s) == 0 {
		*s = make([]T, slabLen)
	}
	value := &(*s)[0]
	*s = (*s)[1:]
	return value
}

// group holds consecutive lines that are passed to gather together.
type group struct {
	lines []*outgoing
	bytes int
}

// add appends a line, and reports whether the group is full.
func (g *group) add(o *outgoing) (full bool) {
	g.lines, g.bytes = append(g.lines, o), g.bytes+o.bytes()
	return len(g.lines) >= groupLinesMax || g.bytes >= groupBytesMax
}

// gather collects groups into windows until the channel is closed. The next window grows while the
// previous one is being written.
func gather(groups <-chan group, windows chan<- []*outgoing) {
	defer close(windows)
	for first := range groups {
		window, size := first.lines, first.bytes
		linger, lingered := time.After(windowLinger), false
		for window != nil {
			in, out := groups, windows
			if full := len(window)+groupLinesMax > windowRecordsMax || size >= windowBytesMax; full {
				in = nil
			} else if !lingered {
				out = nil
			}
			select {
			case next, ok := <-in:
				if !ok {
					windows <- window
					return
				}
				window, size = append(window, next.lines...), size+next.bytes
			case <-linger:
				lingered = true
			case out <- window:
				window = nil
			}
		}
	}
}
