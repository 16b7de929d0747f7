package shard

import (
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/internal/base/life"
)

// TestStatusesSendsAllQueriesFirst checks that Statuses waits for one turn per shard rather than
// one per replica.
func TestStatusesSendsAllQueriesFirst(t *testing.T) {
	over := life.New()
	over.End() // so that Statuses does not wait: the shard is not running
	s := newShard(0, &Config{Clock: manual.New(), Life: over})
	handles := []*Handle{{shard: s}, {shard: s}, {shard: s}}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for range Statuses(handles) {
			t.Error("got a result from a shard that is not running")
		}
	}()
	<-ended
	if n := s.in.Len(); n != len(handles) {
		t.Errorf("%d of %d replicas were queried before the first result", n, len(handles))
	}
}
