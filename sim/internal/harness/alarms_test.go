package harness

import (
	"testing"
	"time"
)

func TestOnlyItsOwnDiskExplainsTheAlarmOfANode(t *testing.T) {
	for _, c := range []struct {
		mark  string
		node  int32
		after time.Duration
		want  bool
	}{
		{"syncerror", 1, time.Hour, true},
		{"syncerror", 2, 0, false},
		{"full", 1, time.Second, true},
		{"full", 1, time.Minute, false},
		{"full", 2, 0, false},
		{"hang", 1, 0, false},
	} {
		l := newLosses()
		l.powerLoss(1, 0) // it explains no offline replica
		l.markDisk(c.node, c.mark, 0)
		got := l.diskOf(1).explains("replica-offline", int64(c.after))
		if got != c.want {
			t.Errorf("%v after the mark %s of node %d, an alarm of node 1 is explained: %v, want %v", c.after, c.mark, c.node, got, c.want)
		}
	}
}
