package distributed

import (
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/service"
)

// clientSettings returns the properties that apply to the Kafka clients of all tasks. A connector
// overrides them with the prefix producer.override. or consumer.override.
func clientSettings() []service.Setting {
	return []service.Setting{
		{Name: "producer.compression.type", OneOf: []string{"none", "gzip", "snappy", "lz4", "zstd"}, Doc: "Compression of source records and dead letters: none, gzip, snappy, lz4 or zstd."},
		{Name: "producer.linger.ms", Kind: service.Millis, Doc: "How long a task's producer waits for more records before it sends a batch."},
		{Name: "consumer.auto.offset.reset", OneOf: []string{"earliest", "latest"}, Doc: "Where a sink starts without a committed offset: earliest (the default) or latest."},
		{Name: "consumer.isolation.level", OneOf: []string{"read_committed", "read_uncommitted"}, Doc: "Which transactional records a sink reads: read_committed (the default) or read_uncommitted."},
		{Name: "consumer.session.timeout.ms", Kind: service.Millis, Doc: "Time without heartbeats after which the partitions of a sink task are reassigned."},
		{Name: "consumer.max.poll.records", Kind: service.Number, Doc: "Maximum number of records that a sink receives at a time. The default is 5000."},
		{Name: "consumer.max.poll.interval.ms", Kind: service.Millis, Doc: "How long a rebalance waits for a sink task. A batch is sized to take a tenth of that time. The default is five minutes."},
		{Name: "consumer.fetch.max.wait.ms", Kind: service.Millis, Doc: "How long a broker may wait for records before it responds to a sink."},
		{Name: "consumer.fetch.min.bytes", Kind: service.Number, Doc: "Number of bytes for which a broker waits before it responds to a sink."},
		{Name: "consumer.max.partition.fetch.bytes", Kind: service.Number, Doc: "Maximum number of bytes that a sink fetches from a partition in one request."},
	}
}

// clientValue returns the value of a client property in the form that a connector's override has.
func clientValue(set *service.Settings, row service.Setting) string {
	switch row.Kind {
	case service.Millis:
		return strconv.FormatInt(set.Millis(row.Name).Milliseconds(), 10)
	case service.Number:
		return strconv.FormatInt(max(set.Number(row.Name), 0), 10)
	}
	return strings.ToLower(set.Text(row.Name))
}
