// Package soak runs a fixed load for a long time, and reports memory and latency for each interval.
//
// Fifty producers write far past the topic's retention limit, while a consumer repeatedly reads the
// oldest records. The rate is low, so that two servers can run concurrently under the same
// conditions.
package soak

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	topic      = "soak"
	partitions = 10
	producers  = 50
	// Each producer sends one batch of batchRecords records every sendEvery.
	recordBytes    = 1 << 10
	batchRecords   = 8
	sendEvery      = 250 * time.Millisecond
	bytesPerSecond = producers * batchRecords * recordBytes * int64(time.Second/sendEvery)
	// intervals is the number of rows of a run. The topic reaches its retention limit in the first.
	intervals = 10
	// The consumer reads the oldest readRecords records every readEvery.
	readRecords = 4096
	readEvery   = 2 * time.Second
	// timeout limits each request.
	timeout = time.Minute
)

// BrokerSettings returns the settings that make a broker apply the retention limit promptly. Only
// the first applies to Moldau.
func BrokerSettings() []string {
	return []string{"log.retention.check.interval.ms=5000", "log.initial.task.delay.ms=5000"}
}

// Config configures a run.
type Config struct {
	For time.Duration
	Say func(format string, args ...any) // prints a progress line
}

// retentionBytes returns the retention limit of a partition.
func (c Config) retentionBytes() int64 {
	return int64(c.For.Seconds()*float64(bytesPerSecond)) / intervals / partitions
}

func (c Config) String() string {
	return fmt.Sprintf("%s, %d producers, %.1f MB/s, %d partitions that retain %.0f MB each, and a consumer of the oldest records",
		c.For, producers, float64(bytesPerSecond)/1e6, partitions, float64(c.retentionBytes())/1e6)
}

// Interval holds the measurements of one server in one interval. Latencies run from the time at
// which a batch was due until its acknowledgement.
type Interval struct {
	System  string  `json:"system"`
	EndS    float64 `json:"end_s"`
	Batches uint64  `json:"batches"`
	P99Ms   float64 `json:"ack_p99_ms"`
	P999Ms  float64 `json:"ack_p999_ms"`
	RSSMB   float64 `json:"rss_mb"`
	Cores   float64 `json:"server_cores"`
	Read    int64   `json:"old_records_read"`
	Deleted int64   `json:"records_deleted"` // by retention, since the start
}

// run is the state of one run.
type run struct {
	server *peer.Server
	admin  *kadm.Client
	began  time.Time
	cpu    time.Duration // the server's CPU time at the end of the previous interval

	mu   sync.Mutex
	acks *stats.Histogram
	read int64
}

// Run runs the load against one server. After an error it returns the complete intervals.
func (c Config) Run(ctx context.Context, server *peer.Server) (out []Interval, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(server.Addr))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	r := &run{server: server, admin: kadm.NewClient(cl), acks: new(stats.Histogram)}
	if err := r.create(ctx, c.retentionBytes()); err != nil {
		return nil, fmt.Errorf("%s: create the topic: %w", server.Name, err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r.began = time.Now()
	for i := range producers {
		wg.Go(func() { cancel(r.produce(ctx, i)) })
	}
	wg.Go(func() { cancel(r.consume(ctx)) })
	for i := range intervals {
		if !sleepUntil(ctx, r.began.Add(c.For*time.Duration(i+1)/intervals)) {
			return out, fmt.Errorf("%s: %w", server.Name, context.Cause(ctx))
		}
		v, err := r.measure(ctx, c.For/intervals)
		if err != nil {
			return out, fmt.Errorf("%s: %w", server.Name, err)
		}
		c.Say("soak: %-6s after %4.0f s: p99.9 %.1f ms, RSS %.0f MB", v.System, v.EndS, v.P999Ms, v.RSSMB)
		out = append(out, v)
	}
	return out, nil
}

// create creates the topic, waits until it is available, and notes the server's CPU time.
func (r *run) create(ctx context.Context, retention int64) error {
	const segmentBytesMin = 1 << 20
	configs := map[string]*string{"retention.bytes": new(fmt.Sprint(retention)), "segment.bytes": new(fmt.Sprint(max(retention/4, segmentBytesMin)))}
	if _, err := r.admin.CreateTopic(ctx, partitions, 1, configs, topic); err != nil {
		return err
	}
	err := wait.Every(timeout, 50*time.Millisecond, func() error {
		_, err := r.deleted(ctx)
		return err
	})
	p, cpuErr := proc.Real().Process(r.server.PID)
	r.cpu = p.CPU
	return errors.Join(err, cpuErr)
}

// deleted returns the sum of the log start offsets.
func (r *run) deleted(ctx context.Context) (sum int64, err error) {
	starts, err := r.admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return 0, err
	}
	starts.Each(func(o kadm.ListedOffset) { sum += o.Offset })
	return sum, starts.Error()
}

// measure completes an interval of the given length.
func (r *run) measure(ctx context.Context, length time.Duration) (Interval, error) {
	fresh := new(stats.Histogram)
	r.mu.Lock()
	acks, read := r.acks, r.read
	r.acks, r.read = fresh, 0
	r.mu.Unlock()
	p, cpuErr := proc.Real().Process(r.server.PID)
	memory, memoryErr := proc.Real().Memory(r.server.PID)
	v := Interval{
		System: r.server.Name, EndS: time.Since(r.began).Seconds(), Batches: acks.Count(), Read: read,
		P99Ms: 1000 * acks.Quantile(0.99).Seconds(), P999Ms: 1000 * acks.Quantile(0.999).Seconds(),
		RSSMB: float64(memory.RSS) / 1e6, Cores: float64(p.CPU-r.cpu) / float64(length),
	}
	r.cpu = p.CPU
	var err error
	v.Deleted, err = r.deleted(ctx)
	return v, errors.Join(cpuErr, memoryErr, err)
}

// produce is producer number i. It returns when ctx ends or a record fails.
func (r *run) produce(ctx context.Context, i int) error {
	// ProduceSync flushes, so the linger only keeps the records of one call in one batch.
	cl, err := kgo.NewClient(kgo.SeedBrokers(r.server.Addr), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordDeliveryTimeout(timeout))
	if err != nil {
		return err
	}
	defer cl.Close()
	value, records := make([]byte, recordBytes), make([]*kgo.Record, batchRecords)
	_, _ = rand.Read(value) // never fails
	for due := r.began.Add(sendEvery * time.Duration(i) / producers); sleepUntil(ctx, due); due = due.Add(sendEvery) {
		i++
		for j := range records {
			records[j] = &kgo.Record{Partition: int32(i % partitions), Value: value}
		}
		if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return fmt.Errorf("produce: %w", err)
		}
		latency := time.Since(due)
		r.mu.Lock()
		r.acks.Add(latency)
		r.mu.Unlock()
	}
	return nil
}

// consume repeatedly reads the oldest records. It returns when ctx ends or a read fails.
func (r *run) consume(ctx context.Context) error {
	for sleepUntil(ctx, time.Now().Add(readEvery)) {
		if err := r.readOldest(ctx); err != nil {
			return fmt.Errorf("consume: %w", err)
		}
	}
	return nil
}

// readOldest reads from the log start with a new consumer, and checks the order of the records.
// Retention may delete records ahead of the consumer, so gaps are valid.
func (r *run) readOldest(ctx context.Context) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(r.server.Addr), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxPartitionBytes(readRecords*recordBytes/partitions/2))
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var next [partitions]int64
	for left := readRecords; left > 0; {
		fetches := cl.PollRecords(ctx, left)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			if record.Offset < next[record.Partition] || len(record.Value) != recordBytes {
				return fmt.Errorf("partition %d: got offset %d with %d bytes, want at least offset %d", record.Partition, record.Offset, len(record.Value), next[record.Partition])
			}
			next[record.Partition] = record.Offset + 1
			left--
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.read += readRecords
	return nil
}

// sleepUntil waits until the given time. It reports whether ctx is still active.
func sleepUntil(ctx context.Context, at time.Time) bool {
	select {
	case <-time.After(time.Until(at)):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
