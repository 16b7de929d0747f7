package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// FinalizeOptions controls Finalize.
type FinalizeOptions struct {
	// Level is the target. 0 selects the newest level that this binary or the broker supports. For a cluster
	// below the level of version 0.5.0, it selects that level.
	Level int16
	// DryRun checks that all nodes support the level, and changes nothing.
	DryRun bool
}

// Finalization is the result of Finalize. The levels are equal if no upgrade was pending.
type Finalization struct {
	Previous int16 `json:"previousLevel"`
	Level    int16 `json:"level"`
	DryRun   bool  `json:"dryRun"`
	// Switch is set if a switch from Kafka's controllers was pending.
	Switch bool `json:"switch,omitempty"`
}

// Levels returns the cluster level as one broker reports it.
func (c *Client) Levels(ctx context.Context) (clusterlevel.State, error) {
	return clusterlevel.Read(ctx, c.seed)
}

// Finalize raises the cluster level, after which older releases cannot run in the cluster. It
// also completes a switch from Kafka's controllers, and waits until all brokers in service have synced
// their replicas. It changes nothing if neither is pending. If a node does not support the level, the
// error matches kerr.InvalidUpdateVersion and names the node.
func (c *Client) Finalize(ctx context.Context, opts FinalizeOptions) (Finalization, error) {
	state, err := c.Levels(ctx)
	if err != nil {
		return Finalization{}, err
	}
	if state.Level == nil {
		return Finalization{}, errors.New("the broker reports no cluster level: " +
			"it runs Apache Kafka or Moldau 0.1.0, or Kafka's controllers still manage it")
	}
	newest := int16(clusterlevel.Newest)
	if !state.Allows(clusterlevel.Version05) { // no broker of this version serves clients at such a level
		newest = clusterlevel.Version05
	}
	target := cmp.Or(opts.Level, max(state.Supported, newest))
	done := Finalization{Previous: *state.Level, Level: max(target, *state.Level), DryRun: opts.DryRun}
	// An earlier call may have failed while it waited for another broker.
	done.Switch = state.Unfinalized || (state.Allows(newest) && errors.Is(c.checkSwitched(ctx), errUnfinalized))
	if state.Allows(target) && !done.Switch {
		return done, nil
	}
	const upgrade = 1
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.TimeoutMillis, req.ValidateOnly = int32(min(c.timeout, time.Hour).Milliseconds()), opts.DryRun
	req.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: clusterlevel.Feature, MaxVersionLevel: done.Level, UpgradeType: upgrade},
	}
	resp, err := req.RequestWith(ctx, c.seed)
	if err != nil {
		return Finalization{}, changeError(err)
	}
	if err := codeError(resp.ErrorCode, resp.ErrorMessage); err != nil {
		return Finalization{}, err
	}
	if opts.DryRun {
		return done, nil
	}
	if done.Switch {
		err = retryPolicy().Retry(ctx, func() error { return c.checkSwitched(ctx) })
		if err != nil {
			return done, err
		}
	}
	return done, c.awaitLevel(ctx, target)
}

var errUnfinalized = errors.New("its replicas do not have their final durability yet")

// checkSwitched returns an error unless each broker in service reports that it has completed the switch.
func (c *Client) checkSwitched(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, c.seed)
	if err != nil {
		return waits.For(waits.Metadata, err)
	}
	for _, b := range resp.Brokers {
		state, err := clusterlevel.Read(ctx, c.broker(b.NodeID))
		if state.Unfinalized || (err == nil && state.Level == nil) {
			err = errUnfinalized
		}
		if err != nil {
			return waits.For(waits.Metadata, fmt.Errorf("broker %d: %w", b.NodeID, err))
		}
	}
	return nil
}

// awaitLevel waits until the broker reports a level, so that the caller's next request sees it.
func (c *Client) awaitLevel(ctx context.Context, level int16) error {
	return retryPolicy().Retry(ctx, func() error {
		state, err := c.Levels(ctx)
		if err == nil && state.Allows(level) {
			return nil
		}
		return waits.For(waits.Metadata, fmt.Errorf("level %d is finalized, but the broker does not report it yet", level))
	})
}

// UnregisterController removes the registration of a controller that is not a voter, so that it no
// longer prevents a finalization. A controller that is still running registers again.
func (c *Client) UnregisterController(ctx context.Context, id int32) error {
	req := kmsg.NewPtrUnregisterControllerRequest()
	req.ControllerID = id
	resp, err := req.RequestWith(ctx, c.seed)
	if err != nil {
		return changeError(err)
	}
	return codeError(resp.ErrorCode, resp.ErrorMessage)
}

// ForgetController is like UnregisterController for a node that has left the cluster, and reports whether it
// was registered as a controller. A cluster that cannot unregister controllers has no finalization either.
func (c *Client) ForgetController(ctx context.Context, id int32) (found bool, err error) {
	err = c.UnregisterController(ctx, id)
	if errors.Is(err, kerr.ControllerIDNotRegistered) || IsUnsupported(err) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot unregister controller %d: %w", id, err)
	}
	return true, nil
}
