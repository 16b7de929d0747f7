package sql_test

import (
	"encoding/binary"
	"net/http/httptest"
	"testing"

	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

func TestSourceDeclaredAfterRenameInProtobuf(t *testing.T) {
	const (
		flat   = "message Item { int32 id = 1; int32 amount = 2; }"
		nested = "message Item { Box box = 1; message Box { int32 id = 1; int32 amount = 2; } }"
		alias  = `renamed from QTY, run: (.*?;)`
	)
	cases := []struct {
		name, old, latest, columns, prefix, remedy, want string
	}{
		{"renamed", "message Item { int32 id = 1; int32 qty = 2; }", flat, "id, amount", "", alias, "[1,10] [2,20]"},
		{
			"replaced", "message Item { int32 id = 1; int32 qty = 2; }", flat, "id, amount", "",
			`another column, read it as NULL with: (.*?;)`, "[1,null] [2,20]",
		},
		{
			"nested", "message Item { Box box = 1; message Box { int32 id = 1; int32 qty = 2; } }", nested,
			"box->id AS id, box->amount AS amount", "\x0a\x04", alias, "[1,10] [2,20]",
		},
		{"added", "message Item { int32 id = 1; int32 qty = 3; }", flat, "id, amount", "", "", "[1,null] [2,20]"},
		{"unrelated", "message Note { int32 id = 1; int32 qty = 2; }", flat, "id, amount", "", "", "[1,null] [2,20]"},
	}
	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			registry := format.NewMemoryRegistry()
			server := httptest.NewServer(sqltest.Registry(registry))
			t.Cleanup(server.Close)
			s := c.start("ksql.schema.registry.url=" + server.URL)
			c.createTopic("items")
			write := func(message, fields string) {
				schema := format.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; ` + message}
				id, err := registry.Register("items-value", schema)
				must(t, err)
				header := binary.BigEndian.AppendUint32([]byte{0}, uint32(id))
				c.write("items", "a", string(header)+"\x00"+test.prefix+fields)
			}
			write(test.old, "\x08\x01\x10\x0a")
			write(test.latest, "\x08\x02\x10\x14")
			s.run("CREATE STREAM items (shop STRING KEY) WITH (KAFKA_TOPIC='items', VALUE_FORMAT='PROTOBUF');" +
				"CREATE STREAM copied WITH (VALUE_FORMAT='JSON') AS SELECT shop, " + test.columns + " FROM items;")
			if test.remedy != "" {
				s.run(s.printed("CSAS_COPIED_1", test.remedy))
			}
			s.awaitRows("SELECT id, amount FROM copied;", test.want)
		})
	}
}
