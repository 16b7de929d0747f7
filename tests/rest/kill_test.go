package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

type place struct {
	Partition int32
	Offset    int64
}

// ledger holds the acknowledged records.
type ledger struct {
	mu     sync.Mutex
	places map[int64]place // by value
	next   atomic.Int64
}

func (l *ledger) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.places)
}

// write sends new values once, through the v3 API if v3 is a path.
func (l *ledger) write(c client, v3 string) error {
	const count = 5
	first := l.next.Add(count)
	request, template, separator, envelope := "POST /topics/orders", `{"key":%d,"value":%[1]d}`, ",", `{"records":[%s]}`
	if v3 != "" {
		request, template, separator, envelope = "POST "+v3, `{"key":{"type":"JSON","data":%d},"value":{"type":"JSON","data":%[1]d}}`, "", "%s"
	}
	var parts []string
	for i := range int64(count) {
		parts = append(parts, fmt.Sprintf(template, first+i))
	}
	got, err := c.try(request, fmt.Sprintf(envelope, strings.Join(parts, separator)), 200)
	if err != nil {
		return err
	}
	if v3 != "" {
		got = `{"offsets":[` + strings.NewReplacer("\r\n", ",", "partition_id", "partition").Replace(strings.TrimSpace(got)) + "]}"
	}
	var response struct {
		Offsets []struct {
			Partition int32
			Offset    *int64
		}
	}
	if err := json.Unmarshal([]byte(got), &response); err != nil {
		c.t.Errorf("%v: %s", err, got)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, o := range response.Offsets {
		if o.Offset != nil {
			l.places[first+int64(i)] = place{o.Partition, *o.Offset}
		}
	}
	return nil
}

// Every acknowledged record is at its acknowledged offset, and the proxies' retries write no record twice.
func TestKilledProxiesAndBrokers(t *testing.T) {
	peer.Heavy(t)
	cluster := node.StartCluster(t, node.SetFlags("default.replication.factor=3", "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1")...)
	var proxies [2]atomic.Pointer[node.ServiceProcess]
	at := func(i int) client { return client{t: t, url: proxies[i%2].Load().URL, format: "json"} }
	for i := range proxies {
		proxies[i].Store(node.StartService(t, "rest", cluster.Seeds()))
	}
	at(0).createTopic("orders", 6, "min.insync.replicas=2")
	stream := at(0).cluster() + "/topics/orders/records"
	l := &ledger{places: map[int64]place{}}
	var writers sync.WaitGroup
	defer writers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i, v3 := range []string{"", "", "", "", stream, stream} {
		writers.Go(func() {
			for ctx.Err() == nil {
				_ = wait.Until(ctx, func() error { return l.write(at(i), v3) }) // fails only when the test stops the writers
			}
		})
	}
	progress := func() {
		target := l.count() + 500
		wait.True(t, waitTimeout, "more records are acknowledged", func() bool { return l.count() >= target })
	}
	for round := range 6 {
		progress()
		broker := int32(1 + round%node.Nodes)
		cluster.Kill(broker)
		must(t, proxies[round%2].Load().Process.Kill())
		proxies[round%2].Store(node.StartService(t, "rest", cluster.Seeds()))
		must(t, cluster.Restart(broker))
	}
	progress()
	stop()
	writers.Wait()

	c, found := at(0), map[int64]place{}
	instance := c.subscribe("check", "orders", false)
	wait.For(t, waitTimeout, func() error {
		got, err := c.try("GET "+instance+"/records", "", 200)
		if err != nil {
			return err
		}
		var polled []struct {
			place
			Value int64
		}
		must(t, json.Unmarshal([]byte(got), &polled))
		for _, r := range polled {
			if earlier, twice := found[r.Value]; twice && earlier != r.place {
				t.Fatalf("record %d is at %v and at %v", r.Value, earlier, r.place)
			}
			found[r.Value] = r.place
		}
		for value, want := range l.places {
			if got, ok := found[value]; !ok || got != want {
				return fmt.Errorf("record %d was acknowledged at %v; found: %v, at %v", value, want, ok, got)
			}
		}
		return wait.Expect(len(polled) == 0, "the topic has more records")
	})
	t.Logf("%d records were sent, %d were acknowledged, and %d are in the topic", l.next.Load(), len(l.places), len(found))

	// A restart of all brokers forgets the crashed instances, so one more proxy crashes after it has reported.
	await := func(text string, command ...string) {
		wait.Contains(t, waitTimeout, text, func() string {
			out, _ := exec.Command(node.Binary(t), append(command, "-b", cluster.Seeds())...).CombinedOutput() // findings are a nonzero status
			return string(out)
		})
	}
	await(c.url, "cluster", "status")
	must(t, proxies[0].Load().Process.Kill())
	await("has stopped reporting", "doctor")
}
