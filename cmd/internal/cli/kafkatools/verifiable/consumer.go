package verifiable

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

func runConsumer(c *tool.Call) error {
	p, err := parse(c, "consumer.config", options.String("topic", "TOPIC", "topic to read").Required(),
		options.String("group-id", "GROUP", "ID of the group").Required(),
		options.String("group-instance-id", "ID", "join as a static member"),
		options.String("group-protocol", "PROTOCOL", "classic or consumer").Default("classic"),
		options.String("group-remote-assignor", "NAME", "assignor of the consumer protocol"),
		options.String("assignment-strategy", "CLASS", "assignor of the classic protocol").Default("org.apache.kafka.clients.consumer.RangeAssignor"),
		options.Int("session-timeout", "MS", "the property session.timeout.ms"),
		options.String("reset-policy", "POLICY", "the property auto.offset.reset").Default("earliest"),
		options.Flag("verbose", "print each record"), options.Flag("enable-autocommit", "commit periodically instead of after each poll"))
	if err != nil {
		return err
	}
	for _, names := range [][2]string{
		{"bootstrap-server", "bootstrap.servers"}, {"group-id", "group.id"}, {"group-instance-id", "group.instance.id"}, {"group-protocol", "group.protocol"},
		{"group-remote-assignor", "group.remote.assignor"}, {"assignment-strategy", "partition.assignment.strategy"},
		{"session-timeout", "session.timeout.ms"}, {"reset-policy", "auto.offset.reset"},
	} {
		if value := c.String(names[0]); value != "" {
			p[names[1]] = value
		}
	}
	p["enable.auto.commit"] = strconv.FormatBool(c.Has("enable-autocommit"))
	out, started := &events{call: c}, make(chan struct{})
	rebalance := func(name string) func(map[string][]int32) {
		return func(partitions map[string][]int32) {
			list := []object{}
			for _, index := range slices.Sorted(slices.Values(partitions[c.String("topic")])) {
				list = append(list, object{"topic", c.String("topic"), "partition", index})
			}
			<-started
			out.print(name, "partitions", list)
		}
	}
	consumer, err := clients.NewConsumer(c, p, clients.Subscription{Topic: c.String("topic"), Assigned: rebalance("partitions_assigned"), Revoked: rebalance("partitions_revoked")})
	if err != nil {
		return err
	}
	return clients.Interruptible(func(ctx context.Context) error {
		out.print("startup_complete")
		close(started)
		if err := consume(ctx, c, consumer, out); ctx.Err() != nil {
			out.print("shutdown_requested")
		} else if err != nil {
			c.Warnf("ERROR Error during processing, terminating consumer process: %s", java.Describe(err))
		}
		consumer.Close()
		if out.print("shutdown_complete"); ctx.Err() == nil {
			out.print("shutdown_requested") // Kafka prints this at every exit
		}
		return nil
	})
}

// span describes the records of one partition in a poll.
type span struct{ count, first, last int64 }

func consume(ctx context.Context, c *tool.Call, consumer *clients.Consumer, out *events) error {
	topic, left := c.String("topic"), c.Long("max-messages")
	for left != 0 {
		records, err := consumer.Poll(ctx)
		if err != nil {
			return err
		}
		spans, count, taken := map[int32]span{}, 0, 0
		for ; taken < len(records) && left != 0; taken++ {
			if r := records[taken]; !r.Attrs.IsControl() {
				s, seen := spans[r.Partition]
				if !seen {
					s.first = r.Offset
				}
				spans[r.Partition], count, left = span{s.count + 1, s.first, r.Offset}, count+1, left-1
				if c.Has("verbose") {
					out.print("record_data", "key", text(r.Key), "value", text(r.Value), "topic", topic, "partition", r.Partition, "offset", r.Offset)
				}
			}
		}
		if consumer.Advance(records[:taken]); count == 0 {
			continue
		}
		summaries, committed, offsets := []object{}, []object{}, clients.Positions{topic: {}}
		for _, index := range slices.Sorted(maps.Keys(spans)) {
			s := spans[index]
			summaries = append(summaries, object{"topic", topic, "partition", index, "count", s.count, "minOffset", s.first, "maxOffset", s.last})
			committed = append(committed, object{"topic", topic, "partition", index, "offset", s.last + 1})
			offsets[topic][index] = kgo.EpochOffset{Epoch: -1, Offset: s.last + 1}
		}
		if out.print("records_consumed", "count", count, "partitions", summaries); c.Has("enable-autocommit") {
			continue
		}
		if err := consumer.Commit(ctx, offsets); err != nil {
			out.print("offsets_committed", "offsets", committed, "error", err.Error(), "success", false)
		} else {
			out.print("offsets_committed", "offsets", committed, "success", true)
		}
	}
	return nil
}
