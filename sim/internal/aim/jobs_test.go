package aim

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/simhook/yield"
	"github.com/moldau/moldau/sim/internal/world"
)

func TestPauseWaitsForAJobOnTheSameData(t *testing.T) {
	here, there, topic := &world.Node{}, &world.Node{}, [16]byte{1}
	read := job{yield.RemoteRead, here, topic, 0}
	for _, c := range []struct {
		other job
		ends  bool
	}{
		{job{yield.Retention, here, topic, 0}, true},
		{job{yield.RemoteDeletion, there, topic, yield.All}, true},
		{job{yield.BackupExpiry, there, [16]byte{}, yield.All}, true},
		{job{yield.Retention, there, topic, 0}, false},
		{job{yield.Upload, here, topic, 1}, false},
		{job{yield.Upload, here, [16]byte{2}, 0}, false},
		{job{yield.Scrub, here, topic, 0}, false},
	} {
		js := jobs{points: map[yield.Kind]int{yield.RemoteRead: 4}}
		p := js.enter(rand.New(rand.NewPCG(1, 2)), time.Time{})
		p.share, p.needed = 0.5, 1
		js.begin(read, time.Time{}, func() func() bool { return func() bool { return true } })
		js.end(c.other, nil) // it ends before the pause, so it does not count
		paused := []bool{js.pass(js.following(), "a"), js.pass(p, "b"), js.pass(p, "c")}
		if !slices.Equal(paused, []bool{false, true, false}) || len(p.rivals) > 0 {
			t.Fatalf("paused at the points %v, with the rivals %v", paused, p.rivals)
		}
		js.end(c.other, nil)
		ends := false
		select {
		case <-p.overtaken:
			ends = true
		default:
		}
		if ends != c.ends {
			t.Errorf("%+v ends the pause: %t, want %t", c.other, ends, c.ends)
		}
		js.leave(p)
		js.end(read, p)
		if js.following() != nil || js.points[yield.RemoteRead] != 3 {
			t.Errorf("after the job: %+v", js)
		}
	}
}
