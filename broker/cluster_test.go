package broker_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/audit"
	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

// cluster is a set of nodes on one in-memory network, each with its own disk.
type cluster struct {
	t     *testing.T
	net   *memnet.Network
	disks map[int32]*memfs.FS
	nodes map[int32]*node
	seed  uint64
	// files, if not nil, is a disk shared by all nodes, each in its own directory. It replaces
	// disks.
	files vfs.FS
	// clocks holds the clocks of nodes with a skewed wall time.
	clocks map[int32]*wrongClock
	tuning tune.Params
	store  object.Store // nil for none
	// bundleStore, if not nil, returns a node's separate store for bundles.
	bundleStore func(id int32) object.Store
	// properties apply to every node.
	properties []config.Property
	// masters holds the master keys of the nodes that have one.
	masters  map[int32]broker.MasterKey
	restore  *broker.Restore
	security *broker.Security
	notice   func(audit.Entry) // nil for no audit log
	// nodeNet, if not nil, is the nodes' view of net.
	nodeNet transport.Network
	// hosts has the networks and disks of the nodes that have their own faults.
	hosts map[int32]*faultyHost
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	return &cluster{t: t, net: memnet.New(sysclock.New()), disks: map[int32]*memfs.FS{}, nodes: map[int32]*node{}}
}

// onVirtualClock runs a test whose result depends on a short timeout. Time advances only while all
// goroutines wait, so the load of the host does not matter.
func onVirtualClock(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		// The virtual clock starts in 2000, and brokers reject records from the future. This takes no real time.
		time.Sleep(time.Until(time.UnixMilli(1_800_000_000_000)))
		test(t)
	})
}

const threeVoters = "1@n1:9093,2@n2:9093,3@n3:9093"

// unnamed is the key under which begin stores a node without a node.id.
const unnamed = -1

func controllerAddress(id int32) string { return fmt.Sprintf("n%d:9093", id) }

// begin starts a node without waiting for it. The given properties override the cluster's common
// ones.
func (c *cluster) begin(id int32, properties ...config.Property) *node {
	c.t.Helper()
	if c.disks[id] == nil {
		c.disks[id] = memfs.New()
	}
	own := []config.Property{
		{Name: "log.dirs", Value: "data"}, {Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092,CONTROLLER://%s", id, controllerAddress(id))},
	}
	own = append(own, c.properties...)
	if id != unnamed {
		own = append(own, config.Property{Name: "node.id", Value: fmt.Sprint(id)})
	}
	c.seed++
	clk := clock.Clock(sysclock.New())
	if wrong := c.clocks[id]; wrong != nil {
		wrong.Clock, clk = clk, wrong
	}
	fsys := vfs.FS(c.disks[id])
	if c.files != nil {
		fsys = c.files
	}
	network := cmp.Or[transport.Network](c.nodeNet, c.net)
	if h := c.hosts[id]; h != nil {
		fsys = h.disk
		network = h
	}
	settings, _, err := broker.LoadSettings(fsys, clk, append(own, properties...))
	if err != nil {
		c.t.Fatal(err)
	}
	var bundles object.Store
	if c.bundleStore != nil {
		bundles = c.bundleStore(id)
	}
	n := newNode(c.t, c.seed+1000*uint64(uint32(id)), broker.Config{
		Settings: settings, FS: fsys, Network: network, Clock: clk, BundleStore: bundles,
		Shards: 1, Tuning: c.tuning, Store: c.store, MasterKey: c.masters[id], Restore: c.restore, Notice: c.notice, Security: c.security,
	})
	n.net = c.net
	c.nodes[id] = n
	n.begin()
	return n
}

// voters starts three nodes with both roles and waits until they are ready.
func (c *cluster) voters(properties ...config.Property) {
	c.t.Helper()
	properties = append(properties, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	for id := int32(1); id <= 3; id++ {
		c.begin(id, properties...)
	}
	for id := int32(1); id <= 3; id++ {
		c.nodes[id].awaitReady()
	}
}

// stopAll stops all running nodes.
func (c *cluster) stopAll() {
	c.t.Helper()
	for _, n := range c.nodes { //det:ok all are stopped
		n.cancel()
	}
	for id, n := range c.nodes { //det:ok all are waited for
		if err := <-n.ended; err != nil {
			c.t.Errorf("node %d did not stop cleanly: %v", id, err)
		}
	}
	c.nodes = map[int32]*node{}
}

// stop stops one node.
func (c *cluster) stop(id int32) {
	c.t.Helper()
	c.nodes[id].stop()
	delete(c.nodes, id)
}

// describeQuorum sends DescribeQuorum to the node, which forwards it.
func (n *node) describeQuorum() *kmsg.DescribeQuorumResponse {
	n.t.Helper()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.SetVersion(2)
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = kafka.MetadataTopicName
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	return n.client().roundTrip(req).(*kmsg.DescribeQuorumResponse)
}

// activeController returns the active controller according to this node.
func (n *node) activeController() int32 {
	n.t.Helper()
	q := n.describeQuorum()
	if q.ErrorCode != 0 || len(q.Topics) != 1 || q.Topics[0].Partitions[0].ErrorCode != 0 {
		n.t.Fatalf("describe the quorum: %+v", q)
	}
	return q.Topics[0].Partitions[0].LeaderID
}

// await waits until holds returns true.
func (c *cluster) await(what string, holds func() bool) {
	c.t.Helper()
	wait.True(c.t, 20*time.Second, what, holds)
}

func (c *client) hasTopic(name string) bool {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 12
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = &name
	req.Topics = append(req.Topics, topic)
	return c.roundTrip(req).(*kmsg.MetadataResponse).Topics[0].ErrorCode == 0
}

// Three empty nodes find each other and form one cluster. Losing the active controller causes only
// a short pause, and a restarted node rejoins. A node with a wiped disk is a new server without a
// vote.
func TestThreeVoters(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.voters()
	ids := map[string]bool{}
	for _, n := range c.nodes {
		ids[n.broker.Identity().ClusterID] = true
	}
	if len(ids) != 1 {
		t.Fatalf("clusters %v", ids)
	}
	c.nodes[1].client().createTopicRF("a", 1)
	active := c.nodes[2].activeController()
	q := c.nodes[2].describeQuorum().Topics[0].Partitions[0]
	if len(q.CurrentVoters) != 3 || len(q.Observers) != 0 {
		t.Fatalf("quorum %+v", q)
	}
	c.stop(active)
	other := active%3 + 1
	c.nodes[other].client().createTopicRF("b", 1)
	if now := c.nodes[other].activeController(); now == active {
		t.Fatalf("the controller that was stopped, %d, is active", now)
	}
	c.begin(active, config.Property{Name: "controller.quorum.voters", Value: threeVoters}).awaitReady()
	for _, name := range []string{"a", "b"} {
		if !c.nodes[active].client().hasTopic(name) {
			t.Errorf("node %d came back without topic %s", active, name)
		}
	}
	q = c.nodes[active].describeQuorum().Topics[0].Partitions[0]
	old := map[int32]kafka.UUID{}
	for _, v := range q.CurrentVoters {
		old[v.ReplicaID] = v.ReplicaDirectoryID
	}

	// Wipe a voter.
	c.stop(other)
	c.disks[other] = memfs.New()
	c.begin(other, config.Property{Name: "controller.quorum.voters", Value: threeVoters}).awaitReady()
	c.await("the wiped voter as an observer", func() bool {
		q = c.nodes[other].describeQuorum().Topics[0].Partitions[0]
		return len(q.Observers) == 1
	})
	if len(q.CurrentVoters) != 3 || q.Observers[0].ReplicaID != other || q.Observers[0].ReplicaDirectoryID == old[other] {
		t.Fatalf("voters %+v observers %+v", q.CurrentVoters, q.Observers)
	}
	// Make it a voter again.
	n := c.nodes[other]
	if code := n.addVoter(other, q.Observers[0].ReplicaDirectoryID); code != kafka.ErrDuplicateVoter {
		t.Errorf("a second directory of node %d: %s", other, code)
	}
	if code := n.removeVoter(other, kafka.UUID{1}); code != kafka.ErrVoterNotFound {
		t.Errorf("an unknown directory: %s", code)
	}
	if code := n.removeVoter(other, old[other]); code != kafka.ErrNone {
		t.Fatalf("remove: %s", code)
	}
	if code := n.addVoter(other, q.Observers[0].ReplicaDirectoryID); code != kafka.ErrNone {
		t.Fatalf("add: %s", code)
	}
	// Two of three nodes form a majority again, including the restored voter.
	c.stop(other%3 + 1)
	n.client().createTopicRF("c", 1)
	c.stopAll()
}

// A voter with a wiped disk also rejoins if most of the voters on its command line no longer exist,
// after it has waited for them.
func TestWipedVoterOfAnotherQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	two := config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n2:9093"}
	unasked := config.Property{Name: "controlled.shutdown.enable", Value: "false"} // the last two have no majority
	c.begin(1, two)
	c.begin(2, two, unasked).awaitReady()
	c.nodes[1].awaitReady()
	n := c.begin(3, config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)}, unasked)
	n.awaitReady()
	if code := n.addVoter(3, n.broker.Identity().Metadata); code != kafka.ErrNone {
		t.Fatalf("add voter 3: %s", code)
	}
	cluster := n.broker.Identity().ClusterID
	c.stop(1)
	c.disks[1] = memfs.New()
	waits := &wrongClock{}
	c.clocks = map[int32]*wrongClock{1: waits}
	n = c.begin(1, two, unasked)
	c.await("the wait for a majority", func() bool { return n.events.has("node 2 at n2:9093 is in cluster " + cluster) })
	waits.passed.Store(int64(time.Minute)) // initial.broker.registration.timeout.ms
	n.awaitReady()
	if got := n.broker.Identity().ClusterID; got != cluster {
		t.Errorf("it is in cluster %s, not %s", got, cluster)
	}
	c.stopAll()
}

// A node that was removed from the quorum serves as a broker, even after its process was killed.
func TestFormerVoterComesBack(t *testing.T) {
	c := newCluster(t)
	c.voters()
	for _, v := range c.nodes[1].describeQuorum().Topics[0].Partitions[0].CurrentVoters {
		if v.ReplicaID != 3 {
			continue
		}
		if code := c.nodes[1].removeVoter(3, v.ReplicaDirectoryID); code != kafka.ErrNone {
			t.Fatalf("remove: %s", code)
		}
	}
	killed := c.disks[3].Clone()
	c.stop(3)
	c.disks[3] = killed
	c.nodes[1].client().createTopicRF("t", 1)
	c.begin(3, config.Property{Name: "controller.quorum.voters", Value: threeVoters}).awaitReady()
	if !c.nodes[3].client().hasTopic("t") {
		t.Error("it came back without the metadata")
	}
	c.stopAll()
}

// The first node of a cluster is removed from the quorum after the cluster has grown. It serves as
// a broker with its old command line, even after a kill, although that command line does not list
// the other nodes.
func TestFormerFirstVoterComesBack(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first := c.grow()
	if code := c.nodes[2].removeVoter(1, first.broker.Identity().Metadata); code != kafka.ErrNone {
		t.Fatalf("remove: %s", code)
	}
	killed := c.disks[1].Clone()
	c.stop(1)
	c.disks[1] = killed
	c.nodes[2].client().createTopicRF("t", 1)
	c.begin(1).awaitReady()
	if !c.nodes[1].client().hasTopic("t") {
		t.Error("it came back without the metadata")
	}
	c.stopAll()
}

// grow starts one node, then joins two more nodes to it and makes them voters.
func (c *cluster) grow() (first *node) {
	c.t.Helper()
	first = c.begin(1)
	first.awaitReady()
	for id := int32(2); id <= 3; id++ {
		n := c.begin(id, joinFirst)
		n.awaitReady()
		if code := first.addVoter(id, n.broker.Identity().Metadata); code != kafka.ErrNone {
			c.t.Fatalf("add voter %d: %s", id, code)
		}
	}
	return first
}

// joinFirst makes a node join the first node.
var joinFirst = config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)}

// addVoter makes a server a voter.
func (n *node) addVoter(id int32, directory kafka.UUID) kafka.ErrorCode {
	n.t.Helper()
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.Version, req.VoterID, req.VoterDirectoryID, req.TimeoutMillis = 1, id, directory, 10_000
	resp := n.client().roundTrip(req).(*kmsg.AddRaftVoterResponse)
	if resp.ErrorMessage != nil {
		n.t.Logf("add voter %d: %s", id, *resp.ErrorMessage)
	}
	return kafka.ErrorCode(resp.ErrorCode)
}

// removeVoter removes a server from the voters.
func (n *node) removeVoter(id int32, directory kafka.UUID) kafka.ErrorCode {
	n.t.Helper()
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	return kafka.ErrorCode(n.client().roundTrip(req).(*kmsg.RemoveRaftVoterResponse).ErrorCode)
}

// One node grows to three without losing anything. The cluster ID and the topics remain, the
// cluster survives the loss of the first node, and each node restarts with its old command line,
// even at another address.
func TestGrowth(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first := c.begin(1)
	first.awaitReady()
	cluster := first.broker.Identity().ClusterID
	first.client().createTopicRF("a", 1)
	join := config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)}
	for id := int32(2); id <= 3; id++ {
		n := c.begin(id, join)
		n.awaitReady()
		if n.broker.Identity().ClusterID != cluster {
			t.Fatalf("node %d joined %s, not %s", id, n.broker.Identity().ClusterID, cluster)
		}
		if code := first.addVoter(id, n.broker.Identity().Metadata); code != kafka.ErrNone {
			t.Fatalf("add voter %d: %s", id, code)
		}
	}
	if code := first.addVoter(9, kafka.UUID{9}); code != kafka.ErrInvalidRequest {
		t.Fatalf("a voter that does not exist: %s", code)
	}
	q := first.describeQuorum().Topics[0].Partitions[0]
	if len(q.CurrentVoters) != 3 {
		t.Fatalf("voters %+v", q.CurrentVoters)
	}
	c.stop(1)
	c.nodes[2].client().createTopicRF("b", 1)
	// The first node starts with its original settings, but at another address.
	c.begin(1, config.Property{Name: "listeners", Value: "PLAINTEXT://elsewhere:9092,CONTROLLER://elsewhere:9093"}).awaitReady()
	for _, name := range []string{"a", "b"} {
		c.await("topic "+name, func() bool { return c.nodes[1].client().hasTopic(name) })
	}
	// The first and second nodes form a majority without the third.
	c.stop(3)
	c.nodes[1].client().createTopicRF("c", 1)
	c.stopAll()
}

// In a cluster that grew from one node to three, the two added nodes recover from a power loss
// without the first, although neither is configured with the other's address.
func TestGrownWithoutTheFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first := c.grow()
	first.client().createTopicRF("a", 1)
	for id, n := range c.nodes { //det:ok the iterations are independent
		c.await(fmt.Sprint("node ", id, " to know all voters"), func() bool { return n.client().hasTopic("a") })
	}
	left := map[int32]*memfs.FS{}   // the disks after a power loss
	for id, disk := range c.disks { //det:ok the iterations are independent
		left[id] = disk.CrashClone(rand.New(rand.NewPCG(uint64(id), 0)))
	}
	c.stopAll()
	c.disks = left
	for id := int32(2); id <= 3; id++ { // controlled shutdown would need a majority that includes the first node
		c.begin(id, joinFirst, config.Property{Name: "controlled.shutdown.enable", Value: "false"})
	}
	for id := int32(2); id <= 3; id++ {
		c.nodes[id].awaitReady()
	}
	c.nodes[2].client().createTopicRF("b", 1)
	c.stopAll()
}

// The first node of a cluster that grew to three starts without its disk, with its usual command
// line. It abandons the cluster that it bootstraps and does not resume that cluster later.
func TestFirstNodeWithoutItsDisk(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	first := c.grow()
	cluster := first.broker.Identity().ClusterID
	c.stop(1)
	c.disks[1] = nil
	for range 2 {
		if err := <-c.begin(1).ended; err == nil || !strings.Contains(err.Error(), "cluster "+cluster) {
			t.Errorf("ended with %v", err)
		}
	}
	delete(c.nodes, 1)
	c.disks[1] = nil
	c.begin(1, config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(2)}).awaitReady()
	c.stopAll()
}

// createTopicRF creates a topic with the given replication factor.
func (c *client) createTopicRF(name string, replicas int16) {
	c.t.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, 1, replicas
	c.createNew(topic)
}

// createNew creates a topic that does not exist yet. If the controller changes during the request,
// as happens on a busy host, the broker retries and may find the topic that its first attempt
// created.
func (c *client) createNew(topic kmsg.CreateTopicsRequestTopic) {
	c.t.Helper()
	if c.hasTopic(topic.Topic) {
		c.t.Fatalf("create %s: it is there already", topic.Topic)
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: []kmsg.CreateTopicsRequestTopic{topic}}
	code := kafka.ErrorCode(c.roundTrip(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	for i := 0; code == kafka.ErrTopicAlreadyExists && i < 2000; i++ {
		if c.hasTopic(topic.Topic) {
			return
		}
		sysclock.New().Sleep(10*time.Millisecond, nil)
	}
	if code != kafka.ErrNone {
		c.t.Fatalf("create %s: %s", topic.Topic, code)
	}
}

// A broker that is not the active controller responds to CreateTopics only once it serves the topic
// itself.
func TestOwnChangeIsSeen(t *testing.T) {
	c := newCluster(t)
	c.voters()
	cl := c.nodes[c.nodes[1].activeController()%3+1].client()
	for i := range 20 {
		name := fmt.Sprint("t", i)
		cl.createTopicRF(name, 1)
		if !cl.hasTopic(name) {
			t.Errorf("%s does not exist after the response to its creation", name)
		}
	}
	c.stopAll()
}

// Two broker-only nodes follow one controller-only node.
func TestRoles(t *testing.T) {
	c := newCluster(t)
	one := config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093"}
	c.begin(1, one, config.Property{Name: "process.roles", Value: "controller"},
		config.Property{Name: "listeners", Value: "CONTROLLER://n1:9093"})
	for id := int32(2); id <= 3; id++ {
		c.begin(id, one, config.Property{Name: "process.roles", Value: "broker"},
			config.Property{Name: "listeners", Value: fmt.Sprintf("PLAINTEXT://n%d:9092", id)})
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
	c.nodes[2].client().createTopicRF("a", 1)
	c.await("the topic at the other broker", func() bool { return c.nodes[3].client().hasTopic("a") })
	q := c.nodes[3].describeQuorum().Topics[0].Partitions[0]
	if len(q.CurrentVoters) != 1 || len(q.Observers) != 2 {
		t.Errorf("voters %+v observers %+v", q.CurrentVoters, q.Observers)
	}
	c.stop(2)
	c.stop(3)
	c.stopAll()
}

// A node whose voter list does not match reports the mismatch and waits. No cluster is
// bootstrapped.
func TestWrongVoters(t *testing.T) {
	c := newCluster(t)
	c.begin(1, config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n2:9093"})
	c.begin(2, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	c.await("the report", func() bool {
		return c.nodes[1].events.has("waiting-for-controllers") && c.nodes[2].events.has("raft-connection-refused")
	})
	rejecting := c.nodes[2].events
	c.stopAll()
	for _, line := range rejecting.lines {
		if strings.HasPrefix(line, "raft-connection-refused") && !strings.Contains(line, "has the voters 1,2, but this node has 1,2,3") {
			t.Errorf("rejected: %s", line)
		}
	}
}

// An active controller whose disk hangs loses its leadership, and another controller takes over.
// When the disk resumes, the metadata contains every acknowledged change and none of the changes
// that were in flight.
func TestHungDiskLosesLeadership(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	stall := config.Property{Name: "moldau.disk.stall.ms", Value: "200"}
	for id := int32(1); id <= 3; id++ {
		c.begin(id, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, stall)
	}
	for _, n := range c.nodes {
		n.awaitReady()
	}
	active := c.nodes[1].activeController()
	other := c.nodes[active%3+1]
	hangs, goesOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	c.disks[active].OnCall(func(call memfs.Call) error {
		if call.Op == memfs.OpSync && strings.Contains(call.Name, "moldau.raft.") {
			once.Do(func() { close(hangs) })
			<-goesOn
		}
		return nil
	})
	other.client().createTopicRF("a", 1) // through a node with a healthy disk, to any controller
	<-hangs
	c.await("another active controller", func() bool {
		q := other.describeQuorum()
		return q.ErrorCode == 0 && len(q.Topics) == 1 && q.Topics[0].Partitions[0].ErrorCode == 0 && q.Topics[0].Partitions[0].LeaderID != active
	})
	other.client().createTopicRF("b", 1)
	close(goesOn)
	c.disks[active].OnCall(nil)
	for _, name := range []string{"a", "b"} {
		c.await("topic "+name+" at the node whose disk hung", func() bool { return c.nodes[active].client().hasTopic(name) })
	}
	c.stopAll()
}

// A second node with the ID of a running node is rejected with a clear error. This holds for new
// directories and for a copy of the first node's, and for voters and observers. The first node
// continues at the address where the others expect it. The copy remains rejected.
func TestDuplicateNodes(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newCluster(t)
		c.voters()
		var quorum *kmsg.DescribeQuorumResponse
		c.await("the addresses of all voters", func() bool {
			quorum = c.nodes[2].describeQuorum()
			return len(quorum.Nodes) == 3
		})
		c.disks[32] = c.disks[2].Clone()
		for id, properties := range map[int32][]config.Property{
			32: {{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n32:9093,3@n3:9093"}},
			12: {
				{Name: "process.roles", Value: "broker"}, {Name: "listeners", Value: "PLAINTEXT://twin:9092"},
				{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)},
			},
			22: {{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n22:9093,3@n3:9093"}},
			42: {
				{Name: "process.roles", Value: "controller"}, {Name: "listeners", Value: "CONTROLLER://n42:9093"},
				{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n42:9093,3@n3:9093"},
			},
		} {
			twin := c.begin(id, append(properties, config.Property{Name: "node.id", Value: "2"},
				config.Property{Name: "initial.broker.registration.timeout.ms", Value: "700"})...)
			why := "another node with this id is running or has just stopped"
			if id == 32 {
				why = "node 2 is already running at n2:9093"
			}
			if err := <-twin.ended; err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("twin %d ended: %v", id, err)
			}
			delete(c.nodes, id)
		}
		// Restarting the copy repeatedly does not let it in while the first node restarts.
		c.stop(2)
		copied := c.begin(32, config.Property{Name: "node.id", Value: "2"}, config.Property{Name: "controller.quorum.voters", Value: "1@n1:9093,2@n32:9093,3@n3:9093"})
		if err := <-copied.ended; err == nil || !strings.Contains(err.Error(), "remove data/moldau.given-up") {
			t.Errorf("the copy, while the first node is offline: %v", err)
		}
		delete(c.nodes, 32)
		c.begin(2, config.Property{Name: "controller.quorum.voters", Value: threeVoters}).awaitReady()
		c.nodes[2].client().createTopicRF("a", 1)
		now := c.nodes[2].describeQuorum()
		if q := now.Topics[0].Partitions[0]; len(q.CurrentVoters) != 3 || !reflect.DeepEqual(now.Nodes, quorum.Nodes) {
			t.Errorf("voters %+v at %+v, they were at %+v", q.CurrentVoters, now.Nodes, quorum.Nodes)
		}
		c.stopAll()
	})
}

// A second node with the ID of the active controller learns from the other nodes that its own ID is
// the leader. It exits with an explanation.
func TestDuplicateActiveController(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newCluster(t)
		c.voters()
		active := c.nodes[1].activeController()
		voters := strings.Replace(threeVoters, controllerAddress(active), controllerAddress(9), 1)
		twin := c.begin(9, config.Property{Name: "node.id", Value: fmt.Sprint(active)}, config.Property{Name: "controller.quorum.voters", Value: voters},
			config.Property{Name: "initial.broker.registration.timeout.ms", Value: "700"})
		if err := <-twin.ended; err == nil || !strings.Contains(err.Error(), "another node with this id is running or has just stopped") {
			t.Errorf("it ended: %v", err)
		}
		delete(c.nodes, 9)
		c.stopAll()
	})
}

// A voter's directory is started with the voters of another cluster while its own cluster runs. The
// node reports the mismatch and serves neither cluster.
func TestForeignQuorum(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.voters()
	for id := range int32(3) {
		c.begin(41+id, config.Property{Name: "node.id", Value: fmt.Sprint(id + 1)},
			config.Property{Name: "controller.quorum.voters", Value: "1@n41:9093,2@n42:9093,3@n43:9093"})
	}
	for id := range int32(3) {
		c.nodes[41+id].awaitReady()
	}
	own := c.nodes[41].broker.Identity().ClusterID
	c.stop(43)
	n := c.begin(43, config.Property{Name: "node.id", Value: "3"}, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	if err := <-n.ended; err == nil || !strings.Contains(err.Error(), "belongs to another cluster; this node's directories belong to cluster "+own) {
		t.Errorf("it ended: %v", err)
	}
	delete(c.nodes, 43)
	c.stopAll()
}

// A voter that moved, and whose own voter list still has its old address, serves clients. It
// receives no vote requests and reports that.
func TestVoterNotReached(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.voters()
	c.stop(3)
	c.begin(3, config.Property{Name: "controller.quorum.voters", Value: threeVoters},
		config.Property{Name: "listeners", Value: "PLAINTEXT://elsewhere:9092,CONTROLLER://elsewhere:9093"}).awaitReady()
	c.await("the voter to say that it is not reached", func() bool { return c.nodes[3].events.has("voter-not-reached active=") })
	for _, id := range []int32{1, 2} {
		if c.nodes[id].events.has("voter-not-reached") {
			t.Errorf("node %d reports that it is unreachable", id)
		}
	}
	c.stop(3)
	c.stopAll()
}

// A broker that is unregistered while running registers again and resumes serving. It reports the
// partitions that need an operator because no other broker has them.
func TestUnregisteredWhileRunning(t *testing.T) {
	c := newCluster(t)
	n := c.begin(1)
	n.awaitReady()
	n.client().createTopicRF("a", 1)
	if resp := n.client().roundTrip(&kmsg.UnregisterBrokerRequest{BrokerID: 1}).(*kmsg.UnregisterBrokerResponse); resp.ErrorCode != 0 {
		t.Fatal(kafka.ErrorCode(resp.ErrorCode))
	}
	c.await("a topic of the broker that registered again", func() bool {
		code := n.client().tryCreate("b")
		return code == kafka.ErrNone || code == kafka.ErrTopicAlreadyExists
	})
	n.client().produceUntilTaken("b", 0, "x")
	c.await("the report of the partition without a leader", func() bool { return n.events.has("partitions-without-leader") })
	c.stopAll()
}

// A restarted broker has a partition that waits for another broker, the only one with all records.
// The event names that broker and does not suggest an election that would lose records.
func TestLeaderlessEventNamesCompleteReplica(t *testing.T) {
	t.Parallel()
	c := replicated(t)
	c.createLedBy("t", []int32{1, 2}, "min.insync.replicas=1")
	c.stop(2)
	c.await("the leader alone in sync", func() bool { return slices.Equal(c.seen("t").ISR, []int32{1}) })
	c.append("t", "a")
	c.stop(1)
	back := c.comeBack(2)
	back.awaitReady()
	c.await("the report", func() bool { return back.events.has("partitions-without-leader") })
	if !back.events.has("repair=start node 1") || back.events.has("unclean") {
		t.Errorf("it advises otherwise: %+v", back.events)
	}
	c.comeBack(1).awaitReady()
	c.await("the leader that has all", func() bool { return c.seen("t").Leader == 1 })
	c.stopAll()
}

// A broker that is unregistered while running registers with its current log ends, not those at
// startup. It does not copy from a replica with fewer records.
func TestUnregisteredBrokerReportsCurrentLogEnds(t *testing.T) {
	c := replicated(t)
	c.createLedBy("t", []int32{1, 2}, "moldau.durability=os", "min.insync.replicas=1")
	c.append("t", "a")
	c.stop(2)
	c.await("the leader alone in sync", func() bool { return slices.Equal(c.seen("t").ISR, []int32{1}) })
	c.comeBack(2).awaitReady() // it registers with record a
	c.stop(2)
	c.await("the leader alone in sync again", func() bool { return slices.Equal(c.seen("t").ISR, []int32{1}) })
	c.append("t", "b")
	if resp := c.nodes[3].client().roundTrip(&kmsg.UnregisterBrokerRequest{BrokerID: 1}).(*kmsg.UnregisterBrokerResponse); resp.ErrorCode != 0 {
		t.Fatal(kafka.ErrorCode(resp.ErrorCode))
	}
	c.comeBack(2).awaitReady()
	c.append("t", "c")
	if got, want := c.readAll("t"), []string{"0=a", "1=b", "2=c"}; !slices.Equal(got, want) {
		t.Errorf("read %q, not %q", got, want)
	}
	c.stopAll()
}

// A node whose fellow controllers are down serves the partitions that it leads, and returns
// retriable errors for requests that need a controller. After a restart it waits for the
// controllers.
func TestNoMajority(t *testing.T) {
	t.Parallel()
	onVirtualClock(t, func(t *testing.T) {
		c := newCluster(t)
		start := func(id int32) *node {
			return c.begin(id, config.Property{Name: "controller.quorum.voters", Value: threeVoters}, unannounced,
				config.Property{Name: "request.timeout.ms", Value: "1000"}) // the timeout for a controller request
		}
		for id := int32(1); id <= 3; id++ {
			start(id)
		}
		for id := int32(1); id <= 3; id++ {
			c.nodes[id].awaitReady()
		}
		c.createLedBy("t", []int32{1})
		c.stop(2)
		c.stop(3)
		c.append("t", "a")
		if code := c.nodes[1].client().tryCreate("u"); !code.Retriable() {
			t.Errorf("a topic without a majority: %s", code)
		}
		c.append("t", "b")
		c.stop(1)
		n := start(1)
		c.await("its vote for itself", func() bool { return n.events.has("raft text=") })
		select {
		case <-n.broker.Ready():
			t.Error("a node is ready without any controller")
		case err := <-n.ended:
			t.Fatalf("the node does not wait: %v", err)
		default:
		}
		start(2).awaitReady()
		n.awaitReady()
		if got := n.readAll("t"); !slices.Equal(got, []string{"0=a", "1=b"}) {
			t.Errorf("read %q", got)
		}
		c.stopAll()
	})
}

// A node started on the directory of another node or cluster reports the mismatch.
func TestForeignDirectories(t *testing.T) {
	c := newCluster(t)
	c.begin(1).awaitReady()
	d := newCluster(t)
	d.seed = 500 // it must not generate the same IDs as the other cluster
	d.begin(1).awaitReady()
	foreign := d.nodes[1].broker.Identity().ClusterID
	d.stopAll()
	// Node 2 joins with another cluster's disk. The directory identifies its owner.
	d.begin(2, config.Property{Name: "controller.quorum.bootstrap.servers", Value: "nowhere:1"},
		config.Property{Name: "initial.broker.registration.timeout.ms", Value: "300"})
	if err := <-d.nodes[2].ended; err == nil || !strings.Contains(err.Error(), "nowhere:1") {
		t.Errorf("no controller at all: %v", err)
	}
	delete(d.nodes, 2)
	c.disks[2] = d.disks[1]
	n := c.begin(2, config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)})
	if err := <-n.ended; err == nil || !strings.Contains(err.Error(), "belongs to node 1, but this is node 2") {
		t.Errorf("another node's directory: %v", err)
	}
	// As node 1 of its own cluster, it finds a controller of another cluster.
	c.disks[3] = d.disks[1]
	n = c.begin(3, config.Property{Name: "node.id", Value: "1"}, config.Property{Name: "process.roles", Value: "broker"},
		config.Property{Name: "listeners", Value: "PLAINTEXT://n3:9092"},
		config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)})
	if err := <-n.ended; err == nil || !strings.Contains(err.Error(), foreign) {
		t.Errorf("another cluster's directory: %v", err)
	}
	delete(c.nodes, 2)
	delete(c.nodes, 3)
	c.stopAll()
}
