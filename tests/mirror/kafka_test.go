package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// payments writes the input of Totals.java, and computes the true totals.
type payments struct {
	next         int
	counts, sums map[string]int
}

// write writes n payments in a transaction. Only a committed transaction counts.
func (p *payments) write(ctx context.Context, client *kgo.Client, n int, commit bool) error {
	var records []*kgo.Record
	for range n {
		account, amount := fmt.Sprint("account", p.next%17), p.next%101
		records = append(records, &kgo.Record{Topic: "payments", Partition: int32(p.next % 3), Value: fmt.Appendf(nil, "%s:%d", account, amount)})
		if p.next++; commit {
			p.counts[account]++
			p.sums[account] += amount
		}
	}
	return errors.Join(client.BeginTransaction(), client.ProduceSync(ctx, records...).FirstErr(), client.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
}

// runTotals runs the application with an empty state directory, and returns a function that kills it.
func runTotals(t *testing.T, c *cluster) (kill func()) {
	cmd := kafkajvm.Streams(t).Command("testdata/Totals.java", c.address, t.TempDir())
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	must(t, cmd.Start())
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(func() {
		if kill(); t.Failed() {
			t.Logf("end of the application's log:\n%s", log.Bytes()[max(0, log.Len()-4000):])
		}
	})
	return kill
}

// A Kafka Streams application with exactly-once runs on Apache Kafka while the mirror copies, and is
// killed. After the promotion it continues on Moldau. Every payment is counted exactly once.
func TestLiveMigrationFromKafka(t *testing.T) {
	peer.Heavy(t)
	address := framework.StartKafka(t, framework.Config{Properties: []string{
		"log.cleaner.backoff.ms=100",
		"log.initial.task.delay.ms=0",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=500",
	}}).Address()
	from, to := connect(t, address), start(t)
	from.create("payments", 3)
	from.create("totals", 2)
	compactedWithGaps(t, from)
	input, producer := &payments{counts: map[string]int{}, sums: map[string]int{}}, from.newClient(kgo.TransactionalID("payments"))
	instance, kill := runMirror(t, from, to, "sync.interval.ms=500", "session.timeout.ms=6000"), runTotals(t, from)
	feed := func(results int64) {
		wait.For(t, waitTimeout, func() error {
			must(t, input.write(t.Context(), producer, 20, input.next%7 > 0))
			time.Sleep(200 * time.Millisecond) // the pace of the input
			ends := from.ends("totals")
			return same(len(ends) == 2 && ends[0]+ends[1] > results, true)
		})
	}
	feed(500)
	must(t, instance.Process.Kill())
	runMirror(t, from, to, "sync.interval.ms=500")
	feed(int64(input.next) + 200)
	kill()
	must(t, input.write(t.Context(), producer, 500, true)) // only the application on Moldau reads these

	operate(t, "resume", from, to, "--topics", ".*-repartition") // the application deleted records while no mirror ran
	operate(t, "promote", from, to)
	contains(t, operate(t, "verify", from, to), "are equal")

	producer = to.newClient(kgo.TransactionalID("payments"))
	runTotals(t, to)
	for i := range 30 {
		must(t, input.write(t.Context(), producer, 20, i%4 > 0))
	}
	checkTotals(t, to, input)
}

// compactedWithGaps creates a topic from which Kafka's cleaner has removed whole batches.
func compactedWithGaps(t *testing.T, c *cluster) {
	c.create("gaps", 1, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
	n := 0
	wait.For(t, waitTimeout, func() error {
		n++
		c.write("gaps", 0, fmt.Sprintf("hot=%d", n))
		c.write("gaps", 0, fmt.Sprintf("hot=%d", n), fmt.Sprintf("cold%d=%d", n, n))
		return same(n > 10 && !strings.Contains(" "+c.read("gaps", 0), " 15:"), true)
	})
	_, err := c.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("3600000")}}, "gaps")
	must(t, err)
}

// checkTotals checks that each account's results count 1, 2, 3 and so on up to the true count and sum.
func checkTotals(t *testing.T, c *cluster, truth *payments) {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	consumer, counts, sums, results := c.newClient(kgo.ConsumeTopics("totals"), kgo.FetchIsolationLevel(kgo.ReadCommitted())), map[string]int{}, map[string]int{}, 0
	for same(counts, truth.counts) != nil && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			var count, sum int
			_, err := fmt.Sscanf(string(r.Value), "%d:%d", &count, &sum)
			if account := string(r.Key); err != nil || count != counts[account]+1 {
				t.Fatalf("%s has the result %s at offset %d after the count %d", account, r.Value, r.Offset, counts[account])
			}
			counts[string(r.Key)], sums[string(r.Key)] = count, sum
			results++
		})
	}
	must(t, errors.Join(same(counts, truth.counts), same(sums, truth.sums)))
	t.Logf("%d results of %d accounts equal the truth", results, len(counts))
}
