package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
)

// movesSlice is how long one pass runs a plan. Moves that have started continue in the cluster, and a
// later pass completes them before it plans again.
const movesSlice = 15 * time.Second

// drain moves replicas off the leaving brokers. If a replica has no destination, it cordons and moves nothing.
func (p *pass) drain(ctx context.Context, step *decide.Step) error {
	if err := errors.Join(p.cordon(ctx, step.Joining, nil), p.cancelMovesTo(ctx, step.Leaving)); err != nil {
		return err
	}
	plan, _, err := p.plan(ctx, func(c balance.Cluster) ([]moves.Move, error) {
		return balance.DrainPlan(c, step.Leaving, p.planOptions())
	})
	if err != nil {
		return err
	}
	if err := p.cordon(ctx, step.Leaving, []string{"*"}); err != nil {
		return err
	}
	_, err = p.move(ctx, plan, step)
	return err
}

// release lets an empty broker give up its role.
func (p *pass) release(ctx context.Context, step *decide.Step) error {
	if err := p.cordon(ctx, []int32{step.Node}, []string{"*"}); err != nil {
		return err
	}
	// The last moves may have completed between two passes, which leaves their throttles behind.
	if _, err := p.move(ctx, nil, step); err != nil {
		return err
	}
	return p.setRecord(ctx, step.Node, step.Record)
}

// rebalance moves replicas to the joining brokers, and marks them as settled when a whole plan has completed.
func (p *pass) rebalance(ctx context.Context, step *decide.Step) error {
	if err := p.cordon(ctx, step.Joining, nil); err != nil {
		return err
	}
	if enabled := p.Spec.Scaling.Rebalance; enabled == nil || *enabled {
		plan, fresh, err := p.plan(ctx, func(c balance.Cluster) ([]moves.Move, error) {
			plan := balance.Compute(c, p.planOptions())
			if err := plan.Err(balance.Capacity, balance.Racks); err != nil {
				p.event(ctx, corev1.EventTypeWarning, "Unbalanced", err.Error())
			}
			return plan.ForExecutor(), nil
		})
		if err != nil {
			return err
		}
		if done, err := p.move(ctx, plan, step); err != nil || !done || !fresh {
			return err
		}
	}
	for _, id := range step.Joining {
		if err := p.setRecord(ctx, id, decide.Record{Held: p.node(id).Roles, Settled: true}); err != nil {
			return err
		}
	}
	return nil
}

func (p *pass) planOptions() balance.Options {
	return balance.Options{DiskLimit: float64(p.Spec.Scaling.DiskLimitPercent) / 100}
}

// plan returns the moves in progress. If there are none, it returns a fresh plan.
func (p *pass) plan(ctx context.Context, compute func(balance.Cluster) ([]moves.Move, error)) (plan []moves.Move, fresh bool, err error) {
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	if plan, err = executor.Active(ctx, p.admin); err != nil || len(plan) > 0 {
		return plan, false, err
	}
	sample, err := clusterload.Read(ctx, p.admin, sysclock.New())
	if err != nil {
		return nil, false, err
	}
	for i := range sample.Cluster.Brokers {
		// A broker may not have applied the removal of its cordon yet.
		b := &sample.Cluster.Brokers[i]
		if slices.ContainsFunc(p.state.Nodes, func(n decide.Node) bool { return n.ID == b.ID && n.Wanted.Has(decide.Broker) && !n.Settled }) {
			b.Cordoned = false
		}
	}
	plan, err = compute(sample.Cluster)
	return plan, true, err
}

// move runs a plan for at most movesSlice, and reports whether it has completed.
func (p *pass) move(ctx context.Context, plan []moves.Move, step *decide.Step) (done bool, err error) {
	opts := executor.Options{Limits: p.Spec.Scaling.Limits(), Clock: sysclock.New()}
	slice, cancel := context.WithTimeout(ctx, movesSlice)
	defer cancel()
	progress, err := executor.Run(slice, p.admin, plan, opts)
	if len(plan) > 0 {
		step.Message += fmt.Sprintf(": %d of %d moves are complete, %d of %d bytes", progress.Done, len(plan), progress.BytesCopied, progress.BytesTotal)
	}
	if slice.Err() != nil && ctx.Err() == nil && len(plan) > 0 {
		return false, nil
	}
	return err == nil, err
}

// cordon sets the cordoned directories of the registered brokers among ids.
func (p *pass) cordon(ctx context.Context, ids []int32, dirs []string) error {
	for _, n := range p.state.Nodes {
		if n.Registered && slices.Contains(ids, n.ID) {
			if err := p.admin.Cordon(ctx, n.ID, dirs); err != nil && n.InService {
				return fmt.Errorf("cannot change the cordon of broker %d: %w", n.ID, err)
			}
		}
	}
	return nil
}

// cancelMovesTo cancels the reassignments that add a replica to one of the brokers. Such a move
// never completes if the broker is offline.
func (p *pass) cancelMovesTo(ctx context.Context, ids []int32) error {
	_, partitions, err := p.admin.Placement(ctx)
	canceled := map[moves.Key][]int32{}
	for key, partition := range partitions {
		if slices.ContainsFunc(partition.Adding, func(id int32) bool { return slices.Contains(ids, id) }) {
			canceled[key] = nil
		}
	}
	if err != nil || len(canceled) == 0 {
		return err
	}
	results, err := p.admin.Reassign(ctx, canceled)
	for key, failure := range results {
		if failure != nil {
			return fmt.Errorf("cannot cancel the move of %s: %w", key, failure)
		}
	}
	return err
}
