package mongodb_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

var firstLife, lastLife = flag.Uint64("first", 1, "the first seed of TestLife"), flag.Uint64("last", 2, "the last seed of TestLife")

// life copies two generated collections from a replica set of its own to a shared server.
type life struct {
	trip                 *roundtrip.Trip
	server               *sdktest.Server
	options              []string
	source, copies       *database
	network, destination *sdktest.Proxy // the connectors' ways to the servers
	collections          map[string]*generator
	excluded             string // the collection that the filter omits
	resnapshots          bool
}

// TestLife copies generated collections while their server fails over, freezes, or is restored.
func TestLife(t *testing.T) {
	peer.Heavy(t)
	destination, key := sdktest.MongoDB(t), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("sharedsecret"), 0o600); err != nil {
		t.Fatal(err)
	}
	template := sdktest.MongoDB(t)
	users := connect(t, "mongodb://"+address(template), "admin")
	users.run(`{createUser: "root", pwd: "secret", roles: ["root"]}`)
	users.run(`{createUser: "cdc", pwd: "secret", roles: ["readAnyDatabase"]}`)
	users.run(`{fsync: 1}`)
	template.Stop()
	roundtrip.Life{Binary: node.Binary(t), First: *firstLife, Last: *lastLife, Open: func(ctx context.Context, trip *roundtrip.Trip) (*roundtrip.Subject, error) {
		l := &life{trip: trip, options: []string{"--replSet", "rs", "--keyFile", key}, collections: map[string]*generator{}, resnapshots: trip.Random.IntN(4) > 0}
		l.server = template.Copy(trip.T, l.options...)
		l.server.Start()
		l.copies = connect(trip.T, "mongodb://"+address(destination), trip.Name)
		l.network, l.destination = sdktest.NewProxy(trip.T, l.server.Port), sdktest.NewProxy(trip.T, destination.Port)
		connect(trip.T, l.rootURI(), "admin").run(`{replSetInitiate: {_id: "rs", members: [{_id: 0, host: %q}], settings: {heartbeatIntervalMillis: 500}}}`, address(l.server))
		l.source = new(database)
		l.reconnect()
		for _, name := range []string{"c1", "c2"} {
			l.collections[name] = &generator{Rand: trip.Random, database: l.source, collection: name}
			l.collections[name].fill(20)
		}
		subject := l.subject()
		created, err := kadm.NewClient(trip.Client).CreateTopics(ctx, 2, 1, nil, strings.Split(subject.Connectors["sink"]["topics"], ",")...)
		return subject, errors.Join(err, created.Error())
	}}.Run(t)
}

func (l *life) subject() *roundtrip.Subject {
	const timeouts = "/?directConnection=true&heartbeatFrequencyMS=1000&connectTimeoutMS=5000"
	trip, mode := l.trip, "initial"
	if l.resnapshots {
		mode = "when_needed"
	}
	slow := []*sdktest.Proxy{l.network, l.destination}[trip.Random.IntN(2)]
	sink := properties("connector.class=mongodb-sink", fmt.Sprint("connection.uri=mongodb://127.0.0.1:", l.destination.Port, timeouts), "database="+trip.Name,
		"change.data.capture.handler=debezium.mongodb.ChangeStreamHandler", "consumer.override.session.timeout.ms=6000")
	var topics []string
	for _, name := range l.objects() {
		topics = append(topics, trip.Name+".shop."+name)
		sink["topic.override."+topics[len(topics)-1]+".collection"] = name
	}
	sink["topics"] = strings.Join(topics, ",")
	return &roundtrip.Subject{
		Connectors: map[string]map[string]string{"sink": sink, "source": properties(
			"connector.class=mongodb-source", fmt.Sprint("mongodb.connection.string=mongodb://cdc:secret@127.0.0.1:", l.network.Port, timeouts), "topic.prefix="+trip.Name,
			`collection.include.list=shop\.c\d`, "snapshot.mode="+mode, "tombstones.on.delete=false", fmt.Sprint("max.batch.size=", 3+100*trip.Random.IntN(2)),
		)},
		Write: l.write, Objects: l.objects, Compare: l.compare,
		Events: map[roundtrip.Event]func(context.Context) error{
			roundtrip.Failover: l.failover, roundtrip.Freeze: trip.Freezing(slow), roundtrip.Restore: l.restore, roundtrip.Revoke: l.revoke,
			roundtrip.SchemaChange: l.swap, roundtrip.Slow: trip.Slowing(slow.Delay), roundtrip.Refilter: l.refilter, roundtrip.Rescale: trip.Rescaling("sink"),
		},
	}
}

func (l *life) rootURI() string {
	return "mongodb://root:secret@" + address(l.server) + "/?directConnection=true"
}

// reconnect connects to the current server, and waits until it accepts writes.
func (l *life) reconnect() {
	*l.source = *connect(l.trip.T, l.rootURI(), "shop")
	l.await(l.source, "ismaster")
	l.network.Switch(l.server.Port)
	l.network.Cut()
}

func (l *life) await(d *database, role string) {
	wait.For(l.trip.T, waitTimeout, func() error {
		hello, err := d.conn.Run(d.Context(), "admin", bson.D("isMaster", 1))
		return errors.Join(err, wait.Expect(hello.Get(role).True(), "the server has not reached the role %s", role))
	})
}

func (l *life) admin(format string, args ...any) bson.Doc {
	l.trip.Note(format, args...)
	return l.source.in("admin").run(format, args...)
}

func (l *life) objects() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.collections)), func(name string) bool { return name == l.excluded })
}

func (l *life) pick() string { return fmt.Sprint("c", 1+l.trip.Random.IntN(2)) }

// write ends with an insert that a majority has, so that no restart of the server removes the changes.
func (l *life) write(context.Context) error {
	g := l.collections[l.pick()]
	g.write(10)
	g.do(bson.D("insert", g.collection, "documents", bson.A(g.newDocument()), "writeConcern", bson.D("w", "majority")))
	return nil
}

func (l *life) advance(ctx context.Context) error {
	return errors.Join(l.trip.Write(ctx), l.trip.Settle(ctx))
}

func (l *life) compare(_ context.Context, name string) error {
	copies := l.copies.all(name)
	originals := l.source.all(name)
	for _, want := range originals {
		if !slices.ContainsFunc(copies, func(got bson.Doc) bool { return got.Value().Equal(want.Value()) }) {
			return fmt.Errorf("it lacks %s", relaxed(want))
		}
	}
	if len(copies) > len(originals) {
		return fmt.Errorf("%w: %d documents instead of %d", roundtrip.ErrSurplus, len(copies), len(originals))
	}
	return nil
}

func (l *life) allowSurplus(name string) {
	l.trip.Allow(roundtrip.Loss{Object: name, Surplus: true, Causes: []string{"deletes"}})
}

// failover adds a member, lets it win an election, and removes the former primary.
func (l *life) failover(ctx context.Context) error {
	next := sdktest.MongoDB(l.trip.T, l.options...)
	reconfigure := func(members string) {
		wait.For(l.trip.T, waitTimeout, func() error {
			version := l.admin(`{replSetGetConfig: 1}`).Get("config", "version").Int()
			_, err := l.source.conn.Run(ctx, "admin", l.source.parse(fmt.Sprintf(
				`{replSetReconfig: {_id: "rs", version: %d, protocolVersion: 1, members: [%s], settings: {heartbeatIntervalMillis: 500}}}`, version+1, members)))
			return err
		})
	}
	id := l.admin(`{replSetGetConfig: 1}`).Get("config", "members").Docs()[0].Get("_id").Int()
	added := fmt.Sprintf(`{_id: %d, host: %q}`, id+1, address(next))
	reconfigure(fmt.Sprintf(`{_id: %d, host: %q}, %s`, id, address(l.server), added))
	l.await(connect(l.trip.T, "mongodb://"+address(next)+"/?directConnection=true", "admin"), "secondary")
	if err := errors.Join(l.advance(ctx), l.trip.Write(ctx)); err != nil { // the oplog of the new member begins here
		return err
	}
	wait.For(l.trip.T, waitTimeout, func() error {
		_, err := l.source.conn.Run(ctx, "admin", bson.D("replSetStepDown", 600))
		return err
	})
	former := l.server
	l.server = next
	l.reconnect()
	reconfigure(added)
	former.Stop()
	return nil
}

func (l *life) restore(ctx context.Context) error {
	restore := l.server.Backup(l.trip.T)
	l.reconnect()
	if err := l.advance(ctx); err != nil {
		return err
	}
	if l.resnapshots {
		l.allowSurplus("")
	} else {
		l.trip.Allow(roundtrip.Loss{Causes: []string{"reset the connector's offsets"}})
	}
	replace := func(ctx context.Context) error {
		l.trip.Note("-- restore the server")
		restore()
		l.reconnect()
		return l.trip.Write(ctx)
	}
	if l.trip.Random.IntN(2) == 0 {
		return l.trip.Down(ctx, replace)
	}
	return replace(ctx)
}

func (l *life) revoke(ctx context.Context) error {
	l.admin(`{revokeRolesFromUser: "cdc", roles: ["readAnyDatabase"]}`)
	defer l.admin(`{grantRolesToUser: "cdc", roles: ["readAnyDatabase"]}`)
	return errors.Join(l.trip.Write(ctx), l.trip.Settle(ctx, roundtrip.Loss{Causes: []string{"grant the user"}}))
}

// swap replaces a collection with one that has other documents.
func (l *life) swap(context.Context) error {
	name := l.pick()
	g := l.collections[name]
	g.collection = "fresh"
	g.fill(10)
	g.collection = name
	l.allowSurplus(name)
	l.admin(`{renameCollection: "shop.fresh", to: "shop.%s", dropTarget: true}`, name)
	return nil
}

// refilter excludes a collection for a while.
func (l *life) refilter(ctx context.Context) error {
	const key = "collection.include.list"
	l.excluded = l.pick()
	if err := errors.Join(l.trip.Configure(ctx, "source", properties(key+`=shop\.c[^`+l.excluded[1:]+"]")), l.advance(ctx)); err != nil {
		return err
	}
	l.allowSurplus(l.excluded)
	l.excluded = ""
	return l.trip.Configure(ctx, "source", properties(key+`=shop\.c\d`))
}
