package produce

import (
	"bytes"
	"context"
	"encoding/binary"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/clikit"
	"github.com/moldau/moldau/internal/kafkaclient/newtopic"
)

const (
	// messageBytesDefault is Kafka's default max.message.bytes. It is used if the brokers do not
	// report their limit.
	messageBytesDefault = 1048588
	// messageBytesMin and messageBytesMax are the limits of the client library for a batch and for
	// a request.
	messageBytesMin = 512
	messageBytesMax = 100 << 20
	// produceBytesMax limits the size of the records that are waiting for acknowledgment.
	produceBytesMax = 128 << 20
)

// messageBytes returns the maximum batch size of a topic in bytes. For a topic that does not exist
// yet, it returns the brokers' default.
func messageBytes(ctx context.Context, a *clikit.App, client *kgo.Client, topic string) int {
	ctx, cancel := context.WithTimeout(ctx, admin.BrokerTimeout(a.Timeout))
	defer cancel()
	described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	if limit, ok := configNumber(described, "max.message.bytes"); err == nil && ok {
		return limit
	}
	if limit, err := strconv.Atoi(newtopic.BrokerSetting(ctx, client, "message.max.bytes")); err == nil {
		return limit
	}
	return messageBytesDefault
}

func configNumber(described kadm.ResourceConfigs, name string) (int, bool) {
	for _, r := range described {
		for _, c := range r.Configs {
			if n, err := strconv.Atoi(c.MaybeValue()); c.Key == name && r.Err == nil && err == nil {
				return n, true
			}
		}
	}
	return 0, false
}

// libraryBatchBytes clamps a limit to the range that the client library supports.
func libraryBatchBytes(limit int) int32 {
	return int32(min(max(limit, messageBytesMin), messageBytesMax))
}

// libraryFits reports whether the client library can batch a record of the given size with other
// records. Unlike brokers, the library counts the length prefix of a batch, and measures the batch
// before compression. A record must therefore be sent alone if it is within a few bytes of the
// limit, or if it fits only when compressed.
func libraryFits(size, limit int) bool {
	const lengthBytesMax = 5
	return limit >= messageBytesMin && size+lengthBytesMax <= int(libraryBatchBytes(limit))
}

// batchHeaderBytes is the size of a batch header, which counts toward the size of the batch.
const batchHeaderBytes = 61

// batchBytes returns the uncompressed size of a batch that contains only r.
//
//	batch:  61 bytes | record
//	record: length | attributes | timestamp 0 | offset 0 | key | value | headers
func batchBytes(r *kgo.Record) int {
	const fixed = 3
	varint := func(n int) int { return len(binary.AppendVarint(nil, int64(n))) }
	field := func(b []byte) int {
		if b == nil {
			return varint(-1)
		}
		return varint(len(b)) + len(b)
	}
	n := fixed + field(r.Key) + field(r.Value) + varint(len(r.Headers))
	for _, h := range r.Headers {
		n += varint(len(h.Key)) + len(h.Key) + field(h.Value)
	}
	return batchHeaderBytes + varint(n) + n
}

// compressedBatchBytes returns the size on the wire of a batch that contains only r. The batch is
// compressed unless that makes it larger or the compressor is nil.
func compressedBatchBytes(r *kgo.Record, compressor kgo.Compressor) int {
	size := batchBytes(r)
	if compressor == nil {
		return size
	}
	record := kmsg.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // excludes the length field, which is 0 and takes one byte here
	compressed, _ := compressor.Compress(new(bytes.Buffer), record.AppendTo(nil))
	if compressed == nil {
		return size
	}
	return min(size, batchHeaderBytes+len(compressed))
}
