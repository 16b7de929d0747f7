package moves

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestGuards runs the commands where a wrong result would harm the cluster. Nodes 1 and 2 are
// brokers and voters, node 3 is only a voter, and node 4 is only a broker.
func TestGuards(t *testing.T) {
	peer.Heavy(t)
	c, nodes := &cluster{t: t}, map[int]*node.Node{}
	controller := ports.Address(t)
	for id := 1; id <= 4; id++ {
		flags := []string{
			"--node-id", fmt.Sprint(id), "--set", "allow.everyone.if.no.acl.found=true",
			"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		}
		flags = append(flags, map[int][]string{
			1: {"--listen", ports.Address(t), "--controller-listen", controller},
			2: {"--listen", ports.Address(t), "--controller-listen", ports.Address(t), "--join", controller},
			3: {"--roles", "controller", "--controller-listen", ports.Address(t), "--join", controller},
			4: {"--listen", ports.Address(t), "--join", controller},
		}[id]...)
		nodes[id] = node.Start(t, node.Options{Listens: true, Flags: flags})
	}
	c.seed = nodes[1].Kafka
	c.await("3 of 3 brokers in service", "cluster", "status")
	for _, id := range []string{"2", "3"} {
		c.await("already a voter", "cluster", "quorum", "add", id)
	}
	c.moldau("", "topic", "create", topic, "-p", "1", "-r", "2", "-c", "min.insync.replicas=1")
	c.moldau("", "topic", "reassign", topic, "--replicas", "1,2")
	run := func(name string, f func(*cluster)) {
		t.Run(name, func(t *testing.T) { f(&cluster{t: t, seed: c.seed}) })
	}
	run("operator's rates", func(c *cluster) { c.keepRates(false) })
	run("operator's rates and wildcards", func(c *cluster) { c.keepRates(true) })
	run("what if voters are lost", func(c *cluster) {
		const lost = "the metadata quorum loses its majority"
		c.moldau(lost, "cluster", "rebalance", "--measure", "0", "--what-if", "lose-broker=1,lose-broker=2")
		if out := c.moldau("", "cluster", "rebalance", "--measure", "0", "--what-if", "lose-broker=2,lose-broker=4"); strings.Contains(out, lost) {
			c.t.Errorf("two of three voters remain:\n%s", out)
		}
	})
	run("hidden topic", func(c *cluster) { c.hideTopic(nodes[4]) })
	run("decommission a controller", func(c *cluster) {
		c.fails("does not exist", "broker", "decommission", "9")
		c.moldau("would only leave", "broker", "decommission", "3", "--dry-run")
		c.moldau("removed node 3 from the metadata quorum", "broker", "decommission", "3")
		c.await("you can stop it", "broker", "decommission", "3")
		c.await("already a voter", "cluster", "quorum", "add", "3")
	})
	run("controller has just stopped", func(c *cluster) {
		c.moldau("is safe to stop", "cluster", "safe-to-stop", "2", "--wait", "2m")
		nodes[3].Kill()
		c.fails("metadata quorum", "cluster", "safe-to-stop", "2")
	})
}

// fails runs a command that must fail and print want.
func (c *cluster) fails(want string, args ...string) {
	c.t.Helper()
	if out, err := c.command(args...).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		c.t.Errorf("moldau %s: %v, want a failure with %q in:\n%s", strings.Join(args, " "), err, want, out)
	}
}

// keepRates kills the command during a throttled move. The next run must restore the operator's rates.
func (c *cluster) keepRates(wildcards bool) {
	if wildcards {
		c.moldau("", "topic", "alter", topic, "-c", "leader.replication.throttled.replicas=*", "-c", "follower.replication.throttled.replicas=*")
	}
	const rate = "77777777"
	c.moldau("", "config", "alter", "broker", "1", "-c", "leader.replication.throttled.rate="+rate)
	c.await(rate, "config", "describe", "broker", "1")
	produce := c.command("produce", topic)
	produce.Stdin = strings.NewReader(strings.Repeat(strings.Repeat("x", recordBytes)+"\n", 5000))
	if out, err := produce.CombinedOutput(); err != nil {
		c.t.Fatalf("produce: %v\n%s", err, out)
	}
	cmd := c.command("topic", "reassign", topic, "--replicas", "1,2,4", "--throttle", "1")
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.await("COPIED", "topic", "reassign", "--status")
	_, _ = cmd.Process.Kill(), cmd.Wait() // the status is that of the signal
	for _, id := range []string{"1", "2", "4"} {
		c.await("follower.replication.throttled.rate", "config", "describe", "broker", id)
	}
	c.moldau("canceled", "topic", "reassign", "--cancel")
	for id, want := range map[string]int{"1": 1, "2": 0, "4": 0} {
		wait.For(c.t, time.Minute, func() error {
			if out := c.moldau("", "config", "describe", "broker", id); strings.Count(out, "throttle") != want || strings.Count(out, rate) != want {
				return fmt.Errorf("broker %s does not have the operator's rates:\n%s", id, out)
			}
			return nil
		})
	}
}

// hideTopic denies access to a topic of broker 4. No command may then report that it has relieved the broker.
func (c *cluster) hideTopic(broker4 *node.Node) {
	c.moldau("", "topic", "create", "secret", "-p", "1", "-r", "2")
	c.moldau("", "topic", "reassign", "secret", "--replicas", "4,1")
	c.moldau("", "acl", "add", "--deny", "*", "--operation", "all", "--topic", "secret")
	c.await("may not describe all topics", "cluster", "safe-to-stop", "4")
	c.fails("may describe all topics", "broker", "maintenance", "4")
	if err := broker4.Stop(); err != nil {
		c.t.Fatal(err)
	}
	c.await("2 of 3 brokers in service", "cluster", "status")
	c.fails("may describe all topics", "broker", "decommission", "4", "--disk-limit", "1")
}
