package broker_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// This file checks the responses to consumers against the stored log. See package consumerread.

// decodedBatch is a batch of a fetch response.
type decodedBatch struct {
	batch.Header
	raw        []byte
	recordsEnd int64
	aborts     bool // it is an abort marker
}

func decodeBatches(raw []byte) (list []decodedBatch, err error) {
	for len(raw) > 0 {
		var b decodedBatch
		b.Header, b.raw, raw, err = batch.Next(raw)
		if err != nil {
			return nil, err
		}
		b.recordsEnd, err = batch.FindRecordsEnd(b.Header, b.raw)
		err = errors.Join(err, batch.CheckCRC(b.raw))
		if err != nil {
			return nil, err
		}
		if b.IsControl() && b.Count > 0 {
			records := batch.Records(b.Header, b.raw[batch.HeaderSize:])
			r, _, _ := records.Next()
			kind, _ := batch.ParseControlKey(r.Key)
			b.aborts = kind == batch.ControlAbort
		}
		list = append(list, b)
	}
	return list, nil
}

// consumerFetch is a fetch of partition 0 of a topic.
type consumerFetch struct {
	topic     string
	offset    int64
	maxBytes  int32
	committed bool
	exact     bool
	kafkaGo   bool // it has the highest version of kafka-go's Reader
}

func (f consumerFetch) request() *kmsg.FetchRequest {
	req := fetchOf(12, fetchSpec{topic: f.topic, offsets: map[int32]int64{0: f.offset}}.topics())
	req.Topics[0].Partitions[0].PartitionMaxBytes = f.maxBytes
	if f.kafkaGo {
		req.Version = 10
	}
	if f.committed {
		req.IsolationLevel = 1
	}
	if f.exact {
		req.UnknownTags.Set(mirrorapi.ExactTag, nil)
	}
	return req
}

// end returns the offset below which the fetch may read.
func (f consumerFetch) end(p *kmsg.FetchResponseTopicPartition) int64 {
	if f.committed {
		return p.LastStableOffset
	}
	return p.HighWatermark
}

// fetchLoaded repeats a fetch while the broker waits for the object store.
func (c *client) fetchLoaded(f consumerFetch) (p kmsg.FetchResponseTopicPartition) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("batches for %+v", f), func() bool {
		p = c.fetchAll(f.request()).Topics[0].Partitions[0]
		return p.ErrorCode != 0 || len(p.RecordBatches) > 0 || f.offset >= f.end(&p)
	})
	if p.ErrorCode != 0 {
		c.t.Fatalf("%+v: %s", f, kafka.ErrorCode(p.ErrorCode))
	}
	return p
}

// fetchExact returns the stored batches of one response, as a mirror receives them.
func (c *client) fetchExact(topic string, offset int64) []byte {
	c.t.Helper()
	return c.fetchLoaded(consumerFetch{topic: topic, offset: offset, maxBytes: 1 << 20, exact: true}).RecordBatches
}

// storedLog holds all batches of a partition, including the empty ones.
type storedLog struct {
	start   int64
	batches []decodedBatch
}

func (c *client) storedLog(topic string, start int64) (log storedLog) {
	c.t.Helper()
	log.start = start
	for next := start; ; {
		list, err := decodeBatches(c.fetchExact(topic, next))
		if err != nil {
			c.t.Fatal(err)
		}
		if len(list) == 0 {
			return log
		}
		for _, b := range list {
			if b.BaseOffset > next {
				c.t.Fatalf("an exact read of %s omits the offsets %d to %d", topic, next, b.BaseOffset-1)
			}
			next = b.NextOffset()
		}
		log.batches = append(log.batches, list...)
	}
}

// fetchOffsets returns the offsets at and next to the bounds of the batches and of their records.
func (l *storedLog) fetchOffsets() []int64 {
	offsets := []int64{l.start}
	for _, b := range l.batches {
		offsets = append(offsets, b.BaseOffset, b.BaseOffset+1, b.recordsEnd-1, b.recordsEnd, b.recordsEnd+1, b.LastOffset())
	}
	end := l.batches[len(l.batches)-1].NextOffset()
	slices.Sort(offsets)
	return slices.DeleteFunc(slices.Compact(offsets), func(o int64) bool { return o < l.start || o >= end })
}

// check returns an error unless p is a valid response to f.
func (l *storedLog) check(f consumerFetch, p *kmsg.FetchResponseTopicPartition) error {
	whole := p.RecordBatches
	first, _, rest, err := batch.Next(whole)
	if f.kafkaGo && err == nil && first.Count == 0 {
		truncated, _, _, err := batch.Next(rest)
		if len(rest) != batch.HeaderSize || !errors.Is(err, batch.ErrPartial) {
			return fmt.Errorf("%s follows the empty batch instead of a truncated one, so kafka-go would rewind", truncated.String())
		}
		whole = whole[:first.Size()]
	}
	got, err := decodeBatches(whole)
	end := f.end(p)
	needed := slices.DeleteFunc(slices.Clone(l.batches), func(b decodedBatch) bool {
		return b.Count == 0 || b.recordsEnd <= f.offset || b.BaseOffset >= end
	})
	switch {
	case err != nil:
		return err
	case f.offset >= end && len(got) == 0:
		return nil
	case len(got) > 1 && len(p.RecordBatches) > int(f.maxBytes):
		return fmt.Errorf("%d batches have %d bytes", len(got), len(p.RecordBatches))
	case len(needed) == 0:
		return l.checkEnding(f, end, got, p)
	}
	for i, b := range got {
		if i == len(needed) || !bytes.Equal(b.raw, needed[i].raw) {
			return fmt.Errorf("batch %d of the response, %s with %d records, is not the next needed batch", i, b.String(), b.Count)
		}
	}
	if f.committed {
		return l.checkAborted(got, p.AbortedTransactions)
	}
	return nil
}

// checkEnding checks a response if no record lies between the fetch offset and end.
func (l *storedLog) checkEnding(f consumerFetch, end int64, got []decodedBatch, p *kmsg.FetchResponseTopicPartition) error {
	from := f.offset
	if len(got) != 1 || got[0].LastOffset() != end-1 || len(p.AbortedTransactions) > 0 {
		return fmt.Errorf("got %d batches and %d aborted transactions, want one batch that ends below %d", len(got), len(p.AbortedTransactions), end)
	}
	var last decodedBatch // with records
	var epoch int32
	for _, b := range l.batches {
		if b.BaseOffset >= end {
			break
		}
		epoch = b.LeaderEpoch
		if b.Count > 0 && b.recordsEnd > l.start {
			last = b
		}
	}
	b := got[0]
	resumes := last.Count > 0 && (f.kafkaGo || from == last.recordsEnd || from == last.NextOffset())
	switch {
	case b.LeaderEpoch != epoch:
		return fmt.Errorf("%s would make the consumer detect a truncation of epoch %d", b.String(), epoch)
	case b.Count == 0 && (b.IsControl() || b.HasProducer()):
		return fmt.Errorf("the empty %s belongs to a producer", b.String())
	case b.Count == 0 && resumes:
		return errors.New("the response has no record, so kafka-go would rewind")
	case b.Count > 0 && !resumes && end-from > 256:
		return fmt.Errorf("the response would make Sarama send %d more fetches", end-from)
	case b.Codec() != batch.CodecNone:
		return errors.New("the batch is compressed, so kafka-go would ignore its last offset")
	case b.Count > 0 && (b.recordsEnd != last.recordsEnd || b.IsControl() != last.IsControl()):
		return fmt.Errorf("%s does not have the last record", b.String())
	}
	return nil
}

// checkAborted filters the batches as Kafka's clients do, and compares the result with the log's markers.
func (l *storedLog) checkAborted(got []decodedBatch, listed []kmsg.FetchResponseTopicPartitionAbortedTransaction) error {
	byFirstOffset := func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	}
	if !slices.IsSortedFunc(listed, byFirstOffset) {
		return fmt.Errorf("the aborted transactions %v are not in the order that KafkaJS needs", listed)
	}
	discarding := map[int64]bool{}
	for _, b := range got {
		listed = slices.DeleteFunc(listed, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			begun := t.FirstOffset <= b.LastOffset()
			discarding[t.ProducerID] = discarding[t.ProducerID] || begun
			return begun
		})
		if b.aborts {
			discarding[b.ProducerID] = false
		}
		if b.IsControl() || !b.IsTransactional() {
			continue
		}
		i := slices.IndexFunc(l.batches, func(m decodedBatch) bool {
			return m.IsControl() && m.Count > 0 && m.ProducerID == b.ProducerID && m.BaseOffset > b.BaseOffset
		})
		if i >= 0 && discarding[b.ProducerID] != l.batches[i].aborts {
			return fmt.Errorf("a client discards %s: %t, but it is aborted: %t", b.String(), discarding[b.ProducerID], l.batches[i].aborts)
		}
	}
	return nil
}

// wantConsumerShapes checks the responses to consumers of partition 0 of a topic, at all significant
// offsets, with several size limits and both isolation levels. The log must have removed offsets.
func (c *client) wantConsumerShapes(topic string) {
	c.t.Helper()
	c.wantShapesFrom(topic, c.listOffset(topic, 0, -2).Offset)
}

func (c *client) wantShapesFrom(topic string, start int64) {
	c.t.Helper()
	log := c.storedLog(topic, start)
	if !slices.ContainsFunc(log.batches, func(b decodedBatch) bool { return !b.IsDense() }) {
		c.t.Fatalf("topic %s has a record at every offset", topic)
	}
	// A follower does not serve kafka-go's version.
	probe := c.fetchAll(consumerFetch{topic: topic, offset: start, maxBytes: 1, kafkaGo: true}.request())
	leads := kafka.ErrorCode(probe.Topics[0].Partitions[0].ErrorCode) != kafka.ErrNotLeaderOrFollower
	for i, offset := range log.fetchOffsets() {
		for j, maxBytes := range []int32{1, 300, 1 << 20} {
			f := consumerFetch{topic: topic, offset: offset, maxBytes: maxBytes, committed: (i+j)%3 > 0, kafkaGo: leads && j == 1}
			for {
				p := c.fetchLoaded(f)
				err := log.check(f, &p)
				if err == nil {
					break
				}
				before := log
				log = c.storedLog(topic, start)
				if reflect.DeepEqual(before, log) { // otherwise the cleaner or a producer has changed the log
					c.t.Fatalf("%+v: %v", f, err)
				}
			}
		}
	}
}
