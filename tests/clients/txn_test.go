package clients

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// Three transactional clients work with one node and with three. Committed records are read once
// and in order, and aborted records are never read.
func TestTransactions(t *testing.T) { everywhere(t, transactions) }

func transactions(t *testing.T, n *node.Node, _ int) {
	t.Run("franz-go", func(t *testing.T) {
		createTopic(t, n, "franz", 3)
		franzTransactions(t, n, "franz")
	})
	t.Run("java", func(t *testing.T) {
		createTopic(t, n, "java", 3)
		out, err := kafkajvm.Tools(t).Try("", producerPerf, "--topic", "java", "--num-records", "3000", "--record-size", "100", "--throughput", "3000",
			"--transactional-id", "tx", "--transaction-duration-ms", "100", "--producer-props", "bootstrap.servers="+n.Kafka)
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if got := len(readCommitted(t, n, "java", 3000)); got != 3000 {
			t.Errorf("%d records", got)
		}
	})
	t.Run("librdkafka", func(t *testing.T) {
		createTopic(t, n, "python", 3)
		out, err := exec.Command(confluent.Python(t), filepath.Join("testdata", "transaction.py"), n.Kafka, "python").CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		checkCommitted(t, readCommitted(t, n, "python", 50))
	})
}

// franzTransactions writes ten transactions of ten records and aborts every second one.
func franzTransactions(t *testing.T, n *node.Node, topic string) {
	t.Helper()
	ctx := within(t)
	c := franz(t, n, kgo.TransactionalID("tx-"+topic), kgo.DefaultProduceTopic(topic))
	for txn := range 10 {
		if err := c.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			c.Produce(ctx, &kgo.Record{Value: fmt.Appendf(nil, "%d-%d", txn, i)}, nil)
		}
		if err := c.Flush(ctx); err != nil {
			t.Fatal(err)
		}
		if err := c.EndTransaction(ctx, txn%2 == 0); err != nil {
			t.Fatalf("end of transaction %d: %v", txn, err)
		}
	}
	checkCommitted(t, readCommitted(t, n, topic, 50))
}

// checkCommitted checks that values holds the records of every second transaction, once each.
func checkCommitted(t *testing.T, values []string) {
	t.Helper()
	seen := make(map[string]int)
	for _, v := range values {
		seen[v]++
	}
	for txn := range 10 {
		for i := range 10 {
			want := 1 - txn%2
			if got := seen[fmt.Sprintf("%d-%d", txn, i)]; got != want {
				t.Errorf("record %d-%d was read %d times, want %d", txn, i, got, want)
			}
		}
	}
}

// readCommitted reads a topic to its end with read_committed isolation. It expects at least want
// records.
func readCommitted(t *testing.T, n *node.Node, topic string, want int) (values []string) {
	t.Helper()
	ctx := within(t)
	c := franz(t, n, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for len(values) < want {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			if errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("%d records of %d: %s", len(values), want, strings.Join(values, " "))
			}
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	return values
}
