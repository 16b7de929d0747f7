package compact

import (
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
)

func TestFutureTimestampDoesNotPostponeCompaction(t *testing.T) {
	c := Config{On: true, DirtyRatio: 1, LagMax: 50}
	s := seglog.Segment{Size: 100, Created: 100, FirstTimestamp: 1_000_000, MaxTimestamp: 1_000_000}
	l := Log{Segments: []seglog.Segment{s, seglog.EmptySegment(1, 110)}, Stable: 1}
	for now, want := range map[int64]bool{150: false, 151: true} {
		p := Make(&c, &l, now)
		if p.Due(&c) != want || c.Overdue(&s, now) != want {
			t.Errorf("at %d: due %t, overdue %t, want %t", now, p.Due(&c), c.Overdue(&s, now), want)
		}
	}
}
