package moving

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/clikit"
)

// The metadata lists a stopped broker until the client has tried to connect to it.
func TestReadWaitsForFencing(t *testing.T) {
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer fake.Close()
	running := netip.MustParseAddrPort(fake.ListenAddrs()[0])
	var fenced atomic.Bool
	fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.ControllerID = 0
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: running.Addr().String(), Port: int32(running.Port())}, {NodeID: 1, Host: "stopped", Port: 1}}
		return resp, nil, !fenced.Load()
	})
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == running.String() {
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		fenced.Store(true)
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(running.String()), kgo.Dialer(dial), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	sample, err := Read(t.Context(), admin.NewClient(client, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if !fenced.Load() || len(sample.Cluster.Brokers) != 1 {
		t.Errorf("fenced is %t, and the brokers are %v", fenced.Load(), sample.Cluster.Brokers)
	}
}

func TestRunEndsAfterASignalIfTheClusterIsGone(t *testing.T) {
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	terminate := sync.OnceValue(func() error { return self.Signal(syscall.SIGTERM) })
	dial := func(context.Context, string, string) (net.Conn, error) {
		if err := terminate(); err != nil {
			t.Error(err)
		}
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers("gone:1"), kgo.Dialer(dial), kgo.DisableClientMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	a := &clikit.App{Timeout: 10 * time.Millisecond}
	a.Err = io.Discard
	plan := []moves.Move{{Topic: "t", From: []int32{1}, To: []int32{2}}}
	_, err = Run(a, admin.NewClient(client, a.Timeout), plan, Flags{}, false)
	if err == nil || !strings.Contains(err.Error(), "--resume or --cancel") {
		t.Errorf("got %v", err)
	}
}
