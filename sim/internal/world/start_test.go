package world_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/sim/internal/world"
)

// startDecided is the time within which a start succeeds or fails, regardless of the fault.
const startDecided = 5 * time.Second

// TestFailedStartEnds fails each metadata sync that happens during startup. The node must exit
// promptly or become ready, and must not hang.
func TestFailedStartEnds(t *testing.T) {
	for nth := range 16 {
		synctest.Test(t, func(t *testing.T) {
			_, n := serving(t)
			n.Kill()
			seen := 0
			cancel := n.Disk.Once(simfs.SyncError, func(name string) bool {
				if strings.Contains(name, "__cluster_metadata") {
					seen++
				}
				return seen > nth
			})
			must(t, n.Start())
			late := time.After(startDecided)
			select {
			case <-n.Ready():
			case <-n.Ended():
			case <-late:
				t.Errorf("sync %d failed, and the node neither serves nor ends", nth+1)
			}
			cancel()
			n.Kill()
			time.Sleep(startDecided) // Raft's timers use the real process's clock
		})
	}
}

// serving returns a world with one ready node.
func serving(t *testing.T) (*world.World, *world.Node) {
	t.Helper()
	w := newWorld(1)
	n := w.AddNode(world.NodeConfig{ID: 1})
	must(t, n.Start())
	<-n.Ready()
	return w, n
}
