package shard

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
)

// TestFetcherIsNotifiedBeforeRelease checks that the fetcher learns of a closed replica before the
// shard releases it. Otherwise the fetcher could first learn of a successor on another shard and
// then remove the successor from the leader's session.
func TestFetcherIsNotifiedBeforeRelease(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	h := w.replicated(2)
	h.inTurn(func(*Shard) {}) // ensures that the next turn is not the turn that opened the replica
	done := make(chan *Handle, 1)
	h.inTurn(func(s *Shard) {
		if (&closeReplica{h: h, done: done}).on(s); len(done) > 0 {
			t.Error("let go of within the turn")
		}
	})
	<-done
	f := w.manager.cfg.Fetcher.(*fetches)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.ContainsFunc(f.moves[2], func(m Move) bool { return m.Gone && m.Handle == h }) {
		t.Errorf("the fetcher received %+v", f.moves[2])
	}
}
