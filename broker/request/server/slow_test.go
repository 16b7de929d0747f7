package server

import (
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

func TestSlowRequestsAreRemembered(t *testing.T) {
	c := &Conn{srv: &Server{}, Listener: &Listener{Name: "PLAINTEXT"}, Host: "10.0.0.7"}
	response := func(kind int16, remote time.Duration) {
		var zero clock.Mono
		worked := zero.Add(time.Millisecond)
		end := worked.Add(remote)
		c.recordTimes(kind, &times{worked: worked, completed: end, taken: end}, end)
	}
	response(keyProduce, SlowFrom/2)
	response(keyFetch, time.Minute) // it waited for records
	if got := c.srv.stats.slow.all(); len(got) != 0 {
		t.Errorf("got %+v, want none", got)
	}
	for i := range time.Duration(SlowMax + 1) {
		response(keyProduce, time.Second+i)
	}
	got := c.srv.stats.slow.all()
	if len(got) != SlowMax || got[0].Host != c.Host || got[0].Times[Local] != time.Millisecond || got[0].Times[Remote] != time.Second+1 {
		t.Errorf("got %d: %+v", len(got), got)
	}
}
