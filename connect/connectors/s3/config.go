package s3

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // time zones for hosts without a zone database

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/awsconfig"
	"github.com/moldau/moldau/internal/httpclient/s3client"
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

func isProvider(class string) error {
	if class != "" && shortClassName(class, "DefaultAWSCredentialsProviderChain", "DefaultCredentialsProvider", "AivenAWSCredentialsProvider") == "" {
		return fmt.Errorf("%s is not supported: set aws.access.key.id, or use credentials from the environment, a profile or a role", class)
	}
	return nil
}

var (
	formats      = []string{"Json", "ByteArray", "Avro", "Parquet"}
	partitioners = []string{"Default", "Field", "TimeBased", "Daily", "Hourly"}
	extractors   = []string{"Wallclock", "RecordField", "Record"}
)

// aivenRecordsMax is the number of records per object if an Aiven configuration sets no limit.
const aivenRecordsMax = 1_000_000

// Sink returns the connector that writes records to S3 objects.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "s3-sink", Classes: []string{"io.confluent.connect.s3.S3SinkConnector", "io.aiven.kafka.connect.s3.AivenKafkaConnectS3SinkConnector"}, Kind: sdk.Sink,
		About: "writes objects to Amazon S3 or an S3-compatible store",
		Config: append([]sdk.Key{
			{Name: "s3.bucket.name", Also: []string{"aws.s3.bucket.name"}, Need: true, Group: "S3", Doc: "The bucket to write to. It must already exist."},
			{Name: "s3.region", Also: []string{"aws.s3.region"}, Default: "us-west-2", Group: "S3", Doc: "The AWS region of the bucket."},
			{Name: "store.url", Also: []string{"aws.s3.endpoint"}, Group: "S3", Doc: "The URL of an S3-compatible server to use instead of Amazon S3."},
			{Name: "s3.path.style.access.enabled", Type: sdk.Bool, Default: "true", Group: "S3", Doc: "Whether to put the bucket in the URL path instead of the host name. Applies only if store.url is set."},
			{Name: "aws.access.key.id", Also: []string{"s3.credentials.provider.access_key_id"}, Group: "S3", Doc: "The AWS access key ID. By default credentials come from the AWS default chain: environment, profile or role."},
			{Name: "aws.secret.access.key", Also: []string{"s3.credentials.provider.secret_access_key"}, Type: sdk.Password, Group: "S3", Doc: "The AWS secret access key."},
			{Name: "s3.credentials.provider.class", Check: isProvider, Group: "S3", Doc: "The credentials provider. Only the AWS default chain and Aiven's provider, which uses the access key properties, are accepted."},
			{Name: "s3.part.size", Type: sdk.Number, Default: "26214400", Min: 5 << 20, Max: 1 << 30, Group: "S3", Doc: "The part size for multipart uploads, in bytes. Each open object buffers about this much in memory."},
			{Name: "s3.request.timeout.ms", Type: sdk.Long, Default: "300000", Min: 1, Max: 1 << 40, Group: "S3", Doc: "The maximum duration of a request, including the upload of an object or a part, in milliseconds."},
			{Name: "flush.size", Also: []string{"file.max.records"}, Type: sdk.Number, Need: true, Min: 1, Max: 1 << 31, Group: "Objects", Doc: "The number of records per partition after which its objects are committed."},
			{Name: "rotate.interval.ms", Type: sdk.Long, Default: "-1", Group: "Objects", Doc: "The span of record timestamps after which objects are committed, in milliseconds. -1 disables this rotation."},
			{Name: "rotate.schedule.interval.ms", Type: sdk.Long, Default: "-1", Group: "Objects", Doc: "The wall-clock time after which objects are committed, in milliseconds. -1 disables this rotation. If it is enabled, records may be duplicated after a crash."},
			{Name: "format.class", Default: "JsonFormat", Check: oneOfClasses(formats...), Group: "Objects", Doc: "The object format: JsonFormat (one value per line), ByteArrayFormat (raw bytes), AvroFormat or ParquetFormat (files with the value schema)."},
			{Name: "avro.codec", Default: "null", OneOf: []string{"null", "deflate", "snappy"}, Group: "Objects", Doc: "The compression codec for AvroFormat."},
			{Name: "parquet.codec", Default: "snappy", OneOf: []string{"none", "snappy", "gzip", "zstd"}, Group: "Objects", Doc: "The compression codec for ParquetFormat."},
			{Name: "s3.compression.type", Also: []string{"file.compression.type"}, Default: "none", OneOf: []string{"none", "gzip"}, Group: "Objects", Doc: "The compression type for JsonFormat and ByteArrayFormat."},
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
		}, aivenKeys()...),
		Always: map[string]string{
			"store.kafka.keys": "false", "store.kafka.headers": "false", "s3.object.tagging": "false", "s3.wan.mode": "false", "s3.ssea.name": "", "file.name.timestamp.source": "wallclock", "timestamp.source": "wallclock",
		},
		NoEffect: []string{"locale", "storage.class", "schema.generator.class", "s3.part.retries", "s3.retry.backoff.ms", "retry.backoff.ms"},
		Adapt: func(class string, values map[string]string) {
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
		},
		Check:    check,
		OpenSink: func(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) { return newSink(ctx, t) },
	}
}

// client returns an S3 client. It uses the AWS default credential chain unless credentials are
// configured.
func client(ctx context.Context, c *sdk.Config) (*s3.Client, error) {
	cfg, err := awsconfig.Load(ctx, awsconfig.Options{
		Region: c.Text("s3.region"), AccessKeyID: c.Text("aws.access.key.id"), SecretAccessKey: c.Text("aws.secret.access.key"),
	})
	if err != nil {
		return nil, err
	}
	endpoint := c.Text("store.url")
	pathStyle := endpoint != "" && c.Bool("s3.path.style.access.enabled")
	return s3client.New(cfg, s3client.Options{Endpoint: endpoint, PathStyle: pathStyle}), nil
}

// check validates the configuration and verifies that the bucket is accessible.
func check(ctx context.Context, c *sdk.Config) (wrong []sdk.Problem) {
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
	to, err := client(ctx, c)
	if err == nil {
		_, err = to.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: aws.String(c.Text("s3.bucket.name"))})
	}
	var apiErr smithy.APIError
	switch {
	case err == nil:
	case errors.As(err, &apiErr) && (apiErr.ErrorCode() == "NotFound" || apiErr.ErrorCode() == "NoSuchBucket"):
		problem("s3.bucket.name", "the server has no bucket named "+c.Text("s3.bucket.name"))
	case errors.As(err, &apiErr) && (apiErr.ErrorCode() == "Forbidden" || apiErr.ErrorCode() == "AccessDenied"):
		problem("aws.access.key.id", "the server denied this access key access to the bucket: s3:ListBucket and s3:PutObject are required")
	default:
		problem("store.url", "cannot reach the server: "+err.Error())
	}
	return wrong
}
