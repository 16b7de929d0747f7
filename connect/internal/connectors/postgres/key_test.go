package postgres_test

import (
	"testing"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestKeysAndNames checks that keys retain columns that are excluded from values, since rows would
// otherwise share keys. It also checks message.key.columns, and that a table name that is invalid
// in a topic is mapped as in Debezium.
func TestKeysAndNames(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE "Order Item$ž" (tenant int, id int, at timestamptz, secret text, PRIMARY KEY (tenant, id)); CREATE TABLE b (id int PRIMARY KEY, code text)`)
	exec(`INSERT INTO "Order Item$ž" VALUES (1, 7, '2024-02-29 12:00:00.5+01', 's'); INSERT INTO b VALUES (1, 'x')`)
	s := sdktest.New(t, postgres.Source(), config(server, "column.include.list", `.*\.id,.*\.at`, "message.key.columns", "public.b:code,id")).Open()
	defer s.Close()
	got := texts(t, s.Read(2))
	exec(`INSERT INTO "Order Item$ž" VALUES (2, 7, '2024-02-29 12:00:00+00', 's')`)
	got += "\n" + texts(t, s.Read(1))
	want := `shop.public.Order_Item__ {"tenant":1,"id":7} r null {"id":7,"at":"2024-02-29T11:00:00.500000Z"} first
shop.public.b {"code":"x","id":1} r null {"id":1} last
shop.public.Order_Item__ {"tenant":2,"id":7} c null {"id":7,"at":"2024-02-29T12:00:00.000000Z"} false`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
