package rest

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/metadata"
)

const (
	watchInterval = 5 * time.Second
	watchTimeout  = 5 * time.Second
	// failuresMax is the number of failed checks after which the proxy is not ready.
	failuresMax = 3
)

// clusterWatch keeps the cluster ID and the readiness up to date. The ID changes if the brokers' address
// moves to a restored cluster or a mirror.
type clusterWatch struct {
	host *service.Host
	// client is not shared with requests, whose load and quotas must not affect the readiness.
	client *kgo.Client
	known  chan struct{} // closed when the first check has succeeded
	latest atomic.Pointer[string]
}

func newClusterWatch(h *service.Host) (*clusterWatch, error) {
	client, err := h.Client()
	return &clusterWatch{host: h, client: client, known: make(chan struct{})}, err
}

func (c *clusterWatch) id() string { return *c.latest.Load() }

func (c *clusterWatch) run(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; {
		pause := watchInterval
		if err := c.check(ctx); err == nil {
			if failures >= failuresMax {
				c.host.Ready()
			}
			failures = 0
		} else if ctx.Err() == nil {
			failures, pause = failures+1, time.Second
			if failures >= failuresMax {
				c.host.Unready("cannot reach the cluster: " + err.Error())
			}
		}
		c.host.Clock.Sleep(pause, ctx.Done())
	}
}

func (c *clusterWatch) check(ctx context.Context) error {
	ctx, cancel := timeout.Context(ctx, c.host.Clock, watchTimeout)
	defer cancel()
	resp, err := metadata.Request().RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	if resp.ClusterID == nil {
		return errors.New("the broker reports no cluster ID")
	}
	previous := c.latest.Load()
	if previous == nil || *previous != *resp.ClusterID {
		if err := c.host.RequireLevel(ctx, c.client); err != nil {
			return err
		}
	}
	c.latest.Store(resp.ClusterID)
	if previous == nil {
		c.host.Ready()
		close(c.known)
	}
	return nil
}
