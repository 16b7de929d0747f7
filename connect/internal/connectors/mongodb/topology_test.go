package mongodb_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	mongosource "github.com/moldau/moldau/connect/internal/connectors/mongodb/source"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/secure"
)

func TestFailover(t *testing.T) {
	peer.Heavy(t)
	uri := replicaSet(t, sdktest.MongoDB(t, "--replSet", "rs"), sdktest.MongoDB(t, "--replSet", "rs"))
	d := connect(t, uri, "shop")
	sink := d.sink("collection=c", "connection.uri="+uri+"&w=2")
	if err := sink.TryPut(keyed(`|{_id: 1}`)); err != nil {
		t.Fatal(err)
	}
	fromSecondary := "mongodb.connection.string=" + uri + "&readPreference=secondary"
	wait.For(t, waitTimeout, func() error { // a secondary acknowledges a write before it applies it
		if got := summary(catchUp(d.debezium(fromSecondary))); got != "r1" {
			return fmt.Errorf("the secondary delivers %q", got)
		}
		return nil
	})
	primary, secondary := d.debezium().Open(), d.debezium(fromSecondary).Open()
	defer primary.Close()
	defer secondary.Close()
	d.expect(append(primary.Read(1), secondary.Read(1)...), "r1 r1")
	d.in("admin").run(`{replSetStepDown: 120, secondaryCatchUpPeriodSecs: 60}`)
	wait.For(t, waitTimeout, func() error {
		err := sink.TryPut(keyed(`|{_id: 2}`))
		if err != nil && !sdk.IsRetriable(err) {
			t.Fatal(err)
		}
		return err
	})
	for _, s := range []*sdktest.Source{primary, secondary} {
		records, err := drain(s)
		if d.expect(records, "c2"); err != nil {
			t.Error(err)
		}
	}
	d.expect(catchUp(primary.Bench), "") // the token is valid on the new primary
}

func TestShardedCluster(t *testing.T) {
	peer.Heavy(t)
	shard := sdktest.MongoDB(t, "--replSet", "rs", "--configsvr", "--setParameter", "periodicNoopIntervalSecs=1")
	connect(t, replicaSet(t, shard), "admin")
	d := connect(t, "mongodb://"+address(sdktest.MongoRouter(t, "rs/"+address(shard)))+"/?w=majority", "shop")
	d.in("admin").run(`{transitionFromDedicatedConfigServer: 1}`)
	d.in("admin").run(`{shardCollection: "shop.c", key: {region: 1}}`)
	d.insert("c", `{_id: 2, region: "a"}, {_id: 1, region: "b"}`)
	b := d.debezium()
	d.expect(catchUp(b), "r1 r2")
	if err := d.sink("collection=c").TryPut(keyed(`|{_id: 3, region: "c"}`)); err != nil {
		t.Fatal(err)
	}
	d.expect(catchUp(b), "c3")

	d.in("admin").run(`{shardCollection: "shop.keys", key: {"at.region": 1, n: 1}}`)
	d.insert("keys", `{_id: 1, n: 5, at: {region: "a"}}, {_id: 2, n: 6}`)
	native := d.native("collection=keys", "startup.mode=copy_existing")
	copied := catchUp(native)
	d.run(`{update: "keys", updates: [{q: {}, u: {$set: {x: 1}}, multi: true}]}`)
	changed := catchUp(native)
	if len(copied) != 2 || len(changed) != 2 {
		t.Fatalf("got %d documents and %d changes", len(copied), len(changed))
	}
	for _, r := range copied {
		if r.Key.Value != changed[0].Key.Value && r.Key.Value != changed[1].Key.Value {
			t.Errorf("the copy has the key %v, but the changes have %v and %v", r.Key.Value, changed[0].Key.Value, changed[1].Key.Value)
		}
	}

	other := sdktest.MongoDB(t, "--replSet", "other", "--shardsvr")
	connect(t, "mongodb://"+address(other)+"/?directConnection=true", "admin").run(`{replSetInitiate: {_id: "other", members: [{_id: 0, host: %q}]}}`, address(other))
	d.in("admin").run(`{addShard: "other/%s"}`, address(other))
	d.in("admin").run(`{shardCollection: "shop.moves", key: {region: "hashed"}}`)
	var lines []string
	for _, region := range "abcdef" {
		lines = append(lines, fmt.Sprintf(`|{_id: 1, region: "%c"}`, region), fmt.Sprintf(`|{_id: "%c", region: "a"}`, region))
	}
	if err := d.sink("collection=moves").TryPut(keyed(lines...)); err != nil {
		t.Fatal(err)
	}
	if all := d.all("moves"); len(all) != 7 || all[0].Get("region").Text() != "f" {
		t.Errorf("got %d documents, the first of which is %s", len(all), relaxed(all[0]))
	}
}

func TestSecurity(t *testing.T) {
	peer.Heavy(t)
	dir := t.TempDir()
	save := func(name string, data []byte, err error) string {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	authority, err := secure.NewAuthority(rand.Reader, "ca", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	ca := save("ca", authority.Certificate(), nil)
	issue := func(name string) string {
		pair, err := authority.Issue(rand.Reader, name, []string{"127.0.0.1"}, time.Now(), time.Hour)
		return save(name, pair, err)
	}
	server := sdktest.MongoDB(t, "--replSet", "rs", "--keyFile", save("key", []byte("sharedsecret"), nil), "--tlsMode", "allowTLS", "--tlsCertificateKeyFile", issue("server"),
		"--tlsCAFile", ca, "--tlsAllowConnectionsWithoutCertificates")
	connect(t, replicaSet(t, server), "admin").run(`{createUser: "root", pwd: "p@ss\u00a0ž", roles: ["root"]}`)
	uri := func(user string) string { return "mongodb://" + user + address(server) + "/?tlsCAFile=" + ca }
	d := connect(t, uri("root:p%40ss%C2%A0ž@"), "shop")
	d.in("admin").run(`{createUser: "a,b=c", pwd: "old", mechanisms: ["SCRAM-SHA-1"], roles: [{role: "read", db: "shop"}]}`)
	d.in("$external").run(`{createUser: "CN=writer", roles: [{role: "readWrite", db: "shop"}]}`)

	if err := d.sink("collection=c", "connection.uri="+uri("")+"&authMechanism=MONGODB-X509", "connection.ssl.keystore="+issue("writer")).TryPut(keyed(`|{_id: 1}`)); err != nil {
		t.Fatal(err)
	}
	reader := []string{"topic.prefix=db", "mongodb.connection.string=" + uri(""), "mongodb.user=a,b=c", "mongodb.password=old"}
	d.expect(catchUp(d.debezium(append(reader, "capture.scope=database", "capture.target=shop")...)), "r1")
	d.expectError(d.sink("connection.uri="+uri("a,b=c:old@")).TryPut(keyed(`|{}`)), "role readWrite on the database shop")
	revoked := d.debezium(append(reader, "capture.scope=database", "capture.target=shop")...).Open()
	defer revoked.Close()
	revoked.Read(1)
	d.in("admin").run(`{revokeRolesFromUser: "a,b=c", roles: [{role: "read", db: "shop"}]}`)
	_, err = drain(revoked)
	d.expectError(err, "role read on the database shop")

	d.in("shop").run(`{createRole: "narrow", roles: [], privileges: [{resource: {db: "shop", collection: "c"}, actions: ["find", "changeStream"]}]}`)
	d.in("admin").run(`{grantRolesToUser: "a,b=c", roles: [{role: "narrow", db: "shop"}]}`)
	d.expect(catchUp(d.debezium(append(reader, "capture.scope=collection", "capture.target=shop.c")...)), "r1")
	for property, want := range map[string]string{
		"capture.scope=deployment": "role readAnyDatabase", "mongodb.password=hunter2": "check the credentials", "mongodb.authsource=shop": "database shop (authSource)",
		"mongodb.connection.string=mongodb://" + address(server) + "/?tls=true": "unknown authority",
		"mongodb.connection.string=" + uri("") + "&replicaSet=other":            "not a member of the replica set other",
	} {
		got := problems(t, mongosource.Debezium(), append(reader, property)...)
		if d.expectError(fmt.Errorf("%s", got), want); strings.Contains(got, "hunter2") {
			t.Errorf("the message contains the password: %s", got)
		}
	}
}
