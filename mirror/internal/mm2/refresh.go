package mm2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

// refresh reads the metadata of both clusters, creates remote topics and partitions, and decides
// which partitions are copied from where. It fails only if the target is unusable.
func (s *session) refresh(ctx context.Context) error {
	s.refreshAt = s.host.Clock.Mono().Add(min(cmp.Or(s.RefreshTopics, metadataAgeMax), metadataAgeMax))
	source, err := s.from.Describe(ctx, nil)
	var topics []link.Topic
	if err == nil {
		topics, err = s.selected(source)
	}
	s.board.report(sourceJob, err)
	if err != nil {
		s.refreshSoon()
		return ctx.Err()
	}
	target, failed, err := s.prepareTopics(ctx, topics)
	if err != nil {
		return err
	}
	previous := s.partitions
	s.partitions, s.active = map[state.Partition]*partition{}, nil
	var all []state.Partition
	var starting []starting
	for _, t := range topics {
		remote := target.Topic(s.remote(t.Name))
		for i, leader := range t.Leaders {
			key := state.Partition{Topic: t.Name, Index: int32(i)}
			p := cmp.Or(previous[key], &partition{Change: state.Change{Partition: key}, remote: remote.Name})
			s.partitions[key], all = p, append(all, key)
			p.placed = p.placed && p.topicID == t.ID && (remote.Err != nil || p.Progress.TargetID == remote.IDText())
			p.topicID, p.leader = t.ID, leader
			switch {
			case !s.usable(p, remote, failed[remote.Name]):
			case p.placed:
				s.activate(p)
			default:
				starting = s.decide(starting, p, t, remote)
			}
		}
	}
	s.place(ctx, starting)
	slices.SortFunc(s.active, func(a, b *partition) int { return a.Compare(b.Partition) })
	s.board.setPartitions(all)
	s.board.report(copyJob, nil)
	return ctx.Err()
}

// selected returns the topics that the flow copies.
func (s *session) selected(source link.Metadata) (topics []link.Topic, err error) {
	known := map[string]bool{}
	for _, t := range source.Topics {
		selects := s.known[t.Name]
		if !selects && (s.known == nil || s.RefreshTopics > 0) {
			if selects, err = s.Selects(t.Name); err != nil {
				return nil, fmt.Errorf("topic %s: %w", t.Name, err)
			}
		}
		if selects {
			topics, known[t.Name] = append(topics, t), true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.known)) {
		if !known[name] {
			s.logger.Warn("the source no longer lists a topic; the remote topic is kept", "topic", name)
			known[name] = s.RefreshTopics == 0
		}
	}
	maps.DeleteFunc(known, func(_ string, keep bool) bool { return !keep })
	s.known = known
	return topics, nil
}

// prepareTopics creates the missing remote topics and partitions. It returns the target's metadata
// and the errors by remote topic.
func (s *session) prepareTopics(ctx context.Context, topics []link.Topic) (target link.Metadata, failed map[string]error, err error) {
	names := []string{s.OffsetsTopic, s.RunsTopic()}
	for _, t := range topics {
		names = append(names, s.remote(t.Name))
	}
	if target, err = s.to.Describe(ctx, names); err != nil {
		return target, nil, err
	}
	failed, changed := map[string]error{}, false
	var missing []link.Topic
	for _, t := range topics {
		loops, err := s.all.Loops(s.Flow, t.Name)
		switch remote := target.Topic(s.remote(t.Name)); {
		case err != nil:
			failed[remote.Name] = err
		case loops:
			failed[remote.Name] = errors.New("other flows would copy the records back endlessly: exclude the topic from one flow, or use DefaultReplicationPolicy")
		case len(t.Leaders) == 0:
			s.refreshSoon()
		case errors.Is(remote.Err, kerr.UnknownTopicOrPartition):
			missing, changed = append(missing, t), true
		case remote.Err == nil && len(remote.Leaders) < len(t.Leaders):
			failed[remote.Name], changed = s.grow(ctx, remote.Name, len(t.Leaders)), true
		}
	}
	if err := s.create(ctx, target.Brokers, missing, failed); err != nil || !changed {
		return target, failed, err
	}
	target, err = s.to.Describe(ctx, names)
	return target, failed, err
}

func (s *session) grow(ctx context.Context, remote string, count int) error {
	err := topicadmin.Grow(ctx, s.to.Client, topicadmin.Options{}, remote, count)
	if err != nil && !errors.Is(err, kerr.InvalidPartitions) { // another flow may have added them
		return fmt.Errorf("cannot add partitions to topic %s in cluster %s: %w", remote, s.Target, err)
	}
	return nil
}

// create creates remote topics with the configurations of their sources, and adds its errors to failed.
func (s *session) create(ctx context.Context, brokers int, missing []link.Topic, failed map[string]error) error {
	if len(missing) == 0 {
		return nil
	}
	var names []string
	for _, t := range missing {
		names = append(names, t.Name)
	}
	configs, describeErr := s.from.Admin.DescribeTopicConfigs(ctx, names...)
	byName := map[string]kadm.ResourceConfig{}
	for _, c := range configs {
		byName[c.Name] = c
	}
	var topics []link.NewTopic
	for _, t := range missing {
		c, ok := byName[t.Name]
		if !ok || c.Err != nil { // with the target's defaults, retention could delete the records of a compacted topic
			failed[s.remote(t.Name)] = fmt.Errorf("cannot read the configuration of topic %s in cluster %s: %w", t.Name, s.Source, cmp.Or(c.Err, describeErr, error(kerr.UnknownTopicOrPartition)))
			continue
		}
		copied, err := s.copiedConfigs(c, s.SourceDefaults)
		if err != nil {
			failed[s.remote(t.Name)] = err
			continue
		}
		if s.SyncConfigs > 0 && s.configs.Load() == nil { // the next comparison can be minutes away
			s.publishConfigs(c)
		}
		topics = append(topics, link.NewTopic{Name: s.remote(t.Name), Partitions: int32(len(t.Leaders)), Replicas: s.TopicReplicas, Configs: copied})
	}
	if len(topics) == 0 {
		return nil
	}
	rejected, err := s.to.Create(ctx, brokers, topics)
	maps.Copy(failed, rejected)
	return err
}

// usable reports whether both sides of a partition are available, and reports the reason if not.
func (s *session) usable(p *partition, remote link.Topic, failure error) bool {
	if _, led := s.to.Leader(remote.Name, p.Index); failure == nil && remote.Err == nil && !led {
		failure = fmt.Errorf("cannot write to %s in cluster %s: %w", remote.Name, s.Target, kerr.LeaderNotAvailable)
	}
	if failure == nil && remote.Err != nil {
		failure = fmt.Errorf("cannot use topic %s in cluster %s: %w", remote.Name, s.Target, remote.Err)
	}
	if failure == nil && p.leader.ID < 0 {
		failure = fmt.Errorf("cannot read from cluster %s: %w", s.Source, kerr.LeaderNotAvailable)
	}
	if kerr.IsRetriable(failure) {
		s.delay(p, mirrorinfo.Retrying, 0, failure)
	} else if failure != nil {
		s.delay(p, mirrorinfo.Stopped, 0, failure)
	}
	return failure == nil
}

// activate lets the session fetch a placed partition.
func (s *session) activate(p *partition) {
	if p.leader.Epoch >= 0 && p.leader.Epoch < p.cursor.Epoch { // a deposed leader would appear to have lost records
		s.delay(p, mirrorinfo.Retrying, 0, fmt.Errorf("cluster %s reports leader epoch %d, but records of epoch %d have been copied", s.Source, p.leader.Epoch, p.cursor.Epoch))
		return
	}
	s.active = append(s.active, p)
}
