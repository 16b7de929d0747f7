package perf

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

func producerParser() options.Parser {
	return options.Parser{
		Argparse: true,
		Options: []options.Option{
			tool.BootstrapServer(), options.String("topic", "TOPIC", "topic to produce to").Required(),
			options.Long("num-records", "N", "number of records").Required(),
			options.Int("record-size", "BYTES", "size of each record"),
			options.String("payload-file", "FILE", "file from which each record's payload is chosen at random"),
			options.Flag("payload-monotonic", "use increasing integers as payloads"),
			options.String("payload-delimiter", "REGEX", "separator of the payloads in --payload-file").Default(`\n`),
			options.Double("throughput", "N", "records per second, or -1 for no limit").Required(),
			clients.CommandProperty().Several(), tool.CommandConfig(),
			options.String("producer-props", "NAME=VALUE", "old name of --command-property").Several(),
			options.String("producer.config", "FILE", "old name of --command-config"),
			options.Flag("print-metrics", "print metrics at the end"),
			options.String("transactional-id", "ID", "produce in transactions with this ID"),
			options.Long("transaction-duration-ms", "MS", "produce in transactions of this duration").Default("3000"),
			options.Long("warmup-records", "N", "number of records that the steady state summary omits").Default("0"),
			options.Long("reporting-interval", "MS", "time between progress lines").Default("5000"),
		},
		Exclusive: []options.Group{{Names: []string{"record-size", "payload-file", "payload-monotonic"}, Required: true}},
	}
}

func checkProducer(c *tool.Call) error {
	reject := func(invalid bool, message string) error {
		if invalid {
			return &options.Error{Message: message, Argparse: true}
		}
		return nil
	}
	return cmp.Or(reject(c.Long("num-records") <= 0, "--num-records should be greater than zero."),
		reject(c.Long("warmup-records") >= c.Long("num-records"), "The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records."),
		reject(c.Has("record-size") && c.Int("record-size") <= 0, "--record-size should be greater than zero."),
		reject(!c.Has("bootstrap-server", "command-property", "producer-props", "producer.config", "command-config"),
			"At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified."),
		reject(c.Count("command-property", "producer-props") == 2, "--command-property and --producer-props cannot be specified together."),
		reject(c.Count("command-config", "producer.config") == 2, "--command-config and --producer.config cannot be specified together."),
		reject(c.Long("transaction-duration-ms") <= 0, "--transaction-duration-ms should be greater than zero."),
		reject(c.Long("reporting-interval") <= 0, "--reporting-interval should be greater than zero."))
}

func runProducer(c *tool.Call) error {
	parser := producerParser()
	if parser.HelpStatus = 1; len(c.Args) == 0 {
		c.Args, parser.HelpStatus = []string{"--help"}, 0
	}
	err := c.Parse(parser)
	if err == nil {
		err = checkProducer(c)
	}
	if err != nil {
		return err
	}
	payload, largest, err := payloads(c)
	if err != nil {
		return err
	}
	p, err := producerProperties(c)
	if err != nil {
		return err
	}
	producer, err := clients.NewProducer(c, p, c.String("topic"), largest)
	if err != nil {
		return err
	}
	if n := c.Long("warmup-records"); n > 0 {
		c.Printf("Warmup first %d records. Steady state results will print after the complete test summary.\n", n)
	}
	_, transactional := p["transactional.id"]
	results := newResults(c)
	err = clients.Interruptible(func(ctx context.Context) error {
		defer producer.Finish()
		if err := producer.AwaitTopic(ctx); err != nil {
			return err
		}
		return produce(ctx, c, producer, payload, transactional, results)
	})
	return cmp.Or(err, results.finish(p["client.id"]))
}

func producerProperties(c *tool.Call) (tool.Properties, error) {
	if c.Has("producer-props") {
		c.Println("Option --producer-props has been deprecated and will be removed in a future version. Use --command-property instead.")
	}
	if c.Has("producer.config") {
		c.Deprecated("producer.config")
	}
	args := append(c.Strings("producer-props"), c.Strings("command-property")...)
	for _, arg := range args {
		if !strings.Contains(arg, "=") {
			return nil, tool.Failf("Invalid property: %s", arg)
		}
	}
	p, err := clients.Load(c.String("producer.config")+c.String("command-config"), args)
	if err != nil {
		return nil, err
	}
	clients.SetDefault(p, "client.id", "perf-producer-client")
	p["bootstrap.servers"] = cmp.Or(c.String("bootstrap-server"), p["bootstrap.servers"])
	if c.Has("transactional-id", "transaction-duration-ms") {
		p["transactional.id"] = cmp.Or(c.String("transactional-id"), p["transactional.id"], "performance-producer-"+rand.Text())
	}
	return p, nil
}

// poolBytes is the amount of random text that payloads are cut from. It exceeds the window of every
// codec, so that repetition does not improve the compression.
const poolBytes = 8 << 20

// payloads returns the function that returns the payload of each record, and the largest size.
func payloads(c *tool.Call) (payload func(i int64) []byte, largest int, err error) {
	if size := c.Long("record-size"); size > 0 {
		count := min(max(poolBytes/size, 1), c.Long("num-records"))
		pool := letters(int(count * size))
		return func(i int64) []byte { return pool[i%count*size:][:size] }, int(size), nil
	}
	if c.Has("payload-monotonic") {
		return func(i int64) []byte { return strconv.AppendInt(nil, i, 10) }, 20, nil
	}
	path, err := filepath.Abs(c.String("payload-file"))
	if err != nil {
		return nil, 0, err
	}
	c.Println("Reading payloads from: " + path)
	text, err := tool.ReadText(path)
	if err != nil {
		return nil, 0, err
	}
	delimiter, err := regexp.Compile(c.String("payload-delimiter"))
	if err != nil {
		return nil, 0, fmt.Errorf("--payload-delimiter must be a regular expression: %w", err)
	}
	var list [][]byte
	parts := delimiter.Split(text, -1)
	for i, part := range parts {
		if part != "" || i > 0 && i < len(parts)-1 { // Java's Scanner skips a delimiter at either end
			list, largest = append(list, []byte(part)), max(largest, len(part))
		}
	}
	if len(list) == 0 {
		return nil, 0, tool.Failf("File does not exist or empty file provided.")
	}
	c.Printf("Number of records read: %d\n", len(list))
	random := mathrand.New(mathrand.NewPCG(0, 0))
	return func(int64) []byte { return list[random.IntN(len(list))] }, largest, nil
}

func produce(ctx context.Context, c *tool.Call, producer *clients.Producer, payload func(int64) []byte, transactional bool, results *results) error {
	total, warmup := c.Long("num-records"), c.Long("warmup-records")
	duration := time.Duration(c.Long("transaction-duration-ms")) * time.Millisecond
	throttle, background := clients.NewThrottle(c.Double("throughput")), context.WithoutCancel(ctx)
	var began time.Time // of the open transaction
	commit := func() error {
		began = time.Time{}
		if err := producer.Flush(background); err != nil {
			return err
		}
		return clients.Explain(producer.EndTransaction(background, kgo.TransactionEndTry(!results.failed())))
	}
	done := results.begin(false)
	for i := int64(0); i < total && ctx.Err() == nil; i++ {
		now := time.Now()
		if transactional && began.IsZero() {
			if err := producer.BeginTransaction(); err != nil {
				return clients.Explain(err)
			}
			began = now
		}
		if i > 0 && i == warmup {
			done = results.begin(true)
		}
		producer.Produce(background, &kgo.Record{Value: payload(i), Timestamp: now}, done)
		if transactional && (now.Sub(began) >= duration || i == total-1) {
			if err := commit(); err != nil {
				return err
			}
		}
		if i+1 < total {
			throttle.Wait(ctx, i+1)
		}
	}
	if !began.IsZero() {
		return commit()
	}
	return nil
}
