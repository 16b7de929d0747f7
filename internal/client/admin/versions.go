package admin

import (
	"context"
	"sync"

	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Versions returns the release of each broker that reports one in time. That requires Describe on the cluster.
func (c *Client) Versions(ctx context.Context, brokers []int32) map[int32]string {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	reports := make([]healthapi.Node, len(brokers))
	var all sync.WaitGroup
	for i, id := range brokers {
		all.Go(func() {
			request := healthapi.Request{Op: healthapi.OpReport}
			_ = healthclient.Send(ctx, c.Kafka().Broker(int(id)), request, &reports[i]) // the version is optional
		})
	}
	all.Wait()
	versions := map[int32]string{}
	for i, id := range brokers {
		if reports[i].Version != "" {
			versions[id] = reports[i].Version
		}
	}
	return versions
}
