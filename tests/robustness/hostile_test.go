package robustness

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/hostile"
)

const (
	// loneUnderAttack is the minimum number of records that the well-behaved producer sends during
	// an attack.
	loneUnderAttack = 400
	// evictedMin is the number of attackers that the node must evict before an attack stops.
	evictedMin = 100
	// hostileRounds is the number of consecutive attacks. Any leak accumulates over the rounds.
	hostileRounds = 2
	// rssMax is the limit for the node's peak RSS, in bytes.
	rssMax = 300_000_000
)

// procStatus reads one size of /proc/PID/status in bytes.
func procStatus(t *testing.T, pid int, key string) int64 {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		peer.Skip(t, "/proc", err.Error())
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, key+":"); ok {
			n, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			if err != nil {
				t.Fatal(err)
			}
			return n << 10
		}
	}
	t.Fatalf("no %s in /proc/%d/status", key, pid)
	return 0
}

// goodProducer sends single records.
type goodProducer struct {
	w    *wire
	next int64
}

// run sends count records, each after the previous one is acknowledged.
func (g *goodProducer) run(t *testing.T, topic string, count int) {
	t.Helper()
	raw := oneBatch("good")
	for range count {
		code, base, err := g.w.produce(topic, 0, raw)
		if err != nil || code != 0 || base != g.next {
			t.Fatalf("the good producer: error %d, offset %d of %d, %v", code, base, g.next, err)
		}
		g.next++
	}
}

// During an attack, every record of a well-behaved producer is acknowledged on its existing
// connection, and only the attackers' requests are evicted. The node's memory is bounded and
// nothing leaks. `make bench` measures the producer's slowdown.
func TestHostileConnections(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	crowd := node.Crowd(t)
	admin := mustDial(t, n.Kafka)
	admin.createTopic(t, "good", 1)
	admin.createTopic(t, hostile.WideTopic, 200)
	good := &goodProducer{w: mustDial(t, n.Kafka)}
	good.run(t, "good", 1)
	before := int(metric(t, n, "go_goroutines"))
	for range hostileRounds {
		was := metric(t, n, evictedMetric)
		attack, err := hostile.Start(crowd, n.Kafka)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = attack.End() }) // already stopped if the test passed
		sent := 0
		for evicted := 0.0; sent < loneUnderAttack || evicted < evictedMin; sent += 100 {
			good.run(t, "good", 100)
			evicted = metric(t, n, evictedMetric) - was
		}
		if err := attack.End(); err != nil {
			t.Error(err)
		}
		waitGoroutines(t, n, before)
		t.Logf("%d records acked, %.0f attackers evicted; peak RSS %d MB", sent, metric(t, n, evictedMetric)-was, procStatus(t, n.PID, "VmHWM")/1e6)
	}
	if peak := procStatus(t, n.PID, "VmHWM"); peak > rssMax {
		t.Errorf("peak RSS %d bytes, at most %d are allowed", peak, int64(rssMax))
	}
}

const evictedMetric = "moldau_requests_evicted_total"

// metric returns the value of a metric that has one series.
func metric(t *testing.T, n *node.Node, name string) float64 {
	t.Helper()
	for line := range strings.Lines(httpGet(t, "http://"+n.HTTP+"/metrics")) {
		if strings.HasPrefix(line, name+" ") || strings.HasPrefix(line, name+"{") {
			v, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			if err != nil {
				t.Fatal(err)
			}
			return v
		}
	}
	t.Fatalf("no %s among the metrics", name)
	return 0
}

// waitGoroutines waits until the node's goroutine count is back to before, plus a few for the
// test's own connections.
func waitGoroutines(t *testing.T, n *node.Node, before int) {
	t.Helper()
	const spare = 10
	err := wait.Every(waitTimeout, 50*time.Millisecond, func() error {
		now := int(metric(t, n, "go_goroutines"))
		return wait.Expect(now <= before+spare, "%d goroutines, %d before the attack", now, before)
	})
	if err != nil {
		t.Errorf("%v:\n%.6000s", err, httpGet(t, "http://"+n.HTTP+"/debug/pprof/goroutine?debug=1"))
	}
}
