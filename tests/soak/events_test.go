package soak

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// perform begins the events of a step, holds the faults, and ends them in the same order.
func (c *company) perform(s step) {
	var ends []func()
	for _, e := range s.events {
		end := c.begin(e)
		if end != nil {
			ends = append(ends, end)
		}
	}
	if len(ends) > 0 {
		c.idleUntil(time.Now().Add(s.hold))
	}
	for _, end := range ends {
		end()
	}
	for _, e := range s.events {
		if m := c.members[e.target]; m != nil {
			c.awaitReady(m)
		}
	}
}

// begin injects a fault and returns its end, or completes an operation and returns nil.
func (c *company) begin(e event) (end func()) {
	m := c.members[e.target]
	if c.onHosts() && childPorts[e.target] != "" {
		return c.beginOnChild(e)
	}
	switch e.kind {
	case kill:
		services := children(m)
		m.process.Kill()
		for _, pid := range services { // as systemd does
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited with its parent
		}
		m.process = nil
		return func() { c.start(m) }
	case pause:
		must(c, m.process.Signal(syscall.SIGSTOP))
		return func() { must(c, m.process.Signal(syscall.SIGCONT)) }
	case fillDisk:
		return c.fillDisk(m)
	case stopStore:
		c.store.Stop()
		return c.store.Start
	case freezeStore:
		c.store.Freeze()
		return c.store.Thaw
	case addBroker:
		c.addBroker(e.target)
	case rotateKeys:
		c.rotateKeys()
	case rewriteKeys:
		c.expect(c.primary, "moldau keys rewrite", "all records are encrypted")
	case upgrade, restart:
		c.upgrade(m)
	case renewCertificates:
		c.run(nil, "moldau cluster init --renew-certificates")
	case finalize:
		c.version = current
		for _, s := range []*site{c.primary, c.standby} {
			c.expect(s, "moldau cluster finalize", "finalized level")
		}
	}
	return nil
}

// expect runs a command whose output must contain a text.
func (c *company) expect(s *site, line, want string) {
	c.Helper()
	out := c.run(s, line)
	if !strings.Contains(out, want) {
		c.Fatalf("%s: %q is missing from:\n%s", line, want, out)
	}
}

// upgrade follows docs/how-to/restart-and-upgrade.md.
func (c *company) upgrade(m *member) {
	if !slices.Contains(others, m.name) {
		c.run(c.primary, "moldau cluster safe-to-stop --wait 2m "+nodeID(m.name))
	}
	must(c, m.process.Stop())
	m.version = current
	c.start(m)
}

// addBroker follows docs/how-to/add-and-remove-nodes.md, and moves replicas to the new broker.
func (c *company) addBroker(name string) {
	if c.onHosts() {
		c.run(nil, "moldau cluster init --add-hosts "+c.addHost(c.primary, name).Address())
		c.installNode(name)
	} else {
		c.primary.kafka[name] = ports.Address(c)
	}
	c.awaitReady(c.startNode(c.primary, name, ""))
	c.run(c.primary, "moldau cluster rebalance --measure 0 --disk-limit 1 --execute")
	c.run(c.primary, fmt.Sprintf("moldau topic reassign %s:0 --replicas %s,1,2", payments.topic, nodeID(name)))
}

// rotateKeys follows docs/how-to/encrypt-data-at-rest.md, and destroys the retired master key.
func (c *company) rotateKeys() {
	c.run(nil, "moldau keys generate --add primary.key")
	c.run(c.primary, "moldau keys rotate")
	text, err := os.ReadFile(c.path("primary.key"))
	must(c, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	c.writeFile("newest.key", lines[len(lines)-1])
	must(c, os.Rename(c.path("newest.key"), c.path("primary.key")))
	c.run(c.primary, "moldau keys rotate --all-topics")
}
