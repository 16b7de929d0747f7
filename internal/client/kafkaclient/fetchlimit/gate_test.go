package fetchlimit

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// newPlainCluster returns a cluster with uncompressed batches of 1 MiB in four partitions.
func newPlainCluster(t *testing.T, batches int) *cluster {
	c := newCluster(t, 4)
	c.producer = c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2*mib))
	for i := range batches {
		c.write(int32(i%4), make([]byte, mib))
	}
	return c
}

// No reader polls before the budget is crowded, so all of them try to buffer a batch of each broker.
func TestManyReadersOfUncompressedBatches(t *testing.T) {
	const readers, batches = 30, 4
	c := newPlainCluster(t, batches)
	b, g := budget.WithLimit(32*mib), &gauge{}
	var clients []*kgo.Client
	for range readers {
		clients = append(clients, c.consumer(b, g))
	}
	for _, client := range clients {
		awaitResponse(t, client)
	}
	var all sync.WaitGroup
	for _, client := range clients {
		all.Go(func() {
			readAll(t, client, batches)
			client.Close()
		})
	}
	all.Wait()
	if peak := g.peak.Load(); peak > 16*mib {
		t.Errorf("the clients buffered %d MiB with a budget of 16 MiB", peak/mib)
	}
	if size := b.Size(budget.Buffers); size != budget.WithLimit(32*mib).Size(budget.Buffers) {
		t.Errorf("closed clients still shrink the pool to %d bytes", size)
	}
}

// awaitResponse returns when a client has buffered a response, or delays one.
func awaitResponse(t *testing.T, client *kgo.Client) {
	l := client.OptValue(kgo.WithDecompressor).(*Limiter)
	err := wait.Every(time.Minute, time.Millisecond, func() error {
		return wait.Expect(l.Delays() || client.BufferedFetchRecords() > 0, "the client has no response")
	})
	if err != nil {
		t.Fatal(err)
	}
}

// exhausted returns a budget whose overdrafts a stalled reader holds, and that reader's account.
func exhausted() (*budget.Budget, *budget.Account) {
	b := budget.WithLimit(32 * mib)
	stalled := b.Open(budget.Buffers)
	stalled.Exceeds(8 * mib)
	return b, stalled
}

// patient keeps a wait from ending before the timeout of the test.
func patient() kgo.Opt { return kgo.RequestTimeoutOverhead(15 * time.Minute) }

func TestWaitingClientRebalancesAndCloses(t *testing.T) {
	c := newPlainCluster(t, 4)
	b, stalled := exhausted()
	member := func() *kgo.Client {
		client := c.consumer(b, &gauge{}, patient(), kgo.ConsumerGroup("g"), kgo.DisableAutoCommit(),
			kgo.HeartbeatInterval(100*time.Millisecond))
		awaitResponse(t, client)
		if client.BufferedFetchRecords() > 0 {
			t.Fatal("the client has buffered records beyond the budget")
		}
		return client
	}
	first := member()
	member().Close() // it gets a response only after the first member has given up partitions
	stalled.Close()
	readAll(t, first, 4)
}

func TestResponseIsFetchedAgainAfterItsDeadline(t *testing.T) {
	c := newPlainCluster(t, 4)
	b, stalled := exhausted()
	client := c.consumer(b, &gauge{}, kgo.RequestTimeoutOverhead(time.Second), kgo.WithHooks(closeOnTimeout{stalled}))
	readAll(t, client, 4)
}

type closeOnTimeout struct{ account *budget.Account }

func (h closeOnTimeout) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if errors.Is(err, errNoRoom) {
		h.account.Close()
	}
}

func TestEssentialReaderNeverWaits(t *testing.T) {
	c := newPlainCluster(t, 8)
	b, _ := exhausted()
	readAll(t, c.consumer(b, &gauge{}, patient(), Essential()), 8)
}

// The application's fetch shares the connection with the response that waits.
func TestOwnFetchPassesAWaitingResponse(t *testing.T) {
	c := newPlainCluster(t, 4)
	b, _ := exhausted()
	client := c.consumer(b, &gauge{}, patient())
	awaitResponse(t, client)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, broker := range client.DiscoveredBrokers() {
		if _, err := broker.Request(ctx, kmsg.NewPtrFetchRequest()); err != nil {
			t.Error(err)
		}
	}
}

func TestWrapKeepsTLS(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	secure := kgo.DialTLSConfig(server.Client().Transport.(*http.Transport).TLSClientConfig)
	seed := kgo.SeedBrokers(server.Listener.Addr().String())
	client, err := kgo.NewClient(Wrap(budget.New(), []kgo.Opt{seed, secure, kgo.DisableClientMetrics()})...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	dialed, err := client.OptValue(kgo.Dialer).(dialFunc)(t.Context(), "tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer dialed.Close()
	if _, isTLS := Dialed(dialed).(*tls.Conn); !isTLS {
		t.Errorf("the connection is a %T", Dialed(dialed))
	}
	if kgo.ValidateOpts(Wrap(budget.New(), []kgo.Opt{secure, kgo.Dialer(new(net.Dialer).DialContext)})...) == nil {
		t.Error("a dialer has silently replaced TLS")
	}
}
