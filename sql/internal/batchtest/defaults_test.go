package batchtest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var (
	defaultsSeeds = flag.String("seeds", "", "the seeds of TestDefaults, such as 3,10-20")
	release       = flag.String("release", "", "the commit whose Streams library TestDefaults uses")
)

const (
	// seedsPerDeployment is how many queries and applications run concurrently.
	seedsPerDeployment = 50
	// concurrentStarts limits the queries that are being created, because a statement waits only 30 s for the others.
	concurrentStarts = 8
	phaseTimeout     = 2 * time.Minute
	// lagMax limits how long a slow producer is silent. After 30 s, its records may be late.
	lagMax = 10 * time.Second
)

// outage is what happens to a deployment after the first half of the input.
type outage string

const (
	noOutage   outage = "no outage"
	twoKills   outage = "kills"       // of all processes, and again while the queries catch up
	longOutage outage = "long outage" // a kill, and a wait until the offsets of other groups have expired
)

// TestDefaults runs generated queries and Streams topologies without any property, and compares their results with
// those of PostgreSQL. See the package documentation.
func TestDefaults(t *testing.T) {
	chosen := "1-8"
	if peer.HeavyEnabled() {
		chosen = "1-300"
	}
	pg, groups := newOracle(t), map[uint64][]*scenario{}
	for _, seed := range parseSeeds(t, cmp.Or(*defaultsSeeds, chosen)) {
		group := (seed - 1) / seedsPerDeployment
		groups[group] = append(groups[group], newScenario(t, pg, seed))
	}
	program := buildTopologies(t)
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		kind := []outage{twoKills, longOutage, twoKills}[group%3]
		if !peer.HeavyEnabled() && *defaultsSeeds == "" { // a group waits 15 s for a killed member
			kind = noOutage
		}
		t.Run(fmt.Sprint(group*seedsPerDeployment+1, " ", kind), func(t *testing.T) {
			t.Parallel()
			newDeployment(t, program).runAll(groups[group], kind)
		})
	}
}

func parseSeeds(t *testing.T, list string) (seeds []uint64) {
	for item := range strings.SplitSeq(list, ",") {
		var first, last uint64
		n, _ := fmt.Sscanf(item, "%d-%d", &first, &last) // the second number is optional
		if n == 0 || first == 0 {
			t.Fatalf("%q is neither a seed nor a range", item)
		}
		for seed := first; seed <= max(first, last); seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func buildTopologies(t *testing.T) string {
	root, err := node.Root()
	must(t, err)
	source := root + "/sql/internal/batchtest/testdata/topologies/main.go"
	if *release != "" {
		root = node.ReleasedSource(t, *release)
	}
	return node.Build(t, root, source)
}

// run is a scenario on a deployment.
type run struct {
	*scenario
	*deployment
	query   string           // the ID of a query
	group   string           // the consumer group
	ends    map[string]int64 // the end offsets of the input, by position
	results func() []string
	err     error
}

func (d *deployment) runAll(scenarios []*scenario, kind outage) {
	var runs []*run
	for _, s := range scenarios {
		runs = append(runs, &run{scenario: s, deployment: d, ends: map[string]int64{}})
	}
	limited := func(limit int, name string, f func(*run, context.Context) error) {
		began := time.Now()
		defer func() { d.t.Logf("%s: %.1f s", name, time.Since(began).Seconds()) }()
		var all sync.WaitGroup
		slots := make(chan struct{}, limit)
		for _, r := range runs {
			slots <- struct{}{}
			all.Go(func() {
				r.step(name, f)
				<-slots
			})
		}
		all.Wait()
	}
	phase := func(name string, f func(*run, context.Context) error) { limited(len(runs), name, f) }
	limited(concurrentStarts, "declare", (*run).declare)
	limited(concurrentStarts, "first half", (*run).firstHalf)
	if kind == noOutage {
		phase("second half", (*run).secondHalf)
	} else {
		d.killProcessors()
		phase("outage", (*run).secondHalf)
		d.endOutage(kind, runs[0].sources[0].name+runs[0].suffix)
		phase("restart", (*run).restart)
	}
	if kind == twoKills {
		d.awaitAnyProgress(runs)
		d.killProcessors()
		d.startProcessors()
		phase("second restart", (*run).restart)
	}
	phase("result", (*run).awaitResult)
	phase("late records", (*run).checkLate)
	phase("final result", (*run).awaitResult)
	filled := 0
	for _, r := range runs {
		filled += min(1, len(r.want))
	}
	d.t.Logf("%d of %d results have rows", filled, len(runs))
	if len(runs) == seedsPerDeployment && filled < len(runs)/2 {
		d.t.Error("the comparison shows too little")
	}
}

func (d *deployment) endOutage(kind outage, anyTopic string) {
	if kind == longOutage {
		d.awaitExpiry(anyTopic)
	} else {
		d.restartBroker()
	}
	d.startProcessors()
}

// awaitAnyProgress waits until one run has read its input, so that the others are in the middle of theirs.
func (d *deployment) awaitAnyProgress(runs []*run) {
	ctx, cancel := context.WithTimeout(d.t.Context(), phaseTimeout)
	defer cancel()
	_ = wait.Until(ctx, func() error { // the next phases report a query that does not continue
		running := slices.DeleteFunc(slices.Clone(runs), func(r *run) bool { return r.err != nil })
		done := slices.ContainsFunc(running, func(r *run) bool { return r.committed(ctx) == nil })
		return wait.Expect(done || len(running) == 0, "no progress")
	})
}

// step runs a phase unless an earlier one has failed.
func (r *run) step(name string, f func(*run, context.Context) error) {
	if r.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), phaseTimeout)
	defer cancel()
	r.err = f(r, ctx)
	if r.err != nil {
		r.t.Errorf("%v, %s: %v\n%s", r.scenario, name, r.err, r.statement)
	}
}

func (r *run) declare(ctx context.Context) error {
	// The event times are in 1970 or in the future.
	configs := map[string]*string{"retention.ms": new("-1"), "message.timestamp.after.max.ms": new("9000000000000")}
	var declarations []string
	for _, source := range r.sources {
		_, err := r.admin.CreateTopic(ctx, source.partitions, 1, configs, source.name+r.suffix)
		if err != nil {
			return err
		}
		declarations = append(declarations, r.rename(source.declaration()))
	}
	if r.topology == nil {
		return r.execute(ctx, strings.Join(declarations, " "), nil)
	}
	delete(configs, "message.timestamp.after.max.ms")
	_, err := r.admin.CreateTopic(ctx, 2, 1, configs, r.topology.SinkTopic)
	return err
}

func (r *run) start(ctx context.Context) error {
	if r.topology != nil {
		r.group = r.topology.App
		return r.restart(ctx)
	}
	var created []struct{ CommandStatus struct{ QueryID string } }
	err := r.execute(ctx, r.statement, &created)
	if err != nil {
		return err
	}
	r.query = created[0].CommandStatus.QueryID
	_, err = r.status(ctx)
	return err
}

// restart starts an application. A SQL server restarts its queries itself.
func (r *run) restart(ctx context.Context) error {
	if r.topology == nil {
		return nil
	}
	return call(ctx, r.appsURL, r.topology, nil)
}

func (r *run) firstHalf(ctx context.Context) error {
	steps := []func(context.Context) error{func(ctx context.Context) error { return r.produce(ctx, r.first) }, r.start}
	if r.live {
		slices.Reverse(steps)
	}
	for _, step := range append(steps, r.produceLagging, r.passBadRecord, r.awaitCommit) {
		err := step(ctx)
		if err != nil {
			return err
		}
	}
	s, err := r.status(ctx)
	return cmp.Or(err, wait.Expect(s.Late == 0, "%d records are late", s.Late))
}

func (r *run) secondHalf(ctx context.Context) error { return r.produce(ctx, r.second) }

// produce writes the records of tables first, because a join does not wait for rows that have not been produced.
func (r *run) produce(ctx context.Context, records []*kgo.Record) error {
	for _, kind := range []string{"TABLE", "STREAM"} {
		batch := slices.DeleteFunc(slices.Clone(records), func(record *kgo.Record) bool {
			return !slices.ContainsFunc(r.sources, func(s source) bool {
				return s.kind == kind && s.name+r.suffix == record.Topic
			})
		})
		err := r.client.ProduceSync(ctx, batch...).FirstErr()
		if err != nil {
			return err
		}
	}
	for _, record := range records {
		r.ends[position(record.Topic, record.Partition)] = record.Offset + 1
	}
	return nil
}

func position(topic string, partition int32) string { return fmt.Sprint(topic, "-", partition) }

// produceLagging writes the records of the slow producer when the query has read the others.
func (r *run) produceLagging(ctx context.Context) error {
	if len(r.lagging) == 0 {
		return nil
	}
	silence, cancel := context.WithTimeout(ctx, lagMax)
	defer cancel()
	_ = wait.Until(silence, func() error { return r.committed(ctx) }) // a bad record may have stopped the query
	return r.produce(ctx, r.lagging)
}

// committed returns an error unless the group has committed all input.
func (r *run) committed(ctx context.Context) error {
	offsets, err := r.admin.FetchOffsets(ctx, r.group)
	if err != nil {
		return err
	}
	unread := maps.Clone(r.ends)
	offsets.Each(func(o kadm.OffsetResponse) {
		if at := position(o.Topic, o.Partition); o.At >= unread[at] {
			delete(unread, at)
		}
	})
	return wait.Expect(len(unread) == 0, "these end offsets are not committed: %v", unread)
}

// status is the state of a query or an application. Error is set if it has stopped.
type status struct {
	Error string
	Late  int64
}

func (r *run) status(ctx context.Context) (s status, err error) {
	if r.topology != nil {
		err = call(ctx, r.appsURL+"/"+r.topology.App, nil, &s)
		return s, err
	}
	var explained []struct {
		QueryDescription struct {
			State, ConsumerGroupID string
			QueryErrors            []struct{ ErrorMessage, Type string }
			Stats                  struct{ LateRecords int64 }
		}
	}
	err = r.execute(ctx, "EXPLAIN "+r.query+";", &explained)
	if err != nil {
		return s, err
	}
	q := explained[0].QueryDescription
	r.group, s.Late = q.ConsumerGroupID, q.Stats.LateRecords
	for _, e := range q.QueryErrors {
		if q.State == "ERROR" && e.Type == "SYSTEM" {
			s.Error = e.ErrorMessage
		}
	}
	return s, nil
}

// await waits for a condition, and fails if the query stops.
func (r *run) await(ctx context.Context, check func(status) error) error {
	var last error
	err := wait.Until(ctx, func() error {
		last = cmp.Or(last, errors.New("no status"))
		s, err := r.status(ctx)
		if err != nil {
			return err
		}
		if s.Error != "" {
			return wait.Abort(fmt.Errorf("it has stopped: %s", s.Error))
		}
		if err = check(s); ctx.Err() == nil {
			last = err
		}
		return err
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("timeout: %w", last)
	}
	return err
}

func (r *run) awaitCommit(ctx context.Context) error {
	return r.await(ctx, func(status) error { return r.committed(ctx) })
}

// passBadRecord checks that a bad record stops the query, and applies a remedy from the error.
func (r *run) passBadRecord(ctx context.Context) error {
	if len(r.bad) == 0 {
		return nil
	}
	var s status
	err := wait.Until(ctx, func() (err error) {
		// An application can commit an input record before it decodes it, behind a repartition topic.
		done := r.topology == nil && r.committed(ctx) == nil
		s, err = r.status(ctx)
		if err == nil && s.Error == "" && done {
			return wait.Abort(errors.New("it has passed a bad record without stopping"))
		}
		return cmp.Or(err, wait.Expect(s.Error != "", "it has not stopped at a bad record"))
	})
	if err != nil {
		return err
	}
	named := func(bad *kgo.Record) bool {
		return strings.Contains(s.Error, fmt.Sprintf("%s-%d at offset %d:", bad.Topic, bad.Partition, bad.Offset))
	}
	if !slices.ContainsFunc(r.bad, named) {
		return fmt.Errorf("the error names no bad record: %s", s.Error)
	}
	return r.applyRemedy(ctx, s.Error)
}

func (r *run) applyRemedy(ctx context.Context, message string) error {
	statement, decision := `RESUME \S+ WITH \(BAD_RECORDS[^;]*;`, "Skip"
	if r.deadLetters {
		statement, decision = `RESUME \S+ WITH \(DEAD_LETTER_TOPIC[^;]*;`, "DeadLetter"
	}
	if r.topology != nil && regexp.MustCompile(`OnFailure.*`+decision).MatchString(message) {
		r.topology.OnFailure = decision
		return r.restart(ctx)
	}
	remedy := regexp.MustCompile(statement).FindString(message)
	if remedy == "" {
		return fmt.Errorf("the error has no remedy: %s", message)
	}
	return r.execute(ctx, remedy, nil)
}

func (r *run) awaitResult(ctx context.Context) error {
	if r.results == nil {
		r.results = topicReader(r.t, r.broker.Kafka, r.plan.Sink)
	}
	return r.await(ctx, func(s status) error {
		err := r.committed(ctx)
		if err != nil {
			return err
		}
		text := r.difference(r.results(), r.want)
		return wait.Expect(text == "", "%s; %d records are late", text, s.Late)
	})
}

// checkLate writes the late records, and checks the counter and the dead letters.
func (r *run) checkLate(ctx context.Context) error {
	err := r.produce(ctx, r.late)
	if err != nil {
		return err
	}
	want := int64(len(r.late) + r.futures)
	return r.await(ctx, func(s status) error {
		counted := wait.Expect(s.Late == want, "%d records are late, want %d", s.Late, want)
		return cmp.Or(counted, r.committed(ctx), r.checkDeadLetters(ctx))
	})
}

// checkDeadLetters returns an error unless the dead-letter topic of the remedy has each bad record.
func (r *run) checkDeadLetters(ctx context.Context) error {
	if len(r.bad) == 0 || !r.deadLetters {
		return nil
	}
	topic := r.plan.Sink.Topic + "-dead-letters"
	if r.topology != nil {
		topic = r.topology.App + "-dead-letters"
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(r.broker.Kafka), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer reader.Close()
	missing := slices.Clone(r.bad)
	for len(missing) > 0 && ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(letter *kgo.Record) {
			i := slices.IndexFunc(missing, func(bad *kgo.Record) bool {
				return string(bad.Key) == string(letter.Key) && string(bad.Value) == string(letter.Value)
			})
			if i >= 0 {
				missing = slices.Delete(missing, i, i+1)
			}
		})
	}
	if len(missing) > 0 {
		return wait.Abort(fmt.Errorf("%d bad records are not in %s", len(missing), topic))
	}
	return nil
}
