package console

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// awaitMoves waits until the topic heavy is or is not being reassigned, and the cluster has the given
// numbers of dynamic throttle configs on that topic and on its brokers.
func (c securedConsole) awaitMoves(moving bool, onTopic, onBrokers int) {
	c.t.Helper()
	wait.For(c.t, settleTimeout, func() error {
		active, failure := executor.Active(c.t.Context(), c.admin)
		count := func(r admin.ConfigResource) (n int) {
			configs, err := c.admin.DescribeConfigs(c.t.Context(), r)
			failure = cmp.Or(failure, err)
			for _, e := range configs {
				if strings.Contains(e.Name, "throttle") && strings.HasPrefix(e.Source, "DYNAMIC") {
					n++
				}
			}
			return n
		}
		topic := count(admin.TopicResource("heavy"))
		brokers := count(admin.BrokerResource(1)) + count(admin.BrokerResource(2)) + count(admin.BrokerResource(3))
		return cmp.Or(failure, wait.Expect(moving == (len(active) > 0) && topic == onTopic && brokers == onBrokers,
			"%d moves, %d throttle configs on the topic and %d on the brokers", len(active), topic, brokers))
	})
}

// TestThrottleIsSetAndRemoved ends a throttled reassignment in each possible way.
func TestThrottleIsSetAndRemoved(t *testing.T) {
	cluster := node.StartCluster(t, consoleapi.AuthorizerFlags()...)
	c := startSecured(t, cluster.Seeds())
	c.expect(`root POST /topics {"name":"heavy","partitions":1,"replicas":1}`, "200", "")
	fillHeavy(t, cluster)
	const reassign, cancel, list = " POST /topics/heavy/replicas ", " DELETE /topics/heavy/moves", " GET /topics/heavy/moves"
	const slow = reassign + `{"replicas":3,"throttle":1000}`
	start := func() {
		t.Helper()
		c.expect("root"+slow, "200", `"to"`)
		if t.Failed() {
			t.FailNow()
		}
		c.awaitMoves(true, 2, 9) // each broker has two rates and a marker
	}

	t.Log("denied")
	c.await("viewer"+list, `"of":1`)
	c.expect("viewer"+reassign+`{"replicas":3}`, "403", "")
	c.expect("mover"+slow, "403", "cannot set the throttle")
	c.awaitMoves(false, 0, 0)

	t.Log("canceled")
	start()
	c.expect("root"+slow, "409", "")
	c.expect("viewer"+cancel, "403", "")
	c.expect("viewer"+list, "200", `"active":true`)
	c.expect("mover"+cancel, "200", "")
	c.awaitMoves(false, 0, 0)

	t.Log("the console stops")
	start()
	if err := c.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	c.awaitMoves(false, 0, 0)

	t.Log("canceled after a crash")
	c = startSecured(t, cluster.Seeds())
	start()
	if err := c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	c = startSecured(t, cluster.Seeds())
	c.expect("root"+cancel, "200", "")
	c.awaitMoves(false, 0, 0)

	t.Log("completed")
	c.expect("root"+reassign+`{"replicas":3,"throttle":1000000000}`, "200", `"to"`)
	c.await("root"+list, `{"active":false,"pending":0,"throttle":0}`)
	c.awaitMoves(false, 0, 0)
	c.await("root POST /topics/heavy/replicas?dry=1 "+`{"replicas":3}`, `"moves":[]`)
}

// TestConcurrentReassignments checks that reassignments neither disturb each other nor stay incomplete.
func TestConcurrentReassignments(t *testing.T) {
	cluster := node.StartCluster(t, consoleapi.AuthorizerFlags()...)
	c := startSecured(t, cluster.Seeds())
	for _, topic := range []string{
		`"heavy","partitions":1`, `"light","partitions":1`, `"wide","partitions":60`,
		`"manual","partitions":1,"settings":{"leader.replication.throttled.replicas":"0:1"}`,
	} {
		c.expect(`root POST /topics {"replicas":1,"name":`+topic+`}`, "200", "")
	}
	fillHeavy(t, cluster)
	c.await(`root POST /topics/wide/replicas?dry=1 {"replicas":2}`, `"partition":59`)

	t.Log("a move without a throttle leaves other throttles alone")
	c.expect(`root POST /topics/light/replicas {"replicas":2}`, "200", `"to"`)
	c.await("root GET /topics/light/moves", `"active":false`)
	c.expect("root GET /topics/manual/settings", "200", `"0:1"`)

	t.Log("a second rate is rejected")
	c.expect(`root POST /topics/heavy/replicas {"replicas":3,"throttle":1000}`, "200", `"to"`)
	c.expect(`root POST /topics/manual/replicas {"replicas":3,"throttle":2000}`, "409", "different throttle")

	t.Log("waiting moves are listed, and survive the console")
	c.expect(`root POST /topics/wide/replicas {"replicas":2}`, "200", `"to"`)
	var listed struct {
		Moves []any
		Run   struct{ Pending int }
	}
	err := json.Unmarshal([]byte(strings.TrimPrefix(c.send("root GET /topics/wide/moves"), "200 ")), &listed)
	if err != nil || len(listed.Moves) < listed.Run.Pending {
		t.Errorf("%d moves are listed, and %d are pending: %v", len(listed.Moves), listed.Run.Pending, err)
	}
	if err := c.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	startSecured(t, cluster.Seeds()).await(`root POST /topics/wide/replicas?dry=1 {"replicas":2}`, `"moves":[]`)
}

// fillHeavy writes enough data for a throttled move to outlast a test.
func fillHeavy(t *testing.T, cluster *node.Cluster) {
	value := make([]byte, 500_000)
	rand.Read(value) // incompressible
	write(t, cluster.Seeds(), "heavy", slices.Repeat([]string{string(value)}, 40)...)
}
