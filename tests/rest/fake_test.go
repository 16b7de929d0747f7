package rest

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// The tests in this file need a broker that is older than Moldau, or that fails on request.

func startFake(t *testing.T, options ...kfake.Opt) (*kfake.Cluster, string) {
	cluster, err := kfake.NewCluster(options...)
	must(t, err)
	t.Cleanup(cluster.Close)
	return cluster, cluster.ListenAddrs()[0]
}

// startPair starts two brokers. Each leads the partition of the topic t that has its ID.
func startPair(t *testing.T, options ...kfake.Opt) (*kfake.Cluster, string) {
	cluster, brokers := startFake(t, append(options, kfake.NumBrokers(2), kfake.SeedTopics(2, "t"))...)
	for partition := range int32(2) {
		must(t, cluster.MoveTopicPartition("t", partition, partition))
	}
	return cluster, brokers
}

// firstRecord returns the first record in a partition of the topic t.
func firstRecord(t *testing.T, brokers string, partition int32) *kgo.Record {
	t.Helper()
	native := kafkaClient(t, brokers, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {partition: kgo.NewOffset().AtStart()}}))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	fetches := native.PollRecords(ctx, 1)
	must(t, fetches.Err())
	return fetches.Records()[0]
}

func TestHungBrokerDoesNotStopPolls(t *testing.T) {
	t.Parallel()
	cluster, brokers := startPair(t, kfake.SleepOutOfOrder())
	c := startProxy(t, brokers)
	c.expect("POST /topics/t/partitions/1", records(`"late"`), 200, `"offset":0`)
	var hung atomic.Int64
	hanging, thaw := context.WithCancel(t.Context())
	defer thaw()
	cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if cluster.CurrentNode() == 1 && hanging.Err() == nil {
			hung.Add(1)
			cluster.SleepControl(func() { <-hanging.Done() })
		}
		return nil, nil, false
	})
	poll := "GET " + c.subscribe("g", "t", false) + "/records?timeout="
	const polls = 4
	for i := range polls {
		c.expect("POST /topics/t/partitions/0", records(fmt.Sprint(i)), 200)
		c.expect(poll+"30000", "", 200, fmt.Sprint(`"value":`, i))
	}
	if hung.Load() >= polls {
		t.Errorf("each poll has waited for a request of its own to the hung broker")
	}
	c.expect(poll+"1", "", 200, "[]")
	thaw()
	c.expect(poll+"30000", "", 200, `"value":"late"`)
}

// announcingListener is a broker's listener. It replaces each large response by its size, and sends nothing more.
type announcingListener struct{ net.Listener }

func (l announcingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return announcingConn{conn}, err
}

type announcingConn struct{ net.Conn }

func (c announcingConn) Write(response []byte) (int, error) {
	if len(response) < 500_000 {
		return c.Conn.Write(response)
	}
	_, err := c.Conn.Write(response[:8])
	return len(response), err
}

// The responses never arrive, so the proxy must act on their sizes. Each exceeds the size in its request.
func TestFetchResponsesAreReservedBeforeTheyArrive(t *testing.T) {
	t.Parallel()
	_, brokers := startPair(t, kfake.ListenFn(func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		return announcingListener{l}, err
	}))
	writer := startProxy(t, brokers)
	writer.expect("POST /topics/t/partitions/0", records(`"`+strings.Repeat("a", 900_000)+`"`), 200, `"offset":0`)
	const poll = "/records?max_bytes=1000&timeout=1"

	small := startProxy(t, brokers, "moldau.rest.memory.bytes=1000000")
	small.eventually("GET "+small.subscribe("small", "t", false)+poll, "", 413, "moldau.rest.memory.bytes")
	small.eventually("GET /metrics", "", 200, "moldau_rest_memory_bytes 0\n")

	c := startProxy(t, brokers, "moldau.rest.memory.bytes=2000000")
	first := c.subscribe("first", "t", false)
	second := c.subscribe("second", "t", false)
	wait.For(t, waitTimeout, func() error {
		_, _ = c.try("GET "+first+poll, "", 200) // denied if the second instance has the memory
		_, err := c.try("GET /metrics", "", 200, "moldau_rest_memory_bytes 9")
		if err == nil {
			_, err = c.try("GET "+second+poll, "", 429, "moldau.rest.memory.bytes")
		}
		return err
	})
	c.expect("DELETE "+first, "", 204)
	c.expect("DELETE "+second, "", 204)
	c.eventually("GET /metrics", "", 200, "moldau_rest_memory_bytes 0\n")
}

// The second request goes to another broker, so no closed connection reveals the move.
func TestAddressMovesToAClusterWithoutTopicIDs(t *testing.T) {
	t.Parallel()
	addresses := kfake.Ports(ports.Number(t), ports.Number(t))
	first, brokers := startPair(t, addresses)
	c := startProxy(t, brokers)
	c.expect("POST /topics/t/partitions/0", records("1"), 200, `"offset":0`)
	old := firstRecord(t, brokers, 0)
	first.Close()
	startPair(t, addresses, kfake.MaxVersions(kversion.V3_9_0()))
	c.expect("POST /topics/t/partitions/1", records("2"), 200, `"offset":0`)
	if firstRecord(t, brokers, 1).ProducerID == old.ProducerID {
		t.Error("the proxy uses the producer ID of the previous cluster")
	}
}

func TestKeysAreNormalized(t *testing.T) {
	t.Parallel()
	const key, normal = `"\u0061"`, `"a"`
	for _, test := range []struct {
		level     byte // 0 for Apache Kafka
		normalize bool
		want      string
	}{{0, true, normal}, {0, false, key}, {4, true, normal}, {4, false, key}} {
		cluster, brokers := startFake(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), kafkaClient(t, brokers))
		must(t, err)
		const levelTag = 10000
		versions.UnknownTags.Set(levelTag, []byte{0, test.level})
		cluster.ControlKey(kmsg.ApiVersions.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			resp := *versions
			resp.Version = req.GetVersion()
			return &resp, nil, test.level > 0
		})
		c := startProxy(t, brokers, fmt.Sprint("moldau.rest.json.keys.normalize=", test.normalize))
		c.expect("POST /topics/t", `{"records":[{"key":`+key+`}]}`, 200)
		got := string(firstRecord(t, brokers, 0).Key)
		if got != test.want {
			t.Errorf("%+v: got the key %s", test, got)
		}
	}
}
