package recovery

import "github.com/moldau/moldau/broker/kafka"

// Leftover describes the data of one partition that recovery must make durable.
type Leftover struct {
	ID      kafka.TopicPartition
	Path    string
	Files   []string // .log files with bytes that may not be on stable storage
	Entries bool     // directory entries may not be on stable storage
	Changed bool     // recovery truncated the log: F3
	Unknown bool     // marks and journal do not know the log, and must not mention it before it is adopted
	Forget  bool     // marks or journal refer to bytes that the log no longer has
	Tail    Tail
	Marked  int64 // S as found
	End     int64
}

// Tail is the end of a log that nothing proves durable.
type Tail struct {
	Segment, Position int64 // where the tail starts
	First             int64 // offset
	Size              int64 // bytes
	Split             bool  // the tail continues in another segment
}

// begin records that the scan enters a segment at the given position and offset.
func (t *Tail) begin(segment, position, offset int64) {
	if t.Size > 0 {
		t.Split = true
		return
	}
	*t = Tail{Segment: segment, Position: position, First: offset}
}

// pass records that the scan has accepted a batch of n bytes that ends at the offset next.
func (t *Tail) pass(n, next, proved int64) {
	t.Size += n
	if next <= proved {
		*t = Tail{Segment: t.Segment, Position: t.Position + t.Size, First: next}
	}
}
