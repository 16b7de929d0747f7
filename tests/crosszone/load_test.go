package crosszone

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordBytesMax = 30_000
	// pace is the time between two steps of a producer.
	pace = 10 * time.Millisecond
)

// rate is the number and the size of the records in each step.
type rate struct{ records, bytes int }

var (
	// bulkRate is 30 MB/s.
	bulkRate = rate{30, 10_000}
	// wideRate is also 30 MB/s, with as many appends for 1,000 partitions as bulkRate has for 100.
	wideRate = rate{10, recordBytesMax}
	// lightRate is 10 MB/s.
	lightRate = rate{10, 10_000}
	// probeRate measures the latency of an ordinary topic.
	probeRate = rate{1, 100}
)

// bulkSettings are those that the manual recommends for the store path.
var bulkSettings = []kgo.Opt{kgo.ProducerLinger(100 * time.Millisecond), kgo.MaxBufferedRecords(1_000_000)}

// values leaves the CPU time of their allocation to the brokers.
var values = sync.Pool{New: func() any { return new([recordBytesMax]byte) }}

var noLinger = kgo.ProducerLinger(0)

// load is an idempotent producer with a constant rate. It writes numbered records to each partition in turn.
type load struct {
	s          *site
	topic      string
	partitions int
	client     *kgo.Client
	stop       func()
	sent       int // valid after stop

	mu      sync.Mutex
	waits   []acknowledgement
	failure error
}

// acknowledgement is the wait of one record, from the time at which it was due.
type acknowledgement struct {
	due  time.Time
	wait time.Duration
}

// startLoad starts a producer in the first rack.
func (s *site) startLoad(topic string, partitions int, each rate, options ...kgo.Opt) *load {
	common := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())}
	l := &load{s: s, topic: topic, partitions: partitions, client: s.newClient(s.racks[0], append(common, options...)...)}
	ctx, cancel := context.WithCancel(s.t.Context())
	var producer sync.WaitGroup
	producer.Go(func() { l.produce(ctx, each) })
	l.stop = func() {
		cancel()
		producer.Wait()
	}
	return l
}

func (l *load) produce(ctx context.Context, each rate) {
	start := time.Now()
	for step := time.Duration(1); ctx.Err() == nil; step++ {
		due := start.Add(step * pace)
		time.Sleep(time.Until(due)) // the producer's rate
		done := func(r *kgo.Record, err error) {
			values.Put((*[recordBytesMax]byte)(r.Value[:recordBytesMax]))
			l.acknowledge(due, err)
		}
		for range each.records {
			value := values.Get().(*[recordBytesMax]byte)[:each.bytes]
			binary.BigEndian.PutUint64(value, uint64(l.sent/l.partitions))
			l.client.Produce(l.s.t.Context(), &kgo.Record{Topic: l.topic, Partition: int32(l.sent % l.partitions), Value: value}, done)
			l.sent++
		}
	}
}

func (l *load) acknowledge(due time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waits = append(l.waits, acknowledgement{due, time.Since(due)})
	if err != nil {
		l.failure = err
	}
}

// finish stops the producer, and fails the test unless all of its records were acknowledged.
func (l *load) finish() {
	l.stop()
	ctx, cancel := context.WithTimeout(l.s.t.Context(), siteTimeout)
	defer cancel()
	must(l.s.t, l.client.Flush(ctx))
	l.client.Close()
	must(l.s.t, l.failure)
}

// latency summarizes the waits of records.
type latency struct{ median, p99, longest time.Duration }

func (l latency) String() string {
	const unit = 100 * time.Microsecond
	return fmt.Sprintf("median %v, p99 %v, longest %v", l.median.Round(unit), l.p99.Round(unit), l.longest.Round(unit))
}

// latency returns the waits of the records that were due in an interval. The load has finished.
func (l *load) latency(i interval) latency {
	var waits []time.Duration
	for _, a := range l.waits {
		if a.due.After(i.first.at) && a.due.Before(i.last.at) {
			waits = append(waits, a.wait)
		}
	}
	slices.Sort(waits)
	return latency{waits[len(waits)/2], waits[len(waits)*99/100], waits[len(waits)-1]}
}

// startReader starts a consumer in a rack, which checks that each record arrives once and in order. After the load
// has finished, await waits until the consumer has read all records.
func (l *load) startReader(r rack) (await func()) {
	client := l.s.newClient(r, kgo.ConsumeTopics(l.topic), kgo.FetchMinBytes(1<<20), kgo.FetchMaxWait(200*time.Millisecond))
	sent := make(chan int, 1)
	result := make(chan error, 1)
	go func() { result <- l.read(client, sent) }()
	return func() {
		sent <- l.sent
		select {
		case err := <-result:
			must(l.s.t, err)
		case <-time.After(siteTimeout):
			l.s.t.Fatalf("a consumer in %s did not receive all %d records", r.name, l.sent)
		}
		client.Close()
	}
}

func (l *load) read(client *kgo.Client, sent <-chan int) error {
	next := make([]uint64, l.partitions)
	wanted := math.MaxInt
	for received := 0; received < wanted; {
		ctx, cancel := context.WithTimeout(l.s.t.Context(), time.Second)
		fetches := client.PollFetches(ctx)
		cancel()
		err := fetches.Err()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		for record := range fetches.RecordsAll() {
			number := binary.BigEndian.Uint64(record.Value)
			if number != next[record.Partition] {
				return fmt.Errorf("partition %d has record %d in place of %d", record.Partition, number, next[record.Partition])
			}
			next[record.Partition]++
			received++
		}
		select {
		case wanted = <-sent:
		default:
		}
	}
	return nil
}
