package declare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/hazard"
	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/balance/moves"
)

// topicState is the observed state of a topic.
type topicState struct {
	configs
	internal   bool
	partitions int32
	// replicasMin and replicasMax are the extremes among the partitions, after the current reassignments.
	replicasMin, replicasMax int32
	moving                   bool // partitions are being reassigned
}

func (o *observer) readTopics(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	if !o.scope.has(Topic) {
		for _, name := range sortedKeys(o.want.objects[Topic]) {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
	}
	resp, err := req.RequestWith(ctx, o.Admin)
	if err != nil {
		return err
	}
	targets, err := o.reassignments(ctx)
	if err != nil {
		return err
	}
	o.topics = map[string]*topicState{}
	for _, t := range resp.Topics {
		switch err := topicadmin.CodeError(t.ErrorCode, nil); {
		case t.Topic == nil || errors.Is(err, kerr.UnknownTopicOrPartition) || !o.covers(ID{Topic, *t.Topic}):
		case err != nil:
			return fmt.Errorf("describe topic %s: %w", *t.Topic, err)
		default:
			o.topics[*t.Topic] = newTopicState(&t, targets)
		}
	}
	return o.readTopicConfigs(ctx)
}

func newTopicState(t *kmsg.MetadataResponseTopic, targets map[moves.Key]int) *topicState {
	state := &topicState{internal: t.IsInternal, partitions: int32(len(t.Partitions)), replicasMin: math.MaxInt32}
	for _, p := range t.Partitions {
		n, moving := targets[moves.Key{Topic: *t.Topic, Partition: p.Partition}]
		if !moving {
			n = len(p.Replicas)
		}
		state.moving = state.moving || moving
		state.replicasMin, state.replicasMax = min(state.replicasMin, int32(n)), max(state.replicasMax, int32(n))
	}
	return state
}

// reassignments returns the final number of replicas of each partition that is being reassigned.
// Until a reassignment completes, the metadata lists both the old and the new replicas.
func (o *observer) reassignments(ctx context.Context) (map[moves.Key]int, error) {
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, o.Admin)
	if err != nil {
		return nil, err
	}
	targets := map[moves.Key]int{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			targets[moves.Key{Topic: t.Topic, Partition: p.Partition}] = len(p.Replicas) - len(p.RemovingReplicas)
		}
	}
	if resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code {
		return nil, nil // such a caller cannot change replicas either
	}
	return targets, topicadmin.CodeError(resp.ErrorCode, resp.ErrorMessage)
}

// readTopicConfigs reads synonyms, which are large, only for the topics that lose the override of a hazard.
func (o *observer) readTopicConfigs(ctx context.Context) error {
	const kind, source = kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig
	hazards := hazard.Names(true)
	names := slices.DeleteFunc(sortedKeys(o.topics), func(name string) bool { return o.want.objects[Topic][name] == nil && o.isServiceTopic(name) })
	var reverting []string
	err := o.describe(ctx, kind, names, nil, func(name string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		have, want := o.topics[name], o.want.objects[Topic][name]
		if have == nil {
			return
		}
		have.store(entries, source, hazards)
		if want != nil && slices.ContainsFunc(hazards, func(config string) bool {
			_, set := have.own[config]
			_, listed := want.settings[config]
			return set && !listed
		}) {
			reverting = append(reverting, name)
		}
	})
	if err != nil || len(reverting) == 0 {
		return err
	}
	broker := configs{inherited: map[string]string{}}
	if err := o.readInherited(ctx, *number(o.brokers[0]), &broker); err != nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return err
	}
	return o.describe(ctx, kind, reverting, hazards, func(name string, entries []kmsg.DescribeConfigsResponseResourceConfig) {
		if have := o.topics[name]; have != nil {
			if ms, ok := broker.inherited[hazard.BrokerRetention]; ok {
				have.inherited[hazard.TopicRetention] = ms
			}
			have.inherit(entries, source)
		}
	})
}
