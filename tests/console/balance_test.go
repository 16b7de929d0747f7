package console

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestBalance shows a plan without a balancer, and then executes and stops it with a balancer.
func TestBalance(t *testing.T) {
	c := node.StartCluster(t, "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1")
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1}}
	var records []*kgo.Record
	for p := range int32(6) {
		req.Topics[0].ReplicaAssignment = append(req.Topics[0].ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: []int32{1, 2}})
		for range 4 {
			records = append(records, &kgo.Record{Topic: "orders", Partition: p, Value: make([]byte, 600_000)})
		}
	}
	if _, err := req.RequestWith(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}

	b := open(t, node.Service(t, "console", c.Seeds(), quickConsole()...))
	b.visit("balance")
	b.see("No balancer is connected")
	b.until("a bar for each broker and measure", `document.querySelectorAll('.load-bar .now').length === 18`)

	balancer := node.Service(t, "balancer", c.Seeds(), "moldau.balancer.mode=propose", "moldau.balancer.new.broker.delay.ms=0", "disk.capacity.threshold=1",
		"default.replication.throttle=20000", "metric.sampling.interval.ms=500", "execution.progress.check.interval.ms=200")
	b.base = node.Service(t, "console", c.Seeds(), append(quickConsole(), "moldau.console.balancer.url="+balancer)...)
	b.visit("balance")
	b.see("Broker 3 is new or nearly empty")
	b.see("than its even share")
	b.screenshot("balance")
	o := colleague{b: b}
	const status = "/balancer/moldau/status"
	isRunning := o.finds(status, `"progress":{`)
	b.press("Execute plan")
	b.see("The balancer updates the plan")
	b.press("Execute")
	b.see("throttled to")
	b.until("a running move", `document.querySelector('[aria-label="Running moves"] progress') !== null`)
	b.screenshot("balance-progress")
	evaluate[bool](b, watchWrites)
	b.doubleClick("Stop")
	b.see("stopped")
	b.checkWrites(writeCase{routes: []string{"POST /balancer/moldau/stop"}})

	t.Run("writes", func(t *testing.T) {
		peer.Heavy(t)
		idle := func(string) {
			if isRunning("") {
				o.does("POST /balancer/moldau/stop {}")("")
			}
			wait.Contains(b.t, waitTimeout, "false", func() string { return fmt.Sprint(isRunning("")) })
		}
		execute := func(string) {
			_, body := o.call("GET "+status, "")
			var shown struct{ Kind json.RawMessage }
			err := json.Unmarshal([]byte(body), &shown)
			if err != nil {
				b.t.Fatal(err)
			}
			o.does(`POST /balancer/moldau/execute {"kind":` + string(shown.Kind) + "}")("")
		}
		b.t = t
		b.tryWrites([]writeCase{{
			name: "execute", routes: []string{"POST /balancer/moldau/execute"}, submit: "Execute",
			open: o.opens(idle, "balance", "Execute plan"), applied: isRunning,
			interfere: execute, conflict: "review the new plan", isShared: true,
		}})
	})
}
