package clusterload

import "testing"

func TestWritten(t *testing.T) {
	for _, test := range []struct {
		name                  string
		before, after         counters
		sizeBefore, sizeAfter int64
		want                  float64
	}{
		{"growth", counters{end: 10}, counters{end: 20}, 100, 400, 300},
		{"idle, while a follower catches up", counters{end: 10}, counters{end: 10}, 100, 400, 0},
		{"retention", counters{end: 100}, counters{start: 50, end: 150}, 1000, 1000, 500},
		{"compaction", counters{end: 100}, counters{end: 200}, 1000, 800, 400},
		{"recreated topic", counters{end: 100}, counters{end: 5}, 1000, 50, 0},
		{"no offsets", counters{start: -1, end: -1}, counters{end: 20}, 100, 400, 300},
	} {
		if got := written(test.before, test.after, test.sizeBefore, test.sizeAfter); got != test.want {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}
