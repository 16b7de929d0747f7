package rest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
)

func withSchema(text string, values ...string) string {
	return fmt.Sprintf(`{"value_schema":%q,%s`, text, records(values...)[1:])
}

// jsonKeys returns keys, and the bytes that Jackson writes for them. TestBesideJavaConsumer checks the latter.
func jsonKeys() [][2]string {
	return [][2]string{
		{`"M\u00fcller\/7"`, `"Müller/7"`},
		{`"😀 \ud83d\ude00 <&>"`, `"\uD83D\uDE00 \uD83D\uDE00 <&>"`},
		{`"\u0000\u001f\u0008\u0009\u000a\u000c\u000d\u0022\u005c"`, `"\u0000\u001F\b\t\n\f\r\"\\"`},
		{`{ "\u0062" : 1, "a": [true, false, null] }`, `{"b":1,"a":[true,false,null]}`},
		{`[-0,12345678901234567890123,1e3,1E+3,1.50,-0.0,0e0]`, `[0,12345678901234567890123,1000.0,1000.0,1.5,-0.0,0.0]`},
		{`[0.001,0.0001,9999999.0,1e7,12345678.9,-1.5e-7,0.10000000000000001]`, `[0.001,1.0E-4,9999999.0,1.0E7,1.23456789E7,-1.5E-7,0.1]`},
	}
}

func TestFormats(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	registry := node.StartService(t, "registry", n.Kafka)
	client{t: t, url: registry.URL}.eventually("GET /readyz", "", 200)
	c := startProxy(t, n.Kafka, "schema.registry.url=http://"+ports.Address(t)+","+registry.URL)
	const digits = `{"n":9007199254740993,"big":123456789012345678901234567890.123456789012345678900}`
	const avro = `{"type":"record","name":"R","fields":[{"name":"n","type":["null","long"]},{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},` +
		`{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}`
	for _, test := range []struct{ format, schema, value string }{
		{"binary", "", `""`},
		{"json", "", digits},
		{"jsonschema", `{"type":"object"}`, digits},
		{"avro", avro, `{"n":{"long":9223372036854775807},"at":1700000000000,"price":"7"}`},
		{"protobuf", `syntax = "proto3"; message M { uint64 big_number = 1; }`, `{"bigNumber":"18446744073709551615"}`},
	} {
		c.in(test.format).run(test.format, func(_ *testing.T, c client) {
			c.createTopic(c.format, 1)
			c.expect("POST /topics/"+c.format, withSchema(test.schema, test.value, "null"), 200, `"offset":1`)
			c.expect("GET "+c.subscribe(c.format, c.format, true)+"/records", "", 200, `"value":`+test.value+",", `"value":null`)
		})
	}
	c.run("keys have the partitions of Kafka's producer", func(t *testing.T, c client) {
		c.createTopic("keyed", 7)
		native := kafkaClient(t, n.Kafka)
		for i := range 5 {
			r, err := native.ProduceSync(t.Context(), &kgo.Record{Topic: "keyed", Key: fmt.Appendf(nil, `{"k":"a %d"}`, i)}).First()
			must(t, err)
			c.expect("POST /topics/keyed", fmt.Sprintf(`{"records":[{"key": { "k": "a %d" }}]}`, i), 200, fmt.Sprintf(`"partition":%d,`, r.Partition))
		}
		c.expect("POST /topics/keyed/partitions/7", records("1"), 404, "40402")
		c.expect("POST /topics/keyed", `{"records":[{"key":1,"valeu":1}]}`, 422, "/records/0/valeu")
	})
	c.run("equal JSON keys have equal bytes", func(_ *testing.T, c client) {
		c.createTopic("keys", 1)
		poll := "GET " + c.subscribe("keys", "keys", false) + "/records?timeout=30000"
		for _, key := range jsonKeys() {
			c.expect("POST /topics/keys", `{"records":[{"key":`+key[0]+`,"value":1.50}]}`, 200)
			c.expect(poll, "", 200, `"key":`+key[1]+`,"value":1.50,`)
			c.expect("POST "+c.cluster()+"/topics/keys/records", `{"key":{"type":"JSON","data":`+key[0]+`}}`, 200, `"error_code":200`)
			c.expect(poll, "", 200, `"key":`+key[1]+",")
		}
		c.createTopic("typed-keys", 1)
		c = c.in("jsonschema")
		c.expect("POST /topics/typed-keys", `{"key_schema":"{}","records":[{"key":"\u0061"}]}`, 200)
		c.expect("GET "+c.subscribe("typed-keys", "typed-keys", false)+"/records?timeout=30000", "", 200, `"key":"a",`)
	})
	c.in("avro").run("a decimal must fit its precision", func(t *testing.T, c client) {
		c.createTopic("prices", 1)
		price := func(value string) string { return withSchema(avro, `{"n":null,"at":0,"price":`+value+"}") }
		c.expect("POST /topics/prices", price(`"12.34"`), 422, "42203", "decimal(9,2)")
		c.expect("POST /topics/prices", price("12.34"), 200, `"offset":0`)
		c.expect("POST /topics/prices", price(`"\u0004\u00d2"`), 200, `"offset":1`)
	})
	c.in("avro").run("schemas", func(_ *testing.T, c client) {
		c.createTopic("typed", 1)
		c.expect("POST /topics/typed", records("1"), 422, "42202")
		c.expect("POST /topics/typed", withSchema(`"int`, "1"), 422, "42205")
		c.expect("POST /topics/typed", withSchema(`"int"`, "1", "1.5"), 422, "42203", "record 1")
		c.expect("POST /topics/typed", withSchema(`"string"`, `"a"`), 408, "40801")
		c.expect("POST "+c.cluster()+"/topics/typed/records", `{"value":{"data":1}} {"value":{"schema_version":1,"data":"a"}} {"value":{"schema_id":1,"data":{}}}`+
			`{"value":{"type":"JSONSCHEMA","subject_name_strategy":"TOPIC_RECORD_NAME","schema":"{\"title\":\"T\"}","data":1}}`,
			200, `"offset":0`, `"subject":"typed-value"`, `"error_code":400`, "42205", `"subject":"typed-T"`)
	})
	c.in("avro").run("a schema cannot demand exponential work", func(_ *testing.T, c client) {
		c.createTopic("nested", 1)
		const unions = `{"type":"record","name":"A","fields":[{"name":"x","type":["A",{"type":"record","name":"B","fields":[{"name":"x","type":["A","B"]}]}]}]}`
		c.expect("POST /topics/nested", withSchema(unions, strings.Repeat(`{"x":`, 40)+"1"+strings.Repeat("}", 40)), 422, "limit on work")
	})
	c.in("avro").run("known schemas work without the registry", func(t *testing.T, c client) {
		must(t, registry.Process.Kill())
		c.expect("POST /topics/typed", withSchema(`"int"`, "1"), 200, `"error":null`)
		c.expect("POST /topics/typed", withSchema(`"long"`, "1"), 408, "40801")
	})
}

func TestHeadersInV2(t *testing.T) {
	t.Parallel()
	c := startProxy(t, startNode(t).Kafka)
	c.createTopic("t", 1)
	c.in("json").expect("POST /topics/t", `{"records":[{"value":1,"headers":[{"name":"a","value":"?"}]}]}`, 400, "must be base64")
	c.in("json").expect("POST /topics/t", `{"records":[{"value":1,"headers":[{"name":"a","value":"/w=="},{"key":"b","value":null}]}]}`, 200)
	c = c.in("json")
	c.eventually("GET "+c.subscribe("with", "t", false)+"/records?headers=true", "", 200, `"headers":[{"name":"a","value":"/w=="},{"name":"b","value":null}]`)
	if got := c.eventually("GET "+c.subscribe("without", "t", false)+"/records", "", 200, `"value":1`); strings.Contains(got, "headers") {
		t.Errorf("a poll returns headers by default: %s", got)
	}
}
