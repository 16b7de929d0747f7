package batchtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// seeds returns the range in SEEDS, or else the given range.
func seeds(t *testing.T, first, last uint64) (uint64, uint64) {
	if text := os.Getenv("SEEDS"); text != "" {
		_, err := fmt.Sscanf(text, "%d-%d", &first, &last)
		must(t, err)
	}
	return first, last
}

// world describes the topics to the planner.
type world struct{ events []event }

func (world) Topic(name string) (plan.TopicInfo, error) {
	if i := slices.IndexFunc(sources, func(s source) bool { return s.name == name }); i >= 0 {
		return plan.TopicInfo{Exists: true, Partitions: sources[i].partitions}, nil
	}
	return plan.TopicInfo{}, nil
}

func (world) Schema(string, int) (plan.SchemaInfo, error) { return plan.SchemaInfo{}, nil }

func (w world) Sample(topic string, _ int) (values [][]byte, _ error) {
	for _, e := range w.events {
		if e.name == topic {
			values = append(values, e.value)
		}
	}
	return values, nil
}

// trial is a generated statement with its plan and its batch equivalent.
type trial struct {
	statement, batch string
	plan             *plan.Query
	catalog          *catalog.Catalog // after a persistent query
	sorted           bool             // the order of the rows matters
	lookups          bool
}

// newTrial generates a persistent query for an even seed, and a query that ends for an odd seed.
func newTrial(t *testing.T, seed uint64, events []event, controlled bool) *trial {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), ends: seed%2 == 1, controlled: controlled, revision: revisionOf(seed)}
	return generate(t, events, g, fmt.Sprint("out", seed))
}

// revisionOf selects the planner of version 0.4.0 for some seeds, because its queries still run.
func revisionOf(seed uint64) plan.Revision {
	if seed%7 < 2 {
		return plan.Revision04
	}
	return plan.Newest
}

// generate returns a trial of g. name is the name of the result of a persistent query. The trial is nil if the
// planner rejects a changing query for a documented reason.
func generate(t *testing.T, events []event, g *generator, name string) *trial {
	env := plan.Env{Catalog: catalog.New(), World: world{events}, Settings: map[string]string{"moldau.sql.push.down.filters": "true"}, Revision: g.revision}
	if g.standard {
		env.Settings["moldau.sql.rules"] = "standard"
	}
	declare := func(text string) {
		c, err := plan.Statement(env, parse(t, text), "")
		must(t, err)
		env.Catalog = c.Catalog
	}
	for _, s := range sources {
		if g.changing != nil && s.name == versioned {
			s.keyFormat = "JSON_SR"
		}
		if s.kind != "" {
			declare(s.declaration())
		}
	}
	if g.replaces != nil {
		env.Catalog = g.replaces.catalog
		declare("ALTER TABLE " + versioned + " ADD COLUMN extra INT;")
	}
	r := g.query(1 + g.IntN(3))
	tr, with := &trial{lookups: g.lookups}, clause("WITH", g.with, ", ")+" "
	var err error
	if g.ends {
		text := with + r.text
		if tr.sorted = g.chance(50); tr.sorted {
			text += " ORDER BY " + g.one("k, g DESC, n, m", "4 DESC, 3, 2 NULLS FIRST, 1") + g.one("", " LIMIT 5", " LIMIT 7 OFFSET 2")
		}
		tr.statement, tr.batch = ours(text)+";", theirs(text)
		tr.plan, err = plan.Select(env, parse(t, tr.statement).(*ast.Query))
	} else {
		err = tr.persist(t, env, name, with, r, g.controlled && !g.replayed)
	}
	if g.changing != nil && sqlerr.ReasonOf(err) == sqlerr.JoinCondition { // a chain of joins keeps only some names of its key
		return nil
	}
	if g.replaces != nil && (sqlerr.ReasonOf(err) == sqlerr.Upgrade || err == nil && tr.plan.Hazard != nil) {
		return nil
	}
	if err != nil {
		t.Fatalf("%s\n%v", tr.statement, err)
	}
	return tr
}

// persist plans a persistent query. If the relation does not select its key exactly once and a value,
// an outer query gives a table a new key, and removes the key of a stream.
func (tr *trial) persist(t *testing.T, env plan.Env, name, with string, r relation, idle bool) (err error) {
	kind, outer := "STREAM", "SELECT COALESCE(k, k) AS k, COALESCE(g, g) AS g, n + 0 AS n, m + 0 AS m FROM (%s) x"
	if r.table {
		it := items{"k": "COALESCE(k, '')", "g": "COALESCE(g, '')", "n": "COALESCE(n, -99)", "m": "COALESCE(m, -99)"}
		kind, outer = "TABLE", "SELECT "+it.String()+", COUNT(*) AS c FROM (%s) x GROUP BY "+strings.Join([]string{it["k"], it["g"], it["n"], it["m"]}, ", ")
	}
	properties := "kafka_topic='" + name + "', key_format='JSON'"
	if idle {
		properties += ", window_idle='1 MINUTE'"
	}
	texts := []string{with + r.text, with + fmt.Sprintf(outer, r.text)}
	if r.looseKey {
		texts = texts[1:]
	}
	for _, text := range texts {
		tr.statement, tr.batch = fmt.Sprintf("CREATE OR REPLACE %s %s WITH (%s) AS%s;", kind, name, properties, ours(text)), theirs(text)
		var c *plan.Change
		if c, err = plan.Statement(env, parse(t, tr.statement), tr.statement); err == nil {
			tr.plan, tr.catalog = c.Query, c.Catalog
			return nil
		}
		if e, ok := errors.AsType[*sqlerr.Error](err); !ok || !slices.Contains([]sqlerr.Reason{sqlerr.KeyMissing, sqlerr.KeyRepeated, sqlerr.NoValueColumns}, e.Reason) {
			break
		}
	}
	return err
}

func parse(t *testing.T, text string) ast.Statement {
	stmt, err := parser.Parse(text, parser.Options{})
	if err != nil {
		t.Fatalf("%s\n%v", text, err)
	}
	return stmt
}

// format returns the compared columns of a row. c is the count that persist adds.
func format(r map[string]any) string {
	return strings.ReplaceAll(fmt.Sprintf("%v,%v,%v,%v,%v", r["K"], r["G"], r["N"], r["M"], r["C"]), "<nil>", "-")
}

// output collects the records that a persistent query writes.
type output struct {
	sink *catalog.Source
	rows map[string]string
}

func (o *output) add(t *testing.T, key, value []byte) {
	id := string(key)
	if o.sink.Kind == catalog.Stream {
		id = fmt.Sprint(len(o.rows))
	}
	if value == nil {
		delete(o.rows, id)
		return
	}
	r := map[string]any{}
	must(t, decode(value, &r))
	if key != nil && o.sink.Window.Type == catalog.Session {
		key = key[:len(key)-16]
	} else if key != nil && o.sink.Windowed() {
		key = key[:len(key)-8]
	}
	if keys := o.sink.Schema.With(types.RoleKey); key != nil && len(keys) == 1 {
		key = fmt.Appendf(nil, "{%q:%s}", keys[0].Name, key)
	}
	if key != nil {
		must(t, decode(key, &r))
	}
	o.rows[id] = format(r)
}

func decode(b []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return d.Decode(into)
}

// oracle is a session of PostgreSQL.
type oracle struct{ conn *pgx.Conn }

func newOracle(t *testing.T) oracle {
	conn, err := pgx.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres sslmode=disable jit=off default_query_exec_mode=simple_protocol", sdktest.Postgres(t).Port))
	must(t, err)
	t.Cleanup(func() { _ = conn.PgConn().Conn().Close() })
	return oracle{conn}
}

func (o oracle) load(t *testing.T, events []event) {
	_, err := o.conn.Exec(t.Context(), loadScript(events))
	must(t, err)
}

func (o oracle) rows(t *testing.T, tr *trial) (list []string) {
	rows, _ := o.conn.Query(t.Context(), tr.batch) // CollectRows returns the error
	all, err := pgx.CollectRows(rows, pgx.RowToMap)
	if err != nil {
		t.Fatalf("%s\n%v", tr.batch, err)
	}
	for _, r := range all {
		if tr.hasNullKey(r) {
			continue
		}
		list = append(list, format(map[string]any{"K": r["k"], "G": r["g"], "N": r["n"], "M": r["m"], "C": r["c"]}))
	}
	return list
}

// hasNullKey reports whether a persistent table would have to store a row of the batch query without a key.
func (tr *trial) hasNullKey(r map[string]any) bool {
	if tr.plan.Mode != plan.Persistent || tr.plan.Sink.Kind != catalog.Table || tr.plan.Sink.NullKey {
		return false
	}
	keys := tr.plan.Sink.Schema.With(types.RoleKey)
	if len(keys) != 1 {
		return false
	}
	value, selected := r[strings.ToLower(keys[0].Name)]
	return selected && value == nil
}

// difference describes how two results differ, or returns "".
func (tr *trial) difference(got, want []string) string {
	if !tr.sorted {
		slices.Sort(got)
		slices.Sort(want)
	}
	if slices.Equal(got, want) {
		return ""
	}
	without := func(a, b []string) []string {
		a = slices.Clone(a)
		for _, r := range b {
			if i := slices.Index(a, r); i >= 0 {
				a = slices.Delete(a, i, i+1)
			}
		}
		return a[:min(len(a), 10)]
	}
	return fmt.Sprintf("got %d rows, want %d; unexpected %v, missing %v", len(got), len(want), without(got, want), without(want, got))
}
