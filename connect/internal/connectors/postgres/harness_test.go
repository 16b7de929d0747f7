package postgres_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// eachVersion runs a test against the installed PostgreSQL. As a heavy test, it also runs against
// the oldest and the newest supported version.
func eachVersion(t *testing.T, test func(t *testing.T, server *sdktest.Server)) {
	t.Run("installed", func(t *testing.T) { test(t, sdktest.Postgres(t)) })
	for _, major := range []int{13, 18} {
		t.Run(fmt.Sprint(major), func(t *testing.T) {
			peer.Heavy(t)
			test(t, sdktest.PostgresVersion(t, major))
		})
	}
}

// problems returns the messages with which validation rejects a configuration.
func problems(t *testing.T, config map[string]string) string {
	values, wrong := sdk.NewConfig(postgres.Source().Config, config)
	if len(wrong) == 0 {
		wrong = postgres.Source().Check(t.Context(), values)
	}
	var out []string
	for _, p := range wrong {
		out = append(out, p.Text)
	}
	return strings.Join(out, "\n")
}

// database is a test's own connection.
type database struct {
	t      *testing.T
	server *sdktest.Server
	conn   *pgconn.PgConn
}

func dial(t *testing.T, server *sdktest.Server, name string) *database {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=%s sslmode=disable client_encoding=UTF8", server.Port, name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return &database{t, server, conn}
}

// emptyDatabase connects to the default database and removes what other tests have created.
func emptyDatabase(t *testing.T, server *sdktest.Server) *database {
	d := dial(t, server, "postgres")
	d.exec(`DO $$ DECLARE n name; BEGIN
		WHILE EXISTS (SELECT FROM pg_replication_slots WHERE active) LOOP PERFORM pg_sleep(0.005); END LOOP;
		PERFORM pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
		FOR n IN SELECT pubname FROM pg_publication LOOP EXECUTE format('DROP PUBLICATION %I', n); END LOOP;
		DROP SCHEMA IF EXISTS public, other CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO public;
		IF to_regrole('cdc') IS NOT NULL THEN DROP OWNED BY cdc; DROP ROLE cdc; END IF;
		CREATE ROLE cdc LOGIN REPLICATION;
	END $$`)
	return d
}

// exec runs statements and returns the first column of the last result.
func (d *database) exec(text string) (out []string) {
	d.t.Helper()
	results, err := d.conn.Exec(d.t.Context(), text).ReadAll()
	if err != nil {
		d.t.Fatal(text, ": ", err)
	}
	for _, r := range results[len(results)-1].Rows {
		out = append(out, string(r[0]))
	}
	return out
}

func (d *database) major() (n int) {
	_, _ = fmt.Sscanf(d.conn.ParameterStatus("server_version"), "%d", &n) // 0 fails the test
	return n
}

// logBuffer collects log lines from several goroutines.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.ReplaceAll(l.b.String(), `\"`, `"`)
}

// capture is a running connector together with everything that it has delivered.
type capture struct {
	*sdktest.Source
	records  []sdk.Record
	warnings logBuffer
}

// start starts a connector that fails on a rejected record.
func (d *database) start(more ...string) *capture {
	d.t.Helper()
	c, connector := &capture{}, postgres.Source()
	open := connector.OpenSource
	connector.OpenSource = func(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) {
		t.Logger = slog.New(slog.NewTextHandler(&c.warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		t.EarlierRecords, t.UsedTopics = conntest.EarlierRecords(&c.records), conntest.UsedTopics(&c.records)
		return open(ctx, t)
	}
	b := sdktest.New(d.t, connector, config(d.server, append([]string{"poll.interval.ms", "2", "snapshot.fetch.size", "2", "incremental.snapshot.chunk.size", "2"}, more...)...))
	b.Strict = true
	c.Source = b.Open()
	d.t.Cleanup(c.stop)
	return c
}

func (c *capture) stop() {
	if c.Task != nil {
		c.Close()
		c.Task = nil
	}
}

// restart starts a new task after the server has released the slot.
func (c *capture) restart() {
	c.T.Helper()
	c.stop()
	for {
		s, err := c.TryOpen()
		if err == nil {
			c.Source = s
			return
		}
		if !sdk.IsRetriable(err) {
			c.T.Fatal(err)
		}
	}
}

// store stores records with their offsets.
func (c *capture) store(records []sdk.Record) {
	for i := range records {
		if c.Store(&records[i]); records[i].Topic != "" {
			c.records = append(c.records, records[i])
		}
	}
}

// poll polls once without storing the result.
func (c *capture) poll() []sdk.Record {
	c.T.Helper()
	records, err := conntest.Poll(c.Source)
	if err != nil {
		c.T.Fatal(err)
	}
	return records
}

// drain reads until the connector has caught up, and returns the new records.
func (c *capture) drain() []sdk.Record {
	c.T.Helper()
	from := len(c.records)
	for began, ended := time.Now(), false; ; {
		records := c.poll()
		if c.store(records); ended && len(records) == 0 {
			break
		}
		var err error
		if ended, err = c.Task.(sdk.Ending).AtEnd(c.T.Context()); err != nil || time.Since(began) > 2*time.Minute {
			c.T.Fatalf("the connector did not catch up: %v\n%s", err, &c.warnings)
		}
	}
	if err := c.Task.Commit(c.T.Context(), maps.Clone(c.Offsets)); err != nil {
		c.T.Fatal(err)
	}
	return c.records[from:]
}

func jsonOf(t *testing.T, value any) string {
	t.Helper()
	b, err := sdk.JSON{}.Append(nil, sdk.Data{Value: value})
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// replica applies the events of a topic as a consumer would, and returns the sorted rows as JSON.
func (c *capture) replica(topic string) []string {
	rows := map[string]string{}
	for i, r := range c.records {
		event, ok := r.Value.Value.(*sdk.Struct)
		if r.Topic != topic || !ok {
			continue
		}
		key := jsonOf(c.T, r.Key.Value)
		if before := event.Get("before"); r.Key.Value == nil { // any equal row matches
			key = fmt.Sprint(i)
			for k, row := range rows {
				if row == jsonOf(c.T, before) {
					key = k
				}
			}
		}
		switch event.Get("op") {
		case "t":
			clear(rows)
		case "d":
			delete(rows, key)
		default:
			rows[key] = jsonOf(c.T, event.Get("after"))
		}
	}
	return slices.Sorted(maps.Values(rows))
}

// verify compares the replica of a topic with the result of a query. It also checks that each row
// matches its schema, and that a schema registry would accept each new schema.
func (c *capture) verify(d *database, topic, query string) {
	c.T.Helper()
	want := d.exec("SELECT to_json(r) FROM (" + query + ") r")
	if slices.Sort(want); !slices.Equal(c.replica(topic), want) {
		c.T.Errorf("topic %s has\n%.2000s\nwant\n%.2000s\nevents:\n%.3000s", topic, strings.Join(c.replica(topic), "\n"), strings.Join(want, "\n"), texts(c.T, c.records))
	}
	var last *sdk.Schema
	for _, r := range c.records {
		if r.Topic != topic || r.Value.Value == nil {
			continue
		}
		schema := r.Value.Schema.Fields[1].Schema
		after, _ := r.Value.Value.(*sdk.Struct).Get("after").(*sdk.Struct)
		for i, f := range schema.Fields {
			if f.Schema.Optional {
				continue
			}
			if after != nil && after.Values[i] == nil {
				c.T.Errorf("the required field %s is null", f.Name)
			}
			if last != nil && (last.Field(f.Name) < 0 && f.Schema.Default == nil || last.Field(f.Name) >= 0 && last.Fields[last.Field(f.Name)].Schema.Optional) {
				c.T.Errorf("the required field %s makes the schema incompatible", f.Name)
			}
		}
		last = schema
	}
}
