package services

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/distributed"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// Connectors runs two Connect workers with a cluster. The sources emit counters, and the sinks
// write to external systems.
func Connectors() harness.Scenario {
	return harness.Scenario{
		Name: "connectors", Libraries: true,
		About: "two Connect workers and the brokers are killed, lose power and are paused: sources and sinks skip no record, and with exactly-once they repeat none",
		Plan: func(d *harness.Draw) harness.Plan {
			return servicePlan(d, draws.ThreeNodes.NodeConfigs(d.Rand), draws.ClusterSettings, disruptWorkers)
		},
	}
}

const (
	workerPort = 8083
	// counters is the number of sources. Each has its own topic.
	counters = 3
)

// disruptWorkers runs the connectors and injects faults into their workers.
func disruptWorkers(s *harness.Stage) {
	exactlyOnce := s.Rand.IntN(2) == 0
	var urls []string
	seeds := harness.Seeds(s)
	picky := newPickySystem()
	sinks := []*externalSystem{newExternalSystem("rows"), newExternalSystem("lots"), picky.externalSystem}
	counts := &sourceCounts{emitted: map[string]int64{}, stored: map[string]int64{}}
	all := worker.Connectors{counter(counts), rowSink(sinks[0]), lotSink(sinks[1]), picky.connector()}
	var hosts []*world.Host
	for _, name := range []string{"c1", "c2"} {
		hosts = append(hosts, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runWorker(ctx, on, all, seeds, exactlyOnce) }))
		urls = append(urls, fmt.Sprintf("http://%s:%d", name, workerPort))
	}
	reader := &countReader{urls: urls, seeds: seeds, sinks: sinks, picky: picky, counts: counts, records: map[sdk.TopicPartition][]int64{}}
	desk := s.World.AddHost("u1", reader.run)
	harness.StartHosts(append(hosts, desk)...)
	for s.Next(s.Between(4*time.Second, 15*time.Second)) {
		disruptHost(s, draws.OneOf(s.Rand, hosts...))
	}
	for _, o := range sinks {
		if !o.awaitWrite(s.World) {
			s.Leave(history.Leftover{What: "sinks that stopped writing: " + o.sink, Count: 1})
		}
	}
	if !counts.drain(s.World) {
		s.Leave(history.Leftover{What: "sources that did not store the offset of their last record", Count: 1})
	}
	harness.StopHosts(s, 3*time.Minute, append(hosts, desk)...)
	s.World.Trace("u1", fmt.Sprintf("exactly once: %v, %d records, %d of them duplicates", exactlyOnce, reader.read, reader.again))
	s.Leave(history.Leftover{What: "records that sources skipped", Count: reader.skipped})
	s.Leave(history.Leftover{What: "rejected records that were committed without a dead letter", Count: reader.lostLetters})
	if exactlyOnce {
		s.Leave(history.Leftover{What: "records that sources repeated with exactly once", Count: reader.again})
	}
	if reader.read == 0 { // the sinks have written all available records
		s.Leave(history.Leftover{What: "topics of connectors that cannot be read", Count: counters})
	}
	for _, o := range sinks {
		ahead, twice := o.check(reader.records)
		s.World.Trace("u1", o.String())
		s.Leave(history.Leftover{What: "commits of a sink ahead of what it had written: " + o.sink, Count: ahead})
		s.Leave(history.Leftover{What: "records that a sink with exactly once repeated: " + o.sink, Count: twice})
	}
}

func runWorker(ctx context.Context, on world.Seams, all worker.Connectors, seeds []string, exactlyOnce bool) error {
	support := "disabled"
	if exactlyOnce {
		support = "enabled"
	}
	return hosted.RunService(ctx, on, distributed.Service(all), slog.DiscardHandler, []properties.Property{
		{Name: "bootstrap.servers", Value: strings.Join(seeds, ",")}, {Name: "listeners", Value: fmt.Sprintf("http://:%d", workerPort)},
		{Name: "session.timeout.ms", Value: "6000"}, {Name: "heartbeat.interval.ms", Value: "1000"}, {Name: "rebalance.timeout.ms", Value: "10000"},
		{Name: "exactly.once.source.support", Value: support}, {Name: "offset.flush.interval.ms", Value: "500"}, {Name: "offset.storage.partitions", Value: "1"}, {Name: "status.storage.partitions", Value: "1"},
	})
}

// sourceCounts holds, by topic, the highest record that any task has emitted, and the highest offset that
// a worker has reported as stored.
type sourceCounts struct {
	mu              sync.Mutex
	emitted, stored map[string]int64
	closed          bool // the sources have no further records
}

// emit reports whether a source has the record n.
func (s *sourceCounts) emit(topic string, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.emitted[topic] = max(s.emitted[topic], n)
	}
	return n <= s.emitted[topic]
}

func (s *sourceCounts) store(topic string, offset map[string]any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, _ := offset["last"].(int64)
	s.stored[topic] = max(s.stored[topic], last)
}

// drain closes the sources, and reports whether they store their last offsets in time.
func (s *sourceCounts) drain(w *world.World) (done bool) {
	for waited := 0; !done && waited < 180; waited++ {
		w.Sleep(time.Second, nil)
		s.mu.Lock()
		s.closed, done = true, maps.Equal(s.emitted, s.stored)
		s.mu.Unlock()
	}
	return done
}

// counter is a source whose records are 1, 2, 3 and so on.
func counter(counts *sourceCounts) *sdk.Connector {
	return &sdk.Connector{
		Name: "counter", Kind: sdk.Source, Config: []sdk.Key{{Name: "topic", Need: true}},
		OpenSource: func(_ context.Context, t *sdk.Task) (sdk.SourceTask, error) {
			c := &counting{Task: t, counts: counts}
			if at := t.Offset(counterPartition()); at != nil {
				counts.store(t.Config.Text("topic"), at)
				c.last, _ = at["last"].(int64)
			}
			return c, nil
		},
	}
}

func counterPartition() map[string]any { return map[string]any{"counter": "all"} }

type counting struct {
	*sdk.Task
	counts *sourceCounts
	last   int64
}

func (c *counting) Poll(ctx context.Context) (out []sdk.Record, err error) {
	if !c.Sleep(ctx, 20*time.Millisecond) {
		return nil, nil
	}
	for len(out) < 5 && c.counts.emit(c.Config.Text("topic"), c.last+1) {
		c.last++
		out = append(out, sdk.Record{
			Topic: c.Config.Text("topic"), Partition: -1, Value: sdk.Data{Value: strconv.FormatInt(c.last, 10)},
			SourcePartition: counterPartition(), SourceOffset: map[string]any{"last": c.last},
		})
	}
	return out, nil
}

func (c *counting) Commit(_ context.Context, offsets map[string]map[string]any) error {
	for _, partition := range sdk.SortedKeys(offsets) {
		c.counts.store(c.Config.Text("topic"), offsets[partition])
	}
	return nil
}

func (c *counting) Close() error { return nil }

// countReader creates the connectors and reads their output at the end.
type countReader struct {
	urls, seeds          []string
	sinks                []*externalSystem
	picky                *pickySystem
	counts               *sourceCounts
	records              map[sdk.TopicPartition][]int64 // offsets of the records that were read
	read, again, skipped int64
	lostLetters          int64
}

func (r *countReader) run(ctx context.Context, on world.Seams) error {
	client := &http.Client{Transport: &http.Transport{DialContext: on.Net.Dial}, Timeout: 30 * time.Second}
	defer client.CloseIdleConnections()
	connectors, topics := map[string]map[string]string{}, ""
	for i := range counters {
		topic := fmt.Sprint("counted-", i)
		topics += "," + topic
		connectors[fmt.Sprint("counter-", i)] = map[string]string{
			"connector.class": "counter", "topic": topic, "producer.override.transaction.timeout.ms": "10000",
			"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "3", "topic.creation.default.min.insync.replicas": "2",
		}
	}
	for _, o := range r.sinks {
		connectors[o.sink] = map[string]string{"connector.class": o.sink, "topics": topics[1:], "tasks.max": "2", "consumer.override.session.timeout.ms": "6000"}
	}
	r.picky.configure(connectors[r.picky.sink])
	createDeadLetterTopic(ctx, on, r.seeds)
	for _, name := range sdk.SortedKeys(connectors) {
		for try := 0; ctx.Err() == nil && !create(ctx, client, r.urls[try%2], name, connectors[name]); try++ {
			on.Clock.Sleep(500*time.Millisecond, ctx.Done())
		}
	}
	if err := r.watch(ctx, on); err != nil {
		return err
	}
	for i := range counters {
		r.check(on, fmt.Sprint("counted-", i))
	}
	r.lostLetters = r.picky.missing(on, r.seeds)
	return nil
}

// watch samples the sinks' committed offsets periodically, and once more after the sinks have
// stopped.
func (r *countReader) watch(ctx context.Context, on world.Seams) error {
	client := hosted.Client(on, r.seeds)
	defer client.Close()
	for on.Clock.Sleep(time.Second, ctx.Done()) {
		for _, o := range r.sinks {
			if err := o.sampleCommits(ctx, client); err != nil {
				on.Trace(err.Error())
			}
		}
	}
	for _, o := range r.sinks {
		err := o.sampleCommits(on.Life, client)
		for try := 0; err != nil && try < 5 && on.Clock.Sleep(time.Second, on.Life.Done()); try++ { // a broker may just have failed
			err = o.sampleCommits(on.Life, client)
		}
		if err != nil {
			return fmt.Errorf("the last offsets of %s: %w", o.sink, err)
		}
	}
	return nil
}

func create(ctx context.Context, client *http.Client, url, name string, config map[string]string) bool {
	config["value.converter"], config["restart.delay.max.ms"] = "string", "2000"
	body, _ := json.Marshal(config) // a map of strings has a JSON form
	resp, _, err := exchange(ctx, client, http.MethodPut, url+"/connectors/"+name+"/config", "application/json", body)
	return err == nil && resp.StatusCode < 300
}

// idleTimeout is the time without records after which a topic counts as fully read.
const idleTimeout = 30 * time.Second

// check reads a topic to its end. No record of its drained source may be missing.
func (r *countReader) check(on world.Seams, topic string) {
	last, seen := int64(0), map[int64]bool{}
	readTopic(on, r.seeds, topic, idleTimeout, func(record *kgo.Record) bool {
		n, err := strconv.ParseInt(string(record.Value), 10, 64)
		switch {
		case err != nil:
			on.Trace(fmt.Sprintf("%s: unexpected record %q", topic, record.Value))
			r.skipped++
		case n <= last:
			r.again++
		case n > last+1:
			on.Trace(fmt.Sprintf("%s: %d comes after %d", topic, n, last))
		}
		seen[n] = true
		r.read++
		at := sdk.TopicPartition{Topic: topic, Partition: record.Partition}
		r.records[at] = append(r.records[at], record.Offset)
		last = max(last, n)
		return true
	})
	due := r.counts.emitted[topic]
	on.Trace(fmt.Sprintf("%s: the last record is %d, and the source has emitted %d", topic, last, due))
	for n := range due {
		if !seen[n+1] {
			r.skipped++
		}
	}
}
