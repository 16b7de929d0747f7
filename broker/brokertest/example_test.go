package brokertest_test

import (
	"context"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/broker/brokertest"
)

// A test would call brokertest.New instead of Start and Close.
func Example() {
	b, err := brokertest.Start(brokertest.Topic("orders", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer b.Close()
	client, err := kgo.NewClient(
		kgo.SeedBrokers(b.Addrs()...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ctx := context.Background()
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("tea")}).FirstErr(); err != nil {
		log.Fatal(err)
	}
	client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { fmt.Printf("%s\n", r.Value) })
	// Output: tea
}
