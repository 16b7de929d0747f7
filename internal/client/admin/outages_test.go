package admin

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
)

func startFake(t *testing.T, brokers int) *kfake.Cluster {
	fake, err := kfake.NewCluster(kfake.NumBrokers(brokers), kfake.SeedTopics(3, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return fake
}

func clientOf(t *testing.T, fake *kfake.Cluster, timeout time.Duration, opts ...kgo.Opt) *Client {
	raw, err := kgo.NewClient(append(opts, kgo.SeedBrokers(fake.ListenAddrs()[0]))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(raw.Close)
	return NewClient(raw, timeout)
}

func TestDescribeClusterWithAFrozenBroker(t *testing.T) {
	fake := startFake(t, 2)
	client := clientOf(t, fake, time.Second, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != fake.ListenAddrs()[0] {
			<-ctx.Done()
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cluster, err := client.DescribeCluster(ctx, ClusterOptions{Exposed: func(func(string) string) []string { return nil }})
	if err != nil || ctx.Err() != nil || len(cluster.Brokers) != 2 || cluster.Partitions.All != 3 {
		t.Errorf("got %+v, %v, %v", cluster, err, ctx.Err())
	}
}

// The coordinator fails before the request, and its successor fails during the backup.
func TestBackUpNowWaitsForTheNextCoordinator(t *testing.T) {
	fake := startFake(t, 1)
	unavailable := kmsg.NewPtrDescribeClusterResponse()
	unavailable.ErrorCode = kerr.CoordinatorNotAvailable.Code
	stored := operation.NewResponse(backupapi.Status{Coordinator: 3, Wanted: 5, Newest: &backupapi.Point{Sequence: 5}})
	responses := []*kmsg.DescribeClusterResponse{unavailable, operation.NewResponse(backupapi.Status{Coordinator: 2, Wanted: 5}), unavailable, stored, stored, stored}
	fake.ControlKey(int16(kmsg.DescribeCluster), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := *responses[0]
		responses = responses[1:]
		resp.Version = req.GetVersion()
		return &resp, nil, true
	})
	status, err := clientOf(t, fake, time.Minute).BackUpNow(t.Context(), false, func(backupapi.Status) {})
	if err != nil || status.Coordinator != 3 {
		t.Errorf("got %+v, %v", status, err)
	}
}
