package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/sqlclient"
	"github.com/moldau/moldau/internal/protocol/topictable"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/sql/shell"
)

const (
	ordersTopic    = "orders"
	shipmentsTopic = "shipments"
	packersGroup   = "packers"
	// requestTimeout limits each request to the node and its services.
	requestTimeout = time.Minute
)

const orderSchema = `{"type": "record", "name": "Order", "namespace": "shop", "fields": [
  {"name": "id", "type": "long"},
  {"name": "product", "type": "string"},
  {"name": "quantity", "type": "int"},
  {"name": "cents", "type": "long", "doc": "The total price."},
  {"name": "delivery", "type": "string", "doc": "pickup, standard or express"}
]}`

const queries = `SET 'auto.offset.reset' = 'earliest';
CREATE STREAM orders (store STRING KEY) WITH (KAFKA_TOPIC = 'orders', VALUE_FORMAT = 'AVRO');
CREATE TABLE revenue WITH (KAFKA_TOPIC = 'revenue') AS
  SELECT store, COUNT(*) AS sales, CAST(SUM(cents) AS BIGINT) AS cents FROM orders GROUP BY store;
CREATE STREAM shipments WITH (KAFKA_TOPIC = 'shipments') AS
  SELECT store, id, product, quantity, delivery FROM orders WHERE delivery <> 'pickup';
CREATE TABLE countries (code STRING PRIMARY KEY, country STRING, vat_percent INT)
  WITH (KAFKA_TOPIC = 'countries', VALUE_FORMAT = 'AVRO', PARTITIONS = 1);
CREATE TABLE stores (store STRING PRIMARY KEY, code STRING)
  WITH (KAFKA_TOPIC = 'stores', VALUE_FORMAT = 'AVRO', PARTITIONS = 3);
INSERT INTO countries VALUES ('AT', 'Austria', 20);
INSERT INTO countries VALUES ('CZ', 'Czechia', 21);
INSERT INTO countries VALUES ('DE', 'Germany', 19);
INSERT INTO countries VALUES ('HU', 'Hungary', 27);
INSERT INTO countries VALUES ('PL', 'Poland', 23);
INSERT INTO stores VALUES ('prague', 'CZ');
INSERT INTO stores VALUES ('vienna', 'AT');
INSERT INTO stores VALUES ('berlin', 'DE');
INSERT INTO stores VALUES ('warsaw', 'PL');
INSERT INTO stores VALUES ('budapest', 'HU');
INSERT INTO stores VALUES ('brno', 'CZ');
INSERT INTO stores VALUES ('dresden', 'DE');
INSERT INTO stores VALUES ('linz', 'AT');
CREATE MATERIALIZED VIEW taxes WITH (KAFKA_TOPIC = 'taxes') AS
  SELECT r.store AS store, country, cents * vat_percent / (100 + vat_percent) AS vat_cents
  FROM revenue r JOIN stores s ON r.store = s.store JOIN countries c ON s.code = c.code;`

// shop is the demo's application.
type shop struct {
	at        addresses
	log       io.Writer
	http      *http.Client
	producer  *kgo.Client
	warehouse *kgo.Client // of the mirror's source
	clusterID string
	schemaID  serde.ID
	codec     *serde.Codec
}

// newShop returns a shop. The caller must close it.
func newShop(at addresses, warehouse string, log io.Writer) (s *shop, err error) {
	s = &shop{at: at, log: log, http: httpclient.New(httpclient.Options{Direct: true, NoKeepAlive: true, Timeout: requestTimeout})}
	s.producer, err = kgo.NewClient(kgo.SeedBrokers(at.Brokers), kgo.ClientID("checkout"), kgo.RecordDeliveryTimeout(requestTimeout))
	if err != nil {
		return nil, err
	}
	s.warehouse, err = kgo.NewClient(kgo.SeedBrokers(warehouse), kgo.ClientID("scanner"), kgo.RecordDeliveryTimeout(requestTimeout))
	if err != nil {
		s.producer.Close()
		return nil, err
	}
	return s, nil
}

func (s *shop) close() {
	s.producer.Close()
	s.warehouse.Close()
}

// step creates one of the shop's resources.
type step struct {
	name string
	run  func(context.Context) error
}

// create creates the shop's resources. The pipeline takes the longest, so the rest is created concurrently.
func (s *shop) create(ctx context.Context) error {
	rest := make(chan error, 1)
	go func() {
		rest <- runSteps(ctx, []step{{"tenant", s.createTenant}, {"users", s.createUsers}, {"reviews", s.createReviews}})
	}()
	err := runSteps(ctx, []step{{"topic", s.createTopic}, {"schema", s.createSchema}, {"queue", s.createQueue}, {"queries", s.createQueries}, {"sink", s.createSink}})
	return errors.Join(err, <-rest)
}

func runSteps(ctx context.Context, steps []step) error {
	for _, step := range steps {
		if err := step.run(ctx); err != nil {
			return fmt.Errorf("create the demo's %s: %w", step.name, err)
		}
	}
	return nil
}

func (s *shop) createTopic(ctx context.Context) error {
	spec := admin.TopicSpec{Partitions: 3, ReplicationFactor: 1}
	spec.Configs = map[string]string{topictable.EnableProperty: "true", topictable.CommitProperty: "15000"}
	_, err := admin.NewClient(s.producer, requestTimeout).CreateTopics(ctx, spec, ordersTopic)
	return err
}

func (s *shop) createSchema(ctx context.Context) error {
	registry, err := serde.NewRegistry(serde.Config{URL: s.at.Registry, HTTP: s.http})
	if err != nil {
		return err
	}
	s.schemaID, err = registry.Register(ctx, ordersTopic+"-value", schema.Avro, orderSchema)
	if err != nil {
		return err
	}
	s.codec, err = registry.Codec(ctx, s.schemaID)
	return err
}

func (s *shop) createQueue(ctx context.Context) error {
	group := admin.ConfigResource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: packersGroup}
	changes := []kadm.AlterConfig{
		{Name: "share.auto.offset.reset", Value: new("earliest")},
		{Name: "moldau.share.order", Value: new("key")}, // the key of a shipment is its store
	}
	return admin.NewClient(s.producer, requestTimeout).EditConfigs(ctx, group, changes, false)
}

func (s *shop) createQueries(ctx context.Context) error {
	session := &shell.Shell{URL: s.at.SQL, Client: s.http, Out: io.Discard, Unreachable: admin.Cause}
	return session.Run(ctx, "", strings.NewReader(queries))
}

// postgresAddress returns the address at which the SQL service accepts PostgreSQL clients.
func (s *shop) postgresAddress(ctx context.Context) (string, error) {
	var catalog struct{ Postgres string }
	service := jsonapi.Endpoint{Name: "the SQL service", URL: s.at.SQL, HTTP: s.http}
	err := service.Call(ctx, http.MethodGet, sqlclient.CatalogPath, nil, &catalog)
	return catalog.Postgres, err
}

// createSink creates a sink that keeps one row for each store in each table, so that its file does not grow.
func (s *shop) createSink(ctx context.Context) error {
	worker := connectclient.New(jsonapi.Endpoint{Name: "the worker", URL: s.at.Connect, HTTP: s.http}, sysclock.New(), requestTimeout)
	_, err := worker.Configure(ctx, "revenue-to-sqlite", map[string]string{
		"connector.class":                     "sql-sink",
		"topics":                              "revenue,taxes",
		"connection.url":                      "jdbc:sqlite:" + filepath.Join(s.at.Directory, "shop.db"),
		"auto.create":                         "true",
		"insert.mode":                         "upsert",
		"delete.enabled":                      "true",
		"pk.mode":                             "record_key",
		"pk.fields":                           "STORE",
		"key.converter":                       "string",
		"value.converter":                     "avro",
		"value.converter.schema.registry.url": s.at.Registry,
	})
	return err
}
