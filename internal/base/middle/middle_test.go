package middle

import (
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	today = 1_790_000_000_000 // ms
	year  = 365 * 24 * 3_600_000
)

// TestWhichClockIsWrong checks which nodes detect a skew: the outliers, or all nodes if half of
// them are wrong.
func TestWhichClockIsWrong(t *testing.T) {
	for name, c := range map[string]struct {
		ahead []int64 // in ms, for each node
		wrong []bool
	}{
		"alone":                               {[]int64{40 * year}, []bool{false}},
		"all agree":                           {[]int64{0, 60_000, -60_000}, []bool{false, false, false}},
		"one ahead":                           {[]int64{0, 40 * year, 0}, []bool{false, true, false}},
		"one behind":                          {[]int64{-40 * year, 0, 1, 2}, []bool{true, false, false, false}},
		"half of two":                         {[]int64{0, year}, []bool{true, true}},
		"two of four, in opposite directions": {[]int64{0, 10, year, -year}, []bool{false, false, true, true}},
		"half ahead":                          {[]int64{0, 0, year, year}, []bool{true, true, true, true}},
		"most ahead":                          {[]int64{0, year, year}, []bool{true, false, false}},
		"as much as is allowed":               {[]int64{600_000, 0, 0}, []bool{false, false, false}},
		"more than that":                      {[]int64{600_001, 0, 0}, []bool{true, false, false}},
	} {
		var all []int64
		for _, ahead := range c.ahead {
			all = append(all, today+ahead)
		}
		middle := Of(all, 0)
		for i, ahead := range c.ahead {
			w := NewWatch(10 * time.Minute)
			w.Hear(middle, clock.Mono(time.Hour))
			got, astray := w.Time(today+ahead+1000, clock.Mono(time.Hour+time.Second))
			want := today + ahead + 1000 // the node's own clock
			if c.wrong[i] && !strings.HasPrefix(name, "half") {
				want = middle.Low + 1000
			}
			if astray != c.wrong[i] || got != want {
				t.Errorf("%s: node %d goes by %d, want %d, wrong %v", name, i, got, want, astray)
			}
		}
	}
}

// Unknown clocks widen the median to a range of the known ones.
func TestUnknownClocks(t *testing.T) {
	for _, c := range []struct {
		heard   []int64
		unheard int
		want    Clocks
	}{
		{[]int64{7}, 2, Clocks{7, 7}},
		{[]int64{9, 0}, 1, Clocks{0, 9}},
		{[]int64{9, 0, 9}, 2, Clocks{0, 9}},
		{[]int64{9, 0, 9, 0}, 1, Clocks{0, 9}},
		{[]int64{0, 9, 0, 0}, 1, Clocks{0, 0}},
	} {
		if got := Of(c.heard, c.unheard); got != c.want {
			t.Errorf("%d and %d more: %d", c.heard, c.unheard, got)
		}
	}
}

// A jump takes effect immediately, without an update from other nodes. It is reported once after it
// has persisted, and so is its end.
func TestJump(t *testing.T) {
	w := NewWatch(10 * time.Minute)
	now, wall := clock.Mono(0), int64(today)
	pass := func(d time.Duration) { now, wall = now.Add(d), wall+d.Milliseconds() }
	reported := func(want bool) {
		t.Helper()
		if ahead, news := w.News(wall, now); news != want {
			t.Errorf("reported %v, %d ms ahead", news, ahead)
		}
	}
	reported(false)
	w.Hear(Clocks{today, today}, now)
	pass(30 * 24 * time.Hour)
	reported(false)
	wall += year
	if got := w.Ahead(wall, now); got != year {
		t.Errorf("%d ms ahead after a jump of a year", got)
	}
	reported(false)
	pass(lasts)
	reported(true)
	pass(time.Minute)
	reported(false)
	if ahead, since := w.Told(); ahead != year || now.Sub(since) != lasts+time.Minute {
		t.Errorf("%d ms ahead for %s", ahead, now.Sub(since))
	}
	wall -= year
	reported(false)
	wall += year // skewed again before the correction was reported
	reported(false)
	wall -= year
	reported(false)
	pass(lasts)
	reported(true)
	if ahead, _ := w.Told(); ahead != 0 {
		t.Errorf("%d ms ahead", ahead)
	}
}

// No clock is skewed if there is no limit or no known median.
func TestNothingToCompare(t *testing.T) {
	w := NewWatch(0)
	w.Hear(Clocks{today, today}, 0)
	if got := w.Ahead(0, 0); got != 0 {
		t.Errorf("%d ms ahead without a limit", got)
	}
	if got := NewWatch(time.Minute).Ahead(0, 0); got != 0 {
		t.Errorf("%d ms ahead without a median", got)
	}
}
