package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework"
)

// TestOnApacheKafka checks that the console works with an Apache Kafka broker.
func TestOnApacheKafka(t *testing.T) {
	brokers := framework.StartKafka(t, framework.Config{}).Address()
	fillCluster(t, brokers)
	b := open(t, node.Service(t, "console", brokers, "schema.registry.url=", "connect.url=", "moldau.console.refresh.ms=200"))
	b.visit("overview")
	b.see("the broker does not report its health")
	b.visit("topics")
	b.press("Create topic")
	b.fill("Name", "made-here")
	b.press("Create")
	b.press("Produce message")
	b.fill("Value", "hello")
	b.press("Produce")
	b.see("at offset 0")
	b.press("Close")
	b.setRetention("made-here")
	b.visit("topics", "orders")
	b.fill("Filter", "value.total = 699")
	b.press("Search")
	b.see("4 found")
	b.visit("topics", "orders", "producers")
	b.see("Producer ID")
	b.visit("topics", "orders.dead-letters")
	b.press("Redrive dead letters")
	b.press("Redrive")
	b.see("1 sent to payments")
	b.visit("groups", "billing <b>worker</b>")
	b.press("Reset offsets")
	b.see("300 messages will be consumed again.")
	b.press("Reset")
	b.see("Committed")
	b.visit("nodes")
	b.see("active controller")
	b.press("Elect preferred leaders")
	b.see("All partitions already have their preferred leader.")

	// Groups that use the consumer rebalance protocol are described by a different request.
	reader, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.ClientID("new-reader"), kgo.ConsumerGroup("new"), kgo.ConsumeTopics("orders"), kgo.ServerSideBalancer())
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	b.visit("groups")
	b.see("Stable")
	b.visit("groups", "new")
	b.see("new-reader")
	b.see("orders: 0, 1, 2")
	b.screenshot("members")
	b.checkNoErrors()
}
