package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/moldau/moldau/internal/client/admin/safestop"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// voterLagMaxMs is how long ago a voter may last have had the whole metadata log.
const voterLagMaxMs = 3000

// voterPoll is the pause between two descriptions of the quorum.
const voterPoll = 100 * time.Millisecond

// StopObstacles returns the reasons not to stop a node. It returns an error if
// it cannot read all of the state that the decision needs.
func (c *Client) StopObstacles(ctx context.Context, node int32) ([]safestop.Obstacle, error) {
	registered, err := c.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	quorum, err := c.DescribeQuorum(ctx)
	if errors.Is(err, ErrNoQuorum) {
		if seed, hostErr := healthclient.Host(ctx, c.seed); hostErr == nil && seed.Host.CutOff {
			err = detailf(err, "broker %d is cut off from the cluster and reaches no active controller: "+
				"omit it from the seed brokers", seed.ID)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("describe the metadata quorum: %w", err)
	}
	isBroker := func(id int32) bool { return slices.ContainsFunc(registered, func(b Broker) bool { return b.ID == id }) }
	if !isBroker(node) && findReplica(slices.Concat(quorum.Voters, quorum.Observers), node, nil) == nil {
		return nil, detailf(ErrNoSuchBroker, "there is no node %d in the cluster%s", node, c.brokersInService(ctx))
	}
	inService, partitions, err := c.metadata(ctx)
	if err != nil {
		return nil, err
	}
	state := safestop.Cluster{Running: c.reachable(ctx, inService)}
	state.Hosts = c.Hosts(ctx, state.Running)
	for _, id := range state.Running {
		if state.Hosts[id].CutOff { // a current view would not list the broker
			return nil, fmt.Errorf("broker %d is cut off from the cluster, and the metadata that lists it as in service is stale", id)
		}
	}
	for id, report := range quorum.Dedicated { //det:ok builds a map
		state.Hosts[id] = healthapi.Host{Controllers: report.Unreachable}
	}
	if slices.Contains(quorum.VoterIDs(), node) {
		if state.Voters, err = c.liveVoters(ctx, quorum); err != nil {
			return nil, fmt.Errorf("describe the metadata quorum: %w", err)
		}
	}
	for i, v := range state.Voters {
		if slices.Contains(inService, v.ID) && !slices.Contains(state.Running, v.ID) {
			state.Voters[i].CaughtUp = false
		}
	}
	maps.DeleteFunc(partitions, func(_ moves.Key, p moves.Partition) bool { return !slices.Contains(p.Replicas, node) })
	if state.Partitions, err = c.withMinISR(ctx, partitions); err != nil {
		return nil, err
	}
	if err := c.checkAllVisible(ctx, node, state.Running, partitions); err != nil {
		return nil, err
	}
	return safestop.Check(state, node), nil
}

// liveVoters returns the state of the voters. A voter that has just stopped still appears to be
// caught up, so a voter counts only if it contacts the active controller again after first.
func (c *Client) liveVoters(ctx context.Context, first *Quorum) ([]safestop.Voter, error) {
	newest := int64(0)
	for _, v := range first.Voters {
		newest = max(newest, v.LastFetch, v.LastCaughtUp)
	}
	later := first
	for waited := time.Duration(0); ; waited += voterPoll {
		voters, awaited := []safestop.Voter(nil), false
		for _, v := range later.Voters {
			before, leads := findReplica(first.Voters, v.ReplicaID, nil), v.ReplicaID == later.LeaderID
			current := leads || v.LastCaughtUp > 0 && newest-v.LastCaughtUp <= voterLagMaxMs
			running := leads || before != nil && v.LastFetch > before.LastFetch
			emptied := !leads && later.Emptied(&v)
			voters = append(voters, safestop.Voter{ID: v.ReplicaID, CaughtUp: current && running, Emptied: emptied})
			awaited = awaited || (current && !running)
		}
		if !awaited || waited >= 2*voterFetchInterval {
			return voters, nil
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(voterPoll):
		}
		var err error
		if later, err = c.DescribeQuorum(ctx); err != nil {
			return nil, err
		}
		if later.LeaderEpoch != first.LeaderEpoch { // the times are from another clock
			return nil, errors.New("the active controller has changed during the check")
		}
	}
}

// checkAllVisible returns an error if a running broker has replicas of topics
// that the metadata hides from the caller.
func (c *Client) checkAllVisible(ctx context.Context, node int32, running []int32, visible map[moves.Key]moves.Partition) error {
	if !slices.Contains(running, node) {
		return nil
	}
	dirs, err := c.DescribeLogDirs(ctx, node, nil)
	for _, dir := range dirs {
		for _, r := range dir.Replicas {
			if _, ok := visible[r.Key()]; !ok {
				return fmt.Errorf("broker %d has a replica that the metadata does not show: it is being moved or deleted, or this user may not describe all topics", node)
			}
		}
	}
	return err
}

// Hosts returns the brokers' reports on broken links and demotions. It omits a broker that sends none, such
// as Apache Kafka.
func (c *Client) Hosts(ctx context.Context, brokers []int32) safestop.Hosts {
	ctx, cancel := context.WithTimeout(ctx, BrokerTimeout(c.timeout))
	defer cancel()
	hosts := safestop.Hosts{}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, id := range brokers {
		requests.Go(func() {
			report, err := healthclient.Host(ctx, c.broker(id))
			mu.Lock()
			defer mu.Unlock()
			if err == nil && report.ID == id {
				hosts[id] = report.Host
			}
		})
	}
	requests.Wait()
	return hosts
}

// ImpairedBrokers returns those of the given brokers that the controller has demoted or avoids as leaders.
func (c *Client) ImpairedBrokers(ctx context.Context, brokers []int32) []int32 {
	hosts := c.Hosts(ctx, brokers)
	return slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return !hosts.Demoted(id) && !hosts[id].Avoided })
}

// reachable returns the brokers that respond to a request.
func (c *Client) reachable(ctx context.Context, brokers []int32) []int32 {
	responded := slices.Clone(brokers)
	var probes sync.WaitGroup
	for i, id := range brokers {
		probes.Go(func() {
			if c.Probe(ctx, id, moves.Key{}) != nil {
				responded[i] = -1
			}
		})
	}
	probes.Wait()
	return slices.DeleteFunc(responded, func(id int32) bool { return id < 0 })
}

// withMinISR returns the partitions, sorted, with the min.insync.replicas of their topics.
func (c *Client) withMinISR(ctx context.Context, partitions map[moves.Key]moves.Partition) ([]safestop.Partition, error) {
	keys := slices.SortedFunc(maps.Keys(partitions), moves.Key.Compare)
	var topics []string
	for _, key := range keys {
		topics = append(topics, key.Topic)
	}
	configs, err := c.TopicConfigs(ctx, slices.Compact(topics), "min.insync.replicas")
	if err != nil {
		return nil, fmt.Errorf("read min.insync.replicas: %w", err)
	}
	var list []safestop.Partition
	for _, key := range keys {
		for _, e := range configs[key.Topic] {
			minISR, err := strconv.Atoi(orEmpty(e.Value))
			if err != nil {
				return nil, fmt.Errorf("read min.insync.replicas of topic %s: %w", key.Topic, err)
			}
			p := partitions[key]
			list = append(list, safestop.Partition{Topic: key.Topic, Partition: key.Partition, Replicas: p.Replicas, ISR: p.ISR, MinISR: minISR})
		}
	}
	return list, nil
}
