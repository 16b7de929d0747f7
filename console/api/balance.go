package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
	"github.com/moldau/moldau/internal/service"
)

const (
	// loadInterval is the time over which the console measures network load.
	loadInterval = time.Second
	// balanceTimeout limits the requests for one plan.
	balanceTimeout = 30 * time.Second
	// shownMovesMax is the number of moves that the page lists.
	shownMovesMax = 200
)

// balancePlan returns the load, a plan and the running reassignments, in the form of the balancer's
// status. The page uses it if the cluster has no balancer.
func balancePlan(r *request) (any, error) {
	err := r.requireQuorum("the balance")
	if err != nil {
		return nil, err
	}
	ctx, cancel := timeout.Context(r.Context(), r.api.Clock, balanceTimeout)
	defer cancel()
	client := admin.NewClient(r.client, balanceTimeout)
	cluster, err := clusterload.Collect(ctx, client, r.api.Clock, loadInterval)
	if err != nil {
		return nil, err
	}
	running, err := executor.Describe(ctx, client)
	if err != nil {
		return nil, err
	}
	if err := r.hideTopics(ctx, running); err != nil {
		return nil, err
	}
	result := map[string]any{"plan": balance.Compute(cluster, balance.Options{}).Summarize(shownMovesMax, 0)}
	all := r.cluster.Watch.Glance(ctx)
	seen, err := visible(r, all)
	if err != nil {
		return nil, err
	}
	result["partial"] = len(seen.Topics) < len(all.Topics)
	if len(running) > 0 {
		p := moves.Progress{Moves: running[:min(len(running), shownMovesMax)], Running: len(running)}
		for _, m := range running {
			p.BytesCopied, p.BytesTotal = p.BytesCopied+m.BytesCopied, p.BytesTotal+m.BytesTotal
		}
		result["progress"] = p
	}
	return result, nil
}

// hideTopics replaces the names of the topics that the caller may not describe. Brokers list all reassignments for a
// caller who may describe the cluster.
func (r *request) hideTopics(ctx context.Context, running []moves.Status) error {
	if !r.cluster.Signed {
		return nil
	}
	topics := make([]string, len(running))
	for i, m := range running {
		topics[i] = m.Topic
	}
	allowed, err := service.CallerOf(ctx).MayEach(ctx, kmsg.ACLOperationDescribe, topics)
	for i, may := range allowed {
		if !may {
			running[i].Topic = "(hidden)"
		}
	}
	return err
}
