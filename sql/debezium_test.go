package sql_test

import (
	"fmt"
	"strings"
	"testing"
)

// The events of this file have the members that Debezium's connectors write with Kafka's JsonConverter.

const (
	debeziumKey = `{"schema":{"type":"struct","fields":[{"type":"int32","optional":false,"default":0,"field":"id"}],` +
		`"optional":false,"name":"shop.public.orders.Key"},"payload":{"id":%d}}`
	debeziumSource = `{"type":"struct","fields":[{"type":"string","optional":false,"field":"version"},` +
		`{"type":"int64","optional":false,"field":"ts_ms"},{"type":"string","optional":true,` +
		`"name":"io.debezium.data.Enum","version":1,"parameters":{"allowed":"true,last,false,incremental"},` +
		`"default":"false","field":"snapshot"},%s],"optional":false,"name":"Source","field":"source"}`
	debeziumEnvelope = `{"schema":{"type":"struct","fields":[{%[1]s,"field":"before"},{%[1]s,"field":"after"},%[2]s,` +
		`{"type":"struct","fields":[{"type":"string","optional":false,"field":"id"},` +
		`{"type":"int64","optional":false,"field":"total_order"}],"optional":true,"name":"event.block","version":1,` +
		`"field":"transaction"},{"type":"string","optional":false,"field":"op"},` +
		`{"type":"int64","optional":true,"field":"ts_ms"},{"type":"int64","optional":true,"field":"ts_us"}],` +
		`"optional":false,"name":"shop.public.orders.Envelope","version":2},"payload":%[3]s}`
	debeziumPayload = `{"before":%s,"after":%s,"source":{"version":"3.1.0.Final","ts_ms":1772362800000,` +
		`"snapshot":"false",%s},"transaction":null,"op":%q,"ts_ms":1772362800001,"ts_us":1772362800001234}`
	documentSchema = `"type":"string","optional":true,"name":"io.debezium.data.Json","version":1`
)

// connector has the members of the source block that hold the position in a database's log.
type connector struct{ name, fields, position string }

func postgresConnector() connector {
	fields := `{"type":"string","optional":true,"field":"sequence"},{"type":"int64","optional":true,"field":"lsn"}`
	return connector{"PostgreSQL", fields, `"sequence":"[null,\"24023128\"]","lsn":24023128`}
}

func (c connector) payload(op, before, after string) string {
	return fmt.Sprintf(debeziumPayload, before, after, c.position, op)
}

func (c connector) event(row, op, before, after string) []byte {
	return fmt.Appendf(nil, debeziumEnvelope, row, fmt.Sprintf(debeziumSource, c.fields), c.payload(op, before, after))
}

func debeziumRow(fields string) string {
	return `"type":"struct","fields":[{"type":"int32","optional":false,"default":0,"field":"id"},` + fields +
		`],"optional":true,"name":"shop.public.orders.Value"`
}

func TestEventsOfDebezium(t *testing.T) {
	connectors := []connector{
		postgresConnector(),
		{
			"MySQL", `{"type":"string","optional":true,"field":"gtid"},{"type":"int64","optional":false,"field":"pos"}`,
			`"gtid":null,"pos":484`,
		},
		{"SQL Server", `{"type":"string","optional":true,"field":"commit_lsn"}`, `"commit_lsn":"00000027:00000758:05"`},
	}
	row := debeziumRow(`{"type":"int16","optional":true,"field":"qty"},{"type":"float","optional":true,"field":"w"},` +
		`{"type":"array","items":{"type":"string","optional":true},"optional":true,"field":"tags"},` +
		`{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1,"field":"doc"},` +
		`{"type":"struct","fields":[{"type":"bytes","optional":false,"field":"wkb"},` +
		`{"type":"int32","optional":true,"field":"srid"}],"optional":true,` +
		`"name":"io.debezium.data.geometry.Geometry","version":1,"doc":"Geometry","field":"place"}`)
	for _, source := range connectors {
		t.Run(source.name, func(t *testing.T) {
			c := newCluster(t)
			s := c.start()
			f := c.feed("orders", 1, "", nil)
			const full = `{"id":1,"qty":2,"w":0.5,"tags":["a",null],"doc":"{\"a\": 1}",` +
				`"place":{"wkb":"AQ==","srid":null}}`
			const other = `{"id":2,"qty":null,"w":"NaN","tags":null,"doc":null,"place":null}`
			first, second := fmt.Appendf(nil, debeziumKey, 1), fmt.Appendf(nil, debeziumKey, 2)
			f.send(0, second, source.event(row, "r", "null", other))
			f.send(0, first, source.event(row, "c", "null", strings.Replace(full, `"qty":2`, `"qty":1`, 1)))
			f.send(0, first, source.event(row, "u", "null", full))
			f.send(0, second, source.event(row, "d", other, "null"))
			f.send(0, second, nil)
			s.run(capturedOrders)
			s.awaitRows("SELECT id, qty, w, tags, doc, place->wkb FROM orders;",
				`[1,2,0.5,["a",null],"{\"a\": 1}","AQ=="]`)
		})
	}
}

func TestPlaceholdersOfDebezium(t *testing.T) {
	const text = "__debezium_unavailable_value"
	array := func(item string) string { return `"type":"array","items":{"type":"` + item + `","optional":true}` }
	cases := []struct{ schema, value string }{
		{`"type":"string"`, `"` + text + `"`},
		{`"type":"bytes"`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`},
		{`"type":"string"`, fmt.Sprintf(`"{\"%s\":\"%[1]s\"}"`, text)},
		{`"type":"map","keys":{"type":"string"},"values":{"type":"string"}`, fmt.Sprintf(`{%q:%[1]q}`, text)},
		{array("string"), `["` + text + `"]`},
		{array("string"), `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
		{array("int64"), strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ",")},
	}
	c := newCluster(t)
	s := c.start()
	for i, test := range cases {
		name, row := fmt.Sprint("t", i), debeziumRow("{"+test.schema+`,"optional":true,"field":"large"}`)
		event := postgresConnector().event(row, "u", "null", `{"id":1,"large":`+test.value+"}")
		c.feed(name, 1, "", nil).send(0, fmt.Appendf(nil, debeziumKey, 1), event)
		s.run(strings.ReplaceAll(capturedOrders, "orders", name))
		contains(t, s.rows("SELECT large FROM "+name+";"), "REPLICA IDENTITY FULL")
	}
}

func TestInfiniteDatesOfDebezium(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	row := debeziumRow(`{"type":"int32","optional":true,"name":"io.debezium.time.Date","field":"day"}`)
	for i, days := range []int{-622191233, 622191232, -2147472692} { // the count has overflowed
		name := fmt.Sprint("t", i)
		event := postgresConnector().event(row, "c", "null", fmt.Sprintf(`{"id":1,"day":%d}`, days))
		c.feed(name, 1, "", nil).send(0, fmt.Appendf(nil, debeziumKey, 1), event)
		s.run(strings.ReplaceAll(capturedOrders, "orders", name))
		contains(t, s.rows("SELECT id FROM "+name+" WHERE day < '2000-01-01';"), "infinite or out of range")
	}
}

func TestEventsWithoutColumnsAreRejected(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	source := postgresConnector()
	c.feed("plain", 1, "", nil).send(0, []byte(`{"id":1}`), []byte(source.payload("c", "null", `{"id":1}`)))
	document := source.event(documentSchema, "c", "null", `"{\"_id\": {\"$numberLong\": \"1\"},\"qty\": 1}"`)
	c.feed("documents", 1, "", nil).send(0, fmt.Appendf(nil, debeziumKey, 1), document)
	for _, statement := range []string{capturedOrders, declaredOrders} {
		s.rejects(strings.ReplaceAll(statement, "orders", "plain"), "schemas.enable=true")
		s.rejects(strings.ReplaceAll(statement, "orders", "documents"), "ExtractNewDocumentState")
	}
}
