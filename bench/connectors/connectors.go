// Package connectors compares the CPU time of Moldau's connectors and of its produce and consume commands with that
// of their peers. After each run, the destination must equal a model, which is the same for both systems.
package connectors

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/warm"
)

// The systems of each job.
const (
	Moldau = "moldau"
	Peer   = "peer"
)

const (
	runTimeout = 10 * time.Minute
	pollEvery  = 20 * time.Millisecond
)

// Config describes a comparison.
type Config struct {
	Cases           []string
	Rounds, Retries int
	Scale           float64
	OthersMax       float64
	Warm            warm.Plan
	Emit            func(Result) error

	Binary, Dir      string // Moldau's binary, and a directory for files
	Baseline         string // the binary of an earlier revision, or empty
	Broker, Postgres *peer.Server
	Workers          map[string]*peer.Server // by system
	// The measured programs connect to these addresses, which may add a delay.
	BrokerAddr, PostgresAddr string

	client   *kgo.Client
	database *pgconn.PgConn
}

// Result is one run of one system.
type Result struct {
	Job, System string
	Records     int
	CPUS, WallS float64
	TooBusy     bool
}

// job is a row of the table.
type job struct {
	name, peer string
	ratioMax   float64 // the target for Moldau's CPU time, relative to the peer's
	records    int     // per run, at scale 1
	open       func(ctx context.Context, s *side) (runner, error)
}

// runner does one run, and checks the destination.
type runner func(ctx context.Context) (Result, error)

const kcat = "kcat"

func jobs() []job {
	const jdbc, file = "Debezium's JDBC sink", "Apache's file sink"
	return []job{
		{"postgres-upserts", jdbc, 0.5, 100_000, sqlSink(upserts)},
		{"postgres-mixed", jdbc, 0.5, 50_000, sqlSink(mixed)},
		{"postgres-deletes", jdbc, 1, 100_000, sqlSink(deletes)},
		{"file-schemas", file, 0.5, 300_000, fileSink(true)},
		{"file-plain", file, 0.5, 300_000, fileSink(false)},
		{"live-capture", "Debezium", 1, 10 * captureRate, capture},
		{"twenty-queries", baseline, 0.5, 10 * queryRate, trickle},
		{"produce", kcat, 1, 2_000_000, produce},
		{"consume", kcat, 1, 2_000_000, consume(false)},
		{"consume-json", kcat, 1, 2_000_000, consume(true)},
	}
}

// Cases returns the names of the jobs.
func Cases() (names []string) {
	for _, j := range jobs() {
		names = append(names, j.name)
	}
	return names
}

// side is a job of one system.
type side struct {
	*Config
	system  string
	name    string // of its topic, table, file and connector
	records int
	runs    int // that have begun
	cleanup []func() error
}

// Run warms and measures the selected jobs, one after another.
func (c *Config) Run(ctx context.Context) (results []Result, err error) {
	c.client, err = kgo.NewClient(kgo.SeedBrokers(c.BrokerAddr), kgo.ProducerBatchCompression(kgo.Lz4Compression()),
		kgo.MetadataMinAge(pollEvery), kgo.MaxBufferedRecords(100_000))
	if err != nil {
		return nil, err
	}
	defer c.client.Close()
	err = c.Postgres.Await(time.Minute, pollEvery, func() (err error) {
		c.database, err = pgconn.Connect(ctx, "postgres://postgres@"+c.Postgres.Addr+"/postgres?sslmode=disable")
		return err
	})
	if err != nil {
		return nil, err
	}
	defer c.database.Close(ctx)
	for _, j := range jobs() {
		if !slices.Contains(c.Cases, j.name) || (j.peer == baseline && c.Baseline == "") {
			continue
		}
		more, err := c.compare(ctx, j)
		results = append(results, more...)
		if err != nil {
			return results, fmt.Errorf("%s: %w", j.name, err)
		}
	}
	return results, nil
}

func (c *Config) compare(ctx context.Context, j job) (results []Result, err error) {
	systems, runners := []string{Moldau, Peer}, map[string]runner{}
	for _, system := range systems {
		s := &side{Config: c, system: system, name: identifier(j.name + "_" + system)}
		s.records = max(int(float64(j.records)*c.Scale), captureRate)
		defer func() { err = errors.Join(err, s.close()) }()
		runners[system], err = j.open(ctx, s)
		if err == nil {
			err = c.warm(ctx, j, system, runners[system])
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", system, err)
		}
	}
	for range c.Rounds {
		for _, system := range systems {
			r, err := runners[system](ctx)
			for retry := 0; err == nil && r.TooBusy && retry < c.Retries; retry++ {
				r, err = runners[system](ctx)
			}
			if err != nil {
				return results, fmt.Errorf("%s: %w", system, err)
			}
			r.Job, r.System = j.name, system
			results = append(results, r)
			err = c.Emit(r)
			if err != nil {
				return results, err
			}
		}
		slices.Reverse(systems)
	}
	return results, nil
}

func (c *Config) warm(ctx context.Context, j job, system string, run runner) error {
	if j.peer == kcat || j.peer == baseline { // each run is a new process
		return nil
	}
	return c.Warm.Run(j.peer+" for "+j.name, system == Peer, "µs per record", func() (float64, float64, error) {
		r, err := run(ctx)
		return r.CPUS, float64(r.Records) / 1e6, err
	})
}

func (s *side) close() (err error) {
	for _, f := range slices.Backward(s.cleanup) {
		err = errors.Join(err, f())
	}
	return err
}

// measure times a run. work returns the CPU time of the measured program, and that of the processes that it started.
func (s *side) measure(work func() (cpu, started time.Duration, err error)) (Result, error) {
	fs, pids := proc.Real(), []int{s.Broker.PID, s.Workers[Moldau].PID, s.Workers[Peer].PID}
	backends := fs.Children(s.Postgres.PID)
	before, err := fs.Read(time.Now, os.Getpid(), pids...)
	if err != nil {
		return Result{}, err
	}
	cpu, started, err := work()
	after, readErr := fs.Read(time.Now, os.Getpid(), pids...)
	if err != nil || readErr != nil {
		return Result{}, errors.Join(err, readErr)
	}
	usage := after.Since(before).Without(started + fs.Children(s.Postgres.PID) - backends)
	return Result{
		Records: s.records, CPUS: cpu.Seconds(), WallS: usage.Wall.Seconds(), TooBusy: usage.OthersShare > s.OthersMax,
	}, nil
}
