package footprint

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFiguresStart measures the time from exec to the first Metadata response on an empty directory,
// and the memory of the idle node.
func TestFiguresStart(t *testing.T) {
	measuring(t)
	const rounds, timeMax, anonymousMax = 21, 30 * time.Millisecond, 10_000_000
	var times []time.Duration
	var n *node.Node
	for range rounds {
		if n != nil {
			n.Kill()
		}
		n = node.Start(t, node.Options{})
		began := time.Now()
		conn := must(net.Dial("tcp", n.Kafka))
		if brokers := metadata(conn).Brokers; len(brokers) != 1 {
			t.Fatalf("the node reports the brokers %v", brokers)
		}
		times = append(times, n.Started+time.Since(began))
		_ = conn.Close()                   // nothing is unsent
		time.Sleep(150 * time.Millisecond) // the node's first journal block must not delay the next round
	}
	slices.Sort(times)
	time.Sleep(10 * time.Second) // the node idles
	median, anonymous := times[rounds/2], memory(n.PID, "RssAnon")
	t.Logf("start: %v (%v to %v); idle: %.1f MB anonymous, %.1f MB RSS", median, times[0], times[rounds-1], float64(anonymous)/1e6, float64(memory(n.PID, "VmRSS"))/1e6)
	if median > timeMax || anonymous > anonymousMax {
		t.Errorf("the targets are %v and %d bytes of anonymous memory", timeMax, anonymousMax)
	}
}
