package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
)

const (
	// warehousePrefix starts the names of the tenant's topics.
	warehousePrefix = "warehouse."
	stockTopic      = warehousePrefix + "stock"
	// stockInterval is the time between two stock counts.
	stockInterval = time.Second
)

// createStock creates the topic that the mirror copies from the warehouse's cluster.
// It precedes the mirror's start, because a mirror without topics logs a warning.
func createStock(warehouse string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(warehouse))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	_, err = admin.NewClient(client, requestTimeout).CreateTopics(ctx, admin.TopicSpec{Partitions: 2, ReplicationFactor: 1}, stockTopic)
	return err
}

// countStock produces stock counts in the warehouse's cluster until ctx is done.
func (s *shop) countStock(ctx context.Context) {
	var id int64
	s.repeat(ctx, "produce stock counts", stockInterval, func() error {
		id++
		store, o := newOrder(id)
		value := fmt.Appendf(nil, `{"store":%q,"product":%q,"inStock":%d}`, store, o.Product, 10*o.Quantity)
		return s.warehouse.ProduceSync(ctx, &kgo.Record{Topic: stockTopic, Key: []byte(o.Product), Value: value}).FirstErr()
	})
}
