package batchtest

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sql/internal/plan"
)

const (
	// closingMs is the time of the last record in each partition. It closes all windows.
	closingMs = 100_000
	// A skewed partition starts with fillerCount records of fillerBytes, which need several fetches.
	fillerCount, fillerBytes = 600, 4000
)

// scenario is a query or a topology, its input, and what the test predicts. A seed determines it.
type scenario struct {
	*trial
	seed     uint64
	rng      *rand.Rand
	suffix   string        // of the names of its topics
	topology *topologySpec // nil for a query
	sources  []source      // those that it reads
	traits   []string      // for the report

	partitioners map[string]string // by source
	// The input arrives in this order. The query starts before first if live is set, and otherwise after it.
	// second arrives during the outage, and late when all windows have closed.
	first, lagging, second, late []*kgo.Record
	live                         bool

	bad         []*kgo.Record // each of them must stop the query
	deadLetters bool          // the remedy to choose
	futures     int
	want        []string
}

// The shapes of queries that have predictions of their own.
var (
	// finalWindow emits a result for each of its records, which shows that a copy of the record would be late.
	finalWindow = regexp.MustCompile(`FROM [sr] x WINDOW \w+ \([^)]*\)( GROUP BY [a-z., %0-9]+)? EMIT FINAL\) x`)
	// division fails if n is 0, and has a result for each record.
	division = relation{text: "SELECT k, g, 60 / {n|NULLIF(n, 0)} AS n, m FROM s"}
)

var sourceName = regexp.MustCompile(`\b[rstuvw]\b`)

func newScenario(t *testing.T, pg oracle, seed uint64) *scenario {
	s := &scenario{seed: seed, rng: rand.New(rand.NewPCG(seed, 4)), suffix: fmt.Sprint("_", seed)}
	events := slices.DeleteFunc(replayEvents(seed), func(e event) bool { return e.time == closingMs })
	var names []string
	if seed%3 == 0 {
		s.topology = newTopology(s.rng, s.suffix)
		s.trial, names = s.topology.trial(), s.topology.sources()
		s.statement = string(encode(s.topology))
	} else {
		s.generateQuery(t, events)
		for _, source := range s.plan.Sources {
			names = append(names, source.Topic)
		}
	}
	events = s.selectInput(names, events)
	pg.loadReplay(t, events)
	s.want = pg.rows(t, s.trial)
	s.deliver(events)
	return s
}

func encode(v any) []byte {
	text, _ := json.Marshal(v) // the test's values have a JSON form
	return text
}

func (s *scenario) generateQuery(t *testing.T, events []event) {
	over := func(operator func(*generator, int) relation) func(*generator) relation {
		return func(g *generator) (r relation) {
			for r.text == "" {
				g.joins = 0
				r = operator(g, 0)
			}
			return r
		}
	}
	shapes := map[string]func(*generator) relation{
		"any": nil, "division": func(*generator) relation { return division },
		"project": over((*generator).project), "aggregate": over((*generator).aggregate),
		"join": over((*generator).join), "window": over((*generator).window), "final": over((*generator).window),
		"lookup": over((*generator).join),
	}
	shape := pick(s.rng, "any", "any", "any", "division", "project", "aggregate", "join", "lookup", "window", "final")
	for {
		s.trial = generate(t, events, &generator{
			Rand: s.rng, revision: plan.Newest, standard: true, controlled: true, replayed: true,
			inOrder: s.seed%2 == 0, only: shapes[shape],
		}, "out"+s.suffix)
		unfit := map[string]bool{"final": !finalWindow.MatchString(s.statement), "lookup": !s.lookups}
		if !unfit[shape] {
			break
		}
	}
	s.traits = append(s.traits, shape)
	s.statement = s.rename(s.statement)
}

// rename gives the sources in a statement the names of the scenario's topics.
func (s *scenario) rename(statement string) string {
	return sourceName.ReplaceAllString(statement, "${0}"+s.suffix)
}

// selectInput chooses the sources and their partitioners, and returns their events.
func (s *scenario) selectInput(names []string, events []event) (selected []event) {
	s.partitioners = map[string]string{}
	for _, source := range sources {
		if !slices.Contains(names, source.name) {
			continue
		}
		if s.topology != nil { // Streams joins only topics with equal keys and partition counts
			source.keyFormat, source.partitions = "KAFKA", 3
		}
		s.sources = append(s.sources, source)
		s.partitioners[source.name] = pick(s.rng, "java", "java", "librdkafka", "both")
		s.traits = append(s.traits, source.name+"="+s.partitioners[source.name])
	}
	for _, e := range events {
		i := slices.IndexFunc(s.sources, func(source source) bool { return source.name == e.name })
		if i < 0 {
			continue
		}
		e.source = s.sources[i]
		e.key = e.encodeKey()
		if s.topology != nil && e.value != nil {
			e.value = encode(e.row)
		}
		selected = append(selected, e)
	}
	return selected
}

// has decides whether the scenario has a trait.
func (s *scenario) has(trait string, percent int) bool {
	has := s.rng.IntN(100) < percent
	if has {
		s.traits = append(s.traits, trait)
	}
	return has
}

func (s *scenario) is(shape string) bool { return slices.Contains(s.traits, shape) }

// deliver turns the events into records, and adds those that must not change the result.
func (s *scenario) deliver(events []event) {
	var records []*kgo.Record
	for _, e := range events {
		r := s.record(e)
		records = append(records, r)
		if s.is("division") && e.row["n"] == 0 {
			s.bad = append(s.bad, r)
		}
	}
	half := len(records) / 2
	s.first, s.second = slices.Clone(records[:half]), slices.Clone(records[half:])
	streams := slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.kind != "STREAM" })
	s.deadLetters = s.rng.IntN(2) == 0
	if s.is("division") || s.has("bad records", 30) {
		s.addBadRecords(events)
	}
	if s.followsTime() && len(streams) > 0 && s.has("wrong clock", 40) {
		s.futures = 2
		for range s.futures {
			s.second = s.insert(s.second, s.inFuture(pick(s.rng, streams...)))
		}
	}
	if s.showsClosing() && s.has("late records", 80) {
		for range 3 {
			s.late = append(s.late, s.record(pick(s.rng, streams...)))
		}
	}
	s.live = s.has("live", 50)
	if s.has("skew", 30) {
		s.addFiller()
	}
	if len(streams) > 0 && s.has("slow producer", 30) {
		slow := s.record(pick(s.rng, streams...))
		isSlow := func(r *kgo.Record) bool { return r.Topic == slow.Topic && r.Partition == slow.Partition }
		s.lagging = slices.DeleteFunc(slices.Clone(s.first), func(r *kgo.Record) bool { return !isSlow(r) })
		s.first = slices.DeleteFunc(s.first, isSlow)
	}
	for _, source := range s.sources {
		for partition := range source.partitions {
			s.second = append(s.second, s.empty(source, partition, closingMs))
		}
	}
}

// followsTime reports whether a record from the future must be late.
func (s *scenario) followsTime() (does bool) {
	if s.topology != nil {
		return s.topology.Window != "" || s.topology.Join == "streams"
	}
	plan.Walk(s.plan.Root, func(n plan.Node) {
		switch n.(type) {
		case *plan.Aggregate, *plan.Rank, *plan.Join:
			does = true
		}
	})
	return does
}

// showsClosing reports whether the result shows that the windows of each record have closed.
func (s *scenario) showsClosing() bool {
	if s.topology != nil {
		return s.topology.Final && s.topology.Join == "" && s.topology.Above == nil
	}
	return s.is("final")
}

// addBadRecords adds a bad record before and after the outage.
func (s *scenario) addBadRecords(events []event) {
	for _, list := range []*[]*kgo.Record{&s.first, &s.second} {
		e := pick(s.rng, events...)
		e.time = (*list)[0].Timestamp.UnixMilli()
		r := s.record(e)
		kinds := []string{"truncated"}
		if s.is("division") {
			kinds = append(kinds, "fraction", "future")
		}
		if s.topology != nil {
			kinds = append(kinds, "fraction")
		} else if e.kind == "TABLE" {
			kinds = append(kinds, "keyless")
		}
		kind := pick(s.rng, kinds...)
		switch kind {
		case "truncated":
			r.Value = []byte(`{"m": 1, "n": `)
		case "fraction":
			r.Value = []byte(`{"n": 1.5}`)
		case "keyless":
			r.Key, r.Value = nil, []byte(`{}`)
		case "future": // the topic of the results rejects its timestamp
			r = s.inFuture(e)
			r.Value = []byte(`{"n": 1}`)
		}
		s.traits = append(s.traits, kind)
		s.bad = append(s.bad, r)
		*list = s.insert(*list, r)
	}
}

func (s *scenario) insert(list []*kgo.Record, r *kgo.Record) []*kgo.Record {
	return slices.Insert(list, s.rng.IntN(len(list)+1), r)
}

func (s *scenario) inFuture(e event) *kgo.Record {
	e.time = time.Now().AddDate(1, 0, 0).UnixMilli()
	return s.record(e)
}

// addFiller puts a backlog before the records of one partition.
func (s *scenario) addFiller() {
	source := pick(s.rng, s.sources...)
	filler := s.empty(source, s.rng.Int32N(source.partitions), 900)
	filler.Headers = []kgo.RecordHeader{{Key: "filler", Value: make([]byte, fillerBytes)}}
	for range fillerCount {
		s.first = slices.Insert(s.first, 0, new(*filler))
	}
}

// empty returns a record without a value for a partition. No other record has its key, so it only advances time.
func (s *scenario) empty(source source, partition int32, ms int64) *kgo.Record {
	for n := 100; ; n++ {
		e := event{source: source, row: map[string]any{"k": fmt.Sprint(n), "g": fmt.Sprint(n), "n": n}, time: ms}
		e.key = e.encodeKey()
		if r := s.record(e); r.Partition == partition {
			return r
		}
	}
}

// record places an event as its producer would.
func (s *scenario) record(e event) *kgo.Record {
	r := &kgo.Record{Topic: e.name + s.suffix, Key: e.key, Value: e.value, Timestamp: time.UnixMilli(e.time)}
	producer := s.partitioners[e.name]
	if producer == "both" {
		producer = pick(s.rng, "java", "librdkafka")
	}
	switch {
	case e.key == nil:
		r.Partition = s.rng.Int32N(e.partitions)
	case producer == "java":
		r.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic).Partition(r, int(e.partitions)))
	default: // consistent_random
		r.Partition = int32(crc32.ChecksumIEEE(e.key) % uint32(e.partitions))
	}
	return r
}

func (s *scenario) String() string {
	return fmt.Sprintf("seed %d (%s)", s.seed, strings.Join(s.traits, ", "))
}
