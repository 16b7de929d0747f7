package brokertest_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/brokertest"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// roundTrip writes a value to the topic "orders", and reads it through a group. The caller closes the client.
func roundTrip(t testing.TB, addrs []string, value string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(addrs...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"))
	must(t, err)
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)}).FirstErr())
	if records := client.PollFetches(t.Context()).Records(); len(records) != 1 || string(records[0].Value) != value {
		t.Errorf("got %v, want %s", records, value)
	}
	return client
}

// recorder is a test that records its log and its failures.
type recorder struct {
	testing.TB
	mu    sync.Mutex
	lines []string
}

func (r *recorder) Fatalf(format string, args ...any) { r.Logf("fatal: "+format, args...) }
func (r *recorder) Logf(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, fmt.Sprintf(format, args...))
}

func (r *recorder) log() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.lines, "\n")
}

func TestNodesHaveTheTopicsAndLogNothing(t *testing.T) {
	for _, nodes := range []int{1, 2, 4} {
		r := &recorder{TB: t}
		b := brokertest.New(r, brokertest.Nodes(nodes), brokertest.Topic("orders", 5))
		if b == nil {
			t.Fatal(r.log())
		}
		client := roundTrip(t, b.Addrs(), "tea")
		request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
		metadata, err := request.RequestWith(t.Context(), client)
		must(t, err)
		partitions := metadata.Topics[0].Partitions
		if len(metadata.Brokers) != nodes || len(partitions) != 5 || len(partitions[0].ISR) != min(nodes, 3) {
			t.Errorf("%d nodes: got %+v", nodes, metadata)
		}
		client.Close()
		must(t, b.Close())
		if r.log() != "" {
			t.Errorf("%d nodes logged:\n%s", nodes, r.log())
		}
	}
}

func TestBrokerStopsWithItsTest(t *testing.T) {
	var b *brokertest.Broker
	var conn net.Conn
	t.Run("inner", func(t *testing.T) {
		b = brokertest.New(t)
		var err error
		conn, err = net.Dial("tcp", b.Addrs()[0])
		must(t, err)
	})
	defer conn.Close()
	if _, err := conn.Read(make([]byte, 1)); err == nil {
		t.Error("the connection is open")
	}
	must(t, b.Close())
}

func TestWarningsGoToTheLog(t *testing.T) {
	r := &recorder{TB: t}
	b := brokertest.New(r, brokertest.Property("num.io.threads", "3"), brokertest.Property("max.connections", "3"))
	for range 5 {
		conn, err := net.Dial("tcp", b.Addrs()[0])
		must(t, err)
		defer conn.Close()
	}
	wait.Contains(t, time.Minute, "node 1: WARN ", r.log)
	if !strings.Contains(r.log(), "num.io.threads has no effect") {
		t.Errorf("the log is:\n%s", r.log())
	}
}

func TestFailedStartNamesTheCause(t *testing.T) {
	for want, option := range map[string]brokertest.Option{
		"invalid number of nodes 0":       brokertest.Nodes(0),
		"invalid number of partitions 0":  brokertest.Topic("t", 0),
		`cannot create topic "a b"`:       brokertest.Topic("a b", 1),
		"unknown broker property no.such": brokertest.Property("no.such", "1"),
		"num.partitions":                  brokertest.Property("num.partitions", "x"),
		"listeners cannot be set":         brokertest.Property("listeners", "PLAINTEXT://:0"),
		"replication.factor is 3":         brokertest.Property("offsets.topic.replication.factor", "3"),
	} {
		r := &recorder{TB: t}
		if brokertest.New(r, option); !strings.Contains(r.log(), "fatal: ") || !strings.Contains(r.log(), want) {
			t.Errorf("got %q, want %q", r.log(), want)
		}
	}
}

func TestFiftyBrokers(t *testing.T) {
	brokers := make([]*brokertest.Broker, 50)
	var wg sync.WaitGroup
	for i := range brokers {
		wg.Go(func() { brokers[i] = brokertest.New(t, brokertest.Topic("orders", 3)) })
	}
	if wg.Wait(); slices.Contains(brokers, nil) {
		return
	}
	for i, b := range brokers {
		wg.Go(func() { roundTrip(t, b.Addrs(), fmt.Sprint(i)).Close() })
	}
	wg.Wait()
}

// BenchmarkFirstRecord times a broker's start, one write and one read through a group.
func BenchmarkFirstRecord(b *testing.B) {
	starters := map[string]func(*testing.B) (addrs []string, stop func()){
		"kfake": func(*testing.B) ([]string, func()) {
			c := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"))
			return c.ListenAddrs(), c.Close
		},
	}
	for _, nodes := range []int{1, 3} {
		starters[fmt.Sprint("nodes=", nodes)] = func(b *testing.B) ([]string, func()) {
			c, err := brokertest.Start(brokertest.Nodes(nodes), brokertest.Topic("orders", 3))
			must(b, err)
			return c.Addrs(), func() { must(b, c.Close()) }
		}
	}
	for name, start := range starters {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				addrs, stop := start(b)
				client := roundTrip(b, addrs, "tea")
				b.StopTimer()
				client.Close()
				stop()
				b.StartTimer()
			}
		})
	}
}
