package broker_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/tune"
)

const trustCompressed = "moldau.compression.validate=false"

// gzipBatch returns a batch with a valid header and checksum. edit changes its records, which consist
// of one record with the timestamp 1000, before they are compressed.
func gzipBatch(t *testing.T, edit func(records []byte)) []byte {
	t.Helper()
	plain := encoded(t, batch.BuilderOptions{}, oneRecord(1000))
	edit(plain[batch.HeaderSize:])
	raw, err := batch.NewCodecs(batch.Limits{}).AppendCompressed(bytes.Clone(plain[:batch.HeaderSize]), plain[batch.HeaderSize:], batch.Compression{Codec: batch.CodecGzip})
	if err != nil {
		t.Fatal(err)
	}
	const lengthAt, crcAt, attributesAt = 8, 17, 21
	binary.BigEndian.PutUint32(raw[lengthAt:], uint32(len(raw)-batch.LogOverhead))
	raw[attributesAt+1] = byte(batch.CodecGzip)
	binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

// Only a trusting topic without compaction stores a malformed batch. The batch gets the offsets of its
// header, and neither a search by time nor later compaction takes the partition offline or loses a
// record.
func TestTrustedProducerSendsAMalformedBatch(t *testing.T) {
	for name, edit := range map[string]func([]byte){
		"record length": func(b []byte) { b[0] += 2 },
		"offset delta":  func(b []byte) { b[3] = 2 * 5 },
	} {
		t.Run(name, func(t *testing.T) {
			n := startTuned(t, memfs.New(), 7, tune.Params{SegmentBytesMax: 1000}, config.Property{Name: "log.cleaner.backoff.ms", Value: "0"})
			defer n.stop()
			c := n.client()
			const keep = "retention.ms=-1"
			c.createTopic("t", 1, anyAge, keep, trustCompressed)
			c.createTopic("default", 1, anyAge)
			c.createTopic("compacted", 1, anyAge, trustCompressed, "cleanup.policy=compact")
			for topic, want := range map[string]kafka.ErrorCode{"t": kafka.ErrNone, "default": kafka.ErrInvalidRecord, "compacted": kafka.ErrInvalidRecord} {
				if got := c.produce(topic, 0, -1, gzipBatch(t, edit)); kafka.ErrorCode(got.ErrorCode) != want {
					t.Fatalf("%s: %+v", topic, got)
				}
			}
			appendAt := func(offset int64) {
				t.Helper()
				raw := encoded(t, batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecLZ4}}, oneRecord(2000+offset))
				if got := c.produce("t", 0, -1, raw); got.ErrorCode != 0 || got.BaseOffset != offset {
					t.Fatalf("offset %d: %+v", offset, got)
				}
			}
			for offset := range int64(20) {
				appendAt(1 + offset)
			}
			c.listOffset("t", 0, 1000) // the result depends on the malformed batch
			if got := c.listOffset("t", 0, 2007); got.ErrorCode != 0 || got.Offset != 7 {
				t.Errorf("search by time: %+v", got)
			}
			c.setConfigs(kmsg.ConfigResourceTypeTopic, "t", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
			n.awaitEvent(c, "log-cleaning-failed topic=t")
			appendAt(21)
			if kept, _, err := parseRun(c.fetch("t", 0, 1).RecordBatches); err != nil || len(kept) < 2 {
				t.Errorf("%d records follow the malformed batch: %v", len(kept), err)
			}
		})
	}
}

// A share group treats a malformed batch as any record that consumers reject. The batch neither stalls
// the queue nor affects the records of other batches.
func TestShareGroupReadsAMalformedBatch(t *testing.T) {
	for name, edit := range map[string]func([]byte){
		"record length": func(b []byte) { b[0] += 2 },
		// The offset delta 1000 takes the place of the key's length, and the key becomes null.
		"offset delta": func(b []byte) { copy(b[3:], []byte{0xd0, 0x0f, 1}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startNode(t, memfs.New(), shareProperties(config.Property{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: "true"})...)
			defer n.stop()
			c := n.client()
			c.createTopic("t", 1, anyAge, "retention.ms=-1", trustCompressed)
			c.configureGroup("g", "share.auto.offset.reset=earliest", "moldau.share.delay.header=due",
				"errors.deadletterqueue.topic.name=dlq.t", "errors.deadletterqueue.copy.record.enable=true")
			c.enqueue(gzipBatch(t, edit))
			for range 2 { // the same timestamp keeps the batches in one segment
				c.enqueue(encoded(t, batch.BuilderOptions{}, oneRecord(1000)))
			}
			m := c.joinShare("g", "a", "t")
			m.await("0-2#1")
			m.ack(acks(0, 2, ackReject, ackAccept, ackAccept))
			c.eventually("the end of the queue", func() bool { start, _ := m.progress(); return start == 3 })
			want := "= topic:t partition:0 offset:0 group:g delivery.count:1 message:Offset rejected by client." +
				" moldau.topic.id:ID"
			if got := c.deadLetters(); !slices.Equal(got, []string{want}) || !n.events.has("share-delay-invalid") {
				t.Errorf("dead letters %q", got)
			}
		})
	}
}
