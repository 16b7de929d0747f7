package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/zones"
)

// ErrDataLoss matches the errors of an unclean election that was skipped because
// it could lose records that are still recoverable. ElectionOptions.Force
// disables the check.
var ErrDataLoss = errors.New("an unclean election could lose acknowledged records")

// ElectionOptions selects the type of a leader election. The zero value elects
// the preferred replicas.
type ElectionOptions struct {
	// Unclean elects any live replica of a partition that has no leader.
	Unclean bool
	// Force runs an unclean election even if an offline replica may have all
	// acknowledged records.
	Force bool
}

// Election is the result of a leader election for one partition. If no election
// was needed, Elected is false and Error is empty.
type Election struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Elected   bool   `json:"elected"`
	Error     string `json:"error,omitempty"`
}

// ElectLeaders elects leaders for the given partitions, or for all partitions if
// the set is empty. The set may contain AllPartitions. An unclean election
// requires an explicit set. The error may be a *PartialError.
func (c *Client) ElectLeaders(ctx context.Context, partitions kadm.TopicsSet, opts ElectionOptions) ([]Election, error) {
	if opts.Unclean && len(partitions) == 0 {
		return nil, errors.New("an unclean election requires a list of partitions")
	}
	set, err := c.expandPartitions(ctx, partitions)
	if err != nil {
		return nil, err
	}
	how := kadm.ElectPreferredReplica
	if opts.Unclean {
		how = kadm.ElectLiveReplica
	}
	var skipped []kadm.ElectLeadersResult
	if opts.Unclean && !opts.Force {
		if skipped, err = c.skipUnsafe(ctx, set); err != nil {
			return nil, err
		}
	}
	results := kadm.ElectLeadersResults{}
	if len(set) > 0 || len(skipped) == 0 { // a set that skipUnsafe emptied would select all partitions
		if results, err = c.adm.ElectLeaders(ctx, how, set); err != nil {
			return nil, changeError(err)
		}
	}
	for _, r := range skipped {
		if results[r.Topic] == nil {
			results[r.Topic] = map[int32]kadm.ElectLeadersResult{}
		}
		results[r.Topic][r.Partition] = r
	}
	return sortedElections(results)
}

// LeaderRacks returns the racks that the given topics prefer for their leaders. It omits the topics without a
// preference, and those whose configs the client may not read.
func (c *Client) LeaderRacks(ctx context.Context, topics []string) (map[string][]string, error) {
	configs, err := c.TopicConfigs(ctx, topics, zones.LeaderRacksProperty)
	if err != nil && !IsPartial(err) {
		return nil, err
	}
	racks := map[string][]string{}
	for _, topic := range topics {
		for _, e := range configs[topic] {
			if e.Name == zones.LeaderRacksProperty && orEmpty(e.Value) != "" {
				racks[topic] = zones.ParseRacks(*e.Value)
			}
		}
	}
	return racks, nil
}

func sortedElections(results kadm.ElectLeadersResults) ([]Election, error) {
	var failed PartialError
	out := []Election{}
	for _, topic := range slices.Sorted(maps.Keys(results)) {
		for _, partition := range slices.Sorted(maps.Keys(results[topic])) {
			r := results[topic][partition]
			e := Election{Topic: topic, Partition: partition, Elected: r.Err == nil}
			if r.Err != nil && !errors.Is(r.Err, kerr.ElectionNotNeeded) {
				e.Error = RequestError(r.Err, r.ErrMessage).Error()
				failed.Add(fmt.Sprintf("elect %s-%d", topic, partition), r.Err, r.ErrMessage)
			}
			out = append(out, e)
		}
	}
	return out, failed.Err()
}

// expandPartitions returns a copy of partitions in which the partition numbers of
// a topic replace AllPartitions. It returns nil for an empty set.
func (c *Client) expandPartitions(ctx context.Context, partitions kadm.TopicsSet) (kadm.TopicsSet, error) {
	var set kadm.TopicsSet
	for _, topic := range partitions.Sorted() {
		for _, partition := range topic.Partitions {
			if partition != AllPartitions {
				set.Add(topic.Topic, partition)
				continue
			}
			details, err := c.adm.ListTopics(ctx, topic.Topic)
			if err != nil {
				return nil, RequestError(err, "")
			}
			if err := details[topic.Topic].Err; err != nil {
				return nil, fmt.Errorf("topic %s: %w", topic.Topic, RequestError(err, ""))
			}
			set.Add(topic.Topic, details[topic.Topic].Partitions.Numbers()...)
		}
	}
	return set, nil
}

// skipUnsafe removes from set the partitions that an unclean election could only
// harm, and returns their results. These partitions either have a leader, or are
// waiting for a replica that may have all acknowledged records.
func (c *Client) skipUnsafe(ctx context.Context, set kadm.TopicsSet) ([]kadm.ElectLeadersResult, error) {
	eligible, err := c.eligibleReplicas(ctx, set.Topics())
	if err != nil {
		return nil, detailf(ErrDataLoss, "no leader was elected: cannot determine which replicas have all records: %v", err)
	}
	var skipped []kadm.ElectLeadersResult
	for _, topic := range set.Sorted() {
		for _, id := range topic.Partitions {
			p, known := eligible[topic.Topic][id]
			if !known || p.leader < 0 && len(p.elr) == 0 && len(p.offlineOf(p.lastKnown)) == 0 {
				continue
			}
			r := kadm.ElectLeadersResult{Topic: topic.Topic, Partition: id, Err: kerr.ElectionNotNeeded}
			if p.leader < 0 {
				r.Err = p.dataLossError()
			}
			skipped = append(skipped, r)
			set.Delete(topic.Topic, id)
		}
	}
	return skipped, nil
}

// eligibility is the state of a partition that only DescribeTopicPartitions returns (KIP-966).
type eligibility struct {
	leader                  int32 // negative if there is no leader
	elr, lastKnown, offline []int32
}

// offlineOf returns the offline replicas among ids. A replica is also offline if
// its node runs without the log directory that holds the replica's records.
func (p eligibility) offlineOf(ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return !slices.Contains(p.offline, id) })
}

// dataLossError names the nodes that a partition without a leader is waiting for.
func (p eligibility) dataLossError() error {
	if lost := p.offlineOf(p.lastKnown); len(p.elr) == 0 && len(lost) > 0 {
		return detailf(ErrDataLoss, "node %s was the last to have all acknowledged records, and is down or is running without the log directory that holds them: "+
			"start it with that directory", JoinIDs(lost))
	}
	nodes := p.offlineOf(p.elr)
	if len(nodes) == 0 {
		nodes = p.elr // they have only just restarted
	}
	if len(nodes) > 1 {
		return detailf(ErrDataLoss, "nodes %s may have all acknowledged records: start them", JoinIDs(nodes))
	}
	return detailf(ErrDataLoss, "node %s may have all acknowledged records: start it", JoinIDs(nodes))
}

// eligibleReplicas returns the eligible leader replicas by topic and partition.
// On error it also returns the entries that it has received.
func (c *Client) eligibleReplicas(ctx context.Context, names []string) (map[string]map[int32]eligibility, error) {
	var failed PartialError
	out := map[string]map[int32]eligibility{}
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, name := range slices.Sorted(slices.Values(names)) {
		t := kmsg.NewDescribeTopicPartitionsRequestTopic()
		t.Topic = name
		req.Topics = append(req.Topics, t)
	}
	for {
		resp, err := req.RequestWith(ctx, c.raw)
		if err != nil {
			return out, RequestError(err, "")
		}
		for _, t := range resp.Topics {
			if t.Topic == nil {
				continue
			}
			if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
				failed.Add("topic "+*t.Topic, err, "")
			}
			if out[*t.Topic] == nil {
				out[*t.Topic] = map[int32]eligibility{}
			}
			for _, p := range t.Partitions {
				out[*t.Topic][p.Partition] = eligibility{p.LeaderID, p.EligibleLeaderReplicas, p.LastKnownELR, p.OfflineReplicas}
			}
		}
		if resp.NextCursor == nil {
			return out, failed.Err()
		}
		cursor := kmsg.NewDescribeTopicPartitionsRequestCursor()
		cursor.Topic, cursor.Partition = resp.NextCursor.Topic, resp.NextCursor.Partition
		req.Cursor = &cursor
	}
}
