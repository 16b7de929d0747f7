package rest

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func TestRebalanceWaitsForTheApplication(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	c := startProxy(t, n.Kafka)
	c.createTopic("empty", 1)
	c.createTopic("orders", 1)
	c.expect("POST /topics/orders", records("1", "2"), 200)
	// rebalance returns an instance that is processing both records, and one that has joined since.
	rebalance := func(c client, group string) (first, second string) {
		first = c.subscribe(group, "orders", false)
		c.eventually("GET "+first+"/records", "", 200, `"value":2`)
		return first, c.subscribe(group, "orders", false)
	}
	c.run("a commit is stored", func(t *testing.T, c client) {
		t.Parallel()
		first, second := rebalance(c, "stored")
		c.eventually("GET "+c.cluster()+"/consumer-groups/stored", "", 200, "PREPARING_REBALANCE")
		c.expect("GET "+c.subscribe("other", "empty", false)+"/records?timeout=1500", "", 200) // outlasts a heartbeat
		c.expect("POST "+first+"/offsets", "", 200)
		c.expect("GET "+first+"/offsets", `{"partitions":[{"topic":"orders","partition":0}]}`, 200, `"offset":2,`)
		c.expect("GET "+second+"/records?timeout=0", "", 200, "[]")
		c.expect("GET "+first+"/records?timeout=0", "", 200, "[]")
	})
	c.run("a poll ends the wait", func(t *testing.T, c client) {
		t.Parallel()
		first, _ := rebalance(c, "polled")
		c.eventually("GET "+c.cluster()+"/consumer-groups/polled", "", 200, "PREPARING_REBALANCE")
		wait.For(t, waitTimeout, func() error {
			c.expect("GET "+first+"/records?timeout=0", "", 200)
			_, err := c.try("GET "+c.cluster()+"/consumer-groups/polled", "", 200, "STABLE")
			return err
		})
	})
	c.run("a late commit fails", func(t *testing.T, _ client) {
		t.Parallel()
		c := startProxy(t, n.Kafka, "consumer.max.poll.interval.ms=100")
		first, second := rebalance(c, "late")
		c.expect("GET "+second+"/records?timeout=0", "", 200) // waits for the rebalance
		c.expect("POST "+first+"/offsets", "", 409, "40903")
		c.expect("POST "+first+"/offsets", `{"offsets":[{"topic":"orders","partition":0,"offset":1}]}`, 409, "40903")
		c.expect("GET "+first+"/records?timeout=0", "", 200)
		c.expect("POST "+first+"/offsets", "", 200)
	})
}

func TestOffsetsHaveLeaderEpochs(t *testing.T) {
	t.Parallel()
	address := ports.Address(t)
	options := nodeAt(address, "transaction.state.log.num.partitions=1")
	n := node.Start(t, options)
	c := startProxy(t, address)
	c.createTopic("orders", 1)
	c.expect("POST /topics/orders", records("1"), 200, `"offset":0`)
	writer := kafkaClient(t, address, kgo.TransactionalID("writer"))
	must(t, writer.BeginTransaction())
	must(t, writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("2")}).FirstErr())
	must(t, n.Stop())
	options.Data = n.Data
	node.Start(t, options) // in a new leader epoch
	must(t, writer.EndTransaction(t.Context(), kgo.TryCommit))
	c.eventually("GET /topics/orders/partitions/0/offsets", "", 200, `"end_offset":3`)

	admin := kadm.NewClient(kafkaClient(t, address))
	ends, err := admin.ListEndOffsets(t.Context(), "orders")
	must(t, err)
	epoch := ends["orders"][0].LeaderEpoch
	for group, test := range map[string]struct{ query, method, path, body, want string }{
		"record":   {"?max_bytes=1", "POST", "/offsets", "", "1 0"},
		"marker":   {"", "POST", "/offsets", "", fmt.Sprint(3, epoch)},
		"explicit": {"?max_bytes=1", "POST", "/offsets", `{"offsets":[{"topic":"orders","partition":0,"offset":0}]}`, "1 0"},
		"deletion": {"?max_bytes=1", "DELETE", "", "", "1 0"},
	} {
		instance := c.subscribe(group, "orders", true)
		c.eventually("GET "+instance+"/records"+test.query, "", 200, `"value":1`)
		c.expect(test.method+" "+instance+test.path, test.body, map[string]int{"POST": 200, "DELETE": 204}[test.method])
		offsets, err := admin.FetchOffsets(t.Context(), group)
		must(t, err)
		got := offsets["orders"][0]
		if fmt.Sprint(got.At, got.LeaderEpoch) != test.want || epoch == 0 {
			t.Errorf("%s: got offset %d in epoch %d, want %s; the leader epoch is %d", group, got.At, got.LeaderEpoch, test.want, epoch)
		}
	}

	// The group has an offset of a lost history, in which the first leader wrote more records.
	c.expect("POST /topics/orders", records("3", "4"), 200, `"offset":3`)
	var lost kadm.Offsets
	lost.AddOffset("orders", 0, 4, 0)
	must(t, admin.CommitAllOffsets(t.Context(), "lost", lost))
	c.expect("GET "+c.subscribe("lost", "orders", false)+"/records?timeout=30000", "", 200, `"value":3`, `"value":4`)
}
