package mm2

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/kafkaclient/drill"
	"github.com/moldau/moldau/internal/service"
)

const (
	// drillTimeout limits the check before an election, so that an unreachable cluster does not delay it.
	drillTimeout = 2 * time.Second
	// drillPoll is the time between two such checks.
	drillPoll = time.Second
)

var errDrill = errors.New("is a drill, so its flows are paused; " + drill.Remedy)

// drillCheck remembers that a cluster is not a drill. Only a restore starts one, and clients do not follow
// their cluster into a restore.
type drillCheck struct {
	alias string
	// requireLevel checks the level of a flow's target first. It is nil for a cluster that is only a source.
	requireLevel func(context.Context, *kgo.Client) error
	passed       atomic.Bool
}

// checkDrill returns an error unless no cluster is a drill. A drill must neither feed a real cluster nor
// write its progress to one.
func checkDrill(ctx context.Context, clusters ...cluster) error {
	for _, c := range clusters {
		if c.drill.passed.Load() {
			continue
		}
		if c.drill.requireLevel != nil {
			if err := c.drill.requireLevel(ctx, c.control.Client); err != nil {
				return fmt.Errorf("cluster %s: %w", c.drill.alias, err)
			}
		}
		active, err := drill.Active(ctx, c.control.Client)
		if err != nil {
			return fmt.Errorf("cluster %s: %w", c.drill.alias, err)
		}
		if active {
			return fmt.Errorf("cluster %s %w", c.drill.alias, errDrill)
		}
		c.drill.passed.Store(true)
	}
	return nil
}

// awaitEndOfDrill keeps an instance out of the election while a cluster is known to be a drill, because it
// could take the flow from the instances of the original cluster.
func awaitEndOfDrill(ctx context.Context, h *service.Host, c cluster, report func(error)) {
	for paused := false; ; {
		bounded, cancel := timeout.Context(ctx, h.Clock, drillTimeout)
		err := checkDrill(bounded, c)
		cancel()
		if errors.Is(err, errDrill) {
			paused = true
			report(err)
		}
		if err == nil || !paused || !h.Clock.Sleep(drillPoll, ctx.Done()) {
			return
		}
	}
}

// unlessDrill delays a job until a session has checked both clusters.
func (f *flow) unlessDrill(job func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !f.source.drill.passed.Load() || !f.target.drill.passed.Load() {
			return errNotReady
		}
		return job(ctx)
	}
}
