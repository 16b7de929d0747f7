package transactions

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/warm"
)

// The measured systems.
const (
	MoldauOS   = "moldau-os"
	MoldauSync = "moldau-sync"
	Kafka      = "kafka"
)

const (
	commitEvery = 100 * time.Millisecond
	recordBytes = 1 << 10
	partitions  = 6
	// batchBytesMax is the batch.size of Java's producer.
	batchBytesMax = 16 << 10
	// bufferedBytesMax limits the data that a commit must flush.
	bufferedBytesMax = 4 << 20
	// pacedBytes is a rate per second that every system can sustain. At a higher rate, commits
	// would have to flush a backlog.
	pacedBytes = 40 << 20
	// batchRecords is the number of records that always fit in a batch.
	batchRecords = batchBytesMax / (recordBytes + 32)
)

// Config configures the measurement.
type Config struct {
	Servers   map[string]*peer.Server // by system
	Rounds    int
	Lasts     time.Duration // duration of the unthrottled run
	Paced     time.Duration // duration of the following paced run, which times commits
	Warm      warm.Plan
	OthersMax float64 // maximum background CPU share of a valid run
	Emit      func(any) error
}

// Result is the result of one run. It is one line of the JSON file.
type Result struct {
	Part        string  `json:"part"` // "transactions"
	System      string  `json:"system"`
	Round       int     `json:"round"`
	ValueGB     float64 `json:"value_gb"` // 10^9 bytes of committed values
	MBPerS      float64 `json:"mb_per_s"`
	Commits     uint64  `json:"commits"`
	CommitP50Ms float64 `json:"commit_p50_ms"`
	CommitP99Ms float64 `json:"commit_p99_ms"`
	ServerCPUS  float64 `json:"server_cpu_s"`
	OthersShare float64 `json:"others_share"`
	TooBusy     bool    `json:"too_busy"`
}

func (r Result) cpuPerGB() float64 { return r.ServerCPUS / r.ValueGB }

// order returns the systems in the order for a round. The order alternates.
func (c *Config) order(round int) (order []string) {
	all := []string{MoldauOS, Kafka, MoldauSync}
	if round%2 == 1 {
		all[0], all[1] = all[1], all[0]
	}
	for _, system := range all {
		if c.Servers[system] != nil {
			order = append(order, system)
		}
	}
	return order
}

// Run runs all rounds.
func (c *Config) Run(ctx context.Context) (results []Result, err error) {
	for _, system := range c.order(0) {
		err := c.Warm.Run(system, system == Kafka, "CPU s/GB", func() (float64, float64, error) {
			r, err := run(ctx, c.Servers[system], c.Lasts, 0)
			return r.ServerCPUS, r.ValueGB, err
		})
		if err != nil {
			return nil, err
		}
	}
	for round := range c.Rounds {
		for _, system := range c.order(round) {
			r, err := run(ctx, c.Servers[system], c.Lasts, c.Paced)
			if err != nil {
				return results, fmt.Errorf("%s: %w", system, err)
			}
			r.System, r.Round, r.TooBusy = system, round, r.OthersShare > c.OthersMax
			results = append(results, r)
			if err := c.Emit(r); err != nil {
				return results, err
			}
		}
	}
	return results, nil
}

// run produces to a new topic, first unthrottled and then paced.
func run(ctx context.Context, s *peer.Server, lasts, paced time.Duration) (r Result, err error) {
	topic := fmt.Sprint("transactions-", time.Now().UnixNano())
	p, err := kgo.NewClient(kgo.SeedBrokers(s.Addr), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(batchBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(bufferedBytesMax),
		kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return r, err
	}
	defer p.Close()
	admin := kadm.NewClient(p)
	if _, err := admin.CreateTopic(ctx, partitions, 1, nil, topic); err != nil {
		return r, err
	}
	defer func() {
		_, derr := admin.DeleteTopic(ctx, topic)
		err = errors.Join(err, derr)
	}()
	if _, _, err := transaction(ctx, p, 0, 0); err != nil { // connect and get a producer ID
		return r, err
	}
	syscall.Sync() // keep the write-back of earlier runs out of this run
	before, err := proc.Real().Read(time.Now, os.Getpid(), s.PID)
	if err != nil {
		return r, err
	}
	began := time.Now()
	records, _, err := transactions(ctx, p, lasts, 0)
	if err != nil {
		return r, err
	}
	wall := time.Since(began)
	after, err := proc.Real().Read(time.Now, os.Getpid(), s.PID)
	if err != nil {
		return r, err
	}
	syscall.Sync()
	_, commits, err := transactions(ctx, p, paced, pacedBytes)
	if err != nil {
		return r, err
	}
	usage, gb := after.Since(before), float64(records)*recordBytes/1e9
	return Result{
		Part: "transactions", ValueGB: gb, MBPerS: 1000 * gb / wall.Seconds(), Commits: commits.Count(),
		CommitP50Ms: ms(commits.Quantile(0.5)), CommitP99Ms: ms(commits.Quantile(0.99)),
		ServerCPUS: usage.Server.Seconds(), OthersShare: usage.OthersShare,
	}, nil
}

// transactions runs transactions sequentially at pace bytes per second. A pace of 0 is unthrottled.
func transactions(ctx context.Context, p *kgo.Client, last time.Duration, pace float64) (records int, commits *stats.Histogram, err error) {
	commits = new(stats.Histogram)
	for began := time.Now(); time.Since(began) < last; {
		n, took, err := transaction(ctx, p, commitEvery, pace)
		if err != nil {
			return records, commits, err
		}
		records += n
		commits.Add(took)
	}
	return records, commits, nil
}

// transaction produces for a while and commits. The commit time starts after the last record and
// includes the flush, as in Java's commitTransaction.
func transaction(ctx context.Context, p *kgo.Client, lasts time.Duration, pace float64) (records int, commit time.Duration, err error) {
	if err := p.BeginTransaction(); err != nil {
		return 0, 0, err
	}
	value := make([]byte, recordBytes)
	failed := kgo.AbortingFirstErrPromise(p)
	for began := time.Now(); records == 0 || time.Since(began) < lasts; {
		for range batchRecords {
			p.Produce(ctx, &kgo.Record{Value: value, Partition: int32(records / batchRecords % partitions)}, failed.Promise())
			records++
		}
		if pace > 0 {
			time.Sleep(time.Duration(float64(records*recordBytes)/pace*float64(time.Second)) - time.Since(began))
		}
	}
	began := time.Now()
	if err := failed.Err(); err != nil { // waits for all records
		return 0, 0, err
	}
	err = p.EndTransaction(ctx, kgo.TryCommit)
	return records, time.Since(began), err
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
