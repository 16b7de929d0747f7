package rest

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// With automatic commits, a group skips only the records that a client has confirmed.
func TestAutomaticCommitsCoverOnlyConfirmedRecords(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	c := startProxy(t, n.Kafka)
	c.createTopic("jobs", 1)
	c.expect("POST /topics/jobs", records("11", "12", "13"), 200)
	// process returns an instance that has confirmed the first record, and is processing the second one.
	process := func(c client, group string) string {
		instance := c.subscribe(group, "jobs", true)
		c.eventually("GET "+instance+"/records?max_bytes=2", "", 200, `"value":11`)
		c.eventually("GET "+instance+"/records?max_bytes=2", "", 200, `"value":12`)
		return instance
	}
	expectOffset := func(c client, group, offset string) {
		c.t.Helper()
		c.expect("GET "+c.cluster()+"/consumer-groups/"+group+"/lags", "", 200, `"current_offset":`+offset+",")
	}
	c.run("expiry", func(t *testing.T, _ client) {
		t.Parallel()
		c := startProxy(t, n.Kafka, "consumer.instance.timeout.ms=3000")
		process(c, "crashed")
		c.expect("POST "+process(c, "committed")+"/offsets", "", 200)
		partial := c.subscribe("partial", "jobs", true)
		c.eventually("GET "+partial+"/records", "", 200, `"value":13`)
		c.expect("POST "+partial+"/offsets", `{"offsets":[{"topic":"jobs","partition":0,"offset":1}]}`, 200)
		c.eventually("GET /metrics", "", 200, "moldau_rest_consumers_expired_total 3\n")
		expectOffset(c, "crashed", "1")
		expectOffset(c, "committed", "2")
		expectOffset(c, "partial", "2")
	})
	c.run("a successor joins before the expiry", func(t *testing.T, _ client) {
		t.Parallel()
		c := startProxy(t, n.Kafka, "consumer.max.poll.interval.ms=100")
		process(c, "replaced")
		c.expect("GET "+c.subscribe("replaced", "jobs", false)+"/records?timeout=0", "", 200) // waits for the rebalance
		expectOffset(c, "replaced", "1")
	})
	c.run("a rebalance waits for the next poll", func(t *testing.T, c client) {
		t.Parallel()
		first := process(c, "shared")
		c.expect("GET "+first+"/records", "", 200, `"value":13`)
		c.subscribe("shared", "jobs", true)
		group := "GET " + c.cluster() + "/consumer-groups/shared"
		c.eventually(group, "", 200, "PREPARING_REBALANCE")
		wait.For(t, waitTimeout, func() error {
			c.expect("GET "+first+"/records?timeout=0", "", 200, "[]")
			_, err := c.try(group, "", 200, "STABLE")
			return err
		})
		expectOffset(c, "shared", "3")
	})
	c.run("a new subscription confirms nothing", func(_ *testing.T, c client) {
		c.expect("POST "+process(c, "changed")+"/subscription", `{"topics":["jobs","other"]}`, 204)
		expectOffset(c, "changed", "1")
	})
	c.run("a client that unsubscribes confirms its records", func(_ *testing.T, c client) {
		c.expect("DELETE "+process(c, "left")+"/subscription", "", 204)
		expectOffset(c, "left", "2")
	})
}
