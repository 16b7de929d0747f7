package moves

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

// A second command with a higher throttle must not speed up the moves of the first.
func TestConcurrentThrottles(t *testing.T) {
	t.Parallel()
	c := newCluster(t, framework.StartMoldau)
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	for _, topic := range []string{"slow", "fast"} {
		c.moldau("", "topic", "create", topic, "-r", "1")
		for range 20 {
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 500_000)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.AddBrokers(1)
	c.await("2 of 2 brokers in service", "cluster", "status")
	for _, move := range [][2]string{{"slow", "1000"}, {"fast", "900000000"}} {
		cmd := c.command("topic", "reassign", move[0], "--replicas", "1,2", "--throttle", move[1])
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() })
		c.await(move[0], "topic", "reassign", "--status")
	}
	for _, id := range []string{"1", "2"} {
		if out := c.moldau("leader.replication.throttled.rate", "config", "describe", "broker", id); strings.Contains(out, "900000000") {
			t.Errorf("the second command has raised the rate of broker %s:\n%s", id, out)
		}
	}
}

// Without its registration, a former controller cannot block a finalization.
func TestDecommissionUnregistersControllers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, framework.StartMoldau)
	for id, roles := range map[string]string{"2": "broker,controller", "3": "controller"} {
		flags := []string{"--node-id", id, "--controller-listen", ports.Address(t), "--roles", roles, "--join", c.Controller()}
		if roles != "controller" {
			flags = append(flags, "--listen", ports.Address(t))
		}
		n := node.Start(t, node.Options{Listens: true, Flags: flags})
		wait.For(t, raiseTimeout, func() error { return c.command("cluster", "quorum", "add", id).Run() })
		c.moldau("", "cluster", "quorum", "remove", id)
		if err := n.Stop(); err != nil {
			t.Fatal(err)
		}
		c.moldau("", "broker", "decommission", id)
		if out, _ := c.command("cluster", "quorum", "unregister", id).CombinedOutput(); !strings.Contains(string(out), "not currently registered") {
			t.Errorf("node %s was still registered: %s", id, out)
		}
	}
}
