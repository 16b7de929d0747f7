package quorum

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/memfs"
)

// stallRecorder is an event sink that records the StoreStalled events.
type stallRecorder struct {
	mu     sync.Mutex
	states []bool
}

func (r *stallRecorder) Emit(e event.Event) {
	if s, ok := e.(StoreStalled); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.states = append(r.states, s.Stalled)
	}
}

// TestStoreStallIsReportedOnce checks that a hung write causes one event when the stall starts and
// one when it ends. A single voter stays active and completes the request.
func TestStoreStallIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, events := newFS(), new(stallRecorder)
		n := mustStart(t, mem, 1, func(c *Config) { c.Events = events })
		defer n.q.Kill()
		<-n.q.Elected()
		n.unfence(n.register())
		resumed := make(chan struct{})
		time.AfterFunc(3*n.q.cfg.StallLimit, func() { close(resumed) }) // virtual time
		mem.OnCall(func(c memfs.Call) error {
			if c.Op == memfs.OpWrite && strings.Contains(c.Name, "moldau.raft.") {
				<-resumed
			}
			return nil
		})
		if r := n.call(createTopic("slow", 1)).(*kmsg.CreateTopicsResponse); r.Topics[0].ErrorCode != 0 {
			t.Errorf("the request failed with error code %d", r.Topics[0].ErrorCode)
		}
		time.Sleep(n.q.cfg.StallLimit) // virtual time, until the next tick
		events.mu.Lock()
		defer events.mu.Unlock()
		if want := []bool{true, false}; !slices.Equal(events.states, want) {
			t.Errorf("reported stall states %v, want %v", events.states, want)
		}
	})
}
