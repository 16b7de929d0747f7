package rest

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// TestBugReports covers what users have reported about other REST proxies.
func TestBugReports(t *testing.T) {
	t.Parallel()
	n := startNode(t, "group.initial.rebalance.delay.ms=100")
	c := startProxy(t, n.Kafka, "producer.delivery.timeout.ms=3600000")
	c.createTopic("orders", 1)
	c.expect("POST /topics/orders", records("10", "11", "12"), 200)

	c.run("kafka-rest 432 and 725: the first poll has the records", func(_ *testing.T, c client) {
		c.expect("GET "+c.subscribe("first", "orders", true)+"/records?timeout=1", "", 200, `"value":10`, `"value":12`)
	})
	c.run("kafka-rest 212: another proxy serves the instance", func(t *testing.T, c client) {
		other := startProxy(t, n.Kafka, "moldau.rest.peers=http://"+ports.Address(t)+","+strings.Replace(c.url, "127.0.0.1", "localhost", 1))
		const instance = "/consumers/balanced/instances/a%2Fb"
		c.expect("POST /consumers/balanced", `{"name":"a/b","format":"json","auto.offset.reset":"earliest"}`, 200, instance)
		other.expect("POST /consumers/balanced", `{"name":"a/b"}`, 409, "40902")
		other.expect("POST "+instance+"/subscription", `{"topics":["orders"]}`, 204)
		other.expect("GET "+instance+"/records?max_bytes=2", "", 200, `"value":10`)
		c.expect("GET "+instance+"/records", "", 200, `[{"topic":"orders","key":null,"value":11`)
		other.expect("DELETE "+instance, "", 204)
		other.expect("GET "+instance+"/records", "", 404, "40403")
	})
	c.run("kafka-rest 586: a compacted topic rejects a record without a key, without retries", func(_ *testing.T, c client) {
		c.createTopic("compacted", 1, "cleanup.policy=compact")
		c.expect("POST /topics/compacted", `{"records":[{"key":1},{"value":2},{"key":3}]}`, 200, `"offset":0`, "50002", "INVALID_RECORD", " key", `"offset":1`)
	})
	c.run("kafka-rest 360 and 842: quotes and case do not matter", func(_ *testing.T, c client) {
		for _, options := range []string{`"format":"json","auto.commit.enable":false`, `"format":"JSON","auto.commit.enable":"false","fetch.min.bytes":"1"`} {
			const instance = "/consumers/lenient/instances/a"
			c.expect("POST /consumers/lenient", `{"name":"a","auto.offset.reset":"earliest",`+options+`}`, 200)
			c.expect("POST "+instance+"/assignments", `{"partitions":[{"topic":"orders","partition":"0"}]}`, 204)
			c.expect("GET "+instance+"/records", "", 200, `"value":10`)
			c.expect("DELETE "+instance, "", 204)
			c.expect("GET "+c.cluster()+"/consumer-groups/lenient/lag-summary", "", 404)
		}
	})
	c.run("Karapace 1138 and Redpanda 12772: a new instance starts at the committed offset", func(_ *testing.T, c client) {
		instance := c.subscribe("resumed", "orders", false)
		c.expect("GET "+instance+"/records", "", 200, `"value":12`)
		c.expect("POST "+instance+"/offsets", `{"offsets":[{"topic":"orders","partition":0,"offset":0}]}`, 200)
		c.expect("DELETE "+instance, "", 204)
		c.expect("GET "+c.subscribe("resumed", "orders", false)+"/records", "", 200, `[{"topic":"orders","key":null,"value":11`)
	})
}
