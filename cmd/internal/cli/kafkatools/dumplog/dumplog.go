// Package dumplog implements kafka-dump-log. Package dump decodes the records of internal topics.
package dumplog

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/dump"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/java/lang"
)

// Tool returns kafka-dump-log.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-dump-log", Class: "org.apache.kafka.tools.DumpLogSegments", Summary: "Print log segments, indexes and snapshots.", Run: run}
}

// dumper prints the files of one call.
type dumper struct {
	*tool.Call
	out  *bufio.Writer
	json *dump.KafkaJSON
	// contents returns the labeled key and payload of a record. It is nil if they are not printed.
	contents contents
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		options.String("files", "FILE,...", "segments, indexes, snapshots and checkpoints to print"),
		options.Flag("print-data-log", "print keys and values"),
		options.Flag("deep-iteration", "print each record of a batch"),
		options.Flag("skip-record-metadata", "print only keys and values of records"),
		options.Int("max-bytes", "BYTES", "read only this much of a segment").Default(strconv.Itoa(math.MaxInt32)),
		options.Int("max-message-size", "BYTES", "has no effect"),
		options.Flag("verify-index-only", "compare an index with its segment without printing it"),
		options.Flag("index-sanity-check", "check only the size and the last entry of an index"),
		options.String("key-decoder-class", "CLASS", "Kafka's StringDecoder, IntegerDecoder or LongDecoder").OptionalValue(),
		options.String("value-decoder-class", "CLASS", "Kafka's StringDecoder, IntegerDecoder or LongDecoder").OptionalValue(),
		options.Flag("offsets-decoder", "decode the records of __consumer_offsets"),
		options.Flag("transaction-log-decoder", "decode the records of __transaction_state"),
		options.Flag("share-group-state-decoder", "decode the records of __share_group_state"),
		options.Flag("cluster-metadata-decoder", "decode the records of __cluster_metadata"),
		options.Flag("remote-log-metadata-decoder", "is not supported"),
	}}
}

func run(c *tool.Call) (err error) {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	if err := cmp.Or(c.Require("files"), options.Reject(c.Has("remote-log-metadata-decoder"), "--remote-log-metadata-decoder is not supported")); err != nil {
		return err
	}
	d := &dumper{Call: c, out: bufio.NewWriterSize(c.Out, 64<<10)}
	if d.json, err = dump.NewKafkaJSON(lang.Double); err != nil {
		return err
	}
	if d.contents, err = d.decoder(); err != nil {
		return err
	}
	for _, path := range java.Split(c.String("files"), ",") {
		err := d.file(filepath.Clean(path))
		_ = d.out.Flush() // Main reports a failed write
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *dumper) printf(format string, args ...any) { fmt.Fprintf(d.out, format, args...) }

// report prints the problems that a check has found to the standard error. As in Kafka, they do not
// change the exit status.
func (d *dumper) report(title, path string, problems []string) {
	if len(problems) > 0 {
		absolute, _ := filepath.Abs(path)
		_ = d.out.Flush() // Main reports a failed write
		d.Warnf("%s%s\n%s", title, absolute, strings.Join(problems, "\n"))
	}
}

func (d *dumper) file(path string) error {
	d.printf("Dumping %s\n", path)
	name, suffix := filepath.Base(path), filepath.Ext(path)
	switch suffix {
	case ".checkpoint":
		var offset, epoch int64
		if _, err := fmt.Sscanf(name, "%d-%d.checkpoint", &offset, &epoch); err == nil {
			d.printf("Snapshot end offset: %d, epoch: %d\n", offset, epoch)
		} else if name == "bootstrap.checkpoint" {
			d.printf("KRaft bootstrap snapshot\n")
		}
		return d.segment(path)
	case ".snapshot":
		return d.producers(path)
	case ".txnindex":
		return d.transactions(path)
	case ".log", ".index", ".timeindex":
		digits, _, _ := strings.Cut(name, ".")
		base, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return fmt.Errorf("the name of %s does not start with an offset", path)
		}
		if suffix != ".log" {
			return d.index(path, filepath.Join(filepath.Dir(path), digits), base)
		}
		d.printf("Log starting offset: %d\n", base)
		return d.segment(path)
	}
	_ = d.out.Flush() // Main reports a failed write
	d.Warnf("Ignoring unknown file %s", path)
	return nil
}

// classDecoder returns the equivalent of one of Kafka's decoder classes.
func classDecoder(class string) (func([]byte) (string, error), error) {
	size := 0
	switch class[strings.LastIndexByte(class, '.')+1:] {
	case "", "StringDecoder":
		return func(b []byte) (string, error) { return string([]rune(string(b))), nil }, nil // replaces invalid UTF-8
	case "IntegerDecoder":
		size = 4
	case "LongDecoder":
		size = 8
	default:
		return nil, fmt.Errorf("the decoder %s is not supported, because it requires Java code", class)
	}
	return func(b []byte) (string, error) {
		if len(b) < size {
			return "", fmt.Errorf("%d bytes are too short for %s", len(b), class)
		}
		if size == 4 {
			return fmt.Sprint(int32(binary.BigEndian.Uint32(b))), nil
		}
		return fmt.Sprint(int64(binary.BigEndian.Uint64(b))), nil
	}, nil
}
