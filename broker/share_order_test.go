package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// withKeys returns a batch with one record for each word, which is its key.
func withKeys(t *testing.T, codec batch.Codec, words string) []byte {
	b := batch.NewBuilder(batch.BuilderOptions{Compression: batch.Compression{Codec: codec}})
	for key := range strings.FieldsSeq(words) {
		r := batch.NewRecord{Timestamp: time.Now().UnixMilli(), Key: []byte(key), Value: []byte(tieredValue(0))}
		if err := b.Append(r); err != nil {
			t.Fatal(err)
		}
	}
	raw, err := b.Build(batch.NewCodecs(batch.Limits{}))
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// drainInOrder accepts all records of "t" up to an offset, and returns the offsets that it has received.
// It fails if a response has a record that is not acquired, or if it breaks the order of a key.
func (m *sharer) drainInOrder(end int64) (offsets []int64) {
	m.t.Helper()
	last := map[string]int64{}
	m.eventually("all records", func() bool {
		var list []shareAck
		var acquired, sent []int64
		keys := map[string]bool{}
		for _, topic := range m.roundTrip(m.fetchRequest()).(*kmsg.ShareFetchResponse).Topics {
			p := topic.Partitions[0]
			for _, a := range p.AcquiredRecords {
				list = append(list, acks(a.FirstOffset, a.LastOffset, ackAccept))
				for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
					acquired = append(acquired, offset)
				}
			}
			eachSparseRecord(m.t, p.Records, func(r *batch.Record) bool {
				key := string(r.Key)
				if keys[key] || r.Offset < last[key] || string(r.Value) != tieredValue(0) {
					m.t.Fatalf("offset %d of key %s with value %q follows offset %d", r.Offset, key, r.Value, last[key])
				}
				keys[key], last[key], sent = true, r.Offset, append(sent, r.Offset)
				return true
			})
		}
		if !slices.Equal(acquired, sent) {
			m.t.Fatalf("acquired %v, but received %v", acquired, sent)
		}
		if offsets = append(offsets, sent...); list != nil {
			m.ack(list...)
		}
		start, _ := m.progress()
		return start >= end
	})
	return offsets
}

func eachSparseRecord(t testing.TB, raw []byte, visit func(*batch.Record) bool) {
	for len(raw) > 0 {
		h, whole, rest, err := batch.Next(raw)
		if err == nil {
			err = new(batch.Selection).Choose(h, whole[batch.HeaderSize:], visit)
		}
		if raw = rest; err != nil {
			t.Fatal(err)
		}
	}
}

// The waiting records are encrypted, and most of them are only in the object store.
func TestOrderOfEncryptedAndTieredRecords(t *testing.T) {
	w := newTierCluster(t, shareProperties()...)
	w.giveKeys(1)
	w.restart()
	w.createTopic("t", 1, tieredTopic()...)
	w.configureGroup("g", "share.auto.offset.reset=earliest", "moldau.share.order=key")
	const batches, perBatch = 12, 4
	for i := range batches {
		w.enqueue(withKeys(t, []batch.Codec{batch.CodecNone, batch.CodecZstd}[i%2], fmt.Sprintf("a b a k%d", i)))
	}
	w.eventually("the upload", func() bool { return w.lookUp(0, replica.TimestampEarliestLocal).Offset > 2*perBatch })
	if got := w.joinShare("g", "a", "t").drainInOrder(batches * perBatch); len(got) != batches*perBatch {
		t.Errorf("received %v", got)
	}
}

// Compaction removes waiting records while the first record of their key is held.
func TestOrderOfCompactedRecords(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.tuning.SegmentBytesMax = 2000
	n := w.begin(1, shareProperties(config.Property{Name: "log.cleaner.backoff.ms", Value: "0"})...)
	defer w.stopAll()
	n.awaitReady()
	c := n.queue("moldau.share.order=key")
	for range 3 {
		c.enqueue(withKeys(t, batch.CodecNone, "a"))
	}
	m := c.joinShare("g", "a", "t")
	m.await("0-0#1")
	c.setConfigs(kmsg.ConfigResourceTypeTopic, "t", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
	end := int64(3)
	for ; !n.events.has("log-cleaned topic=t "); end++ {
		c.enqueue(withKeys(t, batch.CodecNone, fmt.Sprint("k", end)))
	}
	m.ack(acks(0, 0, ackAccept))
	if got := m.drainInOrder(end); int64(len(got)) != end-2 || slices.Contains(got, 1) {
		t.Errorf("received %v", got)
	}
}

func TestOrderNeedsTheClusterLevel(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.tuning.FirstLevel = int16(clusterlevel.Version05)
	n := w.begin(1)
	defer w.stopAll()
	n.awaitReady()
	resp := n.client().roundTrip(&kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "g",
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
				{Name: "moldau.share.order", Value: new("key")},
			},
		}},
	}).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	if resp.ErrorCode != int16(kafka.ErrInvalidConfig) || !strings.Contains(*resp.ErrorMessage, "cluster level 5") {
		t.Errorf("%+v", resp)
	}
}
