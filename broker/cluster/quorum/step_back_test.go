package quorum

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/memfs"
)

// stuckCounter is an event sink that counts the CommitsStuck events.
type stuckCounter struct{ atomic.Int32 }

func (c *stuckCounter) Emit(e event.Event) {
	if _, ok := e.(CommitsStuck); ok {
		c.Add(1)
	}
}

// leader returns the active controller.
func (c *cluster) leader() *node { return c.nodes[c.nodes[1].describe().LeaderID] }

// proposal returns a request that needs a commit.
func (n *node) proposal() kmsg.Request {
	req := n.q.Registration()
	req.Listeners[0].Port++
	return req
}

// TestBusyControllerIsNotStuck checks that a controller keeps its role if a proposal commits while its loop is busy.
func TestBusyControllerIsNotStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := new(stuckCounter)
		c := startClusterOn(t, newFS(), func(cfg *Config) { cfg.Events = stuck }, 2, 3)
		n := c.leader()
		occupy := func(d time.Duration) {
			n.q.Dispatch(kmsgDescribe(), func(kmsg.Response) { time.Sleep(d) }) // virtual time
		}
		occupy(time.Millisecond) // so that one iteration has both of the next requests
		synctest.Wait()
		response := n.send(n.proposal())
		occupy(2 * commitTimeoutMin)
		code := changeResult(<-response)
		if code != 0 || stuck.Load() != 0 {
			t.Errorf("the request got %s, and the controller resigned %d times", code.Name(), stuck.Load())
		}
	})
}

// TestConfiguredStallLimitCoversCommits checks that a sync within moldau.disk.stall.ms costs no leadership.
func TestConfiguredStallLimitCoversCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, stuck := newFS(), new(stuckCounter)
		c := startClusterOn(t, disk, func(cfg *Config) {
			cfg.Events = stuck
			cfg.StallLimit = 10 * time.Second
		}, 2, 3)
		n := c.leader()
		if n != c.nodes[1] {
			t.Fatal("node 1 is not the active controller")
		}
		resumed := make(chan struct{})
		time.AfterFunc(9*time.Second, func() { close(resumed) }) // virtual time
		disk.OnCall(func(call memfs.Call) error {
			if call.Op == memfs.OpWrite && strings.Contains(call.Name, "moldau.raft.") {
				<-resumed
			}
			return nil
		})
		code := changeResult(n.call(n.proposal()))
		<-resumed
		if code != 0 || stuck.Load() != 0 {
			t.Errorf("the request got %s, and the controller resigned %d times", code.Name(), stuck.Load())
		}
	})
}
