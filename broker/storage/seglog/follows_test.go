package seglog

import (
	"math"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
)

func TestFollows(t *testing.T) {
	for _, c := range []struct {
		next, first, last int64
		want              bool
	}{
		{7, 7, 7, true}, {7, 7, 900, true}, {7, 8, 8, false}, {7, 6, 8, false}, {7, 7, 6, false}, {7, 7, math.MaxInt64, false},
	} {
		if got := Follows(c.next, c.first, c.last); got != c.want {
			t.Errorf("Follows(%d, %d, %d) is %t", c.next, c.first, c.last, got)
		}
	}
}

// TestFollowerJoinsCleanedLog checks a follower whose log ends at 3. While it was offline, the
// leader's cleaner extended the batch that ended at offset 2 over later offsets.
func TestFollowerJoinsCleanedLog(t *testing.T) {
	raw := encodeBatch(Batch{BaseOffset: 1, LastOffsetDelta: 1, LeaderEpoch: 4, MaxTimestamp: 5}, 10)
	for _, c := range []struct {
		base, end, recordsEnd int64
		empty, joins          bool
	}{{1, 3, 3, false, true}, {1, 2, 3, false, false}, {1, 3, 0, false, false}, {1, 3, 1, true, true}, {0, 3, 0, true, true}} {
		l := NewLog(DefaultConfig(), State{Segments: []Segment{EmptySegment(0, 0)}, End: c.end, Evidence: Evidence{LastEpoch: 4}})
		first := Batch{BaseOffset: c.base, LastOffsetDelta: int32(9 - c.base), LeaderEpoch: 4, Size: int64(len(raw)), Empty: c.empty, RecordsEnd: c.recordsEnd, BaseSequence: -1, ProducerID: -1}
		next := Batch{BaseOffset: 10, LeaderEpoch: 4, Size: int64(len(raw)), BaseSequence: -1, ProducerID: -1}
		op, err := l.AppendFollower(0, 4, []Batch{first, next}, buffer.Own(append(append([]byte(nil), raw...), raw...)))
		if (err == nil) != c.joins {
			t.Errorf("a log that ends at %d, a batch from %d whose records end at %d: %v", c.end, c.base, c.recordsEnd, err)
		}
		if err != nil {
			continue
		}
		h, b, rest, err := batch.Next(op.Append.Data.Bytes)
		if err != nil || batch.CheckCRC(b) != nil || h.BaseOffset != 3 || h.LastOffset() != 9 || h.Count != 0 || h.LeaderEpoch != 4 || len(rest) != len(raw) {
			t.Errorf("appended %s, %d bytes behind it: %v", h.String(), len(rest), err)
		}
		if l.Next() != 11 || l.Size() != int64(len(op.Append.Data.Bytes)) {
			t.Errorf("the log ends at %d and has %d bytes", l.Next(), l.Size())
		}
	}
}
