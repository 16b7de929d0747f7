package demo

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// packers is the number of consumers in the share group.
	packers = 2
	// tick is the interval between two batches of orders, and between two polls of a consumer.
	tick = 200 * time.Millisecond
	// catchUpMax limits the time for which the generator makes up after a pause, such as a suspended host.
	catchUpMax = 2 * time.Second
	// leaveTimeout limits the wait for the clients at the end. They may be retrying a request.
	leaveTimeout = 2 * time.Second
	// releaseEvery is the distance between the shipments that need a second delivery.
	releaseEvery = 25
)

type order struct {
	ID       int64  `avro:"id"`
	Product  string `avro:"product"`
	Quantity int32  `avro:"quantity"`
	Cents    int64  `avro:"cents"`
	Delivery string `avro:"delivery"`
}

// newOrder returns an order and its store. The result depends only on the ID.
func newOrder(id int64) (store string, o order) {
	stores := []string{"prague", "vienna", "berlin", "warsaw", "budapest", "brno", "dresden", "linz"}
	deliveries := []string{"pickup", "standard", "standard", "express"}
	products := []struct {
		name  string
		cents int64
	}{{"green tea", 650}, {"black tea", 490}, {"oolong", 1190}, {"teapot", 3400}, {"cup", 850}, {"kettle", 5900}}
	r := rand.New(rand.NewPCG(uint64(id), 0))
	product, quantity := products[r.IntN(len(products))], 1+r.Int32N(4)
	o = order{ID: id, Product: product.name, Quantity: quantity, Cents: product.cents * int64(quantity), Delivery: deliveries[r.IntN(len(deliveries))]}
	return stores[r.IntN(len(stores))], o
}

// ordersPerSecond varies between 20 and 100, so that the console's charts have a shape.
func ordersPerSecond(elapsed time.Duration) float64 {
	return 60 + 30*math.Sin(elapsed.Seconds()/20) + 10*math.Sin(elapsed.Seconds()/3)
}

// run runs the shop's producers and consumers until ctx is done.
func (s *shop) run(ctx context.Context) {
	var clients sync.WaitGroup
	clients.Go(func() { s.sell(ctx) })
	clients.Go(func() { s.review(ctx) })
	clients.Go(func() { s.countStock(ctx) })
	for i := range packers {
		clients.Go(func() { s.pack(ctx, fmt.Sprintf("packer-%d", i+1)) })
	}
	<-ctx.Done()
	leaving, left := context.WithTimeout(context.Background(), leaveTimeout)
	go func() {
		clients.Wait()
		left()
	}()
	<-leaving.Done()
}

// sell produces orders until ctx is done.
func (s *shop) sell(ctx context.Context) {
	began := time.Now()
	last, next := began, int64(1)
	s.repeat(ctx, "produce orders", tick, func() error {
		now := time.Now()
		count := int64(math.Round(min(now.Sub(last), catchUpMax).Seconds() * ordersPerSecond(now.Sub(began))))
		first := next
		last, next = now, next+count
		return s.produce(ctx, first, count)
	})
}

func (s *shop) produce(ctx context.Context, first, count int64) error {
	var records []*kgo.Record
	for i := range count {
		store, o := newOrder(first + i)
		payload, err := s.codec.Marshal(o)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: ordersTopic, Key: []byte(store), Value: append(s.schemaID.Append(nil), payload...)})
	}
	err := s.producer.ProduceSync(ctx, records...).FirstErr()
	if errors.Is(err, kerr.UnknownTopicID) { // the user may create the topic again
		s.producer.PurgeTopicsFromProducing(ordersTopic)
	}
	return err
}

// pack processes shipments as a member of the share group until ctx is done.
func (s *shop) pack(ctx context.Context, name string) {
	const action = "process shipments"
	client, err := kgo.NewClient(kgo.SeedBrokers(s.at.Brokers), kgo.ClientID(name), kgo.ShareGroup(packersGroup), kgo.ConsumeTopics(shipmentsTopic), kgo.FetchMaxWait(tick))
	if err != nil {
		s.warn(action, err)
		return
	}
	defer client.Close()
	s.repeat(ctx, action, tick, func() error {
		fetches := client.PollFetches(ctx)
		for _, r := range fetches.Records() {
			if r.Offset%releaseEvery == 0 && r.DeliveryCount() == 1 {
				r.Ack(kgo.AckRelease)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
		return fetches.Err()
	})
}

// repeat calls step once per interval until ctx is done. Users are free to break the shop, so a failure
// does not stop the demo. Only the first of consecutive failures is reported.
func (s *shop) repeat(ctx context.Context, action string, interval time.Duration, step func() error) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for failing := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		err := step()
		if err != nil && !failing && ctx.Err() == nil {
			s.warn(action, err)
		}
		failing = err != nil
	}
}

func (s *shop) warn(action string, err error) {
	fmt.Fprintf(s.log, "moldau: the demo cannot %s: %v\n", action, err)
}
