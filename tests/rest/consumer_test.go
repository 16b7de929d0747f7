package rest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestConsumers(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	c := startProxy(t, n.Kafka, "consumer.isolation.level=read_committed", "producer.compression.type=zstd")
	c.createTopic("orders", 1)
	c.expect("POST /topics/orders", records("10", "11", "12", `"`+strings.Repeat("a", 1000)+`"`), 200)
	const partition = `{"topic":"orders","partition":0`

	c.run("commits cover only returned records", func(_ *testing.T, c client) {
		instance := c.subscribe("exact", "orders", true)
		c.expect("GET "+instance+"/records?max_bytes=2", "", 200, `"value":10`)
		c.expect("POST "+instance+"/offsets", "", 200)
		c.expect("GET "+instance+"/offsets", "", 200, `"offset":1,`)
		c.expect("HEAD "+instance+"/records", "", 405)
		c.expect("GET "+instance+"/records?max_bytes=2", "", 200, `"value":11`)
		c.expect("DELETE "+instance, "", 204)
		c.expect("GET "+c.cluster()+"/consumer-groups/exact/lags", "", 200, `"current_offset":2,`)
	})
	c.run("seeks", func(_ *testing.T, c client) {
		instance := c.subscribe("seeks", "orders", false)
		for _, step := range [][3]string{
			{"", `{"offsets":[` + partition + `,"offset":2}]}`, `"value":12`},
			{"/beginning", `{"partitions":[` + partition + `}]}`, `"value":10`},
			{"/end", "", "[]"},
			{"", `{"timestamps":[` + partition + `,"timestamp":"1970-01-01T00:00:00Z"}]}`, `"value":10`},
			{"", `{"timestamps":[` + partition + `,"timestamp":"2200-01-01T00:00:00Z"}]}`, "[]"},
		} {
			c.expect("POST "+instance+"/positions"+step[0], step[1], 204)
			c.expect("GET "+instance+"/records?max_bytes=1&timeout=1", "", 200, step[2])
		}
		c.expect("POST "+instance+"/positions", `{"offsets":[`+partition+`,"offset":99}]}`, 204)
		c.expect("GET "+instance+"/records?timeout=30000", "", 200, `"value":10`)
		c.expect("POST "+instance+"/positions", `{"offsets":[{"topic":"other","partition":0,"offset":0}]}`, 409, "40903")
		c.expect("POST "+instance+"/assignments", `{"partitions":[`+partition+`}]}`, 409, "40903")
		c.in("binary").expect("GET "+instance+"/records", "", 406, "40601")
	})
	c.run("an undecodable record is not skipped", func(_ *testing.T, c client) {
		c.createTopic("mixed", 1)
		c.in("binary").expect("POST /topics/mixed", records(`"MQ=="`, `"ew=="`, `"Mw=="`), 200)
		instance := c.subscribe("mixed", "mixed", true)
		c.expect("GET "+instance+"/records", "", 200, `"value":1`)
		for range 2 {
			c.expect("GET "+instance+"/records", "", 422, "offset 1 of mixed-0")
		}
	})
	c.run("aborted records are hidden", func(t *testing.T, c client) {
		c.createTopic("payments", 1)
		native := kafkaClient(t, n.Kafka, kgo.TransactionalID("payments"))
		for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			must(t, native.BeginTransaction())
			must(t, native.ProduceSync(t.Context(), &kgo.Record{Topic: "payments", Value: fmt.Append(nil, commit)}).FirstErr())
			must(t, native.EndTransaction(t.Context(), commit))
		}
		c.expect("GET "+c.subscribe("payments", "payments", true)+"/records?timeout=30000", "", 200, `[{"topic":"payments","key":null,"value":true`)
	})
	c.run("a topic is created again", func(_ *testing.T, c client) {
		c.createTopic("again", 1)
		c.expect("POST /topics/again", records("1"), 200)
		instance := c.subscribe("again", "again", false)
		c.expect("GET "+instance+"/records", "", 200, `"value":1`)
		c.expect("DELETE "+c.cluster()+"/topics/again", "", 204)
		c.createTopic("again", 1)
		c.expect("POST /topics/again", records("2", "3"), 200, `"offset":0`)
		_, err := c.try("POST "+instance+"/offsets", "", 200)
		if err == nil {
			c.t.Error("the position in the deleted topic was committed")
		}
		c.expect("GET "+instance+"/records?timeout=30000", "", 200, `"value":2`)
	})
	c.run("a rebalance continues after the confirmed records", func(_ *testing.T, c client) {
		const both = `{"records":[{"partition":0,"value":%d},{"partition":1,"value":%[1]d}]}`
		c.createTopic("shared", 2)
		c.expect("POST /topics/shared", fmt.Sprintf(both, 1), 200)
		first := c.subscribe("shared", "shared", true)
		c.expect("GET "+first+"/records", "", 200, `"value":1`, `"value":1`)
		c.expect("GET "+first+"/records?timeout=0", "", 200, "[]")
		c.expect("POST /topics/shared", fmt.Sprintf(both, 2), 200)
		for _, instance := range []string{c.subscribe("shared", "shared", true), first} {
			if got := c.expect("GET "+instance+"/records?timeout=30000", "", 200, `"value":2`); strings.Count(got, `"value"`) != 1 {
				c.t.Errorf("got %s, want one record", got)
			}
		}
	})
}
