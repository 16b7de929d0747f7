package watch

import (
	"slices"
	"testing"
)

// TestSeriesIsBounded checks that a series with a point per second for a day keeps its first and
// last points and stays within its limit.
func TestSeriesIsBounded(t *testing.T) {
	var s Series
	for at := range int64(86400) {
		s.Add(at*1000, float64(at), 100)
		if len(s.points) > 100 {
			t.Fatalf("%d points", len(s.points))
		}
	}
	all := s.Since(0)
	if all[0].At != 0 || all[len(all)-1].At != 86399000 {
		t.Errorf("from %v to %v", all[0], all[len(all)-1])
	}
	if got := s.Since(80000 * 1000); len(got) == 0 || got[0].At < 80000*1000 {
		t.Errorf("since: %v", got)
	}
}

// TestLateness checks that the time lag starts when the end offset passes the committed offset.
func TestLateness(t *testing.T) {
	var ends Series
	for at := int64(1000); at <= 10000; at += 1000 { // 100 records per second, starting at 100
		ends.Add(at, float64(at/10), pointsMax)
	}
	for _, c := range []struct {
		committed, end int64
		want           Lateness
	}{
		{1000, 1000, Lateness{}},
		{550, 1000, Lateness{Ms: 4500}},
		{40, 1000, Lateness{Ms: 9000, AtLeast: true}},
	} {
		if got := lateness(&ends, c.committed, c.end, 10000); got != c.want {
			t.Errorf("committed %d: got %+v, want %+v", c.committed, got, c.want)
		}
	}
}

// TestSeriesKeepsTheDay checks that an event in the morning is still visible at night.
func TestSeriesKeepsTheDay(t *testing.T) {
	var s Series
	for at := int64(0); at < dayMs; at += 5000 {
		s.Add(at, 1, pointsMax)
	}
	for i, p := range s.points[1:] {
		if gap := p.At - s.points[i].At; gap > 10*60_000 {
			t.Fatalf("there is no point for %d minutes", gap/60_000)
		}
	}
	if cap(s.points) > pointsMax {
		t.Errorf("it has memory for %d points, want %d", cap(s.points), pointsMax)
	}
}

func TestSeriesAddsItsLatestValues(t *testing.T) {
	s := Series{points: []Point{{2, 10}, {4, 20}}}
	sum := []Point{{1, 1}, {2, 1}, {3, 1}, {5, 1}}
	s.addTo(sum)
	if !slices.Equal(sum, []Point{{1, 1}, {2, 11}, {3, 11}, {5, 21}}) {
		t.Errorf("got %v", sum)
	}
}
