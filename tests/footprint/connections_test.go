package footprint

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
)

// TestFiguresConnections measures the anonymous memory of idle connections. Each connection has
// requested the API versions and the metadata of 100 partitions, and has produced a record. The test
// opens 100,000 connections, or as many as the limit on open files allows.
func TestFiguresConnections(t *testing.T) {
	measuring(t)
	const bytesMax, perSource = 10_000, 20_000 // a source address has about 28,000 ports
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	count := int(min(100_000, files.Cur*6/10)) // clients may use five eighths of a node's files
	n := node.Start(t, node.Options{Flags: []string{"--set", "moldau.durability=os"}})
	client := must(kgo.NewClient(kgo.SeedBrokers(n.Kafka)))
	defer client.Close()
	must(kadm.NewClient(client).CreateTopic(t.Context(), 100, 1, nil, "readings"))
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "readings"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second) // the node releases the memory of its startup
	before := memory(n.PID, "RssAnon")

	produce := func(conn net.Conn) {
		resp := must(roundTrip(conn, 8, produceRequest("readings"))).(*kmsg.ProduceResponse)
		if code := resp.Topics[0].Partitions[0].ErrorCode; code != 0 {
			t.Fatalf("Produce fails with error %d", code)
		}
	}
	conns := make([]net.Conn, count)
	for i := range conns {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+i/perSource))}}
		conns[i] = must(dialer.Dial("tcp", n.Kafka))
		defer conns[i].Close()
		must(roundTrip(conns[i], 2, kmsg.NewPtrApiVersionsRequest()))
		metadata(conns[i])
		produce(conns[i])
	}
	each := func() int64 { return (memory(n.PID, "RssAnon") - before) / int64(count) }
	active, idle := each(), each()
	for waited := 0; idle > bytesMax && waited < 300; waited++ {
		time.Sleep(time.Second) // the connections idle
		idle = each()
	}
	t.Logf("%d connections: %d bytes each after their requests, %d bytes each when idle", count, active, idle)
	if idle > bytesMax {
		t.Errorf("the target is %d bytes", bytesMax)
	}
	for _, conn := range conns {
		produce(conn)
	}
}
