package ledger

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Activity is one kind of load.
type Activity string

// Each of the activities up to Compaction is one idempotent producer with its own topic.
const (
	SmallRecords   Activity = "small-records"
	ManyPartitions Activity = "many-partitions"
	SmallBatches   Activity = "small-batches"
	MediumBatches  Activity = "medium-batches"
	LargeBatches   Activity = "large-batches"
	SmallSegments  Activity = "small-segments"
	Compaction     Activity = "compaction"
	// Transactions commits and aborts records in two topics, together with a group offset.
	Transactions Activity = "transactions"
	// Offsets commits group offsets.
	Offsets Activity = "offsets"
	// Administration creates and deletes topics, and deletes records.
	Administration Activity = "administration"
)

// All returns all activities.
func All() []Activity {
	return []Activity{SmallRecords, ManyPartitions, SmallBatches, MediumBatches, LargeBatches, SmallSegments, Compaction,
		Transactions, Offsets, Administration}
}

// topic describes a topic and its load.
type topic struct {
	name       string
	activity   Activity
	partitions int32
	// segmentBytes is 0 for the default. Otherwise each check deletes the old records, unless the topic is compacted or
	// transactional.
	segmentBytes  int
	valueBytesMax int
	batchBytes    int32
	// The producer sends burst records to one partition, and then pauses.
	burst int
	pause time.Duration
}

const (
	// offsetsTopic is the topic for whose first partition all groups commit offsets.
	offsetsTopic = "ledger-small-records"
	// keys is the number of distinct keys.
	keys = 400
	// tombstoneOdds makes one in this many records of the compacted topic a tombstone.
	tombstoneOdds = 13
)

// topics returns the topics. Their batch sizes cover the different paths that a write can take to the disk.
func topics() []topic {
	const ms = time.Millisecond
	return []topic{
		{offsetsTopic, SmallRecords, 3, 0, 100, 16 << 10, 1, 3 * ms},
		{"ledger-many-partitions", ManyPartitions, 50, 0, 600, 16 << 10, 1, 5 * ms},
		{"ledger-small-batches", SmallBatches, 2, 16 << 20, 2000, 16 << 10, 15, 4 * ms},
		{"ledger-medium-batches", MediumBatches, 2, 16 << 20, 16_000, 128 << 10, 15, 25 * ms},
		{"ledger-large-batches", LargeBatches, 1, 16 << 20, 100_000, 1_040_000, 19, 150 * ms},
		{"ledger-small-segments", SmallSegments, 1, 1 << 20, 20_000, 300 << 10, 3, 15 * ms},
		{"ledger-compaction", Compaction, 1, 1 << 20, 3000, 64 << 10, 8, 8 * ms},
		{name: "ledger-transactions-small", activity: Transactions, partitions: 2, valueBytesMax: 200},
		{name: "ledger-transactions-large", activity: Transactions, partitions: 2, segmentBytes: 1 << 20, valueBytesMax: 8000},
	}
}

func (t topic) config() map[string]*string {
	config := map[string]*string{}
	if t.segmentBytes != 0 {
		config["segment.bytes"] = new(fmt.Sprint(t.segmentBytes))
		config["file.delete.delay.ms"] = new("200")
	}
	if t.activity == Compaction {
		config["cleanup.policy"] = new("compact")
		config["min.cleanable.dirty.ratio"] = new("0.01")
	}
	return config
}

func (t topic) trimmed() bool {
	return t.segmentBytes != 0 && t.activity != Compaction && t.activity != Transactions
}

// recordID identifies a record and determines its content, so the ledger does not store any content. Each producer uses
// rising IDs, which start at 1.
type recordID uint64

func (id recordID) key() string { return fmt.Sprint("key-", rand.NewPCG(uint64(id), 0).Uint64()%keys) }

func (t topic) value(id recordID) []byte {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], uint64(id))
	random := rand.NewChaCha8(seed)
	if t.activity == Compaction && random.Uint64()%tombstoneOdds == 0 {
		return nil
	}
	value := make([]byte, 1+random.Uint64()%uint64(t.valueBytesMax))
	_, _ = random.Read(value) // it never fails
	return value
}

func (t topic) record(partition int32, id recordID) *kgo.Record {
	header := kgo.RecordHeader{Key: "id", Value: binary.BigEndian.AppendUint64(nil, uint64(id))}
	return &kgo.Record{Topic: t.name, Partition: partition, Key: []byte(id.key()), Value: t.value(id), Headers: []kgo.RecordHeader{header}}
}

// idOf returns 0 for a record without a valid header.
func idOf(r *kgo.Record) recordID {
	if len(r.Headers) != 1 || len(r.Headers[0].Value) != 8 {
		return 0
	}
	return recordID(binary.BigEndian.Uint64(r.Headers[0].Value))
}

func (t topic) intact(r *kgo.Record) bool {
	id := idOf(r)
	value := t.value(id)
	return id != 0 && string(r.Key) == id.key() && bytes.Equal(r.Value, value) && (r.Value == nil) == (value == nil)
}
