package cluster

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/internal/client/admin"
)

// syncLevel reports the level of a cluster whose nodes match the spec. A finalization cannot be undone,
// so it also waits for the services and for all other work.
func (p *pass) syncLevel(ctx context.Context) error {
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	state, err := p.admin.Levels(ctx)
	if err != nil {
		return err
	}
	for _, n := range p.state.Nodes {
		if !state.Allows(state.Supported) && !(n.Held | n.Wanted | n.PodRoles).Has(decide.Controller) {
			if err := p.forgetController(ctx, n.ID); err != nil {
				return err
			}
		}
	}
	if want := p.Spec.FinalizeLevel; want > 0 && p.invalid == nil && len(p.pending) == 0 && len(p.failures) == 0 {
		done, err := p.admin.Finalize(ctx, admin.FinalizeOptions{Level: int16(want)})
		if err != nil {
			return fmt.Errorf("cannot finalize level %d: %w", want, err)
		}
		if done.Level > done.Previous {
			p.event(ctx, corev1.EventTypeNormal, "Finalize", fmt.Sprintf("finalized level %d", done.Level))
		}
		state.Level = &done.Level
	}
	p.status.Level, p.status.PendingLevel = 0, 0
	if state.Level != nil {
		p.status.Level = int32(*state.Level)
	}
	if !state.Allows(state.Supported) {
		p.status.PendingLevel = int32(state.Supported)
	}
	return nil
}

// forgetController unregisters a node that may have been a controller, so that it blocks no finalization.
func (p *pass) forgetController(ctx context.Context, id int32) error {
	if !p.state.Observed {
		return nil
	}
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	found, err := p.admin.ForgetController(ctx, id)
	if found {
		p.event(ctx, corev1.EventTypeNormal, string(decide.Unregister), fmt.Sprintf("unregistered controller %d", id))
	}
	return err
}
