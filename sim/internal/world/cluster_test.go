package world_test

import (
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/quorum"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/world"
)

// servesAgain is the time within which a cluster is ready once all of its nodes are running.
const servesAgain = 30 * time.Second

// TestClusterComesBack kills, pauses and powers off the nodes of a cluster at random times,
// including during the first start. Once all nodes are running, all must become ready, and no
// incarnation may leak.
func TestClusterComesBack(t *testing.T) {
	installed := 0
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) { installed += clusterComesBack(t, seed+1) })
	}
	if installed == 0 {
		t.Error("no voter was far enough behind to take the leader's snapshot")
	}
}

// clusterComesBack returns the number of times that a voter installed the leader's snapshot.
func clusterComesBack(t *testing.T, seed uint64) (installed int) {
	rng := rand.New(rand.NewPCG(seed, 7))
	w := world.New(world.Config{
		Timebase: simcore.ProcessTime{}, Streams: simcore.NewStreams(seed),
		Trace: func(lane, what string) {
			if lane == "left" {
				t.Errorf("seed %d: left: %s", seed, what)
			}
			if strings.HasPrefix(what, quorum.SnapshotInstalled{}.Kind()) {
				installed++
			}
		},
		Event: func(e history.Event) {
			if e.Kind == history.EventOutlived {
				t.Errorf("seed %d: %s: %+v", seed, e.Name, e.Left)
			}
		},
	})
	var tuning tune.Params
	var properties []config.Property
	if seed%2 == 0 {
		properties = crashSettings
		tuning.MetadataTrailingLen = -1 // even a slightly lagging follower needs a snapshot
	}
	nodes := threeNodes(w, world.Settings{Properties: properties, Tuning: tuning})
	// This is the bubble's virtual time, which is instantaneous and deterministic.
	moment := func(limit time.Duration) { time.Sleep(time.Duration(rng.Int64N(int64(limit)))) }
	for round := range 5 {
		for range 4 {
			n := nodes[rng.IntN(len(nodes))]
			if !n.Running() {
				must(t, n.Start())
				moment(time.Second)
				continue
			}
			switch rng.IntN(3) {
			case 0:
				n.Kill()
			case 1:
				n.PowerLoss()
			case 2:
				n.Pause()
				moment(time.Second)
				n.Resume()
			}
			moment(time.Second)
		}
		for _, n := range nodes {
			if !n.Running() {
				must(t, n.Start())
			}
		}
		for _, n := range nodes {
			select {
			case <-n.Ready():
			case <-n.Ended():
				t.Fatalf("seed %d round %d: %s ended", seed, round, n.Host)
			case <-time.After(servesAgain):
				t.Fatalf("seed %d round %d: %s does not serve", seed, round, n.Host)
			}
		}
	}
	end(nodes)
	return installed
}

// end kills the running nodes and waits for the leak checks of their processes.
func end(nodes []*world.Node) {
	for _, n := range nodes {
		n.Kill()
	}
	time.Sleep(leakCheckDelay) // virtual time, which advances when all goroutines are blocked
}

// threeNodes adds three nodes, all of them voters.
func threeNodes(w *world.World, settings world.Settings) (nodes []*world.Node) {
	settings.Properties = append([]config.Property{{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n2:9093,3@n3:9093"}}, settings.Properties...)
	for id := int32(1); id <= 3; id++ {
		nodes = append(nodes, w.AddNode(world.NodeConfig{ID: id, Settings: settings}))
	}
	return nodes
}

// TestIsolatedNodeDisconnectsClients checks that an isolated node closes its client connections, so
// the clients find another node. The other nodes keep their connections.
func TestIsolatedNodeDisconnectsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1)
		nodes := threeNodes(w, world.Settings{})
		for _, n := range nodes {
			must(t, n.Start())
		}
		client := w.Fabric.Join("client", nil)
		var ended []chan error
		for _, n := range nodes {
			<-n.Ready()
			c, err := client.Dial(n.Host+":9092", time.Second, nil)
			must(t, err)
			if _, err := c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrMetadataRequest(), 1)); err != nil { // ends the handshake
				t.Fatal(err)
			}
			over := make(chan error, 1)
			go func() {
				_, err := io.Copy(io.Discard, c)
				over <- err
			}()
			ended = append(ended, over)
		}
		w.Fabric.Partition(nodes[0].Host, nodes[1].Host)
		w.Fabric.Partition(nodes[0].Host, nodes[2].Host)
		select {
		case <-ended[0]:
		case <-time.After(disconnectTimeout):
			t.Error("a client is still with a node that is cut off")
		}
		for i, over := range ended[1:] {
			select {
			case err := <-over:
				t.Errorf("the client of %s was disconnected: %v", nodes[i+1].Host, err)
			default:
			}
		}
		end(nodes)
	})
}

// TestStopWaitsForNoController checks that a node stops even if a client is waiting for a slow
// request to the active controller.
func TestStopWaitsForNoController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, n := serving(t)
		c, err := w.Fabric.Join("client", nil).Dial(n.Host+":9092", time.Second, nil)
		must(t, err)
		add := kmsg.NewPtrAddRaftVoterRequest()
		add.VoterID, add.VoterDirectoryID, add.TimeoutMillis = 2, [16]byte{2}, 60_000 // no such node exists, so the controller waits
		_, err = c.Write(kmsg.NewRequestFormatter().AppendRequest(nil, add, 1))
		must(t, err)
		time.Sleep(time.Second) // virtual time
		began := time.Now()
		if err := n.Stop(time.Minute); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > startDecided {
			t.Errorf("the stop took %s", took)
		}
		end(w.Nodes())
	})
}

// disconnectTimeout is the time within which an isolated node disconnects its clients.
const disconnectTimeout = 6 * time.Second
