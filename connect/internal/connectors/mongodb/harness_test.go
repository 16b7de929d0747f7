package mongodb_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	mongosink "github.com/moldau/moldau/connect/internal/connectors/mongodb/sink"
	mongosource "github.com/moldau/moldau/connect/internal/connectors/mongodb/source"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestServer runs the tests that can share one replica set. Each test has its own database.
func TestServer(t *testing.T) {
	peer.Heavy(t)
	uri := replicaSet(t, sdktest.MongoDB(t, "--replSet", "rs"))
	for _, test := range []struct {
		name string
		run  func(*database)
	}{
		{"shop", matchesJava}, {"kills", roundTrips}, {"lost", lostHistory}, {"faults", sourceFaults}, {"dropped", droppedCollection}, {"large", largeEvents},
		{"signals", incrementalSnapshot}, {"modes", startModes}, {"models", writeModels}, {"hostile", hostileDestination},
		{"reset", resetOffsets}, {"filtered", filteredCopy}, {"mixed", mixedChanges},
		{"filters", changedFilters}, {"renames", renames}, {"transactions", transactions}, {"retries", retryableWrites}, {"manual", manual}, {"speed", speed},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(connect(t, uri, test.name)) })
	}
}

func address(s *sdktest.Server) string { return fmt.Sprintf("127.0.0.1:%d", s.Port) }

// replicaSet initiates the replica set rs, and returns its connection string when it has a primary.
func replicaSet(t *testing.T, servers ...*sdktest.Server) string {
	var members []bson.Doc
	for i, s := range servers {
		members = append(members, bson.D("_id", i, "host", address(s)))
	}
	uri := "mongodb://" + address(servers[0]) + "/?"
	connect(t, uri+"directConnection=true", "admin").do(bson.D("replSetInitiate", bson.D("_id", "rs", "members", bson.A(members...), "settings", bson.D("heartbeatIntervalMillis", 500))))
	return uri + "replicaSet=rs"
}

// waitTimeout limits each wait. It is not a performance assertion.
const waitTimeout = 2 * time.Minute

// database is a connection to one database.
type database struct {
	*testing.T
	conn      *client.Conn
	uri, name string
}

func connect(t *testing.T, uri, name string) *database {
	t.Helper()
	d := &database{T: t, uri: uri, name: name}
	wait.For(t, waitTimeout, func() error {
		o, err := client.ParseURI(uri)
		if err == nil {
			d.conn, err = client.Dial(t.Context(), o, true)
		}
		return err
	})
	t.Cleanup(d.conn.Close)
	return d
}

func (d *database) in(name string) *database { return &database{d.T, d.conn, d.uri, name} }

func (d *database) do(command bson.Doc) bson.Doc {
	d.Helper()
	response, err := d.conn.Run(d.Context(), d.name, command)
	if err != nil || response.Get("writeErrors").Type != bson.Missing {
		d.Fatalf("%.300s: %v %s", relaxed(command), err, relaxed(response))
	}
	return response
}

func (d *database) parse(text string) bson.Doc {
	d.Helper()
	doc, err := bson.ParseDoc(text)
	if err != nil {
		d.Fatal(err)
	}
	return doc
}

// run runs a command that is written as JSON.
func (d *database) run(format string, args ...any) bson.Doc {
	d.Helper()
	return d.do(d.parse(fmt.Sprintf(format, args...)))
}

func (d *database) insert(collection, documents string) {
	d.Helper()
	d.run(`{insert: %q, documents: [%s]}`, collection, documents)
}

func (d *database) all(collection string) []bson.Doc {
	d.Helper()
	return d.run(`{find: %q, sort: {_id: 1}, batchSize: 100000}`, collection).Get("cursor", "firstBatch").Docs()
}

// transaction runs commands in a transaction, and returns the function that commits or aborts it.
func (d *database) transaction(commit bool, commands ...bson.Doc) (end func()) {
	check := func(err error) {
		if err != nil {
			d.Fatal(err)
		}
	}
	c, err := mongo.Connect(options.Client().ApplyURI(d.uri))
	check(err)
	session, err := c.StartSession()
	check(err)
	check(session.StartTransaction())
	for _, command := range commands {
		check(c.Database(d.name).RunCommand(mongo.NewSessionContext(d.Context(), session), []byte(command)).Err())
	}
	return func() {
		if commit {
			check(session.CommitTransaction(d.Context()))
		}
		session.EndSession(d.Context())
		check(c.Disconnect(d.Context()))
	}
}

// fail injects a fault into the connectors' commands. mode is "off", "alwaysOn" or {times: N}.
func (d *database) fail(mode, data string) {
	d.in("admin").run(`{configureFailPoint: "failCommand", mode: %s, data: {appName: "connector", %s}}`, mode, data)
}

func relaxed(d bson.Doc) string { return bson.JSON{Mode: bson.Relaxed}.Text(d.Value()) }

func properties(lines ...string) map[string]string {
	config := map[string]string{}
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		config[name] = value
	}
	return config
}

func (d *database) bench(c *sdk.Connector, standard, more []string) *sdktest.Bench {
	d.Helper()
	return sdktest.New(d.T, c, properties(slices.Concat(standard, more)...))
}

func (d *database) debezium(more ...string) *sdktest.Bench {
	d.Helper()
	return d.bench(mongosource.Debezium(), []string{"mongodb.connection.string=" + d.uri + "&appName=connector", "topic.prefix=db", "database.include.list=" + d.name, "poll.interval.ms=20"}, more)
}

func (d *database) native(more ...string) *sdktest.Bench {
	d.Helper()
	return d.bench(mongosource.Native(), []string{"connection.uri=" + d.uri + "&appName=connector", "database=" + d.name, "poll.await.time.ms=20"}, more)
}

func (d *database) sink(more ...string) *sdktest.Bench {
	d.Helper()
	return d.bench(mongosink.Connector(), []string{"connection.uri=" + d.uri + "&appName=connector", "database=" + d.name}, more)
}

// drain reads until the source is caught up. It continues after retriable errors, as the worker does.
func drain(s *sdktest.Source) (all []sdk.Record, err error) {
	for began := time.Now(); time.Since(began) < 2*time.Minute; {
		records, err := conntest.Poll(s)
		if sdk.IsRetriable(err) {
			time.Sleep(50 * time.Millisecond) // the worker's backoff
			continue
		} else if err != nil {
			return all, err
		}
		for _, r := range records {
			if s.Store(&r); r.Topic != "" {
				all = append(all, r)
			}
		}
		if len(records) == 0 {
			if ended, err := s.Task.(sdk.Ending).AtEnd(s.T.Context()); ended || err != nil {
				return all, err
			}
		}
	}
	return all, fmt.Errorf("the source did not catch up after %d records", len(all))
}

// catchUp starts a task, drains it and stops it.
func catchUp(b *sdktest.Bench) []sdk.Record {
	b.T.Helper()
	s := b.Open()
	defer s.Close()
	all, err := drain(s)
	if err != nil {
		b.T.Fatal(err)
	}
	return all
}

// summary lists the operation and the key of each record.
func summary(records []sdk.Record) string {
	var parts []string
	for _, r := range records {
		switch v := r.Value.Value.(type) {
		case *sdk.Struct:
			if r.Truncate != nil {
				parts = append(parts, "truncate")
				continue
			}
			parts = append(parts, fmt.Sprint(v.Get("op"), r.Key.Value.(*sdk.Struct).Get("id")))
		case string:
			event, _ := bson.ParseDoc(v)
			parts = append(parts, event.Get("operationType").Text()+strings.TrimSuffix(bson.JSON{}.Text(event.Get("documentKey", "_id")), "null"))
		default:
			parts = append(parts, "tombstone")
		}
	}
	return strings.Join(parts, " ")
}

func (d *database) expect(records []sdk.Record, want string) {
	d.Helper()
	if got := summary(records); got != want {
		d.Errorf("got the events %q, want %q", got, want)
	}
}

func (d *database) expectError(err error, want string) {
	d.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		d.Errorf("got the error %v, want one with %q", err, want)
	}
}

// problems returns the result of validating a configuration.
func problems(t *testing.T, c *sdk.Connector, lines ...string) string {
	config, wrong := sdk.NewConfig(c.Config, properties(lines...))
	if wrong == nil {
		wrong = c.Check(t.Context(), config)
	}
	return fmt.Sprint(wrong)
}
