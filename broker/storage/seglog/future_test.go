package seglog

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/storage/buffer"
)

const futureMs = 1_000_000

// logWithFuture returns a log whose first record was appended at time 100, with the timestamp futureMs.
func logWithFuture() *Log {
	cfg := DefaultConfig()
	cfg.SegmentMs, cfg.RetentionMs = 1000, 50
	l := NewLog(cfg, State{Segments: []Segment{EmptySegment(0, 0)}})
	appendAt(l, 100, futureMs)
	return l
}

func appendAt(l *Log, nowWall, timestamp int64) (rolled bool) {
	op := l.Append(nowWall, Batch{MaxTimestamp: timestamp, ProducerID: -1}, 1, buffer.Own(make([]byte, 100)))
	l.Written(l.Next())
	return op.Append.Roll != nil
}

func TestFutureTimestampDoesNotPostponeRoll(t *testing.T) {
	l := logWithFuture()
	if appendAt(l, 1000, futureMs) || !appendAt(l, 1001, 1001) {
		t.Errorf("the segments are %+v, want a roll at offset 2", l.Segments())
	}
}

func TestFutureTimestampDoesNotPostponeLocalRetention(t *testing.T) {
	l := logWithFuture()
	if l.ExpiredLocally(150, 1, 50, -1).Roll || !l.ExpiredLocally(151, 1, 50, -1).Roll {
		t.Error("the active segment does not expire 50 ms after its last append")
	}
	l.Roll(200)
	appendAt(l, 210, 210)
	l.Roll(220)
	l.Written(2)
	for now, want := range map[int64][]int64{250: nil, 251: {0}, 261: {0, 1}} {
		if got := l.ExpiredLocally(now, 2, 50, -1).Bases; !slices.Equal(got, want) {
			t.Errorf("at %d, the segments %v have expired locally, want %v", now, got, want)
		}
	}
	if got := l.Expired(futureMs, 2).Bases; got != nil {
		t.Errorf("retention.ms deletes the segments %v before their timestamp", got)
	}
}
