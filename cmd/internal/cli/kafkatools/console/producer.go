package console

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/term"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/textfile"
)

// lineBytesMax limits a line of input.
const lineBytesMax = 256 << 20

var (
	producerProperty = renaming{"producer-property", "command-property"}
	producerConfig   = renaming{"producer.config", "command-config"}
	readerProperty   = renaming{"property", "reader-property"}
)

// producerSettings lists the options that set a client property, with the tool's default for it.
var producerSettings = [...]struct{ option, property, fallback string }{
	{"timeout", "linger.ms", "1000"},
	{"request-timeout-ms", "request.timeout.ms", "1500"},
	{"message-send-max-retries", "retries", "3"},
	{"retry-backoff-ms", "retry.backoff.ms", "100"},
	{"socket-buffer-size", "send.buffer.bytes", "102400"},
	{"max-memory-bytes", "buffer.memory", "33554432"},
	{"batch-size", "batch.size", "16384"},
	{"max-partition-memory-bytes", "batch.size", "16384"},
	{"metadata-expiry-ms", "metadata.max.age.ms", "300000"},
	{"max-block-ms", "max.block.ms", "60000"},
}

func producerParser() options.Parser {
	list := []options.Option{
		tool.BootstrapServer().Alias("broker-list"), options.String("topic", "TOPIC", "topic to produce to"),
		tool.CommandConfig(), clients.CommandProperty(),
		options.String("reader-property", "NAME=VALUE", "a property of the line reader, such as parse.key, key.separator, parse.headers or null.marker").Repeated(),
		options.String("reader-config", "FILE", "properties of the line reader"),
		options.String("line-reader", "CLASS", "Kafka's or Confluent's class that reads the lines"),
		options.Flag("sync", "wait for each record, and fail at the first error"),
		options.String("compression-codec", "CODEC", "none, gzip, snappy, lz4 or zstd; gzip if the value is omitted").OptionalValue(),
		options.String("request-required-acks", "ACKS", "the property acks"),
		producerProperty.option("NAME=VALUE"), producerConfig.option("FILE"), readerProperty.option("NAME=VALUE"),
	}
	for _, s := range producerSettings {
		list = append(list, options.Long(s.option, "N", "the property "+s.property).Default(s.fallback))
	}
	return options.Parser{Options: list}
}

func (v variant) produce(c *tool.Call) error {
	err := c.Parse(producerParser())
	if err == nil {
		err = c.Require("topic")
	}
	for _, r := range []renaming{producerConfig, producerProperty, readerProperty} {
		err = cmp.Or(err, options.Reject(c.Count(r.old, r.current) == 2, "Options --%s and --%s cannot be specified together.", r.current, r.old))
	}
	if err != nil {
		return err
	}
	if v.notices(c, "Warning:", producerProperty, producerConfig, readerProperty); c.Has("max-partition-memory-bytes") {
		c.Println("Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use --batch-size instead.")
	}
	_, seedsErr := tool.ParseSeeds(c.String("bootstrap-server"))
	if err := cmp.Or(options.Reject(c.String("bootstrap-server") == "", "Error while validating the bootstrap address"),
		options.Reject(seedsErr != nil, "Please provide valid host:port like host1:9091,host2:9092")); err != nil {
		return err
	}
	p, err := producerProperties(c)
	if err != nil {
		return err
	}
	return clients.Interruptible(func(ctx context.Context) error {
		parser, err := v.newLineParser(ctx, c)
		if err != nil {
			return err
		}
		producer, err := clients.NewProducer(c, p, c.String("topic"), 0)
		if err != nil {
			return err
		}
		defer producer.Finish()
		p["linger.ms"] = "0"
		large, err := clients.NewProducer(c, p, c.String("topic"), clients.AnySize)
		if err != nil {
			return err
		}
		defer large.Finish()
		return send(ctx, c, producer, large, parser, v.script == "" && isTerminal(c.In))
	})
}

func producerProperties(c *tool.Call) (tool.Properties, error) {
	p, err := clients.Load(producerConfig.value(c), producerProperty.values(c))
	if err != nil {
		return nil, err
	}
	p["bootstrap.servers"] = c.String("bootstrap-server")
	clients.SetDefault(p, "client.id", "console-producer")
	if c.Has("compression-codec") {
		p["compression.type"] = cmp.Or(c.String("compression-codec"), "gzip")
	}
	if c.Has("request-required-acks") {
		p["acks"] = c.String("request-required-acks")
	}
	for _, s := range producerSettings {
		if clients.SetDefault(p, s.property, s.fallback); c.Has(s.option) {
			p[s.property] = c.String(s.option)
		}
	}
	if c.Has("sync") {
		p["linger.ms"] = "0" // no further record can join the batch
	}
	return p, nil
}

func isTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// send produces one record for each line. Without --sync it reports a failed record and continues,
// and the exit status remains 0, as in Kafka.
//
// A record that exceeds batch.size goes through the producer large, alone and after all earlier
// records. If a broker rejects a batch as too large, franz-go fails every record that is buffered for
// the partition, so such a record must not share a buffer with other records.
func send(ctx context.Context, c *tool.Call, producer, large *clients.Producer, parser *lineParser, prompt bool) error {
	report := func(r *kgo.Record, err error) {
		if err != nil {
			c.Warnf("ERROR Error when sending message to topic %s with key: %s, value: %s with error: %s",
				c.String("topic"), sizeOf(r.Key), sizeOf(r.Value), java.Describe(clients.Explain(err)))
		}
	}
	lines, readErr := readLines(ctx, c.In, c.Err)
	found, sync := false, c.Has("sync")
	for {
		if prompt {
			c.Printf(">")
		}
		var line []byte
		select {
		case <-ctx.Done():
			return nil
		case line = <-lines:
		}
		if line == nil {
			return *readErr
		}
		r, err := parser.parse(line)
		if err != nil {
			return err
		}
		if !found {
			err = producer.AwaitTopic(ctx)
			found = err == nil
		}
		switch {
		case !found && ctx.Err() != nil:
			report(r, errors.New("interrupted while waiting for the topic"))
			return nil
		case found && !producer.Fits(r):
			_ = producer.Flush(context.Background()) // only a canceled context fails
			err = clients.Explain(large.ProduceSync(context.WithoutCancel(ctx), r).FirstErr())
		case found && !sync:
			producer.Produce(context.WithoutCancel(ctx), r, report)
		case found:
			err = clients.Explain(producer.ProduceSync(context.WithoutCancel(ctx), r).FirstErr())
		}
		if err != nil && sync {
			return err
		}
		report(r, err)
	}
}

func sizeOf(field []byte) string {
	if field == nil {
		return "null"
	}
	return strconv.Itoa(len(field)) + " bytes"
}

// readLines reads in the background, because a read of the standard input cannot be interrupted.
// No line is nil. The error is valid once the channel is closed.
func readLines(ctx context.Context, in io.Reader, warnings io.Writer) (<-chan []byte, *error) {
	lines, failure := make(chan []byte, 256), new(error)
	go func() {
		defer close(lines)
		scanner, count := bufio.NewScanner(in), 0
		scanner.Buffer(make([]byte, 64<<10), lineBytesMax)
		for scanner.Split(splitLines()); scanner.Scan(); count++ {
			if count == 0 && textfile.HasMark(scanner.Bytes()) {
				fmt.Fprintln(warnings, "Warning: "+clikit.MarkWarning)
			}
			select {
			case lines <- append([]byte{}, scanner.Bytes()...):
			case <-ctx.Done():
				return
			}
		}
		if err := scanner.Err(); errors.Is(err, bufio.ErrTooLong) {
			*failure = fmt.Errorf("line %d is longer than %d MiB", count+1, lineBytesMax>>20)
		} else if err != nil {
			*failure = fmt.Errorf("cannot read line %d: %w", count+1, err)
		}
	}()
	return lines, failure
}

// splitLines ends a line at "\n", "\r" or "\r\n", as Java does.
func splitLines() bufio.SplitFunc {
	afterReturn, searched := false, 0
	return func(data []byte, atEOF bool) (int, []byte, error) {
		start := 0
		if afterReturn && len(data) > 0 && data[0] == '\n' {
			start = 1
		}
		from := max(start, searched)
		if i := bytes.IndexAny(data[from:], "\r\n"); i >= 0 {
			afterReturn, searched = data[from+i] == '\r', 0
			return from + i + 1, data[start : from+i], nil
		}
		if searched = len(data); atEOF && len(data) > start {
			searched = 0
			return len(data), data[start:], nil
		}
		return 0, nil, nil
	}
}
