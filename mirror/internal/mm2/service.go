package mm2

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror/internal/mm2/config"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// Load interprets the properties of an mm2.properties file, and returns the service that runs them.
// If targets is not empty, the service writes only to those clusters.
func Load(given []properties.Property, targets []string) (*service.Definition, *service.Settings, []string, error) {
	c, err := config.Parse(given, targets)
	if c == nil {
		return nil, nil, nil, err
	}
	def := &service.Definition{
		Name: "mirrormaker", About: "a MirrorMaker 2 replacement", Port: 8086,
		Run: func(ctx context.Context, h *service.Host) error { return run(ctx, h, c) },
	}
	warnings := c.Warnings
	for _, cluster := range c.Clusters {
		security, more, invalid := service.Load(def, cluster.Security)
		if security.HasCredentials() {
			def.Credentials = "those of cluster " + cluster.Alias
		}
		if warnings = append(warnings, more...); invalid != nil {
			err = errors.Join(err, fmt.Errorf("cluster %s: %w", cluster.Alias, invalid))
		}
	}
	if err != nil {
		return nil, nil, nil, err
	}
	// The HTTP server authenticates its callers with the first cluster.
	first := c.Clusters[0]
	own := slices.Concat(first.Security, c.Rest, []properties.Property{{Name: "bootstrap.servers", Value: strings.Join(first.Brokers, ",")}})
	settings, more, err := service.Load(def, own)
	return def, settings, append(warnings, more...), err
}

// cluster is the link to a cluster, and the client for everything except the copied records.
type cluster struct {
	*link.Link
	control *link.Client
	drill   *drillCheck
}

func run(ctx context.Context, h *service.Host, c *config.Config) error {
	clusters := map[string]cluster{}
	for _, one := range c.Clusters {
		l, err := link.New(h, one)
		if err != nil {
			return err
		}
		clusters[one.Alias] = cluster{l, l.Client(), &drillCheck{alias: one.Alias}}
		defer clusters[one.Alias].control.Close()
	}
	for _, one := range c.Flows {
		clusters[one.Target].drill.requireLevel = h.RequireLevel
	}
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel()
	for _, one := range c.Clusters {
		topics := c.DefaultedTopics(one.Alias)
		if len(topics) > 0 {
			defer replication.Start(ctx, replication.Config{
				Client: clusters[one.Alias].control.Client, Clock: h.Clock, Logger: h.Logger.With("cluster", one.Alias), Topics: topics,
			})()
		}
	}
	var flows collector
	for _, one := range c.Flows {
		f := newFlow(h, c, one, clusters[one.Source], clusters[one.Target])
		flows = append(flows, f)
		all.Go(func() { f.run(ctx) })
	}
	h.Metrics.MustRegister(flows)
	for _, beat := range c.Heartbeats {
		all.Go(func() { emitHeartbeats(ctx, h, clusters[beat.Source], clusters[beat.Target], beat) })
	}
	h.Ready() // an edge site must start while its link is down
	return h.Serve(ctx, http.NotFoundHandler())
}

// emitHeartbeats writes heartbeats to the target. Every instance does so, without an election.
func emitHeartbeats(ctx context.Context, h *service.Host, source, target cluster, beat config.Heartbeat) {
	topic, failing := link.Compacted(config.HeartbeatsTopic, 1, beat.Replicas), false
	awaitEndOfDrill(ctx, h, source, func(error) {}) // the flows report it
	for {
		err := checkDrill(ctx, target)
		if err == nil {
			err = target.control.Append(ctx, topic, []*kgo.Record{state.Heartbeat(beat.Source, beat.Target, h.Clock.Wall())})
		}
		if err != nil && !failing && ctx.Err() == nil {
			h.Logger.Warn("cannot emit heartbeats", "flow", beat.Source+"->"+beat.Target, "error", err)
		}
		if failing = err != nil; !h.Clock.Sleep(beat.Interval, ctx.Done()) {
			return
		}
	}
}

// outlive returns a context that is canceled a grace period after ctx, or when the process dies.
func outlive(ctx context.Context, h *service.Host, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(h.Life)
	forget := context.AfterFunc(ctx, func() {
		h.Clock.Sleep(grace, longer.Done())
		cancel()
	})
	return longer, func() { forget(); cancel() }
}
