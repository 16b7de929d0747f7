package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/balance"
	"github.com/moldau/moldau/internal/client/balance/clusterload"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/balance/moves/executor"
)

// changeReplicas changes the replication factor of a topic. With the query parameter dry, it only
// returns the plan.
func changeReplicas(r *request) (any, error) {
	var params struct {
		Replicas int     `json:"replicas"`
		Nodes    []int32 `json:"nodes"`    // eligible brokers; empty means all
		Throttle int64   `json:"throttle"` // bytes per second for each broker; 0 means no throttle
		Seen     state   `json:"seen"`     // from the dry run
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	t, _, err := r.findTopic()
	switch {
	case err != nil:
		return nil, err
	case params.Replicas < 1:
		return nil, badRequest(fmt.Sprintf("invalid replication factor %d: must be positive", params.Replicas))
	case params.Throttle < 0:
		return nil, badRequest(fmt.Sprintf("invalid throttle %d: must not be negative", params.Throttle))
	}
	ctx, cancel := r.bounded()
	defer cancel()
	sample, err := clusterload.ReadPlacement(ctx, r.admin())
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(sample.Cluster.Partitions, func(p balance.Partition) bool { return p.Topic == t.Name && p.Fixed }) {
		return nil, errReassigning
	}
	ofTopic := func(key moves.Key) bool { return key.Topic == t.Name }
	plan, err := balance.ResizePlan(sample.Cluster, ofTopic, params.Replicas, params.Nodes)
	if err != nil {
		return nil, badRequest(err.Error())
	}
	err = params.Seen.check("the reassignment", planState(plan))
	if err != nil {
		return nil, err
	}
	if r.URL.Query().Get("dry") == "" && len(plan) > 0 {
		err = r.api.mover.start(ctx, r, plan, params.Throttle)
	}
	return describePlan(plan), err
}

// describePlan returns the moves of a plan and the number of bytes that they copy.
func describePlan(plan []moves.Move) any {
	type move struct {
		Partition int32   `json:"partition"`
		From      []int32 `json:"from"`
		To        []int32 `json:"to"`
	}
	list, bytes := []move{}, int64(0)
	for _, m := range plan {
		list = append(list, move{m.Partition, m.From, m.To})
		bytes += m.Bytes * int64(len(without(m.To, m.From)))
	}
	return map[string]any{"moves": list, "bytes": bytes, "seen": planState(plan)}
}

func planState(plan []moves.Move) state {
	current := state{}
	for _, m := range plan {
		current[fmt.Sprint("partition ", m.Partition)] = fmt.Sprint(m.From, " → ", m.To)
	}
	return current
}

// listMoves returns the ongoing reassignments of a topic and their progress.
func listMoves(r *request) (any, error) {
	t, _, err := r.findTopic()
	err = cmp.Or(err, r.requireQuorum("their state"))
	if err != nil {
		return nil, err
	}
	var of kadm.TopicsSet
	for _, p := range t.Partitions {
		of.Add(t.Name, p.Number)
	}
	resp, err := r.reader.ListPartitionReassignments(r.Context(), of)
	if err != nil {
		return nil, err
	}
	type move struct {
		Partition int32   `json:"partition"`
		Adding    []int32 `json:"adding"`
		Removing  []int32 `json:"removing"`
		Copied    int64   `json:"copied"` // bytes, summed over the new replicas
		Bytes     int64   `json:"bytes"`
	}
	out, sizes := []move{}, map[int32]map[int32]int64{}
	if len(resp.Sorted()) > 0 {
		dirs, _ := r.reader.DescribeAllLogDirs(r.Context(), of) // the reassignments are useful even without sizes
		for _, dir := range dirs.Sorted() {
			for _, p := range dir.Topics.Sorted() {
				if sizes[p.Partition] == nil {
					sizes[p.Partition] = map[int32]int64{}
				}
				sizes[p.Partition][p.Broker] = p.Size
			}
		}
	}
	for _, m := range resp.Sorted() {
		one := move{Partition: m.Partition, Adding: m.AddingReplicas, Removing: m.RemovingReplicas}
		if int(m.Partition) < len(t.Partitions) {
			whole := sizes[m.Partition][t.Partitions[m.Partition].Leader]
			for _, id := range m.AddingReplicas {
				one.Bytes += whole
				one.Copied += min(sizes[m.Partition][id], whole)
			}
		}
		out = append(out, one)
	}
	result := map[string]any{"of": len(t.Partitions)}
	if run := r.api.mover.find(r); run != nil {
		status := run.status.Load()
		result["run"] = status
		for _, m := range status.remaining { // clients take an empty list for the end
			if _, listed := resp[t.Name][m.Partition]; !listed {
				out = append(out, move{Partition: m.Partition, Adding: without(m.To, m.From), Removing: without(m.From, m.To)})
			}
		}
	}
	result["moves"] = out
	return result, nil
}

func without(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}

// stopMoves cancels the reassignments of a topic and removes their throttles, including those that
// another client has started.
func stopMoves(r *request) (any, error) {
	t, _, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	// The throttles must be removed even if the browser disconnects.
	ctx, cancel := timeout.Context(context.WithoutCancel(r.Context()), r.api.Clock, adminTimeout)
	defer cancel()
	stopped, err := r.api.mover.stop(ctx, r)
	if err != nil {
		return nil, err
	}
	active, err := executor.Active(ctx, r.admin())
	if err != nil {
		return nil, err
	}
	active = slices.DeleteFunc(active, func(m moves.Move) bool { return m.Topic != t.Name })
	if len(active) == 0 {
		if stopped {
			return nil, nil
		}
		return nil, httpError{http.StatusNotFound, "no reassignment is in progress"}
	}
	canceled := make(chan struct{})
	close(canceled)
	_, err = executor.Run(ctx, r.admin(), active, executor.Options{Clock: r.api.Clock, Cancel: canceled})
	return nil, unlessCanceled(err)
}

// unlessCanceled returns nil for the error of a successful cancellation, and other errors unchanged.
func unlessCanceled(err error) error {
	if errors.Is(err, executor.ErrCanceled) {
		return nil
	}
	return err
}
