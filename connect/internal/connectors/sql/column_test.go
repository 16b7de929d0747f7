package sql

import (
	"database/sql"
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestValues checks that values that databases accept can be converted to records.
func TestValues(t *testing.T) {
	for _, c := range []struct {
		schema *sdk.Schema
		given  any
		want   string
	}{
		{sdk.DecimalSchema(0), uint64(math.MaxUint64), "18446744073709551615"}, // BIGINT UNSIGNED
		{sdk.Optional(sdk.Int64), uint64(7), "7"},
		{sdk.TimestampSchema(), "infinity", fmt.Sprint(time.UnixMicro(math.MaxInt64).UTC())},
		{sdk.DateSchema(), "-infinity", fmt.Sprint(time.UnixMicro(math.MinInt64).UTC())},
	} {
		one := column{name: "c", schema: c.schema}
		if got, err := one.value(c.given); err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%v becomes %v, %v, want %s", c.given, got, err, c.want)
		}
	}
}

// TestRejectedRow checks that a row with a value that cannot be converted is rejected individually.
func TestRejectedRow(t *testing.T) {
	name := filepath.Join(t.TempDir(), "db")
	db, err := sql.Open("sqlite", name)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec(`CREATE TABLE a (id INTEGER PRIMARY KEY, lasts TIME); INSERT INTO a VALUES (1, '10:00:00'), (2, '100:00:00'), (3, '11:00:00')`); err != nil {
		t.Fatal(err)
	}
	b := sdktest.New(t, Source(), map[string]string{"connection.url": "jdbc:sqlite:" + name, "mode": "incrementing", "incrementing.column.name": "id", "topic.prefix": "t-"})
	s := b.Open()
	defer s.Close()
	if got := s.Read(2); got[1].Value.Value.(*sdk.Struct).Get("id") != int64(3) || len(b.Rejected) != 1 {
		t.Errorf("%d rows are rejected, and %v comes", len(b.Rejected), got[1].Value.Value)
	}
}

// TestPartition checks that offsets name a table as the Java connectors do, and that offsets of an
// earlier version still work.
func TestPartition(t *testing.T) {
	stored := map[string]any(nil)
	s := &source{Task: &sdk.Task{Offset: func(p map[string]any) map[string]any {
		if p["table"] == "orders" {
			return stored
		}
		return nil
	}}}
	if got := s.partitionOf("orders", "shop.orders")["table"]; got != "shop.orders" {
		t.Errorf("a new connector has offsets of %v", got)
	}
	stored = map[string]any{"incrementing": int64(7)}
	if got := s.partitionOf("orders", "shop.orders")["table"]; got != "orders" {
		t.Errorf("an earlier one has offsets of %v", got)
	}
}

// TestFlatNames checks that the Debezium sink's class writes the topic shop.public.orders to the
// table shop_public_orders.
func TestFlatNames(t *testing.T) {
	values := map[string]string{"connection.url": "jdbc:sqlite:none"}
	Sink().Adapt("io.debezium.connector.jdbc.JdbcSinkConnector", values)
	config, _ := sdk.NewConfig(Sink().Config, values)
	s := &sink{Task: &sdk.Task{Config: config}, dialect: sqlite(), options: optionsOf(config)}
	for topic, want := range map[string]string{"shop.public.orders": "shop_public_orders", "public.orders": "public.orders", "orders": "orders"} {
		var r row
		if _, err := s.fill(&r, &sdk.Record{Topic: topic,
			Value: sdk.Data{Value: map[string]any{"id": int64(1)}}}); err != nil || r.table != want {
			t.Errorf("%s is written to %v, %v", topic, r.layout, err)
		}
	}
}
