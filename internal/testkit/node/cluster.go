package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/ports"
)

const (
	// Nodes is the number of nodes in a cluster. Their IDs are 1 to Nodes, and each is both broker
	// and controller.
	Nodes = 3
	// nodesMax is the number of nodes in a cluster with separate roles.
	nodesMax = 2 * Nodes
)

// Cluster is a cluster of node processes, identified by node ID. It is not safe for concurrent use.
type Cluster struct {
	t       testing.TB
	flags   []string
	more    [nodesMax + 1][]string // additional flags, by node
	program string                 // binary to start; empty for the binary of this source tree
	apart   bool                   // each node is either a controller or a broker
	racked  bool                   // each node is in its own rack
	at      [nodesMax + 1]location
	nodes   [nodesMax + 1]*Node // nil while the node is down
	logs    [nodesMax + 1]*logBuffer
	pids    [nodesMax + 1]atomic.Int64 // 0 while the node is down
	wires   *Wires                     // nil if the nodes connect directly
	wrap    func(id int32) []string    // returns a command prefix for a node; may be nil

	members  []Member             // nil if all nodes run on the test's own host
	programs [nodesMax + 1]string // binaries that replace program, by node
}

// location holds a node's data directory, listen addresses and advertised addresses, which persist
// across restarts. An address is empty if the node's roles do not need it.
type location struct{ data, kafka, controller, http, kafkaReached, controllerReached string }

// StartCluster starts three nodes and waits until all are ready. It passes flags to `moldau start`.
// The nodes are killed at the end of the test.
func StartCluster(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	return startCluster(t, &Cluster{t: t, flags: flags})
}

// StartWired is like StartCluster, but routes all connections through Wires.
func StartWired(t testing.TB, flags ...string) (*Cluster, *Wires) {
	t.Helper()
	c := &Cluster{t: t, flags: flags}
	c.wires = newWires(func(id int32) int { return int(c.pids[id].Load()) })
	t.Cleanup(c.wires.close)
	return startCluster(t, c), c.wires
}

// StartApart is like StartCluster with six nodes: 1 to Nodes are controllers, and the others are
// brokers. The last node of each role is configured with a Kafka server.properties file, and the
// others with flags.
func StartApart(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	return startCluster(t, &Cluster{t: t, flags: flags, apart: true})
}

// StartWrapped is like StartCluster, but runs each node under a command such as strace.
func StartWrapped(t testing.TB, wrap func(id int32) []string, flags ...string) *Cluster {
	t.Helper()
	return startCluster(t, &Cluster{t: t, wrap: wrap, flags: flags})
}

// StartRacked is like StartCluster, but puts each node into its own rack.
func StartRacked(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	return NewRacked(t, flags...).startAll()
}

// NewRacked is like StartRacked, but starts no node.
func NewRacked(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, flags: flags, racked: true}
	c.prepare()
	return c
}

// Rack returns the rack that StartRacked gives a node.
func Rack(id int32) string { return fmt.Sprint("zone-", id) }

// ids returns the IDs of all nodes.
func (c *Cluster) ids() []int32 {
	all := []int32{1, 2, 3, 4, 5, 6}
	if c.apart {
		return all
	}
	if c.members != nil {
		return all[:len(c.members)]
	}
	return all[:Nodes]
}

func startCluster(t testing.TB, c *Cluster) *Cluster {
	t.Helper()
	c.prepare()
	return c.startAll()
}

func (c *Cluster) startAll() *Cluster {
	c.t.Helper()
	err := c.Restart(c.ids()...)
	if err != nil {
		c.t.Fatal(err)
	}
	return c
}

// prepare allocates the cluster's addresses and directories, and kills its nodes at the end of the test.
func (c *Cluster) prepare() {
	t := c.t
	t.Helper()
	err := c.allocate()
	t.Cleanup(func() {
		c.saveCoverage()
		c.KillAll()
		if t.Failed() {
			for _, id := range c.ids() {
				if c.logs[id] != nil {
					t.Logf("end of node %d's log:\n%s", id, c.logs[id].tail())
				}
			}
		}
	})
	if err != nil {
		t.Fatal(err)
	}
}

// allocate chooses addresses and directories.
func (c *Cluster) allocate() error {
	dir := c.t.TempDir()
	for _, id := range c.ids() {
		at := location{data: filepath.Join(dir, fmt.Sprint("node-", id))}
		addresses := []*string{&at.kafka, &at.controller}
		if c.members != nil {
			c.members[id-1].place(&at)
			addresses = nil
		} else if c.apart && id <= Nodes {
			addresses = addresses[1:]
		} else if c.apart {
			addresses = addresses[:1]
		}
		for _, address := range addresses {
			*address = ports.Address(c.t)
		}
		if err := c.wired(id, &at); err != nil {
			return err
		}
		c.at[id] = at
	}
	return nil
}

// wired sets a node's advertised addresses.
func (c *Cluster) wired(id int32, at *location) (err error) {
	at.kafkaReached, at.controllerReached = at.kafka, at.controller
	if c.wires == nil {
		return nil
	}
	if at.kafkaReached, err = c.wires.open(id, at.kafka); err != nil {
		return err
	}
	at.controllerReached, err = c.wires.open(id, at.controller)
	return err
}

// voters returns the value of controller.quorum.voters.
func (c *Cluster) voters() string {
	var all []string
	for id := 1; id <= min(Nodes, len(c.ids())); id++ {
		all = append(all, fmt.Sprintf("%d@%s", id, c.at[id].controllerReached))
	}
	return strings.Join(all, ",")
}

// Restart starts stopped nodes concurrently and waits until they are ready.
func (c *Cluster) Restart(ids ...int32) error {
	err := c.Launch(ids...)
	if err != nil {
		return err
	}
	return c.AwaitReady(ids...)
}

// Launch starts stopped nodes, and does not wait until they are ready.
func (c *Cluster) Launch(ids ...int32) error {
	for _, id := range ids {
		own, err := c.identityFlags(id)
		if err != nil {
			return err
		}
		if c.racked {
			own = append(own, SetFlags("broker.rack="+Rack(id))...)
		}
		at := c.at[id]
		o := Options{Data: at.data, Flags: slices.Concat(own, c.flags, c.more[id]), Listens: true, http: at.http, log: c.log(id), pid: &c.pids[id]}
		if c.wrap != nil {
			o.Wrap = c.wrap(id)
		}
		program := c.programs[id]
		if program == "" {
			program = c.binary()
		}
		n, err := spawn(program, o)
		if err != nil {
			return err
		}
		c.nodes[id] = n
	}
	return nil
}

// AwaitReady waits until launched nodes are ready. A node that does not become ready is down afterwards.
func (c *Cluster) AwaitReady(ids ...int32) error {
	var wg sync.WaitGroup
	errs := make([]error, len(ids))
	for i, id := range ids {
		wg.Go(func() {
			errs[i] = c.nodes[id].awaitReady(readyTimeout)
			if errs[i] != nil {
				c.nodes[id] = nil
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Set sets additional flags for a node, which take precedence from its next start.
func (c *Cluster) Set(id int32, flags ...string) { c.more[id] = flags }

// identityFlags returns the flags that set a node's ID, roles and addresses.
func (c *Cluster) identityFlags(id int32) ([]string, error) {
	at := c.at[id]
	switch {
	case c.members != nil && c.members[id-1].Config != "":
		return []string{"--config", c.members[id-1].Config}, nil
	case !c.apart:
		return []string{
			"--node-id", fmt.Sprint(id), "--listen", at.kafka, "--controller-listen", at.controller, "--voters", c.voters(), "--advertise", at.kafkaReached,
		}, nil
	case id%Nodes == 0:
		file := at.data + ".properties"
		return []string{"--config", file}, os.WriteFile(file, []byte(c.properties(id)), 0o600)
	case id < Nodes:
		return []string{"--node-id", fmt.Sprint(id), "--roles", "controller", "--controller-listen", at.controller, "--voters", c.voters()}, nil
	}
	return []string{"--node-id", fmt.Sprint(id), "--roles", "broker", "--listen", at.kafka, "--voters", c.voters()}, nil
}

// properties returns the properties of a single-role node, modeled on Kafka's sample files.
func (c *Cluster) properties(id int32) string {
	const both = "controller.listener.names=CONTROLLER\n" +
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL\n"
	at := c.at[id]
	if id <= Nodes {
		return both + fmt.Sprintf("process.roles=controller\nnode.id=%d\ncontroller.quorum.voters=%s\nlisteners=CONTROLLER://%s\nadvertised.listeners=CONTROLLER://%s\n",
			id, c.voters(), at.controller, at.controller)
	}
	var controllers []string
	for id := 1; id <= Nodes; id++ {
		controllers = append(controllers, c.at[id].controller)
	}
	return both + fmt.Sprintf("process.roles=broker\nnode.id=%d\ncontroller.quorum.bootstrap.servers=%s\nlisteners=PLAINTEXT://%s\n"+
		"inter.broker.listener.name=PLAINTEXT\nadvertised.listeners=PLAINTEXT://%s\n", id, strings.Join(controllers, ","), at.kafka, at.kafka)
}

// log returns the node's log buffer, which persists across restarts.
func (c *Cluster) log(id int32) *logBuffer {
	if c.logs[id] == nil {
		c.logs[id] = &logBuffer{began: make(chan struct{})}
	}
	return c.logs[id]
}

// Log returns the tail of the standard error output of a node's processes.
func (c *Cluster) Log(id int32) string { return c.logs[id].String() }

// Node returns the process of a node, or nil if the node is down.
func (c *Cluster) Node(id int32) *Node { return c.nodes[id] }

// Up returns the IDs of the running nodes.
func (c *Cluster) Up() []int32 {
	var up []int32
	for _, id := range c.ids() {
		if c.nodes[id] != nil {
			up = append(up, id)
		}
	}
	return up
}

// Fallen returns an error if a node has exited unexpectedly.
func (c *Cluster) Fallen() error {
	for _, id := range c.Up() {
		n := c.nodes[id]
		select {
		case <-n.done:
			lines := strings.Split(strings.TrimSpace(n.Log()), "\n")
			return fmt.Errorf("node %d exited unexpectedly (%v): %s", id, n.err, lines[len(lines)-1])
		default:
		}
	}
	return nil
}

// Kill kills nodes with SIGKILL.
func (c *Cluster) Kill(ids ...int32) {
	for _, id := range ids {
		if n := c.nodes[id]; n != nil {
			n.Kill()
			c.nodes[id] = nil
			c.pids[id].Store(0)
		}
	}
}

// KillAll kills all running nodes.
func (c *Cluster) KillAll() { c.Kill(c.Up()...) }

// saveCoverage stops the nodes concurrently, because each controlled shutdown may take seconds.
func (c *Cluster) saveCoverage() {
	var wg sync.WaitGroup
	for _, id := range c.Up() {
		n := c.nodes[id]
		wg.Go(func() { coverage.Save(n.cmd.Process, n.Wait) })
	}
	wg.Wait()
}

// Stop stops a node with SIGTERM.
func (c *Cluster) Stop(id int32) error {
	n := c.nodes[id]
	c.nodes[id] = nil
	defer c.pids[id].Store(0)
	if err := n.Stop(); err != nil {
		return fmt.Errorf("node %d: %w", id, err)
	}
	return nil
}

// Kafka returns the client addresses of all nodes, including nodes that are down.
func (c *Cluster) Kafka() []string {
	var all []string
	for _, id := range c.ids() {
		if address := c.at[id].kafkaReached; address != "" {
			all = append(all, address)
		}
	}
	return all
}

// Seeds returns the client addresses as a comma-separated list.
func (c *Cluster) Seeds() string { return strings.Join(c.Kafka(), ",") }

// ActiveController returns the ID of the active controller.
func ActiveController(ctx context.Context, client *kgo.Client) (int32, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return -1, err
	}
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		return -1, fmt.Errorf("describe the quorum: %+v", resp)
	}
	return resp.Topics[0].Partitions[0].LeaderID, nil
}

// Leader returns the leader of a partition, or -1 if there is none.
func Leader(ctx context.Context, client *kgo.Client, topic string, partition int32) (int32, error) {
	resp, err := metadata(ctx, client, topic)
	if err != nil {
		return -1, err
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Partition == partition {
			return p.Leader, nil
		}
	}
	return -1, nil
}

// metadata requests topic metadata with the client's own retry settings. kadm stops after three
// lost connections, which is too few after all nodes have restarted.
func metadata(ctx context.Context, client *kgo.Client, topics ...string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &name
		req.Topics = append(req.Topics, t)
	}
	return req.RequestWith(ctx, client)
}

// Whole checks that every partition of the topics has a leader and all replicas in sync. text
// describes the first partition that does not, and is otherwise empty.
func Whole(ctx context.Context, client *kgo.Client, topics ...string) (text string, err error) {
	resp, err := metadata(ctx, client, topics...)
	if err != nil {
		return "", err
	}
	for _, t := range resp.Topics {
		if t.ErrorCode != 0 {
			return fmt.Sprintf("%s: error %d", *t.Topic, t.ErrorCode), nil
		}
		for _, p := range t.Partitions {
			isr := slices.Clone(p.ISR)
			replicas := slices.Clone(p.Replicas)
			slices.Sort(isr)
			slices.Sort(replicas)
			if p.Leader < 0 || !slices.Equal(isr, replicas) {
				return fmt.Sprintf("%s-%d: leader %d, replicas %v, in sync %v", *t.Topic, p.Partition, p.Leader, p.Replicas, p.ISR), nil
			}
		}
	}
	return "", nil
}
