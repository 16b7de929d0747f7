package upgrade

import (
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// handOver changes a leader in each planned way, and checks that a producer with acks=1 loses nothing.
func (c *secured) handOver(binary string) {
	c.run("", "topic create handover --partitions 1")
	c.run("", "topic reassign handover:0 --replicas 1,2,3")
	c.await("topic elect handover", "")
	finish := c.produceWithLeaderAcks("handover")
	c.roll(binary, 1)
	c.await("topic elect handover", "")
	c.run("", "topic reassign handover:0 --replicas 3,2")
	missing := finish()
	if len(missing) == 0 {
		c.t.Fatal("no record was acknowledged")
	}
	acknowledged := len(missing)

	c.run("end\n", "produce handover")
	consumer := c.connect(kgo.ConsumeTopics("handover"))
	for last := ""; last != "end"; {
		fetches := consumer.PollFetches(c.ctx)
		must(c.t, fetches.Err())
		for _, r := range fetches.Records() {
			last = string(r.Value)
			delete(missing, last)
		}
	}
	if len(missing) > 0 {
		c.t.Errorf("%d of %d acknowledged records are lost", len(missing), acknowledged)
	}
	c.t.Logf("%d records were acknowledged during the changes of the leader", acknowledged)
}

// produceWithLeaderAcks writes records until finish is called, which returns the acknowledged values.
func (c *secured) produceWithLeaderAcks(topic string) (finish func() map[string]bool) {
	producer := c.connect(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0))
	acknowledged := map[string]bool{}
	stop := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; c.ctx.Err() == nil; i++ {
			select {
			case <-stop:
				return
			default:
			}
			value := strconv.Itoa(i)
			err := producer.ProduceSync(c.ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr()
			if err == nil {
				acknowledged[value] = true
			}
		}
	})
	return func() map[string]bool {
		close(stop)
		running.Wait()
		return acknowledged
	}
}

func (c *secured) connect(options ...kgo.Opt) *kgo.Client {
	seeds := kgo.SeedBrokers(fmt.Sprint(c.hosts[2].Address(), ":", node.KafkaPort))
	client, err := kgo.NewClient(slices.Concat(c.security, options, []kgo.Opt{seeds})...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}
