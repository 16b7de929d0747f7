package roundtrip

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/testkit/ports"
)

// Source describes a source connector.
type Source struct {
	// Changes reports whether the connector reads a log of changes. Otherwise a case has one table
	// and no deletes, and its columns RowColumn and TimeColumn identify new and updated rows.
	Changes bool
	// Configure returns the connector's properties, and the topic of each table.
	Configure func(c *Case) (properties map[string]string, topics []string)
}

// Sink describes a sink connector.
type Sink struct {
	// Configure prepares the destination and returns the connector's properties, without topics.
	Configure func(ctx context.Context, c *Case) (map[string]string, error)
	// Compare returns an error that describes a difference between a table and its copy. The test
	// calls Compare until it returns nil. The error wraps ErrSurplus if the copy lacks only deletes.
	Compare func(ctx context.Context, c *Case, t *Table) error
}

// Test is a round trip.
type Test struct {
	// Binary is the path of the moldau binary that runs the broker and the connectors.
	Binary string
	Engine *Engine
	// Sources lists the connectors of which each seed draws one.
	Sources []Source
	Sink    Sink
	// Constrained gives the tables of SQLSink a foreign key and a second unique index. The worker is then never killed,
	// because a repeated change can violate them.
	Constrained bool
	// First and Last are the range of seeds.
	First, Last uint64
	// Timeout is how long a difference may remain unchanged. The default is two minutes.
	Timeout time.Duration
}

// lanes is the number of seeds that run concurrently. A seed spends most of its time waiting.
const lanes = 12

// Run runs each seed as a subtest.
func (test Test) Run(t *testing.T) {
	test.Timeout = cmp.Or(test.Timeout, 2*time.Minute)
	cluster := startCluster(t, test.Binary)
	runSeeds(t, test.First, test.Last, lanes, func(t *testing.T, seed uint64, lane int) {
		c := newCase(test.Engine, test.Sources, seed, lane)
		if test.Constrained {
			c.constrain()
		}
		r := &run{Test: test, Case: c, cluster: cluster, t: t, dir: t.TempDir()}
		if err := r.play(t.Context()); err != nil {
			t.Errorf("%v\n%s\nworker log:\n%s", err, strings.Join(*c.history, "\n"), r.worker.tail())
		}
	})
}

// runSeeds runs each seed as a subtest, in a number of concurrent lanes.
func runSeeds(t *testing.T, first, last uint64, lanes int, play func(t *testing.T, seed uint64, lane int)) {
	seeds := make(chan uint64)
	var all sync.WaitGroup
	for lane := range lanes {
		all.Go(func() {
			for seed := range seeds {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { play(t, seed, lane) })
			}
		})
	}
	for seed := first; seed <= last; seed++ {
		seeds <- seed
	}
	close(seeds)
	all.Wait()
}

// cluster is a broker and a Schema Registry.
type cluster struct {
	brokers, registry string
	client            *kgo.Client
}

func startCluster(t *testing.T, binary string) *cluster {
	c, registry := &cluster{brokers: ports.Address(t)}, ports.Address(t)
	c.registry = "http://" + registry
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.client = client
	serve(t, binary, func() error { return client.Ping(t.Context()) },
		"start", "--data", t.TempDir(), "--listen", c.brokers, "--controller-listen", ports.Address(t), "--http", ports.Address(t),
		"--set", "group.min.session.timeout.ms=100", "--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=1")
	serve(t, binary, func() error {
		response, err := http.Get(c.registry + "/subjects")
		if err == nil && response.Body.Close() == nil && response.StatusCode != http.StatusOK {
			err = errors.New(response.Status)
		}
		return err
	}, "registry", "--listen", registry, "--brokers", c.brokers)
	return c
}

// run is the state of one seed.
type run struct {
	Test
	*Case
	*cluster
	t      *testing.T
	dir    string
	worker *process
}

// errRejected ends a seed whose connector has rejected a clause that it is allowed to reject.
var errRejected = errors.New("rejected")

func (r *run) play(ctx context.Context) (err error) {
	defer func() {
		if r.worker.kill(); errors.Is(err, errRejected) {
			r.t.Log(err)
			err = nil
		}
		err = errors.Join(err, r.Case.close(ctx))
	}()
	if err := r.Case.open(ctx, r.Test.Engine); err != nil {
		return err
	}
	if err := r.configure(ctx); err != nil {
		return err
	}
	if err := r.start(); err != nil {
		return err
	}
	kills := 0
	for step := range 8 + r.Random.IntN(16) {
		var err error
		switch n := r.Random.IntN(12); {
		case step == 0 && (n < 8 || r.constrained), n == 0: // otherwise the writes overlap with the snapshot
			err = r.settle(ctx)
			r.streaming = true
		case n == 1 && kills < 2 && !r.constrained:
			kills++
			// The delay varies the point at which the kill hits the worker. No result depends on it.
			time.Sleep(time.Duration(r.Random.IntN(100)) * time.Millisecond)
			r.note("-- kill -9")
			if err = r.failure(); err == nil {
				r.worker.kill()
				err = errors.Join(r.write(ctx), r.start())
			}
		case n < 4:
			err = r.alter(ctx)
		default:
			err = r.write(ctx)
		}
		if err != nil {
			return err
		}
	}
	return r.settle(ctx)
}

// connectors creates the topics, and returns the properties of the source and of the sink.
func (c *Case) connectors(ctx context.Context, to Sink, client *kgo.Client, registry string) (map[string]map[string]string, error) {
	source, topics := c.source.Configure(c)
	c.Topics = topics
	sink, err := to.Configure(ctx, c)
	if err != nil {
		return nil, err
	}
	created, err := kadm.NewClient(client).CreateTopics(ctx, 1, 1, nil, topics...)
	if err := cmp.Or(err, created.Error()); err != nil {
		return nil, err
	}
	source, sink = maps.Clone(source), maps.Clone(sink)
	sink["topics"], sink["consumer.override.session.timeout.ms"] = strings.Join(topics, ","), "4000"
	for _, properties := range []map[string]string{source, sink} {
		for _, side := range []string{"key.converter", "value.converter"} {
			properties[side] = c.Format
			if c.Format != "json" {
				properties[side+".schema.registry.url"] = registry
			}
		}
	}
	return map[string]map[string]string{"source": source, "sink": sink}, nil
}

// configure writes the files of the connectors.
func (r *run) configure(ctx context.Context) error {
	connectors, err := r.connectors(ctx, r.Sink, r.client, r.registry)
	if err != nil {
		return err
	}
	for _, name := range []string{"source", "sink"} {
		properties := connectors[name]
		properties["restart.max"], properties["errors.retry.timeout"] = "0", "60000" // a busy registry may time out
		text, err := json.Marshal(map[string]any{"name": r.Name + "-" + name, "config": properties})
		if err == nil {
			err = os.WriteFile(filepath.Join(r.dir, name+".json"), text, 0o600)
		}
		if err != nil {
			return err
		}
		*r.history = append(*r.history, "-- "+string(text))
	}
	return nil
}

func (r *run) start() (err error) {
	r.worker, err = start(r.Binary, filepath.Join(r.dir, "log"), "connect", "run", filepath.Join(r.dir, "source.json"), filepath.Join(r.dir, "sink.json"),
		"--brokers", r.brokers, "--set", "offset.flush.interval.ms=100", "--set", "offset.storage.partitions=1", "--set", fmt.Sprint("offset.storage.topic=offsets-", r.lane))
	return err
}

// failure returns an error if the worker has exited.
func (r *run) failure() error {
	if r.mayWarn != "" && strings.Contains(r.worker.output(), r.mayWarn) {
		return fmt.Errorf("%w: %s", errRejected, r.mayWarn)
	}
	if !r.worker.exited() {
		return nil
	}
	lines := strings.Split(strings.TrimSpace(r.worker.output()), "\n")
	last := lines[len(lines)-1]
	_, reason, _ := strings.Cut(r.worker.tail(), "connector "+r.Name+"-source")
	for _, word := range r.mayReject {
		if strings.Contains(strings.ToLower(reason), strings.ToLower(word)) {
			return fmt.Errorf("%w: %s", errRejected, word)
		}
	}
	return fmt.Errorf("the worker exited: %.1000s", last)
}

// settle inserts a row into each table, and waits until the destination equals the database.
func (r *run) settle(ctx context.Context) error {
	for _, t := range r.Tables {
		if err := r.exec(ctx, r.insert(t, 1)); err != nil {
			return err
		}
	}
	r.note("-- compare")
	for _, t := range r.Tables {
		err := converge(r.Timeout, r.failure, func() error {
			if difference := r.Sink.Compare(ctx, r.Case, t); difference != nil {
				return fmt.Errorf("the copy of %s differs: %w", t.Name, difference)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return r.failure()
}

// converge calls compare until it returns nil. It gives up if failure returns an error, or if the
// difference remains unchanged for the timeout.
func converge(timeout time.Duration, failure, compare func() error) error {
	last, since := "", time.Now()
	delays := retry.Between(20*time.Millisecond, 320*time.Millisecond)
	for pause := delays.Next(0); ; pause = delays.Next(pause) {
		// The destination announces no changes, so it is polled.
		time.Sleep(pause)
		difference := compare()
		if difference == nil {
			return nil
		}
		if err := failure(); err != nil {
			return err
		}
		if difference.Error() != last {
			last, since = difference.Error(), time.Now()
		} else if time.Since(since) > timeout {
			return difference
		}
	}
}
