package warehouse_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/warehouse/bigquery"
	"github.com/moldau/moldau/connect/internal/connectors/warehouse/redshift"
	"github.com/moldau/moldau/connect/internal/connectors/warehouse/snowflake"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakebigquery"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeredshift"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesnowflake"
)

// service is a connector and the warehouse to which it writes.
type service struct {
	connector *sdk.Connector
	config    map[string]string
	upserts   string // the properties that enable upserts and deletes
	rows      func(table string) []fakes.Row
	drop      func(table string)
}

// hostIdentity is the worker's property, which the tests keep with those of the connector.
const hostIdentity = "connector.host.identity.enable"

// with returns the configuration with more properties, which are separated by spaces.
func (s service) with(properties string) map[string]string {
	config := maps.Clone(s.config)
	delete(config, hostIdentity)
	for _, p := range strings.Fields(properties) {
		name, value, _ := strings.Cut(p, "=")
		config[name] = value
	}
	return config
}

func (s service) bench(t *testing.T, properties string) *sdktest.Bench {
	t.Helper()
	return sdktest.New(t, s.connector, s.with(properties))
}

// open starts a task that fails on any rejected record.
func (s service) open(t *testing.T, properties string) sdk.SinkTask {
	t.Helper()
	return s.openWith(t, properties, time.Now, func(ctx context.Context, _ time.Duration) bool { return ctx.Err() == nil })
}

func (s service) openWith(t *testing.T, properties string, now func() time.Time, sleep func(context.Context, time.Duration) bool) sdk.SinkTask {
	t.Helper()
	config, _ := sdk.NewConfig(s.connector.Config, s.with(properties))
	config.Host.Identity = s.config[hostIdentity] == "true"
	task, err := s.connector.OpenSink(t.Context(), &sdk.Task{
		Connector: "test", Config: config, Logger: slog.New(slog.DiscardHandler), Now: now, Sleep: sleep,
		Reject: func(_ context.Context, _ sdk.Record, reason error) error { return reason },
	})
	check(t, err)
	t.Cleanup(func() { check(t, task.Close()) })
	return task
}

// expect compares columns of a table with rows, in any order.
func (s service) expect(t *testing.T, table, columns string, want ...string) {
	t.Helper()
	var got []string
	for _, row := range s.rows(table) {
		var cells []string
		for _, column := range strings.Fields(columns) {
			cell, ok := row[column]
			cells = append(cells, map[bool]string{true: cell, false: "NULL"}[ok])
		}
		got = append(got, strings.Join(cells, "|"))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("table %s has %d rows, want %d:\n got %.900s\nwant %.900s", table, len(got), len(want), fmt.Sprintf("%q", got), fmt.Sprintf("%q", slices.Sorted(slices.Values(want))))
	}
}

// trial returns a Trial with nine records.
func (s service) trial(table, properties string) sdktest.Trial {
	return sdktest.Trial{Connector: s.connector, Config: s.with(properties), Records: numbered(table, 9), Stored: func(r sdk.Record) bool {
		return slices.ContainsFunc(s.rows(table), func(row fakes.Row) bool { return row["id"] == fmt.Sprint(r.Offset) })
	}}
}

const (
	bigQueryEvolves = "allowNewBigQueryFields=true allowBigQueryRequiredFieldRelaxation=true"
	bigQueryUpserts = "upsertEnabled=true deleteEnabled=true"
	redshiftEvolves = "auto.create=true auto.evolve=true"
	redshiftUpserts = "insert.mode=upsert pk.mode=record_key delete.enabled=true"
)

func bigQuery(t *testing.T) (service, *fakebigquery.Server) {
	fake := fakebigquery.Start(t)
	s := service{bigquery.Sink(), fake.Config(), bigQueryUpserts, fake.Rows, fake.Drop}
	s.config = s.with(bigQueryEvolves + " bigQueryRetryWait=0")
	return s, fake
}

// draining is a sink whose Flush waits for all records, as the shared tests require.
type draining struct {
	sdk.SinkTask
	sdk.PartitionCloser
}

func (d draining) Flush(ctx context.Context) (map[sdk.TopicPartition]int64, error) {
	if err := d.SinkTask.(sdk.Drainer).Drain(ctx); err != nil {
		return nil, err
	}
	return d.SinkTask.Flush(ctx)
}

func snowflakeService(t *testing.T) (service, *fakesnowflake.Server) {
	fake := fakesnowflake.Start(t)
	c := snowflake.Sink()
	open := c.OpenSink
	c.OpenSink = func(ctx context.Context, t *sdk.Task) (sdk.SinkTask, error) {
		task, err := open(ctx, t)
		if err != nil {
			return nil, err
		}
		return draining{task, task.(sdk.PartitionCloser)}, nil
	}
	return service{c, fake.Config(), "snowflake.upsert.enabled=true", fake.Rows, fake.Drop}, fake
}

func redshiftService(t *testing.T) (service, *fakeredshift.Server) {
	fake := fakeredshift.Start(t, sdktest.Postgres(t).Port)
	s := service{redshift.Sink(), fake.Config(), redshiftUpserts, fake.Rows, func(table string) { fake.Exec("DROP TABLE " + table) }}
	s.config = s.with(redshiftEvolves + " retry.backoff.ms=0")
	return s, fake
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// wantProblem checks that the validation names a property and a remedy.
func (s service) wantProblem(t *testing.T, properties, key, text string) {
	t.Helper()
	config, wrong := sdk.NewConfig(s.connector.Config, s.with(properties))
	if len(wrong) == 0 {
		config.Host.Identity = s.config[hostIdentity] == "true"
		wrong = s.connector.Check(t.Context(), config)
	}
	if len(wrong) != 1 || wrong[0].Key != key || !strings.Contains(wrong[0].Text, text) {
		t.Errorf("%s: got %v, want %q for %s", properties, wrong, text, key)
	}
}

// deliver calls Put and Flush, and retries as the worker does.
func deliver(ctx context.Context, task sdk.SinkTask, records []sdk.Record) (err error) {
	for range 10 {
		err = task.Put(ctx, records)
		if records = records[sdk.Written(err):]; err == nil {
			records = nil
			_, err = task.Flush(ctx)
		}
		if !sdk.IsRetriable(err) {
			break
		}
	}
	return err
}

type object = map[string]any

func schemaless(topic string, values ...any) []sdk.Record {
	data := make([]sdk.Data, len(values))
	for i, v := range values {
		data[i].Value = v
	}
	return sdktest.Records(topic, data...)
}

// numbered returns records whose field id is their offset.
func numbered(topic string, n int) []sdk.Record {
	values := make([]any, n)
	for i := range values {
		values[i] = object{"id": int64(i)}
	}
	return schemaless(topic, values...)
}

func numbers(n int) (out []string) {
	for i := range n {
		out = append(out, fmt.Sprint(i))
	}
	return out
}

// structOf returns a struct from triples of a name, a schema and a value.
func structOf(triples ...any) sdk.Data {
	s := &sdk.Struct{Schema: &sdk.Schema{Type: sdk.Object, Optional: true}}
	for i := 0; i < len(triples); i += 3 {
		s.Schema.Fields, s.Values = append(s.Schema.Fields, sdk.Field{Name: triples[i].(string), Schema: triples[i+1].(*sdk.Schema)}), append(s.Values, triples[i+2])
	}
	return sdk.Data{Schema: s.Schema, Value: s}
}

func logical(t sdk.Type, name string) *sdk.Schema {
	return &sdk.Schema{Type: t, Optional: true, Name: "io.debezium." + name}
}

func decimal(text string) sdk.Decimal {
	d, _ := sdk.ParseDecimal(text)
	return d
}

// event returns a Debezium change event. An empty name means a delete.
func event(id int32, name string) (key, value sdk.Data) {
	row := structOf("id", sdk.Required(sdk.Int32), id, "name", sdk.Required(sdk.String), cmp.Or(name, "old"))
	source, before, after, op := structOf("table", sdk.Required(sdk.String), "t"), any(nil), row.Value, "u"
	if name == "" {
		before, after, op = after, nil, "d"
	}
	return structOf("id", sdk.Required(sdk.Int32), id),
		structOf("before", row.Schema, before, "after", row.Schema, after, "source", source.Schema, source.Value, "op", sdk.Required(sdk.String), op)
}

func events(topic string, id int32, names ...string) []sdk.Record {
	records := sdktest.Records(topic, make([]sdk.Data, len(names))...)
	for i, name := range names {
		records[i].Key, records[i].Value = event(id, name)
	}
	return records
}
