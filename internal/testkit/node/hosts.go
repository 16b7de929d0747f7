package node

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"testing"
)

// The ports of a node that has its own host.
const (
	KafkaPort      = 9092
	ControllerPort = 9093
	HTTPPort       = 9094
)

// Host is a machine on which nodes and services run. Package hosts creates them.
type Host interface {
	// Address returns the IP address.
	Address() string
	// Wrap returns the prefix of a command line that runs on the host.
	Wrap() []string
}

// localhost is the machine of the test itself.
type localhost struct{}

func (localhost) Address() string { return "127.0.0.1" }
func (localhost) Wrap() []string  { return nil }

func addressOn(host Host, port int) string {
	return net.JoinHostPort(host.Address(), strconv.Itoa(port))
}

// Member describes a node that has its own host.
type Member struct {
	Host Host
	// Binary is the binary of the first start. The default is the binary of this source tree.
	Binary string
	// Data is the log directory. The default is a temporary directory.
	Data string
	// Config is the path of a server.properties file on the host, which sets the node's ID, roles and listeners.
	// A member after the third requires it.
	Config string
}

// StartOnHosts is like StartCluster, with one node for each of at most six members. Their IDs count from 1.
func StartOnHosts(t testing.TB, members []Member, flags ...string) *Cluster {
	t.Helper()
	return NewOnHosts(t, members, flags...).startAll()
}

// NewOnHosts is like StartOnHosts, but starts no node.
func NewOnHosts(t testing.TB, members []Member, flags ...string) *Cluster {
	t.Helper()
	if len(members) == 0 || len(members) > nodesMax {
		t.Fatalf("a cluster has 1 to %d members, not %d", nodesMax, len(members))
	}
	c := &Cluster{t: t, flags: flags, members: members}
	c.wrap = func(id int32) []string { return members[id-1].Host.Wrap() }
	for i, member := range members {
		c.programs[i+1] = member.Binary
	}
	c.prepare()
	return c
}

// place sets the addresses and the log directory of a node that has its own host.
func (m Member) place(at *location) {
	at.kafka = addressOn(m.Host, KafkaPort)
	at.controller = addressOn(m.Host, ControllerPort)
	at.http = addressOn(m.Host, HTTPPort)
	if m.Data != "" {
		at.data = m.Data
	}
}

// Switch starts a node with another binary, which its later starts also use. If the node is running, Switch first
// stops it with SIGTERM.
func (c *Cluster) Switch(id int32, binary string) error {
	if c.nodes[id] != nil {
		err := c.Stop(id)
		if err != nil {
			return fmt.Errorf("switch the binary: %w", err)
		}
	}
	c.programs[id] = binary
	return errors.Join(c.Restart(id), c.Fallen())
}
