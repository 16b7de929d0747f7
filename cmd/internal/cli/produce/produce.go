package produce

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/cmd/internal/cli/schema"
	"github.com/moldau/moldau/cmd/internal/node/headroom"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/batchsize"
	"github.com/moldau/moldau/internal/client/kafkaclient/compression"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/codec/textfile"
)

// producer holds the flags of the produce command, and converts lines to records.
type producer struct {
	topic         string
	inputFormat   string // "lines" or "json"
	keepPartition bool
	keySeparator  string
	headers       []string
	codec         string
	acks          string
	partition     int32
	null          string
	nulls         bool           // --null was given, possibly as an empty string
	batchBytes    *atomic.Int32  // the client library's maximum batch size
	compressor    kgo.Compressor // nil for no compression
	lines         slab[outgoing]
	records       slab[kgo.Record]
	rejections    *rejections
	separated     bool // at least one line contained the separator
	encoding      schema.Encoding

	encodeValue, encodeKey schema.Encoder // nil to write the bytes unchanged
}

// Command returns the produce command.
func Command(a *clikit.App) *cobra.Command {
	p := producer{rejections: newRejections(), batchBytes: new(atomic.Int32)}
	p.batchBytes.Store(messageBytesDefault)
	c := &cobra.Command{
		Use: "produce TOPIC", Short: "Produce records from standard input", Args: cobra.ExactArgs(1),
		Long: "Produce each line of standard input as a record. By default, writes are idempotent,\nordered, and acknowledged by all in-sync replicas. " +
			"With --format json, the command\nprints a line for each acknowledged record.\n\n" +
			"The input is not decoded, so a byte order mark becomes part of the first record. JSON\n" +
			"input must be UTF-8 without a byte order mark.\n\n" +
			"With --input-format json, each line is a record as 'moldau consume --format json' prints it.\nWith --schema, blank lines are skipped, and the input can be a JSON array of values.\n\n" +
			"Lines that the topic or the schema rejects are skipped and listed at the end. The exit\nstatus is then 1.",
		Example: `  echo hello | moldau produce orders
  moldau produce orders --key-separator : --compression zstd < orders.txt
  echo '{"id": 1}' | moldau produce orders --schema=order.avsc
  moldau produce copies --input-format json < orders.jsonl`,
	}
	c.Flags().StringVar(&p.inputFormat, "input-format", "lines", "lines, or json for records with their keys, headers and timestamps")
	c.Flags().BoolVar(&p.keepPartition, "keep-partition", false, "with --input-format json, write each record to the partition that its line names")
	c.Flags().StringVarP(&p.keySeparator, "key-separator", "k", "", `split each line into a key and a value at the first occurrence of this string; use \t for a tab`)
	c.Flags().StringArrayVarP(&p.headers, "header", "H", nil, "add a header to every record, as key=value (repeatable)")
	c.Flags().StringVarP(&p.codec, "compression", "z", "none", "compression codec: none, gzip, snappy, lz4 or zstd")
	c.Flags().StringVar(&p.acks, "acks", "all", "required acknowledgments: all, 1 (leader only) or 0 (none)")
	c.Flags().Int32VarP(&p.partition, "partition", "p", -1, "write to this partition; -1 chooses by key, or any partition if there is no key")
	c.Flags().StringVarP(&p.null, "null", "Z", "", "treat this string as a null key or value; use '' to treat empty strings as null")
	clikit.AllowEmpty(c.Flags(), "null")
	p.encoding.Register(a, c)
	c.RunE = func(cmd *cobra.Command, args []string) error {
		p.topic, p.nulls = args[0], cmd.Flags().Changed("null")
		p.keySeparator = clikit.Unescape(p.keySeparator)
		if p.partition < -1 {
			return clikit.Usagef("invalid value \"%d\" for --partition: must be a partition number or -1", p.partition)
		}
		if err := p.checkInputFormat(); err != nil {
			return err
		}
		a.Needs(acl.Write, acl.Topic, p.topic)
		opts, err := producerOpts(a, &p)
		if err != nil {
			return err
		}
		headers, err := recordHeaders(p.headers)
		if err != nil {
			return err
		}
		ctx, stop := clikit.Interruptible()
		defer stop()
		if p.encodeValue, p.encodeKey, err = p.encoding.Encoders(ctx, a, p.topic); err != nil {
			return err
		}
		client, err := a.Dial(ctx, opts...)
		if err != nil {
			return err
		}
		defer client.Close()
		a.Connector().ObserveProduce(p.acks != "0", p.rejections.observe)
		late := func(more ...kgo.Opt) *lazyClient {
			return &lazyClient{open: func(ctx context.Context) (*kgo.Client, error) {
				return a.Dial(ctx, append(slices.Clone(opts), more...)...)
			}}
		}
		w := &writer{
			app: a, p: &p, client: client,
			large: late(kgo.ProducerBatchMaxBytes(largeBytesMax), kgo.BrokerMaxWriteBytes(largeBytesMax+messageBytesMin)),
			retry: late(kgo.RecordPartitioner(kgo.ManualPartitioner())),
		}
		defer w.large.close()
		defer w.retry.close()
		if a.Getenv("GOGC") == "" {
			headroom.Keep(heapHeadroom)
		}
		return produce(ctx, a, w, headers)
	}
	return c
}

func producerOpts(a *clikit.App, p *producer) ([]kgo.Opt, error) {
	opts := []kgo.Opt{
		kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1), topicchange.Option(),
		// Without this option, records whose response was lost would never time out. The resulting
		// gap in the sequence numbers is harmless, because nothing is produced after a failure.
		kgo.AllowIdempotentProduceCancellation(),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(windowRecordsMax), kgo.MaxBufferedBytes(produceBytesMax),
		kgo.ProducerBatchMaxBytesFn(func(string) int32 { return p.batchBytes.Load() }),
	}
	if p.inputFormat != "json" { // see writer.flush
		opts = append(opts, kgo.RecordDeliveryTimeout(a.Timeout))
	}
	switch p.acks {
	case "all", "-1":
	case "1":
		opts = append(opts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	case "0":
		opts = append(opts, kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite())
	default:
		return nil, clikit.Usagef("invalid value %q for --acks: must be all, 1 or 0", p.acks)
	}
	codec, ok := compression.Codec(p.codec)
	if !ok {
		return nil, clikit.Usagef("invalid value %q for --compression: must be none, gzip, snappy, lz4 or zstd", p.codec)
	}
	if codec != kgo.NoCompression() {
		var err error
		if p.compressor, err = kgo.DefaultCompressor(codec); err != nil {
			return nil, err
		}
	}
	opts = append(opts, kgo.ProducerBatchCompression(codec))
	if p.partition >= 0 || p.keepPartition {
		opts = append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	return opts, nil
}

func recordHeaders(list []string) ([]kgo.RecordHeader, error) {
	var out []kgo.RecordHeader
	for _, s := range list {
		key, value, ok := strings.Cut(s, "=")
		if !ok {
			return nil, clikit.Usagef("invalid value %q for --header: must be key=value", s)
		}
		out = append(out, kgo.RecordHeader{Key: key, Value: []byte(value)})
	}
	return out, nil
}

// ackJSON is the JSON form of an acknowledged record.
type ackJSON struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Timestamp int64  `json:"timestamp"`
}

// produce writes lines until the input ends, a fatal error occurs, or it is interrupted. Lines that
// the topic rejects are skipped and reported.
func produce(ctx context.Context, a *clikit.App, w *writer, headers []kgo.RecordHeader) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	limit := messageBytes(ctx, a, w.client, w.p.topic)
	w.p.batchBytes.Store(libraryBatchBytes(limit))

	groups, windows, written := make(chan group), make(chan []*outgoing), make(chan struct{})
	go gather(groups, windows)
	go func() {
		defer close(written)
		w.run(ctx, stop, windows)
	}()
	anyLine := false
	var pending group
	pass := func() {
		if len(pending.lines) == 0 {
			return
		}
		select {
		case groups <- pending:
		case <-ctx.Done():
		}
		pending = group{}
	}
	values := valueSplitter{p: w.p, emit: func(line inputLine) {
		if !anyLine && w.p.inputFormat != "json" && isConsumedJSON(line.text) {
			fmt.Fprintln(a.Err, "moldau: the input seems to come from consume --format json: add --input-format json to copy the records")
		}
		anyLine = true
		if pending.add(w.p.outgoing(line, limit, headers)) {
			pass()
		}
	}}
	readErr := readLines(ctx, a.In, func(line inputLine) {
		if line.number == 1 && !w.p.readsJSON() && textfile.HasMark(line.text) {
			fmt.Fprintln(a.Err, "moldau: "+clikit.MarkWarning)
		}
		values.add(line)
		if line.endsChunk {
			pass()
		}
	})
	readErr = cmp.Or(readErr, values.err())
	close(groups)
	<-written
	err := w.finish(cmp.Or(context.Cause(ctx), readErr))
	if w.p.keySeparator != "" && anyLine && !w.p.separated {
		fmt.Fprintf(a.Err, "no line contains the separator %q, so the records have no key\n", w.p.keySeparator)
	}
	return err
}

// outgoing converts a line to a record, or sets the reason why the line is skipped.
func (p *producer) outgoing(line inputLine, limit int, headers []kgo.RecordHeader) *outgoing {
	o := p.lines.next()
	o.line = line.number
	if line.text == nil {
		o.why = fmt.Sprintf("has %d bytes, but the maximum request size is %d", line.length, lineLenMax)
		return o
	}
	convert := p.record
	if p.inputFormat == "json" {
		convert = p.recordFromJSON
	}
	record, err := convert(line.text)
	if err != nil {
		o.why = err.Error()
		return o
	}
	if record.Headers == nil {
		record.Headers = headers
	} else {
		record.Headers = append(record.Headers, headers...)
	}
	o.record = record
	if libraryFits(batchsize.Plain(record), limit) {
		return o
	}
	o.large = true
	if size := batchsize.Compressed(record, p.compressor); size > limit {
		o.record, o.why = nil, fmt.Sprintf("needs a batch of %d bytes, but the topic's max.message.bytes is %d", size, limit)
	}
	return o
}

// explain improves the errors for which the client library has no specific value.
func (p *producer) explain(r *kgo.Record, err error) error {
	if rejection := p.rejections.latest(r.Partition); rejection != "" && errors.Is(err, kgo.ErrRecordTimeout) {
		return fmt.Errorf("the broker rejected the records until the timeout expired: %s", rejection)
	}
	if strings.HasPrefix(err.Error(), "invalid record partitioning choice") {
		if p.keepPartition {
			return errors.New("a partition in the input does not exist: add partitions, or omit --keep-partition")
		}
		return fmt.Errorf("partition %d does not exist", p.partition)
	}
	return topicchange.Explain(p.rejections.withReason(err))
}

// readsJSON reports whether the input is JSON text. Other input can be binary.
func (p *producer) readsJSON() bool { return p.encodeValue != nil || p.inputFormat == "json" }

// record converts a line to a record. The text of an error completes a sentence that starts with
// "line N".
func (p *producer) record(line []byte) (_ *kgo.Record, err error) {
	r := p.records.next()
	r.Topic, r.Value, r.Partition = p.topic, line, p.partition
	if p.keySeparator != "" {
		if key, value, ok := bytes.Cut(line, []byte(p.keySeparator)); ok {
			r.Key, r.Value, p.separated = key, value, true
		}
	}
	if p.nulls && string(r.Value) == p.null {
		r.Value = nil
	}
	if p.nulls && r.Key != nil && string(r.Key) == p.null {
		r.Key = nil
	}
	if p.encodeValue != nil && r.Value != nil {
		if r.Value, err = p.encodeValue(r.Value); err != nil {
			return nil, fmt.Errorf("does not match the schema: %w: %q", err, shortLine(line))
		}
	}
	if p.encodeKey != nil && r.Key != nil {
		if r.Key, err = p.encodeKey(r.Key); err != nil {
			return nil, fmt.Errorf("has a key that does not match the schema: %w: %q", err, shortLine(line))
		}
	}
	return r, nil
}

// shortLine returns the start of a line for use in a message.
func shortLine(line []byte) string {
	const most = 60
	if text := []rune(string(line)); len(text) > most {
		return string(text[:most]) + "…"
	}
	return string(line)
}
