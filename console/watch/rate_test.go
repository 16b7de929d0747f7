package watch

import (
	"fmt"
	"testing"
)

// The watcher polls every second. The group consumes 10 records per second, and commits every third second.
func TestGroupRate(t *testing.T) {
	for name, c := range map[string]struct {
		committed, ends []int64
		want            string
	}{
		"steady":  {[]int64{0, 0, 0, 30, 30, 30, 60}, []int64{0, 10, 20, 30, 40, 50, 60}, "[0 0 0 10 10 10 10]"},
		"idle":    {[]int64{0, 0, 0, 30, 30, 30, 30, 30, 60}, []int64{0, 10, 20, 30, 30, 30, 40, 50, 60}, "[0 0 0 10 0 0 0 0 10]"},
		"stalled": {[]int64{0, 10, 10, 10, 10}, []int64{0, 10, 20, 30, 40}, "[0 10 10 10 0]"},
		"reset":   {[]int64{-1, 20, 30, 0}, []int64{10, 20, 30, 40}, "[0 0 10 0]"},
	} {
		var rates []float64
		before := &Picture{}
		for i, committed := range c.committed {
			g := &Group{Name: "g", Offsets: listOf(Offset{Topic: "t", Committed: committed})}
			topics := map[string]*Topic{"t": {Name: "t", Partitions: []Partition{{End: c.ends[i]}}}}
			p := &Picture{At: int64(i+1) * 1000, Groups: map[string]*Group{"g": g}, Topics: topics}
			new(Watcher).measureGroup(g, p, before)
			rates = append(rates, g.Rate)
			before = p
		}
		if fmt.Sprint(rates) != c.want {
			t.Errorf("%s: got %v, want %s", name, rates, c.want)
		}
	}
}
