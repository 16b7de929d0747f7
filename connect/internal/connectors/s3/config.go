package s3

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // time zones for hosts without a zone database

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

// oneOfClasses returns a validator that accepts the Java classes with the given short names, such
// as those of formats and partitioners.
func oneOfClasses(names ...string) func(string) error {
	return func(value string) error {
		if shortClassName(value, names...) == "" {
			return fmt.Errorf("%s is not supported: must be one of %s", value, strings.Join(names, ", "))
		}
		return nil
	}
}

// shortClassName returns the entry of names that a Java class name refers to, or "".
func shortClassName(class string, names ...string) string {
	class = class[strings.LastIndexByte(class, '.')+1:]
	for _, n := range names {
		if slices.ContainsFunc([]string{"", "Format", "Partitioner", "TimestampExtractor"}, func(end string) bool { return strings.EqualFold(class, n+end) }) {
			return n
		}
	}
	return ""
}

var (
	formats      = []string{"Json", "ByteArray", "Avro", "Parquet"}
	partitioners = []string{"Default", "Field", "TimeBased", "Daily", "Hourly"}
	extractors   = []string{"Wallclock", "RecordField", "Record"}
)

// aivenRecordsMax is the number of records per object if an Aiven configuration sets no limit.
const aivenRecordsMax = 1_000_000

// vendor holds what differs between the sinks.
type vendor struct {
	// group is the group of the properties that describe the store.
	group string
	// The names of properties that all sinks have.
	partSizeKey, timeoutKey, compressionKey string
	// aivenCompresses is true if Aiven's connector for the store uses gzip by default.
	aivenCompresses bool
	// dropsDots is true if the store removes a dot at the end of a path segment.
	dropsDots bool
	// open returns a task's destination, and a function that releases it.
	open func(context.Context, *sdk.Task) (blob.Writer, func(), error)
	// check verifies that the bucket is accessible.
	check func(context.Context, *sdk.Config) []sdk.Problem
	// classify marks temporary errors as retriable.
	classify func(error) error
}

// complete adds the parts that all sinks share to a connector.
func (v vendor) complete(c *sdk.Connector) *sdk.Connector {
	always := map[string]string{"store.kafka.keys": "false", "store.kafka.headers": "false", "file.name.timestamp.source": "wallclock", "timestamp.source": "wallclock"}
	maps.Copy(always, c.Always)
	c.Always = always
	c.Kind = sdk.Sink
	c.Config = slices.Concat(c.Config, v.keys(), aivenKeys())
	c.NoEffect = append(c.NoEffect, "locale", "storage.class", "schema.generator.class", "retry.backoff.ms")
	c.Adapt = adapt
	c.Check = func(ctx context.Context, config *sdk.Config) []sdk.Problem {
		ctx, cancel := context.WithTimeout(ctx, config.Millis(v.timeoutKey))
		defer cancel()
		return append(layoutProblems(config), v.check(ctx, config)...)
	}
	c.OpenSink = func(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) { return newSink(ctx, t, v) }
	return c
}

func (v vendor) keys() []sdk.Key {
	return []sdk.Key{
		{Name: v.partSizeKey, Type: sdk.Number, Default: "26214400", Min: 5 << 20, Max: 1 << 30, Group: v.group, Doc: "The part size for multipart uploads, in bytes. Each open object buffers about this much in memory."},
		{Name: v.timeoutKey, Type: sdk.Long, Default: "300000", Min: 1, Max: 1 << 40, Group: v.group, Doc: "The maximum duration of a request, including the upload of an object or a part, in milliseconds."},
		{Name: "flush.size", Also: []string{"file.max.records"}, Type: sdk.Number, Need: true, Min: 1, Max: 1 << 31, Group: "Objects", Doc: "The number of records per partition after which its objects are committed."},
		{Name: "rotate.interval.ms", Type: sdk.Long, Default: "-1", Group: "Objects", Doc: "The span of record timestamps after which objects are committed, in milliseconds. -1 disables this rotation."},
		{Name: "rotate.schedule.interval.ms", Type: sdk.Long, Default: "-1", Group: "Objects", Doc: "The wall-clock time after which objects are committed, in milliseconds. -1 disables this rotation. If it is enabled, records may be duplicated after a crash."},
		{Name: "format.class", Default: "JsonFormat", Check: oneOfClasses(formats...), Group: "Objects", Doc: "The object format: JsonFormat (one value per line), ByteArrayFormat (raw bytes), AvroFormat or ParquetFormat (files with the value schema)."},
		{Name: "avro.codec", Default: "null", OneOf: []string{"null", "deflate", "snappy"}, Group: "Objects", Doc: "The compression codec for AvroFormat."},
		{Name: "parquet.codec", Default: "snappy", OneOf: []string{"none", "snappy", "gzip", "zstd"}, Group: "Objects", Doc: "The compression codec for ParquetFormat."},
		{Name: v.compressionKey, Also: []string{"file.compression.type"}, Default: "none", OneOf: []string{"none", "gzip"}, Group: "Objects", Doc: "The compression type for JsonFormat and ByteArrayFormat."},
		{Name: "behavior.on.null.values", Default: "fail", OneOf: []string{"ignore", "fail"}, Group: "Objects", Doc: "How to handle tombstones."},
		{Name: "topics.dir", Default: "topics", Group: "Names", Doc: "The top-level directory for all objects."},
		{Name: "file.delim", Default: "+", Group: "Names", Doc: "The delimiter between the topic, partition and offset in object names."},
		{Name: "directory.delim", Default: "/", OneOf: []string{"/"}, Group: "Names", Doc: "The directory delimiter."},
		{Name: "filename.offset.zero.pad.width", Type: sdk.Number, Default: "10", Min: 0, Max: 30, Group: "Names", Doc: "The width to which the offset in object names is padded with zeros."},
		{Name: "partitioner.class", Default: "DefaultPartitioner", Check: oneOfClasses(partitioners...), Group: "Names", Doc: "The partitioner that assigns records to directories: Default (by Kafka partition), Field, TimeBased, Daily or Hourly."},
		{Name: "partition.field.name", Type: sdk.List, Group: "Names", Doc: "The value fields that FieldPartitioner partitions by."},
		{Name: "path.format", Group: "Names", Check: func(v string) error { _, err := pathPattern(v); return err }, Doc: "The directory pattern for TimeBasedPartitioner, such as 'year'=YYYY/'month'=MM."},
		{Name: "partition.duration.ms", Type: sdk.Long, Default: "3600000", Min: 1, Max: 1 << 50, Group: "Names", Doc: "The interval to which TimeBasedPartitioner rounds timestamps down, in milliseconds."},
		{Name: "timezone", Also: []string{"file.name.timestamp.timezone", "timestamp.timezone"}, Default: "UTC", Group: "Names", Check: func(v string) error { _, err := time.LoadLocation(v); return err }, Doc: "The time zone for times in directory and object names."},
		{Name: "timestamp.extractor", Default: "Wallclock", Check: oneOfClasses(extractors...), Group: "Names", Doc: "The timestamp to partition by: Wallclock, Record or RecordField. With Wallclock, a record may be written to two directories after a crash."},
		{Name: "schema.compatibility", Default: "NONE", OneOf: []string{"NONE"}, Group: "Objects", Doc: "The schema compatibility rule. Values retain their own schema, and AvroFormat and ParquetFormat start a new object when it changes."},
		{Name: "timestamp.field", Default: "timestamp", Group: "Names", Doc: "The field that the RecordField extractor reads. It must hold epoch milliseconds, a timestamp or an ISO 8601 string."},
	}
}

// adapt applies the defaults of Aiven's connectors.
func adapt(class string, values map[string]string) {
	if !strings.Contains(class, "aiven") && !strings.HasPrefix(class, "Aiven") {
		return
	}
	if values["flush.size"] != "" {
		return
	}
	if given := values["file.max.records"]; given == "" || given == "0" {
		values["file.max.records"] = strconv.Itoa(aivenRecordsMax)
	}
	if values["rotate.schedule.interval.ms"] == "" { // Aiven's connector commits objects every minute
		values["rotate.schedule.interval.ms"] = "60000"
	}
}

// layoutProblems validates the properties that name and format the objects.
func layoutProblems(c *sdk.Config) (wrong []sdk.Problem) {
	problem := func(key, text string) { wrong = append(wrong, sdk.Problem{Key: key, Text: text}) }
	wrong = aivenProblems(c)
	switch shortClassName(c.Text("partitioner.class"), partitioners...) {
	case "Field":
		if len(c.List("partition.field.name")) == 0 {
			problem("partition.field.name", "FieldPartitioner requires this property")
		}
	case "TimeBased":
		if c.Text("path.format") == "" {
			problem("path.format", "TimeBasedPartitioner requires this property")
		}
	}
	return wrong
}
