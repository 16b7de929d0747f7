package connect

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestViewOfDocuments follows the advice with which SQL rejects the events of MongoDB as a captured table.
func TestViewOfDocuments(t *testing.T) {
	peer.Heavy(t)
	ctx := t.Context()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	host := fmt.Sprint("127.0.0.1:", sdktest.MongoDB(t, "--replSet", "rs").Port)
	uri := "mongodb://" + host + "/?directConnection=true"
	client, err := mongo.Connect(options.Client().ApplyURI(uri))
	check(nil, err)
	t.Cleanup(func() { _ = client.Disconnect(ctx) }) // the server stops next
	replicaSet := bson.M{"_id": "rs", "members": bson.A{bson.M{"_id": 0, "host": host}}}
	check(nil, client.Database("admin").RunCommand(ctx, bson.M{"replSetInitiate": replicaSet}).Err())
	orders := client.Database("shop").Collection("orders")
	wait.For(t, phaseTimeout, func() error { // the member must first become the primary
		_, err := orders.InsertOne(ctx, bson.M{"shop": "a", "qty": 1})
		return err
	})

	s := &site{t: t, broker: &process{address: ports.Address(t)}}
	flags := []string{"--listen", s.broker.address, "--controller-listen", ports.Address(t)}
	node.Start(t, node.Options{Listens: true, Flags: flags})
	worker, service := s.worker("sources"), s.service("sql", "ksql.streams.state.dir="+t.TempDir())
	capture := func(prefix, properties string) {
		config := map[string]string{
			"connector.class": "mongodb-source", "mongodb.connection.string": uri, "topic.prefix": prefix,
		}
		for property := range strings.FieldsSeq(properties) {
			name, value, _ := strings.Cut(property, "=")
			config[name] = value
		}
		check(nil, worker.endpoint().Call(ctx, http.MethodPut, "/connectors/"+prefix+"/config", config, nil))
	}
	// expect repeats statements until their response or their error contains want.
	expect := func(path, statements, want string) {
		t.Helper()
		wait.For(t, phaseTimeout, func() error {
			var response any
			err := service.endpoint().Call(ctx, http.MethodPost, path, map[string]string{"ksql": statements}, &response)
			got := fmt.Sprint(response, err)
			return wait.Expect(strings.Contains(got, want), "%s returns %s, want %s", statements, got, want)
		})
	}
	capture("events", "")
	capture("documents", "transforms=doc transforms.doc.type=ExtractNewDocumentState key.converter=json "+
		"key.converter.schemas.enable=false value.converter=json value.converter.schemas.enable=false")
	expect("/ksql", "CREATE TABLE orders WITH (KAFKA_TOPIC='events.shop.orders', ENVELOPE='DEBEZIUM');",
		"(k STRUCT<id STRING> PRIMARY KEY, …) with FORMAT='JSON'")
	expect("/ksql", "CREATE TABLE orders (k STRUCT<id STRING> PRIMARY KEY, shop STRING, qty INT) "+
		"WITH (KAFKA_TOPIC='documents.shop.orders', FORMAT='JSON');"+
		"CREATE TABLE totals AS SELECT shop, SUM(qty) AS units FROM orders GROUP BY shop;", "CTAS_TOTALS_1")

	check(orders.InsertMany(ctx, []bson.M{{"_id": 1, "shop": "a", "qty": 2}, {"_id": "x", "shop": "a", "qty": 4}}))
	expect("/query", "SELECT * FROM totals;", "[a 7]")
	check(orders.UpdateByID(ctx, 1, bson.M{"$set": bson.M{"qty": 20}}))
	check(orders.DeleteOne(ctx, bson.M{"_id": "x"}))
	expect("/query", "SELECT * FROM totals;", "[a 21]")
	check(nil, orders.Drop(ctx))
	expect("/ksql", "EXPLAIN CTAS_TOTALS_1;", "the source table was truncated")
}
