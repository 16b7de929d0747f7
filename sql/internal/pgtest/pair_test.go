package pgtest

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

// floatTolerance is the relative difference up to which two floats are the same.
const floatTolerance = 1e-9

// pair is a SQL server and a PostgreSQL with the same tables.
type pair struct {
	t            *testing.T
	server       *sqltest.Server
	producer     *kgo.Client
	ours, theirs *pgconn.PgConn
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newPair(t *testing.T) *pair {
	t.Parallel()
	port := sdktest.Postgres(t).Port
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	must(t, err)
	t.Cleanup(fake.Close)
	p := &pair{t: t}
	p.server, err = sqltest.Start(fake.ListenAddrs(), io.Discard, "moldau.sql.postgres.listener=127.0.0.1:0", "ksql.streams.auto.offset.reset=earliest")
	must(t, err)
	t.Cleanup(func() { must(t, p.server.Stop()) })
	p.producer, err = kgo.NewClient(kgo.SeedBrokers(fake.ListenAddrs()...), kgo.ProducerLinger(0))
	must(t, err)
	t.Cleanup(p.producer.Close)
	p.ours, p.theirs = p.connect(p.server.Postgres, ""), p.connect(fmt.Sprint("127.0.0.1:", port), "&jit=off")
	return p
}

func (p *pair) connect(address, options string) *pgconn.PgConn {
	conn, err := pgconn.Connect(p.t.Context(), "postgres://postgres@"+address+"/postgres?sslmode=disable&timezone=UTC"+options)
	must(p.t, err)
	p.t.Cleanup(func() { _ = conn.Conn().Close() })
	return conn
}

// create creates a stream, or a table if the first column is a primary key. The values are text or nil.
func (p *pair) create(name, columns string, rows [][]any) {
	p.t.Helper()
	kind := "STREAM"
	if strings.Contains(columns, "PRIMARY KEY") {
		kind = "TABLE"
	}
	_, err := p.run(p.ours, fmt.Sprintf("CREATE %s %s (%s) WITH (KAFKA_TOPIC='%[2]s', FORMAT='JSON', PARTITIONS=2)", kind, name, columns))
	must(p.t, err)
	script := fmt.Sprintf("CREATE TABLE %s (%s);", name, strings.NewReplacer("DOUBLE", "float8", "VARCHAR", "text").Replace(columns))
	var records []*kgo.Record
	for _, row := range rows {
		fields := map[string]any{}
		var literals []string
		for i, column := range strings.Split(columns, ", ") {
			name, declared, _ := strings.Cut(column, " ")
			text, ok := row[i].(string)
			literals = append(literals, "NULL")
			if ok {
				literals[i], fields[name] = "'"+strings.ReplaceAll(text, "'", "''")+"'", text
			}
			if ok && declared == "BOOLEAN" {
				fields[name] = text == "true"
			}
		}
		value, err := json.Marshal(fields)
		must(p.t, err)
		records = append(records, &kgo.Record{Topic: name, Key: fmt.Append(nil, row[0]), Value: value})
		script += fmt.Sprintf("INSERT INTO %s VALUES (%s);", name, strings.Join(literals, ", "))
	}
	must(p.t, p.producer.ProduceSync(p.t.Context(), records...).FirstErr())
	_, err = p.run(p.theirs, script)
	must(p.t, err)
}

// result holds the columns and the rows of a query.
type result struct {
	columns []string
	types   []uint32
	rows    [][]string
}

const null = "∅"

func (p *pair) run(conn *pgconn.PgConn, query string) (r result, err error) {
	all := conn.Exec(p.t.Context(), query)
	for all.NextResult() {
		reader := all.ResultReader()
		for _, f := range reader.FieldDescriptions() {
			r.columns, r.types = append(r.columns, f.Name), append(r.types, f.DataTypeOID)
		}
		for reader.NextRow() {
			row := slices.Repeat([]string{null}, len(r.columns))
			for i, v := range reader.Values() {
				if v != nil {
					row[i] = string(v)
				}
			}
			r.rows = append(r.rows, row)
		}
		_, _ = reader.Close() // all.Close returns the error
	}
	return r, all.Close()
}

// post sends a statement to the REST API.
func (p *pair) post(path string, body map[string]any) (text string, ok bool) {
	resp, err := p.server.Post(p.t.Context(), path, "*/*", body)
	must(p.t, err)
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	must(p.t, err)
	return string(data), resp.StatusCode == http.StatusOK
}

// rigor is how closely two results must agree.
type rigor struct {
	ordered bool // the query sorts its rows completely
	scales  bool // equal numbers must have the same digits after the point
}

// difference describes the first difference between two results, or returns "".
func difference(ours, theirs result, how rigor) string {
	if !slices.Equal(ours.columns, theirs.columns) || !slices.Equal(ours.types, theirs.types) {
		return fmt.Sprintf("the columns are %v %v, want %v %v", ours.columns, ours.types, theirs.columns, theirs.types)
	}
	if len(ours.rows) != len(theirs.rows) {
		return fmt.Sprintf("%d rows, want %d", len(ours.rows), len(theirs.rows))
	}
	rest := slices.Clone(theirs.rows)
	for _, row := range ours.rows {
		i := slices.IndexFunc(rest, func(other []string) bool {
			for i, t := range ours.types {
				if !same(row[i], other[i], t, how) {
					return false
				}
			}
			return true
		})
		if i < 0 || i > 0 && how.ordered {
			near := max(0, slices.IndexFunc(rest, func(other []string) bool { return !how.ordered && other[0] == row[0] }))
			return fmt.Sprintf("the row %q is unexpected, want for example %q", row, rest[near])
		}
		rest = slices.Delete(rest, i, i+1)
	}
	return ""
}

func same(a, b string, t uint32, how rigor) bool {
	switch {
	case a == b || a == null || b == null:
		return a == b
	case t == pgtype.Float8OID || t == pgtype.Float4OID:
		x, _ := strconv.ParseFloat(a, 64)
		y, _ := strconv.ParseFloat(b, 64)
		return !math.IsInf(x-y, 0) && math.Abs(x-y) <= floatTolerance*max(math.Abs(x), math.Abs(y))
	case t == pgtype.NumericOID && !how.scales:
		return withoutZeros(a) == withoutZeros(b)
	}
	return false
}

func withoutZeros(number string) string {
	whole, fraction, _ := strings.Cut(number, ".")
	return whole + "." + strings.TrimRight(fraction, "0")
}
