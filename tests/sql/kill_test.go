package sql

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Aggregates, windows, a join and a copy of a stream are exact while servers and brokers are killed, and while a
// server is frozen until the other has taken its tasks.
func TestExactWhileKilled(t *testing.T) {
	peer.Heavy(t)
	cluster := node.StartCluster(t, "--set", "group.initial.rebalance.delay.ms=0")
	start := func() *node.ServiceProcess {
		return startServer(t, cluster.Seeds(), "ksql.streams.num.standby.replicas=1", "ksql.query.retry.backoff.max.ms=2000")
	}
	servers := []*node.ServiceProcess{start(), start()}
	run(t, servers[0], `CREATE STREAM events (id BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS=4, REPLICAS=3);
		CREATE STREAM copy AS SELECT * FROM events;
		CREATE TABLE sums AS SELECT id % 5 AS k, COUNT(*) AS n, SUM(id) AS total FROM copy GROUP BY id % 5;
		CREATE TABLE seconds AS SELECT id % 1 AS k, COUNT(*) AS n FROM events WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY id % 1;
		SET 'moldau.sql.check.chains'='false';
		CREATE TABLE pairs AS SELECT a.id % 1 AS k, COUNT(*) AS n
			FROM events a JOIN copy b WITHIN 1 SECOND GRACE PERIOD 1 DAY ON a.id / 4 = b.id / 4 GROUP BY a.id % 1;`)
	stop := produce(t, cluster)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for round := range 3 {
		victim, broker := round%2, int32(round+1)
		awaitProgress(t, servers[victim])
		if round == 2 {
			must(servers[victim].Process.Signal(syscall.SIGSTOP))
			awaitProgress(t, servers[1-victim])
			must(servers[victim].Process.Signal(syscall.SIGCONT))
			continue
		}
		must(servers[victim].Process.Kill())
		cluster.Kill(broker)
		awaitProgress(t, servers[1-victim])
		must(cluster.Restart(broker))
		servers[victim] = start()
	}
	count := stop()
	var n, total [5]int64
	var sums, seconds []string
	for id := range count {
		n[id%5]++
		if total[id%5] += id; id%1000 == 0 {
			seconds = append(seconds, fmt.Sprintf("[%d,%d]", epochMs+id, min(1000, count-id)))
		}
	}
	for k := range n {
		sums = append(sums, fmt.Sprintf("[%d,%d,%d]", k, n[k], total[k]))
	}
	for _, s := range servers {
		awaitRows(t, s, "SELECT * FROM sums;", sums...)
		awaitRows(t, s, "SELECT WINDOWSTART, n FROM seconds;", seconds...)
		awaitRows(t, s, "SELECT n FROM pairs;", fmt.Sprintf("[%d]", 4*count))
	}
	t.Logf("%d events", count)
}

// epochMs is the timestamp of the first event. Each further event is a millisecond later.
var epochMs = time.Now().Unix() * 1000

// produce writes numbered events until stop is called, which returns their count.
func produce(t *testing.T, cluster *node.Cluster) (stop func() int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka()...), kgo.DefaultProduceTopic("events"), kgo.UnknownTopicRetries(-1))
	if err != nil {
		t.Fatal(err)
	}
	count, stopping, done := int64(0), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		defer client.Close()
		for tick := time.Tick(20 * time.Millisecond); ; {
			var batch []*kgo.Record
			for id := count; id < count+20; id++ {
				batch = append(batch, &kgo.Record{Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: time.UnixMilli(epochMs + id)})
			}
			if err := client.ProduceSync(t.Context(), batch...).FirstErr(); err != nil {
				t.Errorf("cannot write the events: %v", err)
				return
			}
			count += 20
			select {
			case <-tick:
			case <-stopping:
				return
			}
		}
	}()
	stop = sync.OnceValue(func() int64 {
		close(stopping)
		<-done
		return count
	})
	t.Cleanup(func() { stop() })
	return stop
}

// awaitProgress waits until a server returns all rows of a table twice, with different counts.
func awaitProgress(t *testing.T, s *node.ServiceProcess) {
	t.Helper()
	first := ""
	wait.For(t, waitTimeout, func() error {
		text, err := post(s.URL+"/query-stream", "SELECT n FROM sums;")
		_, rows, _ := strings.Cut(text, "\n")
		if err == nil && !strings.Contains(rows, "error") && rows != "" {
			if first != "" && rows != first {
				return nil
			}
			first = rows
		}
		return fmt.Errorf("the table does not change: %s, %v", text, err)
	})
}
