// Package shares measures share consumers that accept every record of a backlog, alternately on
// Moldau and Apache Kafka. Results are compared within a round, which limits the effect of
// background load.
package shares

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/warm"
)

// The measured systems.
const (
	MoldauOS   = "moldau-os"
	MoldauSync = "moldau-sync"
	Kafka      = "kafka"
	// Baseline is an earlier Moldau with the durability os.
	Baseline = "baseline"
)

const (
	topic       = "shares"
	partitions  = 6
	consumers   = 4
	recordBytes = 256
	// batchBytesMax is the batch.size of Java's producer.
	batchBytesMax = 16 << 10
	// runTimeout limits one run.
	runTimeout = 10 * time.Minute
)

// Config configures the measurement.
type Config struct {
	Servers   map[string]*peer.Server // by system
	Rounds    int
	Records   int64 // size of the backlog
	Warm      warm.Plan
	OthersMax float64 // maximum background CPU share of a valid run
	Emit      func(any) error
}

// Result is the result of one run. It is one line of the JSON file.
type Result struct {
	Part        string  `json:"part"` // "shares"
	System      string  `json:"system"`
	Round       int     `json:"round"`
	Records     int64   `json:"records"`
	RecordsPerS float64 `json:"records_per_s"`
	ServerCPUS  float64 `json:"server_cpu_s"`
	OthersShare float64 `json:"others_share"`
	TooBusy     bool    `json:"too_busy"`
}

// order returns the systems in the order for a round. The order alternates.
func (c *Config) order(round int) (order []string) {
	all := []string{MoldauOS, Kafka, Baseline, MoldauSync}
	if round%2 == 1 {
		all[0], all[2] = all[2], all[0]
	}
	for _, system := range all {
		if c.Servers[system] != nil {
			order = append(order, system)
		}
	}
	return order
}

// Run writes the backlog and runs all rounds.
func (c *Config) Run(ctx context.Context) (results []Result, err error) {
	for _, system := range c.order(0) {
		if err := c.fill(ctx, c.Servers[system]); err != nil {
			return nil, fmt.Errorf("%s: %w", system, err)
		}
		err := c.Warm.Run(system, system == Kafka, "CPU µs/record", func() (float64, float64, error) {
			r, err := c.run(ctx, c.Servers[system])
			return r.ServerCPUS, float64(r.Records) / 1e6, err
		})
		if err != nil {
			return nil, err
		}
	}
	for round := range c.Rounds {
		for _, system := range c.order(round) {
			r, err := c.run(ctx, c.Servers[system])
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

func (c *Config) fill(ctx context.Context, s *peer.Server) error {
	return Backlog{
		Topic: topic, Partitions: partitions, Records: c.Records, RecordBytes: recordBytes, BatchBytes: batchBytesMax,
		Key: func(int64) []byte { return nil },
	}.Write(ctx, s)
}

// newGroup creates a share group that starts at the beginning of the backlog.
func newGroup(ctx context.Context, s *peer.Server) (string, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Addr))
	if err != nil {
		return "", err
	}
	defer client.Close()
	var offsets kadm.Offsets
	for p := range int32(partitions) {
		offsets.AddOffset(topic, p, 0, -1)
	}
	group := fmt.Sprint("shares-", time.Now().UnixNano())
	for {
		altered, err := kadm.NewClient(client).AlterShareGroupOffsets(ctx, group, offsets)
		if err = cmp.Or(err, altered.Error()); !kerr.IsRetriable(err) || ctx.Err() != nil {
			return group, err
		}
		// The pause between retries is not part of a measurement.
		time.Sleep(100 * time.Millisecond)
	}
}

// run consumes the backlog in a new group. It measures from the moment when every consumer has
// received records, which excludes the time to join, until 80% of the backlog is consumed, which
// excludes the time in which only some partitions have records.
func (c *Config) run(ctx context.Context, s *peer.Server) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	group, err := newGroup(ctx, s)
	if err != nil {
		return Result{}, err
	}
	var joined, running sync.WaitGroup
	var received atomic.Int64
	start, errs := make(chan struct{}), make([]error, consumers)
	consuming, enough := context.WithCancel(ctx)
	defer enough()
	for i := range consumers {
		joined.Add(1)
		running.Go(func() {
			errs[i] = consume(consuming, s, group, sync.OnceFunc(joined.Done), start, func(n int) bool { return received.Add(int64(n)) < c.Records*8/10 })
			enough()
		})
	}
	joined.Wait()
	before, errBefore := proc.Real().Read(time.Now, os.Getpid(), s.PID)
	began := time.Now()
	close(start)
	<-consuming.Done()
	wall, records := time.Since(began), received.Load()
	after, errAfter := proc.Real().Read(time.Now, os.Getpid(), s.PID)
	running.Wait()
	if err := errors.Join(append(errs, errBefore, errAfter, ctx.Err())...); err != nil {
		return Result{}, err
	}
	usage := after.Since(before)
	return Result{Part: "shares", Records: records, RecordsPerS: float64(records) / wall.Seconds(), ServerCPUS: usage.Server.Seconds(), OthersShare: usage.OthersShare}, nil
}

// consume polls while more returns true. Each poll accepts the records of the previous one.
func consume(ctx context.Context, s *peer.Server, group string, joined func(), start <-chan struct{}, more func(records int) bool) error {
	defer joined()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.Addr), kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	for first := true; ; first = false {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		if first {
			client.MarkAcks(kgo.AckAccept)
			joined()
			<-start
		} else if !more(fetches.NumRecords()) {
			return nil
		}
	}
}
