package broker_test

import (
	"errors"
	"testing"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
)

// A read of the Raft log can terminate its goroutine, which must not be the one that starts the node.
func TestUnreadableMetadataEndsTheStart(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.begin(1).awaitReady()
	c.stopAll()
	broken := errors.New("bad sector")
	for nth := 1; ; nth++ {
		disk := faultfs.New(c.disks[1].Clone(), sysclock.New())
		disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "moldau.raft.*", Nth: nth, Err: broken})
		c.files = disk
		n := c.begin(1)
		ready, err := n.started()
		if ready {
			n.cancel()
			<-n.ended // the read may have failed after the start
			if nth == 1 {
				t.Error("the start did not read the log")
			}
			return
		}
		if !errors.Is(err, broken) {
			t.Fatalf("read %d: the start ended with %v", nth, err)
		}
	}
}
