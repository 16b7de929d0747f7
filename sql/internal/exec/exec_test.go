package exec_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

const (
	sources = `CREATE STREAM s (k STRING KEY, g STRING, n INT) WITH (kafka_topic='s', format='DELIMITED');
CREATE STREAM r (k STRING KEY, g STRING, n INT) WITH (kafka_topic='r', format='DELIMITED');
CREATE TABLE t (k STRING PRIMARY KEY, g STRING, n INT) WITH (kafka_topic='t', format='DELIMITED');
CREATE TABLE u (k STRING PRIMARY KEY, g STRING, n INT) WITH (kafka_topic='u', format='DELIMITED');`
	partitions = 3
)

type world struct{}

func (world) Topic(string) (plan.TopicInfo, error) {
	return plan.TopicInfo{Exists: true, Partitions: partitions}, nil
}

func (world) Schema(string, int) (plan.SchemaInfo, error) { return plan.SchemaInfo{}, nil }

// session runs one persistent query, and any number of other queries over the same input.
type session struct {
	t        *testing.T
	env      plan.Env
	rules    exec.Rules
	merges   bool // exec.Env.MergesUpdates
	options  []streamstest.Option
	query    *plan.Query
	topology *exec.Topology
	driver   *streamstest.Driver
	outputs  []*streamstest.Out[[]byte, []byte]
	inputs   []string
	out      strings.Builder

	heldBytesMax, passes int
}

func newSession(t *testing.T, options ...streamstest.Option) *session {
	s := &session{t: t, env: plan.Env{Catalog: catalog.New(), World: world{}}, options: options}
	for line := range strings.Lines(sources) {
		s.line(strings.TrimSpace(line))
	}
	return s
}

func (s *session) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// line runs a statement, sends a record, or lets the wall clock pass.
func (s *session) line(line string) {
	switch {
	case line == "wait":
		s.driver.Advance(0)
		s.driver.Advance(time.Minute)
	case !strings.HasSuffix(line, ";"):
		s.inputs = append(s.inputs, line)
		if s.driver != nil {
			send(s.driver, s.query, line)
		}
	default:
		s.statement(line)
	}
}

func (s *session) statement(text string) {
	stmt, err := parser.Parse(text, parser.Options{})
	s.must(err)
	if q, ok := stmt.(*ast.Query); ok {
		planned, err := plan.Select(s.env, q)
		s.must(err)
		if fmt.Fprintln(&s.out, text); planned.Mode == plan.PullTable {
			s.pull(planned)
		} else {
			s.transient(planned)
		}
		return
	}
	c, err := plan.Statement(s.env, stmt, text)
	s.must(err)
	s.env.Catalog = c.Catalog
	if c.Query == nil {
		return
	}
	topology, err := exec.Persistent(c.Query, s.execEnv())
	s.must(err)
	s.topology = topology
	if s.query != nil && s.query.ID == c.Query.ID {
		if c.Query.Hazard != nil {
			s.t.Fatal(c.Query.Hazard)
		}
		s.query = c.Query
		s.driver.Replace(topology.Topology)
		return
	}
	s.query, s.driver = c.Query, streamstest.New(s.t, topology.Topology, append(s.options, streamstest.OnFailure(topology.OnFailure))...)
	for _, topic := range []string{"OUT", "dead-letters"} {
		s.outputs = append(s.outputs, streamstest.Output(s.driver, topic, streams.Bytes{}, streams.Bytes{}))
	}
}

func (s *session) execEnv() exec.Env {
	return exec.Env{App: "app", Rules: s.rules, MergesUpdates: s.merges, HeldBytesMax: s.heldBytesMax, OnProblem: func(p exec.Problem) { fmt.Fprintf(&s.out, "problem with %q: %v\n", p.Value, p.Err) }}
}

// send writes a line with a topic, a key, a value and a timestamp. "-" is null.
func send(d *streamstest.Driver, q *plan.Query, line string) {
	f := strings.Fields(line)
	if !slices.ContainsFunc(q.Sources, func(s *catalog.Source) bool { return s.Topic == f[0] }) {
		return
	}
	field := func(i int) []byte {
		if f[i] == "-" {
			return nil
		}
		return []byte(strings.ReplaceAll(f[i], `\0`, "\x00"))
	}
	ms, _ := strconv.ParseInt(f[3], 10, 64)
	in := streamstest.Input(d, f[0], streams.Bytes{}, streams.Bytes{}).WithHeaders(streams.Header{Key: "h", Value: []byte("header")})
	in.SendBytes(field(1), field(2), time.UnixMilli(ms))
}

func (s *session) printOutputs() {
	for _, output := range s.outputs {
		for _, r := range output.Read() {
			key, value := string(r.Key), string(r.Value)
			if w := s.query.Sink.Window.Type; w != catalog.NoWindow {
				rest := len(key) - 8
				start := binary.BigEndian.Uint64(r.Key[rest:])
				key = fmt.Sprint(key[:rest], "@", start)
				if w == catalog.Session {
					key = fmt.Sprint(key[:rest-8], "@", start, "-", binary.BigEndian.Uint64(r.Key[rest-8:]))
				}
			}
			if r.NoKey {
				key = "-"
			}
			if s.query.Sink.Value.Name == format.ProtobufNoSR {
				value = fmt.Sprintf("%x", value)
			}
			if r.Null {
				value = "-"
			}
			fmt.Fprintln(&s.out, r.Topic, key, value, r.Time.UnixMilli())
		}
	}
}

func (s *session) printRow(q *plan.Query, prefix string, r row.Row) {
	for i, v := range r {
		prefix += " " + function.Text(v, q.Columns[i].Type)
	}
	fmt.Fprintln(&s.out, prefix)
}

func (s *session) transient(q *plan.Query) {
	topology, err := exec.Transient(q, s.execEnv(), func(o exec.Output) {
		s.printRow(q, map[bool]string{false: " ", true: "  deleted"}[o.Tombstone], o.Row)
	})
	s.must(err)
	for again := true; again; s.passes++ {
		d := streamstest.New(s.t, topology.Topology, streamstest.Partitions(partitions), streamstest.OnFailure(topology.OnFailure))
		for _, line := range s.inputs {
			send(d, q, line)
		}
		d.End()
		again, err = topology.Finish()
		s.must(err)
	}
}

// pull reads the store from its changelog. It visits only the ranges and partitions that the query
// selects.
func (s *session) pull(q *plan.Query) {
	p, err := exec.NewPuller(q, s.execEnv())
	s.must(err)
	s.driver.Restart()
	entries := map[string]streams.Record[[]byte, []byte]{}
	for _, r := range streamstest.Output(s.driver, "app-"+p.Store()+"-changelog", streams.Bytes{}, streams.Bytes{}).Read() {
		entries[string(r.Key)] = r
	}
	for _, part := range p.Ranges() {
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			e := entries[key]
			if e.Null || bytes.Compare(e.Key, part.From) < 0 || part.To != nil && bytes.Compare(e.Key, part.To) >= 0 {
				continue
			}
			if part.Route != nil && e.Partition != partitionOf(s.t, part.Route) {
				s.t.Errorf("the key %q is not in the partition of its route %q", key, part.Route)
			}
			r, ok, err := p.Row(e.Key, e.Value, e.Time.UnixMilli())
			if s.must(err); ok {
				s.printRow(q, " ", r)
			}
		}
	}
}

// partitionOf returns the partition to which a topology writes a key.
func partitionOf(t *testing.T, key []byte) int32 {
	b := streams.New("route")
	streams.From(b, "in", streams.Bytes{}, streams.Bytes{}).To("out")
	topology, _ := b.Build()
	d := streamstest.New(t, topology, streamstest.Partitions(partitions))
	streamstest.Input(d, "in", streams.Bytes{}, streams.Bytes{}).SendBytes(key, key, time.UnixMilli(0))
	return streamstest.Output(d, "out", streams.Bytes{}, streams.Bytes{}).Read()[0].Partition
}

// TestGolden runs the scripts in testdata. Each line is a statement or a record. The results follow
// in the same notation. All state is restored from the changelogs after each record. A script must have
// the same results with each revision of the planner, unless it has the argument "05".
func TestGolden(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			newest := runScript(t, d, plan.Newest)
			if d.HasArg("05") {
				return newest
			}
			earlier := runScript(t, d, plan.Revision04)
			if !slices.Equal(slices.Sorted(strings.Lines(newest)), slices.Sorted(strings.Lines(earlier))) {
				t.Errorf("%s: the newest revision gives\n%s", d.Pos, newest)
			}
			return earlier
		})
	})
}

func runScript(t *testing.T, d *datadriven.TestData, revision plan.Revision) string {
	s := newSession(t)
	s.env.Revision, s.env.Settings = revision, map[string]string{"moldau.sql.exact.integers": strconv.FormatBool(d.HasArg("exact"))}
	s.env.Settings[setting.BadRecords] = setting.Skip
	s.env.Settings[setting.Repartition] = "false" // a problem behind a repartition has no source record
	if d.HasArg("watermarks") {
		s.rules = exec.Rules{Watermarks: true, Ordered: true, Origins: true}
	}
	s.rules.Multisets, s.rules.Batches = d.HasArg("05"), revision == plan.Newest
	if d.HasArg("limit") {
		s.env.Settings["ksql.functions.collect_list.limit"] = "2"
	}
	if strings.Contains(d.Input, "\nSELECT") { // check the routes of lookups
		s.options = append(s.options, streamstest.Partitions(partitions))
	}
	for line := range strings.Lines(d.Input) {
		if s.line(strings.TrimSpace(line)); s.driver != nil {
			s.printOutputs()
			s.driver.Restart()
		}
	}
	return s.out.String()
}
