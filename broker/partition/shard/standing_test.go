package shard

import (
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/memfs"
)

// A standing watch outlives its fetch, wakes a later fetch that does not query its partition, and reports
// its key once.
func TestStandingWatchWakesALaterFetch(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	handles := w.create(0, 2)
	wait := NewFetchWait()
	f := &Fetch{Wait: wait}
	for i, h := range handles {
		ask := replica.Fetch{CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}
		f.Parts = append(f.Parts, FetchPart{Handle: h, Ask: ask, Key: i})
	}
	wait.Arm(1, 0)
	f.Send()
	for !wait.Answered() {
		<-wait.Wake()
	}
	if !f.Parts[0].Standing || !f.Parts[1].Standing {
		t.Fatal("an empty partition has no standing watch")
	}
	changed := func() (keys []any) {
		wait.Changed(func(key any) { keys = append(keys, key) })
		return keys
	}
	c := &collector{}
	wait.Arm(0, 1)
	c.produce(t, handles[1], replica.AcksAll, time.Minute)
	<-wait.Wake()
	c.wg.Wait()
	if wait.Arm(0, 1); !wait.Grown() {
		t.Error("a fetch that begins after the change would wait")
	}
	if keys := changed(); !slices.Equal(keys, []any{1}) {
		t.Errorf("the changed keys are %v", keys)
	}

	wait.Unwatch(slices.Values(handles))
	c.produce(t, handles[0], replica.AcksAll, time.Minute)
	c.wg.Wait()
	handles[0].Status() // the turn of the append has ended
	if keys := changed(); len(keys) > 0 {
		t.Errorf("after Unwatch, the changed keys are %v", keys)
	}
}
