package mixed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestSwitchOfControllers replaces three controllers under load, and finalizes the switch. Broker 6 is killed before,
// and returns only afterwards. No other broker and no client restarts until then.
func TestSwitchOfControllers(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka,
			Roles: []string{controller, controller, controller, broker, broker, broker}})
		c.StartKafka(1, 2, 3)
		for id := int32(4); id <= 6; id++ {
			c.Join(id)
		}
		c.awaitBrokers(4, 5, 6)
		l := c.load(ledger.All()...)
		c.create("lonely", []int32{6}, "min.insync.replicas=1")
		c.produce("lonely", "a=1")
		c.cli("Next, stop all controllers", "doctor")

		c.Stop(syscall.SIGTERM, c.Node(1))
		c.Succeeds(1, "is imported", "import")
		c.expectKafkaLockedOut(1)
		c.Succeeds(1, "is exported", "export-to-kafka")
		c.StartKafka(1)
		c.Stop(syscall.SIGKILL, c.Node(6))
		c.awaitBrokers(4, 5)
		c.verify(l)

		c.SwitchControllers(1, 2, 3)
		c.verify(l)
		c.create("during", []int32{4, 5})
		c.expectDurability("os", "during", "lonely", "__consumer_offsets")
		c.cli("Next, run 'moldau cluster finalize'", "doctor")
		c.cli("finalized the switch", "cluster", "finalize")
		c.expectDurability("sync", "during", "lonely", "__consumer_offsets")
		c.cli("already at level", "cluster", "finalize")
		c.verify(l)
		for id := int32(4); id <= 5; id++ {
			log := c.Log(c.Node(id))
			if strings.Contains(log, "clients-sent-away") || strings.Count(log, "broker-registered") != 1 {
				t.Errorf("broker %d has closed its connections, or has not registered exactly once", id)
			}
		}

		// Broker 6 was killed with durability os, so its only replica does not count as complete.
		c.Join(6)
		c.awaitBrokers(4, 5, 6)
		c.AwaitLog(6, "controllers-switched")
		c.awaitPartition("lonely", -1)
		c.cli("lonely", "topic", "elect", "lonely", "--unclean", "--force")
		c.expect("lonely", "a=1")
		check(t, l.AwaitInSync())

		// A broker that still had its mark would count as damaged after a kill, and no partition would get a leader.
		brokers := c.Members[3:]
		c.Await("the removal of the marks", func() error {
			marks := must(filepath.Glob(filepath.Join(c.Dir, "data-*", "moldau.mixed")))
			return wait.Expect(len(marks) == 0, "%v exist", marks)
		})
		c.Stop(syscall.SIGKILL, brokers...)
		for _, m := range brokers {
			c.Join(m.ID) // the property has no effect any more
		}
		c.verify(l)
		c.compareReplicas(l)
	})
}

// TestKafkaControllerReturns restores Kafka's controller from a copy after the switch. The broker must reject it, also
// after a restart.
func TestKafkaControllerReturns(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka, Roles: []string{controller, broker}, Dynamic: true})
		data := filepath.Join(c.Dir, c.Node(1).Data())
		c.StartKafka(1)
		c.Join(2)
		c.awaitBrokers(2)
		c.create("orders", []int32{2})
		c.produce("orders", "a=1")
		c.Stop(syscall.SIGTERM, c.Node(1))
		check(t, os.CopyFS(data+".kafka", os.DirFS(data)))
		c.SwitchControllers(1)
		c.produce("orders", "b=2")

		c.Stop(syscall.SIGTERM, c.Node(2))
		c.Fails(2, "metadata", "export-to-kafka")
		c.Stop(syscall.SIGTERM, c.Node(1))
		check(t, errors.Join(os.Rename(data, data+".moldau"), os.Rename(data+".kafka", data)))
		c.StartKafka(1)
		c.Join(2)
		c.AwaitLog(2, "Moldau's controllers have replaced Kafka's: stop it")

		c.Stop(syscall.SIGTERM, c.Node(1))
		check(t, errors.Join(os.RemoveAll(data), os.Rename(data+".moldau", data)))
		c.StartMoldau(1)
		c.expect("orders", "a=1", "b=2")
	})
}

// TestConsoleAndMetrics follows a cluster through all stages.
func TestConsoleAndMetrics(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{controller, broker, broker}})
	c.StartKafka(1, 2)
	c.Join(3)
	c.awaitBrokers(2, 3)
	c.create("orders", []int32{2, 3})
	c.produce("orders", "first-key=1")
	service := node.StartService(t, "console", strings.Join(c.Addresses(), ","), "schema.registry.url=", "connect.url=",
		"moldau.console.sql.url=", "moldau.console.refresh.ms=200")
	console := consoleapi.Console{T: t, URL: service.URL}
	expectStage := func(metric, finding string) {
		t.Helper()
		c.place(2, 3)
		c.Await("the metric "+metric, func() error {
			text, err := get("http://" + c.Node(3).HTTP + "/metrics")
			_, value, _ := strings.Cut(text, "\nmoldau_mixed_kafka_brokers ")
			value, _, _ = strings.Cut(value, "\n")
			return errors.Join(err, wait.Expect(value == metric, "its value is %q", value))
		})
		console.Await("root GET /topics", "orders")
		console.Await("root GET /topics/orders/record?partition=0&offset=0", "first-key")
		console.Await("root GET /nodes/2/partitions", "orders")
		// No broker reports on a dedicated controller. Only the doctor shows risks, such as the stage.
		c.Await("the console's verdict", func() error {
			_, text := console.Call(http.MethodGet, "/overview", "")
			healthy := strings.Count(text, `"check":`) == 1 && strings.Contains(text, "controller-not-checked")
			return wait.Expect(healthy, "the overview is %s", text)
		})
		c.cli(finding, "doctor")
	}
	expectStage("1", "Next, stop broker 2")
	c.ToMoldau(2, syscall.SIGTERM)
	expectStage("0", "Next, stop all controllers")
	c.SwitchControllers(1)
	expectStage("", "switch-unfinalized")
	c.cli("finalized the switch", "cluster", "finalize")
	expectStage("", "controller-not-checked")
}

// get returns the body of a successful HTTP request.
func get(url string) (string, error) {
	resp, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), errors.Join(err, wait.Expect(resp.StatusCode == http.StatusOK, "status %s", resp.Status))
}

// expectKafkaLockedOut checks that Kafka does not start on an imported controller.
func (c *cluster) expectKafkaLockedOut(id int32) {
	c.T.Helper()
	c.StartKafka(id)
	c.AwaitExit(c.Node(id))
	_, err := os.Stat(filepath.Join(c.Dir, c.Node(id).Data(), "__cluster_metadata-0"))
	if !errors.Is(err, os.ErrNotExist) {
		c.T.Fatalf("Kafka has created another metadata log: %v", err)
	}
	check(c.T, os.Truncate(c.LogFile(c.Node(id)), 0)) // its exception is no complaint
}

// expectDurability waits until topics have a durability.
func (c *cluster) expectDurability(want string, topics ...string) {
	c.T.Helper()
	c.administer(fmt.Sprint(topics, " have durability ", want), func(ctx context.Context, admin *kadm.Client) error {
		described, err := admin.DescribeTopicConfigs(ctx, topics...)
		matching := 0
		for _, topic := range described {
			for _, config := range topic.Configs {
				if config.Key == "moldau.durability" && config.MaybeValue() == want {
					matching++
				}
			}
		}
		return errors.Join(err, wait.Expect(matching == len(topics), "only %d have it", matching))
	})
}
