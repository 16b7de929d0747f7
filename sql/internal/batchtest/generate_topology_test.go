package batchtest

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/plan"
)

// topologySpec describes a Streams topology to the program in testdata/topologies.
type topologySpec struct {
	App    string
	Suffix string // of the names of the sources
	Above  *int64 // keeps the rows of the first source whose n is larger
	// Join is "table" for s with t, "streams" for s with r, "tables" for t with u, or empty.
	Join, Kind string
	Rekey      bool // s gets the key g
	WithinMs   int64
	// GroupBy is the column by which the topology counts its rows and sums n, or empty.
	GroupBy           string
	Window            string
	SizeMs, AdvanceMs int
	GraceMs           int
	Final             bool
	// OnFailure is the name of a streams.Decision, or empty.
	OnFailure, SinkTopic string
}

func newTopology(rng *rand.Rand, suffix string) *topologySpec {
	s := &topologySpec{
		App: "app" + suffix, Suffix: suffix, SinkTopic: "out" + suffix,
		Join: pick(rng, "", "", "table", "streams", "tables"), Kind: pick(rng, "INNER", "LEFT", "FULL"),
		Rekey: rng.IntN(2) == 0, WithinMs: pick[int64](rng, 5, 10, 40), GroupBy: pick(rng, "", "k", "g", "g"),
		Window: pick(rng, "", "TUMBLING", "HOPPING", "SESSION"), Final: rng.IntN(2) == 0,
		SizeMs: pick(rng, 10, 20, 60), AdvanceMs: advanceMs, GraceMs: disorderMs,
	}
	if rng.IntN(3) == 0 {
		s.Above = new(rng.Int64N(3))
	}
	if s.Join == "table" && s.Kind == "FULL" {
		s.Kind = "LEFT"
	}
	if s.Join == "tables" {
		s.GroupBy = pick(rng, "k", "g")
	}
	if s.Join == "tables" || s.GroupBy == "" {
		s.Window = ""
	}
	s.Final = s.Final && s.Window != ""
	return s
}

func (s *topologySpec) sources() []string {
	return strings.Fields(map[string]string{"": "s", "table": "s t", "streams": "s r", "tables": "t u"}[s.Join])
}

// trial returns the equivalent query for PostgreSQL.
func (s *topologySpec) trial() *trial {
	sink := &catalog.Source{Kind: catalog.Table, Topic: s.SinkTopic}
	batch := "SELECT k, g, n, m FROM " + s.joined()
	group := "COALESCE(x." + s.GroupBy + ", '')"
	totals := "SELECT " + group + " AS k, COUNT(*) AS n, COALESCE(SUM(n), 0) AS c"
	switch {
	case s.GroupBy == "":
		sink.Kind = catalog.Stream
	case s.Window == "":
		batch = totals + " FROM " + s.joined() + " GROUP BY 1"
	default:
		_, bounds := windowBounds(s.Window, s.SizeMs, s.joined(), []string{group})
		batch = totals + ", w0 AS m FROM (" + bounds + ") x GROUP BY 1, w0"
	}
	return &trial{batch: batch, plan: &plan.Query{Sink: sink}}
}

// joined returns the rows before the aggregation, as the relation x.
func (s *topologySpec) joined() string {
	left, key := s.sources()[0], "a.k"
	if s.Above != nil {
		left = fmt.Sprintf("(SELECT * FROM %s WHERE n > %d)", left, *s.Above)
	}
	if s.Rekey {
		key = "COALESCE(a.g, '')"
	}
	right, time := "u b ON a.k = b.k", "a.ts"
	switch s.Join {
	case "":
		return left + " x"
	case "table":
		right = "t_history b ON b.k = " + key + " AND b.ts < a.ts AND a.ts < b.until"
	case "streams":
		const partners = "(SELECT * FROM r WHERE g IS NOT NULL) b ON b.g = %s AND ABS(a.ts - b.ts) <= %d"
		right, time = fmt.Sprintf(partners, key, s.WithinMs), "GREATEST(a.ts, b.ts)"
	}
	return fmt.Sprintf("(SELECT a.k, b.g, a.n, b.m, %s AS ts FROM %s a %s JOIN %s) x", time, left, s.Kind, right)
}
