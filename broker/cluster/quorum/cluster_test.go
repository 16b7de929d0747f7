package quorum

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metaimage/published"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/net/memnet"
)

// cluster is a set of controllers on an in-memory network. It must run in a synctest bubble.
type cluster struct {
	t       *testing.T
	network *memnet.Network
	nodes   map[int32]*node
}

// unaddressed is the ID of a node that has no controller address.
const unaddressed = 9

func controllerAddress(id int32) string { return fmt.Sprintf("n%d:9093", id) }

// directoryOf returns the metadata directory ID of every node except node 1.
func directoryOf(id int32) kafka.UUID { return kafka.UUID{byte(id), 15: 200} }

// startCluster starts node 1 as a single voter, and then adds the given nodes as voters.
func startCluster(t *testing.T, voters ...int32) *cluster {
	t.Helper()
	return startClusterOn(t, newFS(), func(*Config) {}, voters...)
}

// startClusterOn is like startCluster, with node 1 on a given disk. change applies to all nodes.
func startClusterOn(t *testing.T, disk vfs.FS, change func(*Config), voters ...int32) *cluster {
	t.Helper()
	c := &cluster{t: t, network: memnet.New(sysclock.New()), nodes: map[int32]*node{}}
	c.serve(1, mustStart(t, disk, 1, func(cfg *Config) {
		cfg.Network, cfg.Alone, cfg.Endpoints[0].Host = c.network, true, "n1"
		change(cfg)
		cfg.Addresses = func(id int32) []string {
			if id == unaddressed {
				return nil
			}
			return []string{controllerAddress(id)}
		}
	}))
	c.settle()
	for _, id := range voters {
		c.start(id)
		c.change(1, addVoterRequest(id, directoryOf(id)), kafka.ErrNone)
		c.change(1, c.nodes[id].q.Registration(), kafka.ErrNone)
	}
	return c
}

// start starts a controller with an empty log.
func (c *cluster) start(id int32) {
	c.t.Helper()
	cfg := c.nodes[1].q.cfg
	cfg.Alone, cfg.Directory, cfg.Incarnation = false, directoryOf(id), kafka.UUID{byte(id)}
	cfg.Machine.NodeID, cfg.Holder = id, published.New(metaimage.New(cfg.Machine.ClusterID))
	cfg.Machine.Entropy = manual.NewEntropy(uint64(id))
	cfg.Endpoints = []Endpoint{{Name: "CONTROLLER", Host: fmt.Sprint("n", id), Port: 9093}}
	n := &node{t: c.t, holder: cfg.Holder, id: identity.Identity{NodeID: id, ClusterID: cfg.Machine.ClusterID, Metadata: cfg.Directory}}
	var err error
	if cfg.Store, err = raftmeta.OpenStore(raftmeta.StoreConfig{FS: newFS(), Clock: cfg.Clock, LogDir: dataDir, OnFailure: cfg.OnFailure}); err != nil {
		c.t.Fatal(err)
	}
	if n.q, err = New(cfg); err != nil {
		c.t.Fatal(err)
	}
	c.serve(id, n)
}

// serve accepts a node's Raft connections until the test ends.
func (c *cluster) serve(id int32, n *node) {
	c.t.Helper()
	ln, err := c.network.Listen(controllerAddress(id))
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() {
		_ = ln.Close()
		_ = n.q.Kill()
	})
	go acceptRaft(ln, n.q)
	c.nodes[id] = n
}

// settle advances the virtual time until elections and replication have finished.
func (c *cluster) settle() {
	time.Sleep(3 * time.Second) // virtual time, in which Raft's timers fire
	synctest.Wait()
}

// change sends a request that changes the voters or the registered controllers, and checks its
// error code.
func (c *cluster) change(to int32, req kmsg.Request, want kafka.ErrorCode) {
	c.t.Helper()
	if resp := c.nodes[to].call(req); changeResult(resp) != want {
		c.t.Fatalf("%s: got %s, want %s", kmsg.NameForKey(req.Key()), changeResult(resp).Name(), want.Name())
	}
	c.settle()
}

func changeResult(resp kmsg.Response) kafka.ErrorCode {
	switch r := resp.(type) {
	case *kmsg.AddRaftVoterResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.RemoveRaftVoterResponse:
		return kafka.ErrorCode(r.ErrorCode)
	case *kmsg.ControllerRegistrationResponse:
		return kafka.ErrorCode(r.ErrorCode)
	}
	return kafka.ErrorCode(resp.(*kmsg.UnregisterControllerResponse).ErrorCode)
}

func addVoterRequest(id int32, directory kafka.UUID) *kmsg.AddRaftVoterRequest {
	return &kmsg.AddRaftVoterRequest{
		VoterID: id, VoterDirectoryID: directory, TimeoutMillis: 5000,
		Listeners: []kmsg.AddRaftVoterRequestListener{{Name: "CONTROLLER", Host: fmt.Sprint("n", id), Port: 9093}},
	}
}

func removeVoterRequest(id int32, directory kafka.UUID) *kmsg.RemoveRaftVoterRequest {
	return &kmsg.RemoveRaftVoterRequest{VoterID: id, VoterDirectoryID: directory}
}

// describe returns a node's DescribeQuorum result for the metadata partition.
func (n *node) describe() kmsg.DescribeQuorumResponseTopicPartition {
	return n.call(kmsgDescribe()).(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0]
}

// checkVoters checks the voters that the active controller describes.
func (c *cluster) checkVoters(leader int32, want ...int32) {
	c.t.Helper()
	var got []int32
	for _, v := range c.nodes[leader].describe().CurrentVoters {
		got = append(got, v.ReplicaID)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		c.t.Fatalf("node %d describes the voters %v, want %v", leader, got, want)
	}
}

// send dispatches a request and returns the channel that receives its response.
func (n *node) send(req kmsg.Request) <-chan kmsg.Response {
	response := make(chan kmsg.Response, 1)
	n.q.Dispatch(req, func(r kmsg.Response) { response <- r })
	return response
}
