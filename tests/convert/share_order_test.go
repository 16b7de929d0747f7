package convert

import (
	"maps"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestOrderedQueueOnKafka exports a share group whose records wait for their key. Kafka must deliver
// exactly the incomplete records.
func TestOrderedQueueOnKafka(t *testing.T) {
	kafka := kafkajvm.Server(t)
	c := newCluster(t, false, combined, combined, combined)
	c.flags = node.SetFlags("share.coordinator.state.topic.num.partitions=1")
	c.startMoldau()
	producer := c.newClient(kgo.DefaultProduceTopic("jobs"))
	defer producer.Close()
	c.await("the topic", func() error {
		_, err := kadm.NewClient(producer).CreateTopic(c.context(), 1, 3, nil, "jobs")
		return err
	})
	configure := kmsg.NewPtrIncrementalAlterConfigsRequest()
	configure.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "workers",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "moldau.share.redelivery.backoff.ms", Value: new("1000")},
			{Name: "share.auto.offset.reset", Value: new("earliest")}, {Name: "moldau.share.order", Value: new("key")},
		},
	}}
	check(t, kerr.ErrorForCode(must(configure.RequestWith(c.context(), producer)).Resources[0].ErrorCode))
	for _, key := range []string{"a", "a", "b", "a", "b"} {
		check(t, producer.ProduceSync(c.context(), kgo.KeyStringRecord(key, "job")).FirstErr())
	}
	consume := func(records int, accepts string) []int64 {
		member := c.newClient(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
		defer member.Close()
		ctx, accepted := c.context(), map[int64]bool{}
		for len(accepted) < records {
			for r := range member.PollFetches(ctx).RecordsAll() {
				if string(r.Key) != accepts && accepts != "" {
					r.Ack(kgo.AckRelease)
					continue
				}
				r.Ack(kgo.AckAccept)
				accepted[r.Offset] = true
			}
			check(t, member.FlushAcks(ctx))
			check(t, ctx.Err())
		}
		return slices.Sorted(maps.Keys(accepted))
	}
	consume(2, "b")
	c.stop(syscall.SIGTERM)

	c.onAll(true, "has saved its metadata", "export-to-kafka", "--save-metadata", "voters")
	c.onAll(false, "loses the property moldau.share.order", "export-to-kafka", "--metadata", "voters")
	c.startKafka(kafka)
	if got := consume(3, ""); !slices.Equal(got, []int64{0, 1, 3}) {
		t.Errorf("Kafka delivers the offsets %v", got)
	}
}
