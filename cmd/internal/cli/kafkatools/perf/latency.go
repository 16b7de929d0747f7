package perf

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/java/lang"
)

// pollTimeout is the longest wait for a record that was just produced.
const pollTimeout = time.Minute

// nameArguments converts the old positional arguments to options.
func nameArguments(c *tool.Call) error {
	names := []string{"--bootstrap-server", "--topic", "--num-records", "--producer-acks", "--record-size", "--command-config"}
	if len(c.Args) == 0 || len(c.Args[0]) > 1 && c.Args[0][0] == '-' {
		return nil
	}
	if len(c.Args) != 5 && len(c.Args) != 6 {
		return tool.Failf("Invalid number of arguments. Expected 5 or 6 positional arguments, but got %d. "+
			"Usage: bootstrap-server topic num-records producer-acks record-size [optional] command-config", len(c.Args))
	}
	var args []string
	for i, value := range c.Args {
		args = append(args, names[i], value)
	}
	c.Args = args
	c.Println("WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named arguments instead: " + java.Join(names, ", "))
	return nil
}

func parseLatency(c *tool.Call) error {
	optional := func(name, arg, help string) options.Option {
		return options.Int(name, arg, help).OptionalValue().Default("0")
	}
	if err := nameArguments(c); err != nil {
		return err
	}
	if err := c.Parse(options.Parser{Options: []options.Option{
		tool.BootstrapServer(), options.String("topic", "TOPIC", "topic to use; it is created if it does not exist"),
		options.Int("num-records", "N", "number of records"), options.String("producer-acks", "ACKS", "1 or all"),
		options.Int("record-size", "BYTES", "size of each value"), optional("record-key-size", "BYTES", "size of each key"),
		optional("num-headers", "N", "number of headers"), optional("record-header-key-size", "BYTES", "size of each header's key"),
		optional("record-header-size", "BYTES", "size of each header's value, or -1 for null"), tool.CommandConfig().OptionalValue(),
	}}); err != nil {
		return err
	}
	negative := func(name string) error {
		return options.Reject(c.Int(name) < 0, "Value for --%s must be a non-negative integer.", name)
	}
	return cmp.Or(c.Require("bootstrap-server", "topic", "num-records", "producer-acks", "record-size"),
		options.Reject(c.String("producer-acks") != "1" && c.String("producer-acks") != "all",
			"Invalid value for --producer-acks. Latency testing requires synchronous acknowledgement. Please use '1' or 'all'."),
		options.Reject(c.Int("num-records") <= 0, "Value for --num-records must be a positive integer."),
		negative("record-size"), negative("record-key-size"), negative("record-header-key-size"),
		options.Reject(c.Int("record-header-size") < -1, "Value for --record-header-size must be a non-negative integer or -1 for null header value."),
		negative("num-headers"))
}

func runLatency(c *tool.Call) error {
	if err := parseLatency(c); err != nil {
		return err
	}
	p, err := clients.Load(c.String("command-config"), nil)
	if err != nil {
		return err
	}
	maps.Copy(p, tool.Properties{"bootstrap.servers": c.String("bootstrap-server"), "linger.ms": "0", "acks": c.String("producer-acks")})
	producer, err := clients.NewProducer(c, p, c.String("topic"), clients.AnySize)
	if err != nil {
		return err
	}
	defer producer.Finish()
	return clients.Interruptible(func(ctx context.Context) error {
		ends, err := prepareTopic(ctx, c, producer)
		if err != nil {
			return err
		}
		consumer, err := clients.NewConsumer(c, p, clients.Subscription{Partitions: ends})
		if err != nil {
			return err
		}
		defer consumer.Close()
		return measureLatency(ctx, c, producer, consumer)
	})
}

// prepareTopic creates the topic if it does not exist, and returns its end offsets.
func prepareTopic(ctx context.Context, c *tool.Call, producer *clients.Producer) (map[string]map[int32]kgo.Offset, error) {
	topic, admin := c.String("topic"), kadm.NewClient(producer.Client)
	topics, err := admin.ListTopicsWithInternal(ctx)
	if err == nil && !topics.Has(topic) {
		c.Printf("Topic \"%s\" does not exist. Will create topic with 1 partition(s) and replication factor = 1\n", topic)
		if _, err = admin.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
			c.Printf("Creation of topic %s failed\n", topic)
		}
	}
	if err == nil {
		err = producer.AwaitTopic(ctx)
	}
	if err != nil {
		return nil, clients.Explain(err)
	}
	for attempt := int64(1); ; attempt++ { // the leader of a new topic may not be ready
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err = cmp.Or(err, ends.Error()); !kerr.IsRetriable(err) || attempt == 100 {
			return ends.KOffsets(), clients.Explain(err)
		}
		clients.NewThrottle(10).Wait(ctx, 1)
	}
}

func measureLatency(ctx context.Context, c *tool.Call, producer *clients.Producer, consumer *clients.Consumer) error {
	var all summary
	var total time.Duration
	for i := range c.Int("num-records") {
		text := func(size string) []byte { return bytes.Repeat([]byte{byte('A' + i%26)}, int(max(c.Int(size), 0))) }
		sent := &kgo.Record{Key: text("record-key-size"), Value: text("record-size")}
		for range c.Int("num-headers") {
			header := kgo.RecordHeader{Key: string(text("record-header-key-size"))}
			if c.Int("record-header-size") >= 0 {
				header.Value = text("record-header-size")
			}
			sent.Headers = append(sent.Headers, header)
		}
		began := time.Now()
		if err := producer.ProduceSync(ctx, sent).FirstErr(); err != nil {
			return clients.Explain(err)
		}
		wait, cancel := context.WithTimeoutCause(ctx, pollTimeout, errors.New("poll() timed out before finding a result (timeout:[60000ms])"))
		records, err := consumer.Poll(wait)
		elapsed := time.Since(began)
		if cancel(); err != nil {
			return err
		}
		if len(records) != 1 || !sameRecord(sent, records[0]) {
			return tool.Failf("The record that was read is not the record that was sent. Use a topic that no other producer writes to.")
		}
		if i%1000 == 0 {
			c.Printf("%d\t%s\n", i, lang.Double(float64(elapsed)/1e6))
		}
		total += elapsed
		all.add(0, elapsed.Milliseconds())
	}
	c.Printf("Avg latency: %.4f ms\n", float64(total)/float64(all.records)/1e6)
	c.Printf("Percentiles: 50th = %d, 99th = %d, 99.9th = %d\n", all.percentile(0.5), all.percentile(0.99), all.percentile(0.999))
	return nil
}

func sameRecord(a, b *kgo.Record) bool {
	return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, func(x, y kgo.RecordHeader) bool { return x.Key == y.Key && bytes.Equal(x.Value, y.Value) })
}
