package wait

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestEvery(t *testing.T) {
	early, last := errors.New("early"), errors.New("last")
	for _, c := range []struct {
		name    string
		timeout time.Duration
		results []error // of exactly the checks that must run
		want    error
	}{
		{"success without time", 0, []error{nil}, nil},
		{"failure without time", 0, []error{last}, last},
		{"late success", time.Hour, []error{early, early, nil}, nil},
		{"no check after the timeout", 90 * time.Second, []error{early, last}, last},
		{"abort", time.Hour, []error{early, Abort(last)}, last},
	} {
		synctest.Test(t, func(t *testing.T) {
			checks := 0
			err := Every(c.timeout, time.Minute, func() error {
				checks++
				return c.results[min(checks, len(c.results))-1]
			})
			if !errors.Is(err, c.want) || checks != len(c.results) {
				t.Errorf("%s: got %v after %d checks", c.name, err, checks)
			}
		})
	}
}

func TestPausesGrowToTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var times []time.Time // virtual
		True(t, time.Hour, "100 checks", func() bool {
			times = append(times, time.Now())
			return len(times) == 100
		})
		if first, last := times[1].Sub(times[0]), times[99].Sub(times[98]); first != pauseMin || last != pauseMax {
			t.Errorf("the pauses grow from %s to %s", first, last)
		}
	})
}

// recorder is a test that records its failure.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestFailureDescribesTheCondition(t *testing.T) {
	get := func() string { return "abc" }
	for _, c := range []struct {
		run  func(testing.TB)
		want string
	}{
		{func(t testing.TB) { Equal(t, time.Second, "abc", get) }, ""},
		{func(t testing.TB) { Equal(t, time.Second, "b", get) }, "after 1s: got\nabc\nwant\nb"},
		{func(t testing.TB) { Contains(t, time.Second, "b", get) }, ""},
		{func(t testing.TB) { Contains(t, time.Second, "x", get) }, "after 1s: want \"x\" in:\nabc"},
		{func(t testing.TB) { True(t, time.Second, "x", func() bool { return false }) }, "after 1s: still waiting for: x"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &recorder{TB: t}
			c.run(r)
			if r.failure != c.want {
				t.Errorf("got %q, want %q", r.failure, c.want)
			}
		})
	}
}
