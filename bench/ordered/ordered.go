// Package ordered measures slow workers on one partition, in share groups with and without an order by
// key, and in Confluent's Parallel Consumer. It verifies the order that the workers report.
package ordered

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/shares"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	consumers   = 64
	work        = 10 * time.Millisecond
	recordBytes = 200
	// backlog is the number of records in each topic. It lasts for 45 s at the ideal rate.
	backlog = 300_000
	// joinTimeout limits the time until every consumer has finished a record.
	joinTimeout = 3 * time.Minute
)

// The values of moldau.share.order.
const (
	None = "none"
	Key  = "key"
)

// Load is the content of a topic.
type Load struct {
	Topic      string
	Keys       int // drawn at random; 0 gives each record its own key
	BatchBytes int32
}

// Loads returns the load for the throughput, with Java's batch.size, and the one for the CPU time.
func Loads() (shared, distinct Load) {
	return Load{"1000-keys-16k-batches", 1000, 16 << 10}, Load{"distinct-keys-1m-batches", 0, 1_000_000}
}

// Case is one kind of run.
type Case struct {
	Library string
	// Command runs one of the programs in the directory programs. If it is nil, the workers use franz-go.
	Command []string
	Order   string
	Load    Load
}

// Config configures the measurement.
type Config struct {
	Server         *peer.Server
	Cases          []Case
	Rounds         int
	Warm, Duration time.Duration // of each run
	OthersMax      float64       // maximum background CPU share of a valid run
	Emit           func(any) error
}

// Result is the result of one run. It is one line of the JSON file.
type Result struct {
	Part        string  `json:"part"` // "ordered"
	Library     string  `json:"library"`
	Order       string  `json:"order"`
	Load        string  `json:"load"`
	Round       int     `json:"round"`
	RecordsPerS float64 `json:"records_per_s"`
	// CPUMicros and WireBytes are the server's CPU time and all bytes that it has sent, per record.
	CPUMicros float64 `json:"server_cpu_us"`
	WireBytes float64 `json:"wire_bytes"`
	// FetchRecords is the number of records per ShareFetch request, or 0 if there are no such requests.
	FetchRecords float64 `json:"fetch_records"`
	OthersShare  float64 `json:"others_share"`
	TooBusy      bool    `json:"too_busy"`
}

// Run writes the backlogs and runs all rounds.
func (c *Config) Run(ctx context.Context) (results []Result, err error) {
	shared, distinct := Loads()
	if err := errors.Join(c.fill(ctx, shared), c.fill(ctx, distinct)); err != nil {
		return nil, err
	}
	for round := range c.Rounds {
		for _, one := range c.Cases {
			r, err := c.run(ctx, one)
			if err != nil {
				return results, fmt.Errorf("%s with order %s: %w", one.Library, one.Order, err)
			}
			r.Round = round
			results = append(results, r)
			if err := c.Emit(r); err != nil {
				return results, err
			}
		}
	}
	return results, nil
}

func (c *Config) fill(ctx context.Context, load Load) error {
	draw := rand.New(rand.NewPCG(1, 1))
	return shares.Backlog{
		Topic: load.Topic, Partitions: 1, Records: backlog, RecordBytes: recordBytes, BatchBytes: load.BatchBytes,
		Key: func(key int64) []byte {
			if load.Keys > 0 {
				key = int64(draw.IntN(load.Keys))
			}
			return strconv.AppendInt(nil, key, 10)
		},
	}.Write(ctx, c.Server)
}

// newGroup configures a group that starts at the beginning of the backlog.
func (c *Config) newGroup(ctx context.Context, order string) (string, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Server.Addr))
	if err != nil {
		return "", err
	}
	defer client.Close()
	group := fmt.Sprint("ordered-", time.Now().UnixNano())
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")}, {Name: "moldau.share.order", Value: &order},
		},
	}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	return group, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// run measures one case in a new group, after every consumer has finished a record.
func (c *Config) run(ctx context.Context, one Case) (Result, error) {
	group, err := c.newGroup(ctx, one.Order)
	if err != nil {
		return Result{}, err
	}
	w := newWorkers(one, c.Server.Addr, group)
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel(nil)
	running.Go(func() { cancel(w.run(ctx)) })
	joining, stop := context.WithTimeout(ctx, joinTimeout)
	defer stop()
	if err := wait.Until(joining, w.allWork); err != nil {
		return Result{}, errors.Join(err, context.Cause(ctx))
	}
	time.Sleep(c.Warm) // the workers reach their steady rate
	before, errBefore := c.read(w)
	time.Sleep(c.Duration) // the measured interval
	after, errAfter := c.read(w)
	if err := errors.Join(errBefore, errAfter, context.Cause(ctx)); err != nil {
		return Result{}, err
	}
	records, usage := float64(after.records-before.records), after.cpu.Since(before.cpu)
	if records == 0 || after.records >= backlog {
		return Result{}, fmt.Errorf("the workers stopped after %d of %d records", after.records, backlog)
	}
	var fetchRecords float64
	if after.fetches > before.fetches {
		fetchRecords = records / (after.fetches - before.fetches)
	}
	return Result{
		Part: "ordered", Library: one.Library, Order: one.Order, Load: one.Load.Topic,
		RecordsPerS: records / usage.Wall.Seconds(), CPUMicros: float64(usage.Server.Microseconds()) / records,
		WireBytes: (after.sent - before.sent) / records, FetchRecords: fetchRecords,
		OthersShare: usage.OthersShare, TooBusy: usage.OthersShare > c.OthersMax,
	}, nil
}

// reading holds the counters at one time.
type reading struct {
	records       int
	sent, fetches float64
	cpu           proc.Reading
}

func (c *Config) read(w *workers) (r reading, err error) {
	resp, err := http.Get("http://" + c.Server.HTTP + "/metrics")
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err != nil {
		return r, err
	}
	r.sent = node.Metrics(metrics).Sum("kafka_server_socket_server_metrics_outgoing_byte_total")
	r.fetches = node.Metrics(metrics).Sum("kafka_network_requestmetrics_requests_total", `request="ShareFetch"`)
	records, pid := w.progress()
	if pid == 0 {
		pid = os.Getpid()
	}
	r.records = records
	r.cpu, err = proc.Real().Read(time.Now, pid, c.Server.PID)
	return r, err
}
