package framework

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// Cluster is a running cluster of Moldau or Apache Kafka. It starts with node 1, which is a broker and the
// only controller. Its methods fail the test on an error, and are not safe for concurrent use. When the test
// ends, the nodes are killed, and a failed test prints the end of their logs.
type Cluster interface {
	// Address returns the bootstrap address, which is that of node 1.
	Address() string
	// Controller returns the address of the controller's listener.
	Controller() string
	// Node describes a running or stopped node.
	Node(id int) Node
	// AddBrokers starts brokers with the next IDs, and waits until they respond.
	AddBrokers(count int)
	// Stop shuts a node down gracefully, and waits until it has exited.
	Stop(id int)
	// Kill kills a node with SIGKILL, unless it has exited.
	Kill(id int)
	// Restart starts a stopped or killed node, and waits until it responds.
	Restart(id int)
}

// A Starter is StartMoldau or StartKafka.
type Starter func(testing.TB, Config) Cluster

// Config applies to every node of a Cluster.
type Config struct {
	// SASL makes the main listener use SASL_PLAINTEXT. The listener's name is always PLAINTEXT.
	SASL bool
	// Listeners maps the names of additional listeners to their security protocols.
	Listeners map[string]string
	// LogDirs is the number of log directories. The default is 1.
	LogDirs int
	// Disk returns the directory in which a node's log directory is created. The default is a temporary one.
	Disk func(id int) string
	// Properties have the form name=value. By default, the internal topics have one partition, and
	// a new group has no rebalance delay.
	Properties []string
}

// Node describes a member of a Cluster.
type Node struct {
	ID        int
	Address   string            // of the main listener
	Listeners map[string]string // the addresses of the additional listeners, by name
	LogDirs   []string
}

// process is a started node of either system.
type process interface {
	awaitReady() error
	Stop() error
	Kill()
}

// cluster implements Cluster. The two systems differ only in launch.
type cluster struct {
	t          testing.TB
	config     Config
	controller string
	launch     func(*cluster, Node) process
	nodes      []Node
	processes  []process
}

func start(t testing.TB, config Config, launch func(*cluster, Node) process) Cluster {
	t.Helper()
	if config.Disk == nil {
		config.Disk = func(int) string { return t.TempDir() }
	}
	c := &cluster{t: t, config: config, controller: ports.Address(t), launch: launch}
	c.AddBrokers(1)
	return c
}

func (c *cluster) Address() string    { return c.Node(1).Address }
func (c *cluster) Controller() string { return c.controller }
func (c *cluster) Node(id int) Node   { return c.nodes[id-1] }

func (c *cluster) AddBrokers(count int) {
	c.t.Helper()
	for range count {
		n := Node{ID: len(c.nodes) + 1, Address: ports.Address(c.t), Listeners: map[string]string{}}
		for name := range c.config.Listeners { //det:ok fills a map
			n.Listeners[name] = ports.Address(c.t)
		}
		for range max(1, c.config.LogDirs) {
			n.LogDirs = append(n.LogDirs, filepath.Join(c.config.Disk(n.ID), "data"))
		}
		c.nodes = append(c.nodes, n)
		c.processes = append(c.processes, c.launch(c, n))
	}
	for i := len(c.nodes) - count; i < len(c.nodes); i++ {
		if err := c.processes[i].awaitReady(); err != nil {
			c.t.Fatalf("start node %d: %v", i+1, err)
		}
	}
}

func (c *cluster) Stop(id int) {
	c.t.Helper()
	if err := c.processes[id-1].Stop(); err != nil {
		c.t.Fatalf("stop node %d: %v", id, err)
	}
}

func (c *cluster) Kill(id int) { c.processes[id-1].Kill() }

func (c *cluster) Restart(id int) {
	c.t.Helper()
	c.processes[id-1] = c.launch(c, c.Node(id))
	err := c.processes[id-1].awaitReady()
	if err != nil {
		c.t.Fatalf("restart node %d: %v", id, err)
	}
}

// properties returns the properties of a node that are the same for both systems.
func (c *cluster) properties(n Node) []string {
	listeners, protocols := "PLAINTEXT://"+n.Address, "PLAINTEXT:PLAINTEXT"
	if c.config.SASL {
		protocols = "PLAINTEXT:SASL_PLAINTEXT"
	}
	if n.ID == 1 {
		listeners += ",CONTROLLER://" + c.controller
	}
	protocols += ",CONTROLLER:PLAINTEXT"
	for _, name := range slices.Sorted(maps.Keys(n.Listeners)) {
		listeners += "," + name + "://" + n.Listeners[name]
		protocols += "," + name + ":" + c.config.Listeners[name]
	}
	return append([]string{
		"listeners=" + listeners,
		"listener.security.protocol.map=" + protocols,
		"inter.broker.listener.name=PLAINTEXT", // otherwise Kafka connects to itself without SASL
		"offsets.topic.num.partitions=1",
		"transaction.state.log.num.partitions=1",
		"share.coordinator.state.topic.num.partitions=1",
		"group.initial.rebalance.delay.ms=0",
	}, c.config.Properties...)
}
