package rest

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAbortedRecordsAreSkippedByDefault(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	c := startProxy(t, n.Kafka)
	c.createTopic("payments", 1)
	producer := kafkaClient(t, n.Kafka, kgo.TransactionalID("t"))
	must(t, producer.BeginTransaction())
	must(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "payments", Value: []byte(`"aborted"`)}).FirstErr())
	must(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	c.expect("POST /topics/payments", records(`"committed"`), 200)

	got := c.eventually("GET "+c.subscribe("default", "payments", false)+"/records", "", 200, "committed")
	if strings.Contains(got, "aborted") {
		t.Errorf("got %s", got)
	}
	all := startProxy(t, n.Kafka, "consumer.isolation.level=read_uncommitted")
	all.eventually("GET "+all.subscribe("all", "payments", false)+"/records", "", 200, "aborted")
}
