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
