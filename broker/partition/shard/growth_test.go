package shard

import "testing"

// TestGrowthBeforeLastResult checks that an owner that consumes every wakeup while it waits for
// results is woken again by growth that happened in between.
func TestGrowthBeforeLastResult(t *testing.T) {
	for name, c := range map[string]struct {
		minBytes, grown, last int64 // growth after the first result, and bytes available in the last result
		again                 bool
	}{
		"enough grew":                     {minBytes: 1, grown: 5, again: true},
		"enough with the last result":     {minBytes: 10, grown: 5, last: 6, again: true},
		"too little with the last result": {minBytes: 10, grown: 5, last: 4},
		"nothing grew":                    {minBytes: 10, last: 4},
		"enough in the results":           {minBytes: 10, last: 10},
	} {
		w := NewFetchWait()
		take := func() (woken bool) {
			select {
			case <-w.Wake():
				return true
			default:
				return false
			}
		}
		w.Arm(2, c.minBytes)
		w.shardDone(0)
		if c.grown > 0 {
			w.grow(c.grown, false)
		}
		take()
		w.shardDone(c.last)
		if !take() || !w.Answered() {
			t.Errorf("%s: the last result does not wake the owner", name)
		}
		if again := take(); again != c.again {
			t.Errorf("%s: woken again: %v", name, again)
		}
	}
}
