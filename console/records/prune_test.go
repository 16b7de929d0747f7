package records

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const transactionalBit = 0x10

// appendBatch appends a batch that covers one more offset than it has records, as after compaction.
func appendBatch(data []byte, offset int64, attributes int16, records ...kmsg.Record) []byte {
	batch := kmsg.RecordBatch{
		FirstOffset: offset, Magic: 2, Attributes: attributes, LastOffsetDelta: int32(len(records)), NumRecords: int32(len(records)),
		FirstTimestamp: 1e12, MaxTimestamp: 1e12 + 5, ProducerID: 7,
	}
	for i, r := range records {
		r.OffsetDelta, r.TimestampDelta64 = int32(i), int64(i)
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
	}
	if attributes&codecMask != 0 {
		batch.Records = s2.EncodeSnappy(nil, batch.Records)
	}
	b := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(b[lengthEnd-4:], uint32(len(b)-lengthEnd))
	binary.BigEndian.PutUint32(b[crcEnd-4:], crc32.Checksum(b[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return append(data, b...)
}

// randomResponse returns batches with and without transactions. The last batch may be incomplete, and
// one byte may be corrupt.
func randomResponse(random *rand.Rand) (p kmsg.FetchResponseTopicPartition) {
	var offset int64
	for range 8 {
		records := make([]kmsg.Record, random.IntN(4))
		for i := range records {
			if random.IntN(5) > 0 {
				records[i].Value = fmt.Appendf(nil, `{"n":%d}`, random.IntN(9))
			}
			if random.IntN(5) == 0 {
				records[i].Key, records[i].Headers = []byte("k"), []kmsg.Header{{Key: "source", Value: []byte("web")}}
			}
		}
		attributes := int16(random.IntN(2)*int(kgo.CodecSnappy) | random.IntN(2)*logAppendBit | random.IntN(2)*transactionalBit)
		p.RecordBatches = appendBatch(p.RecordBatches, offset, attributes, records...)
		first := offset
		if offset += int64(len(records)) + 1; attributes&transactionalBit != 0 {
			committed := byte(random.IntN(2))
			if committed == 0 {
				p.AbortedTransactions = append(p.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: 7, FirstOffset: first})
			}
			p.RecordBatches = appendBatch(p.RecordBatches, offset, transactionalBit|controlBit, kmsg.Record{Key: []byte{0, 0, 0, committed}})
			offset += 2
		}
	}
	p.RecordBatches = p.RecordBatches[:len(p.RecordBatches)-random.IntN(2)*random.IntN(60)]
	if random.IntN(10) == 0 {
		p.RecordBatches[crcEnd] ^= 0x40
	}
	return p
}

// TestPruningKeepsResults compares searches with and without the pruner.
func TestPruningKeepsResults(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, text := range []string{"value.n = 3", "WEB", "header.source exists", "not value exists", "key = k and offset > 9", "time = 1000000000005", "time = 1000000000002", "partition = 4"} {
		filter, err := ParseFilter(text, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		matches := 0
		for range 200 {
			raw, from := randomResponse(random), random.Int64N(2)
			search := func(prune Filter) string {
				own := raw
				own.RecordBatches = slices.Clone(raw.RecordBatches)
				resp, err := (&Reader{Committed: true}).parse(source{partition: 4, filter: prune}, &own, from, true)
				var found []int64
				for _, r := range resp.committed {
					if filter(&Record{Key: r.Key, Value: r.Value, Headers: r.Headers, Partition: 4, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli()}) {
						found, matches = append(found, r.Offset), matches+1
					}
				}
				return fmt.Sprint(found, resp.next, resp.bytes, err)
			}
			if got, want := search(filter), search(nil); got != want {
				t.Fatalf("%s: got %s, want %s", text, got, want)
			}
		}
		if matches == 0 {
			t.Errorf("%s never matches", text)
		}
	}
}

// A search's speed depends on examining records without allocating memory.
func TestPruningDoesNotAllocate(t *testing.T) {
	data := appendBatch(nil, 0, 0, slices.Repeat([]kmsg.Record{{Key: []byte("k"), Value: []byte(`{"id":12,"name":"tea"}`)}}, 100)...)
	for _, text := range []string{"coffee", "value.id = 13", `value.name = "coffee"`, "value.name contains off"} {
		filter, err := ParseFilter(text, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		p := pruner{filter: filter}
		if n := testing.AllocsPerRun(10, func() { p.prune(data) }); n > 0 {
			t.Errorf("%s: %v allocations for 100 records", text, n)
		}
	}
}
