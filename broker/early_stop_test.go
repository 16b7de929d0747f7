package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// stoppedBroker returns a cluster with node 1 as the controller and node 2 as a stopped broker.
// Only node 2 has the topic t, which contains the record a. start restarts the broker on any of the
// disks.
func stoppedBroker(t *testing.T, configs ...string) (c *cluster, start func(disk int32, more ...config.Property) *node) {
	t.Helper()
	c = newCluster(t)
	start = func(disk int32, more ...config.Property) *node {
		return c.begin(disk, append([]config.Property{
			{Name: "node.id", Value: "2"}, {Name: "process.roles", Value: "broker"},
			{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", disk)},
			{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)},
		}, more...)...)
	}
	c.begin(1).awaitReady()
	start(2).awaitReady()
	c.createLedBy("t", []int32{2}, append(configs, anyAge)...)
	c.append("t", "a")
	c.stop(2)
	return c, start
}

func registrationTimeout(ms string) config.Property {
	return config.Property{Name: "initial.broker.registration.timeout.ms", Value: ms}
}

// wholeAgain checks that the restarted node 2 leads its partition with all records, and then stops
// all nodes.
func (c *cluster) wholeAgain() {
	c.t.Helper()
	if got := c.nodes[2].readAll("t"); !slices.Equal(got, []string{"0=a"}) {
		c.t.Errorf("%q", got)
	}
	for id, n := range c.nodes { //det:ok all are checked
		if n.events.has("unclean-leader") {
			c.t.Errorf("node %d reports an unclean leader", id)
		}
	}
	c.stop(2) // first, while the controller can grant the shutdown
	c.stopAll()
}

// A broker that is stopped while it waits for the controllers remains as its last clean shutdown
// left it. Its replicas of a topic with `os` durability are intact.
func TestStopBeforeReady(t *testing.T) {
	c, start := stoppedBroker(t, "moldau.durability=os")
	const marker = "data/" + seglog.CleanShutdownFile
	stopped, err := vfs.ReadFile(c.disks[2], marker, 1<<10)
	if err != nil {
		t.Fatal(err)
	}
	c.stop(1)

	n := start(2)
	c.await("the start to open the directory", func() bool { return n.events.has("log-directory-recovered") })
	c.stop(2)
	if again, err := vfs.ReadFile(c.disks[2], marker, 1<<10); err != nil || !slices.Equal(again, stopped) {
		t.Errorf("the clean shutdown marker is %s, %v, want %s", again, err, stopped)
	}

	c.begin(1).awaitReady()
	start(2).awaitReady()
	c.wholeAgain()
}

// A broker whose registration times out also keeps its clean state, even if the registration is
// committed later.
func TestRegistrationTimeout(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		c, start := stoppedBroker(t, "moldau.durability=os")
		synctest.Wait() // until the controller has seen the connection end, it rejects the registration
		goesOn := make(chan struct{})
		c.disks[1].OnCall(func(call memfs.Call) error {
			if call.Op == memfs.OpSync && strings.Contains(call.Name, "moldau.raft.") {
				<-goesOn
			}
			return nil
		})
		if err := <-start(2, registrationTimeout("300")).ended; err == nil || !strings.Contains(err.Error(), "no response within") {
			t.Errorf("it ended with %v", err)
		}
		close(goesOn)
		c.disks[1].OnCall(nil)
		start(2).awaitReady()
		c.wholeAgain()
	})
}

// A node started from a copy of an earlier clean shutdown exits if its broker is running. The copy
// is abandoned if both certainly ran. If it is started again regardless, it is still stale and
// leads nothing.
func TestStaleCopyIsRejected(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		for _, timeout := range []string{"300", "60000"} {
			c, start := stoppedBroker(t)
			c.disks[32] = c.disks[2].Clone()
			start(2).awaitReady()
			c.append("t", "b")
			want, sure := "another node with this id", timeout != "300"
			if sure {
				want = "node 2 is already running at n2:9092"
			}
			if err := <-start(32, registrationTimeout(timeout)).ended; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the copy ended with %v", err)
			}
			c.stop(2)
			if sure {
				if err := <-start(32).ended; err == nil || !strings.Contains(err.Error(), "remove data/moldau.given-up") {
					t.Errorf("the copy, while its broker is offline: %v", err)
				}
				if err := c.disks[32].Remove("data/moldau.given-up"); err != nil {
					t.Fatal(err)
				}
			}
			n := start(32)
			n.awaitReady()
			if n.client().fetch("t", 0, 0).ErrorCode == 0 {
				t.Errorf("the copy leads; it was sure that both ran: %t", sure)
			}
			c.stop(32)
			c.stopAll()
		}
	})
}
