package nexmark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
)

// smallShare is how many times larger the large input is than the small input.
const smallShare = 10

// warmJobs is how often Flink runs the first query before any measurement.
const warmJobs = 3

// Variant describes the settings and the load of a run. Flink supports only Base.
type Variant struct {
	Name       string
	Defaults   bool  // the SQL server keeps its state on disk, and compresses its output
	Partitions int32 // of the input topics
	Live       bool  // the events are written while the query runs, as fast as their event time passes
}

// The variants.
var (
	Base     = Variant{Name: "in memory, one partition, from a backlog", Partitions: 1}
	Defaults = Variant{Name: "default settings", Defaults: true, Partitions: 1}
	Spread   = Variant{Name: "four partitions", Partitions: 4}
	Live     = Variant{Name: "10,000 events per second", Partitions: 1, Live: true}
)

// Config describes a comparison.
type Config struct {
	Variant
	Binary      string
	Broker      *peer.Server
	Flink       *peer.Kafka // Flink's jars, or nil to measure only Moldau
	FlinkSource string      // the path of Flink.java
	Data        string      // a directory for temporary files
	Events      int64
	Queries     []string
	Emit        func(any) error
}

// Cost is the CPU time of a system, and of the broker for that system, in seconds per million events.
type Cost struct {
	Engine float64 `json:"cpu_s_per_million"`
	Broker float64 `json:"broker_cpu_s_per_million"`
	Rows   int64   `json:"rows"`
	Digest uint64  `json:"digest,string"` // of the rows, to compare runs
}

// Result holds the costs of a query. Both systems have produced the same rows.
type Result struct {
	Query  string `json:"query"`
	Moldau Cost   `json:"moldau"`
	Flink  Cost   `json:"flink,omitzero"`
}

// system runs queries.
type system interface {
	// run returns after the query with the given index has processed the input.
	run(ctx context.Context, query int, input, output string) error
	// clean removes the last query.
	clean(ctx context.Context) error
	cpu() (time.Duration, error)
}

type comparison struct {
	Config
	cl   *kgo.Client
	jobs int
}

// Run measures the queries. It continues after a query that fails or whose results differ, and
// returns these errors at the end.
func (c Config) Run(ctx context.Context) (results []Result, err error) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Broker.Addr), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	for _, input := range []string{"small", "large"} {
		if c.Live { // each job has its own input
			break
		}
		if err := errors.Join(createTopics(ctx, cl, c.Partitions, inputTopics(input)...), c.generate(ctx, cl, input, c.eventsOf(input))); err != nil {
			return nil, err
		}
	}
	m, err := c.startMoldau(ctx, kadm.NewClient(cl))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, m.Stop()) }()
	x, systems := &comparison{Config: c, cl: cl}, []system{m}
	if c.Flink != nil {
		f, startErr := c.startFlink(ctx)
		if startErr != nil {
			return nil, startErr
		}
		defer func() { err = errors.Join(err, f.stop()) }()
		for range warmJobs {
			if _, _, err := x.job(ctx, f, 0, "large"); err != nil {
				return nil, fmt.Errorf("warm up Flink: %w", err)
			}
		}
		systems = append(systems, f)
	}
	for i, name := range Queries() {
		if !slices.Contains(c.Queries, name) || ctx.Err() != nil {
			continue
		}
		r, queryErr := x.compare(ctx, systems, i)
		if r.Query = name; queryErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", name, queryErr), c.Emit(map[string]string{"query": name, "error": queryErr.Error()}))
			continue
		}
		results, err = append(results, r), errors.Join(err, c.Emit(r))
	}
	return results, errors.Join(err, ctx.Err())
}

func (c Config) eventsOf(input string) int64 {
	if input == "small" {
		return c.Events / smallShare
	}
	return c.Events
}

// compare runs a query on both inputs. The difference of the costs excludes the start of a job.
func (x *comparison) compare(ctx context.Context, systems []system, query int) (r Result, err error) {
	var digests [2]digest
	millions := float64(x.Events-x.Events/smallShare) / 1e6
	for i, s := range systems {
		if _, compiles := s.(*flink); compiles { // each query brings operators that the JVM has not compiled yet
			if _, _, err := x.job(ctx, s, query, "large"); err != nil {
				return r, err
			}
		}
		small, _, err := x.job(ctx, s, query, "small")
		if err != nil {
			return r, err
		}
		large, d, err := x.job(ctx, s, query, "large")
		if err != nil {
			return r, err
		}
		digests[i] = d
		*[]*Cost{&r.Moldau, &r.Flink}[i] = Cost{(large.Engine - small.Engine) / millions, (large.Broker - small.Broker) / millions, d.rows, d.sum}
	}
	if len(systems) > 1 && digests[0] != digests[1] {
		return r, fmt.Errorf("the results differ: %d rows from Moldau and %d rows from Flink", digests[0].rows, digests[1].rows)
	}
	return r, nil
}

// job runs a query once, and returns its total CPU time and its results.
func (x *comparison) job(ctx context.Context, s system, query int, input string) (cost Cost, d digest, err error) {
	x.jobs++
	output := fmt.Sprint("out-", x.jobs)
	if err := createTopics(ctx, x.cl, 1, output); err != nil {
		return cost, d, err
	}
	if m, ok := s.(*moldau); ok && x.Live {
		events := x.eventsOf(input)
		input = fmt.Sprint(input, x.jobs)
		m.feed = func() error { return x.generate(ctx, x.cl, input, events) }
		if err := createTopics(ctx, x.cl, x.Partitions, inputTopics(input)...); err != nil {
			return cost, d, err
		}
	}
	read := func(sign float64) error {
		engine, engineErr := s.cpu()
		broker, brokerErr := proc.Real().Process(x.Broker.PID)
		cost.Engine, cost.Broker = cost.Engine+sign*engine.Seconds(), cost.Broker+sign*broker.CPU.Seconds()
		return errors.Join(engineErr, brokerErr)
	}
	if err = errors.Join(read(-1), s.run(ctx, query, input, output), read(1), s.clean(ctx)); err != nil {
		return cost, d, err
	}
	_, queries := parse(moldauScript)
	d, _, err = readDigest(ctx, x.Broker.Addr, output, queries[query].key != "")
	_, deleteErr := kadm.NewClient(x.cl).DeleteTopic(ctx, output)
	return cost, d, errors.Join(err, deleteErr)
}

// measurable is the smallest cost, in seconds per million events, that exceeds the noise.
const measurable = 0.5

// WriteTable prints the results and the geometric means of their ratios.
func WriteTable(w io.Writer, v Variant, results []Result) {
	fmt.Fprintf(w, "\nNexmark, %s: CPU seconds per million events\n%-5s %8s %8s %8s %8s %8s %6s\n", v.Name, "", "rows", "moldau", "broker", "flink", "broker", "ratio")
	var engines, totals, n float64
	for _, r := range results {
		m, f := r.Moldau, r.Flink
		fmt.Fprintf(w, "%-5s %8d %8.1f %8.1f", r.Query, m.Rows, m.Engine, m.Broker)
		if f != (Cost{}) {
			fmt.Fprintf(w, " %8.1f %8.1f", f.Engine, f.Broker)
		}
		if min(m.Engine, f.Engine) >= measurable {
			fmt.Fprintf(w, " %6.2f", m.Engine/f.Engine)
			n++
			engines, totals = engines+math.Log(m.Engine/f.Engine), totals+math.Log((m.Engine+m.Broker)/(f.Engine+f.Broker))
		}
		fmt.Fprintln(w)
	}
	if n > 0 {
		fmt.Fprintf(w, "geometric mean of %.0f ratios: %.2f, or %.2f including the broker\n", n, math.Exp(engines/n), math.Exp(totals/n))
	}
}
