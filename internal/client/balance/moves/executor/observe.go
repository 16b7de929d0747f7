package executor

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

// brokerState is what one broker contributes to an observation.
type brokerState struct {
	replicas map[moves.Key]moves.Replica // nil if the broker did not respond
	latency  time.Duration               // 0 if the broker did not respond
	err      error
}

// observe reads the state of the cluster and of the replicas of the watched partitions.
func observe(ctx context.Context, client *admin.Client, clk clock.Clock, watched []moves.Key) (*moves.Observation, error) {
	brokers, partitions, err := client.Placement(ctx)
	if err != nil {
		return nil, fmt.Errorf("describe the partitions: %w", err)
	}
	led, hosted := map[int32]moves.Key{}, map[int32][]moves.Key{}
	for key, p := range partitions { //det:ok a minimum
		if first, known := led[p.Leader]; !known || key.Compare(first) < 0 {
			led[p.Leader] = key
		}
	}
	for _, key := range watched {
		for _, id := range partitions[key].Replicas {
			hosted[id] = append(hosted[id], key)
		}
	}
	states := make([]brokerState, len(brokers))
	var requests sync.WaitGroup
	for i, id := range brokers {
		requests.Go(func() { states[i] = observeBroker(ctx, client, clk, id, led[id], hosted[id]) })
	}
	requests.Wait()
	o := &moves.Observation{
		At: clk.Mono().Sub(0), Brokers: brokers, Partitions: partitions,
		Replicas: map[int32]map[moves.Key]moves.Replica{}, Latency: map[int32]time.Duration{},
	}
	for i, s := range states {
		if permanent(s.err) {
			return nil, s.err
		}
		if o.Replicas[brokers[i]] = s.replicas; s.latency > 0 {
			o.Latency[brokers[i]] = s.latency
		}
	}
	return o, nil
}

func observeBroker(ctx context.Context, client *admin.Client, clk clock.Clock, id int32, led moves.Key, keys []moves.Key) (s brokerState) {
	for range 2 { // the first probe may have to connect
		began := clk.Mono()
		if client.Probe(ctx, id, led) != nil {
			return brokerState{}
		}
		if took := max(clk.Mono().Sub(began), 1); s.latency == 0 || took < s.latency {
			s.latency = took
		}
	}
	if len(keys) > 0 {
		s.replicas, s.err = replicasOf(ctx, client, id, keys)
	}
	return s
}

// replicasOf describes a broker's replicas of the given partitions, or of all partitions if keys is nil.
func replicasOf(ctx context.Context, client *admin.Client, broker int32, keys []moves.Key) (map[moves.Key]moves.Replica, error) {
	dirs, err := client.DescribeLogDirs(ctx, broker, keys)
	if err != nil {
		return nil, err
	}
	replicas := map[moves.Key]moves.Replica{}
	for _, dir := range dirs {
		for _, found := range dir.Replicas {
			r := replicas[found.Key()]
			if found.Future {
				r.FutureDir, r.FutureBytes = dir.Path, found.Bytes
			} else {
				r.Dir, r.Bytes = dir.Path, found.Bytes
			}
			replicas[found.Key()] = r
		}
	}
	return replicas, nil
}

// Active returns the reassignments and the moves between log directories that
// are in progress, sorted by partition. Running the result waits for them.
func Active(ctx context.Context, client *admin.Client) ([]moves.Move, error) {
	statuses, err := Describe(ctx, client)
	plan := make([]moves.Move, len(statuses))
	for i, s := range statuses {
		plan[i] = s.Move
	}
	return plan, err
}

// Describe is like Active, and also returns the progress of each move.
func Describe(ctx context.Context, client *admin.Client) ([]moves.Status, error) {
	brokers, partitions, err := client.Placement(ctx)
	if err != nil {
		return nil, err
	}
	o := &moves.Observation{Brokers: brokers, Partitions: partitions, Replicas: map[int32]map[moves.Key]moves.Replica{}}
	for _, id := range brokers {
		if o.Replicas[id], err = replicasOf(ctx, client, id, nil); permanent(err) || errors.Is(err, context.Canceled) {
			return nil, err
		}
	}
	active := []moves.Status{}
	for _, key := range slices.SortedFunc(maps.Keys(partitions), moves.Key.Compare) {
		if s, moving := o.InProgress(key); moving {
			active = append(active, s)
		}
	}
	return active, nil
}
