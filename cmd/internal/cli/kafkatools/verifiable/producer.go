package verifiable

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

func runProducer(c *tool.Call) error {
	p, err := parse(c, "producer.config", options.String("topic", "TOPIC", "topic to produce to").Required(),
		options.Int("throughput", "N", "records per second, or -1 for no limit").Default("-1"),
		options.Int("acks", "ACKS", "0, 1 or -1").Default("-1"),
		options.Long("message-create-time", "MS", "timestamp of the first record").Default("-1"),
		options.Int("value-prefix", "N", "start each value with this number and a dot"),
		options.Int("repeating-keys", "N", "use the keys from 0 to N-1 in turn"))
	if err != nil {
		return err
	}
	if acks := c.Int("acks"); acks < -1 || acks > 1 {
		return &options.Error{Argparse: true, Message: fmt.Sprintf("argument --acks: invalid choice: '%d' (choose from {0,1,-1})", acks)}
	}
	clients.SetDefault(p, "bootstrap.servers", c.String("bootstrap-server"))
	clients.SetDefault(p, "acks", c.String("acks"))
	clients.SetDefault(p, "retries", "0")
	producer, err := clients.NewProducer(c, p, c.String("topic"), 64)
	if err != nil {
		return err
	}
	return clients.Interruptible(func(ctx context.Context) error {
		out, start := &events{call: c}, time.Now()
		out.print("startup_complete")
		sent, acked := produce(ctx, c, producer, out)
		out.print("shutdown_complete")
		out.print("tool_data", "sent", sent, "acked", acked, "target_throughput", c.Int("throughput"), "avg_throughput", float64(acked)/time.Since(start).Seconds())
		return nil
	})
}

// produce sends the records, waits for their results and closes the producer.
func produce(ctx context.Context, c *tool.Call, producer *clients.Producer, out *events) (sent, acked int64) {
	var successes atomic.Int64
	topic, found := c.String("topic"), false
	report := func(r *kgo.Record, err error) {
		if err == nil {
			successes.Add(1)
			out.print("producer_send_success", "key", text(r.Key), "value", text(r.Value), "topic", topic, "partition", r.Partition, "offset", r.Offset)
			return
		}
		err = clients.Explain(err)
		class, _, named := strings.Cut(java.Describe(err), ": "+err.Error())
		if !named {
			class = "org.apache.kafka.common.KafkaException"
		}
		out.print("producer_send_error", "key", text(r.Key), "value", text(r.Value), "topic", topic, "exception", "class "+class, "message", err.Error())
	}
	start, throttle := time.Now(), clients.NewThrottle(float64(c.Int("throughput")))
	for limit := c.Long("max-messages"); (limit < 0 || sent < limit) && ctx.Err() == nil; {
		r := &kgo.Record{Value: strconv.AppendInt(nil, sent, 10)}
		if c.Has("value-prefix") {
			r.Value = fmt.Appendf(nil, "%d.%d", c.Int("value-prefix"), sent)
		}
		if keys := c.Long("repeating-keys"); keys > 0 {
			r.Key = strconv.AppendInt(nil, sent%keys, 10)
		}
		if first := c.Long("message-create-time"); first != -1 {
			r.Timestamp = time.UnixMilli(first).Add(time.Since(start))
		}
		if !found {
			if err := producer.AwaitTopic(ctx); err != nil {
				report(r, err)
			} else {
				found = true
			}
		}
		if found {
			producer.Produce(context.WithoutCancel(ctx), r, report)
		}
		if sent++; sent != limit {
			throttle.Wait(ctx, sent)
		}
	}
	producer.Finish()
	return sent, successes.Load()
}
