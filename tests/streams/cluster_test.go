package streams

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/streams"
)

// cluster is a node with a client.
type cluster struct {
	t       *testing.T
	ctx     context.Context
	fail    context.CancelCauseFunc
	brokers string
	cl      *kgo.Client
}

func newCluster(t *testing.T) *cluster {
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	t.Cleanup(cancel)
	c := &cluster{t: t, brokers: n.Kafka}
	c.ctx, c.fail = context.WithCancelCause(ctx)
	c.cl = c.client()
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) client(options ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.brokers), kgo.MetadataMinAge(100*time.Millisecond))...)
	c.must(err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) create(partitions int32, config map[string]*string, topics ...string) {
	c.t.Helper()
	responses, err := kadm.NewClient(c.cl).CreateTopics(c.ctx, partitions, 1, config, topics...)
	c.must(err)
	c.must(responses.Error())
}

// read returns a function that waits for the next committed record of a topic.
func (c *cluster) read(topic string) func() *kgo.Record {
	cl := c.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	return func() *kgo.Record {
		c.t.Helper()
		for c.ctx.Err() == nil {
			if records := cl.PollRecords(c.ctx, 1).Records(); len(records) > 0 {
				return records[0]
			}
		}
		c.t.Fatalf("no record in %s: %v", topic, context.Cause(c.ctx))
		return nil
	}
}

// run runs an application until the test ends. If Run returns an error, all waits fail with it.
func (c *cluster) run(b *streams.Builder, config streams.Config) {
	topology, err := b.Build()
	c.must(err)
	config.Brokers = []string{c.brokers}
	app, err := streams.NewApp(topology, config)
	c.must(err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.fail(app.Run(c.ctx))
	}()
	c.t.Cleanup(func() { c.fail(nil); <-done })
}

func countOf(r *kgo.Record) int64 {
	n, _ := streams.Int64{}.Decode(r.Value) // a wrong size is a wrong count
	return n
}
