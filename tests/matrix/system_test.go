package matrix

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework"
)

const (
	// waitTimeout limits every wait. It is not a performance assertion.
	waitTimeout = 2 * time.Minute
	// brokers is the size of a system. A partition has one replica, which moves between the brokers.
	brokers = 2
	// writersMax limits the histories that are written concurrently.
	writersMax = 8
)

// system is a cluster of Moldau or Apache Kafka that stores histories.
type system struct {
	cluster framework.Cluster
	proxy   *proxy
	isKafka bool
	startMs int64 // the time that the timestamps of histories are relative to
}

func startMoldau(t *testing.T, encrypted bool) *system {
	t.Helper()
	properties := []string{"moldau.store.url=file://" + t.TempDir()}
	if encrypted {
		key := filepath.Join(t.TempDir(), "master.key")
		out, err := exec.Command(node.Binary(t), "keys", "generate", key).CombinedOutput()
		if err != nil {
			t.Fatalf("generate a master key: %v: %s", err, out)
		}
		properties = append(properties, "moldau.encryption.key=file://"+key)
	}
	return startSystem(t, framework.StartMoldau, properties)
}

func startKafka(t *testing.T) *system {
	t.Helper()
	s := startSystem(t, framework.StartKafka, []string{"log.initial.task.delay.ms=100"})
	s.isKafka = true
	return s
}

func startSystem(t *testing.T, start framework.Starter, properties []string) *system {
	t.Helper()
	common := []string{
		"log.cleaner.backoff.ms=50",
		"log.cleaner.dedupe.buffer.size=4000000",
		"log.retention.check.interval.ms=200",
		"offsets.topic.replication.factor=1",
		"transaction.state.log.replication.factor=1",
		"transaction.state.log.min.isr=1",
		fmt.Sprint("transaction.max.timeout.ms=", transactionTimeoutMs),
	}
	cluster := start(t, framework.Config{Properties: slices.Concat(common, properties)})
	cluster.AddBrokers(brokers - 1)
	return &system{cluster: cluster, proxy: startProxy(t, cluster.Node(1).Address, cluster.Node(2).Address), startMs: futureStartMs()}
}

// writeAll writes each history to its system. It reports the failures, and returns the other histories.
func writeAll(t *testing.T, histories []*history, systemOf func(*history) *system) []*history {
	t.Helper()
	errs := make([]error, len(histories))
	slots := make(chan struct{}, writersMax)
	var writers sync.WaitGroup
	for i, h := range histories {
		s := systemOf(h)
		slots <- struct{}{}
		writers.Go(func() {
			errs[i] = s.write(t.Context(), h)
			<-slots
		})
	}
	writers.Wait()
	var written []*history
	for i, h := range histories {
		if errs[i] != nil {
			t.Error(errs[i])
			continue
		}
		written = append(written, h)
	}
	return written
}
