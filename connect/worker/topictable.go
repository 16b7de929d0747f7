package worker

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// For returns the worker whose connectors and identity apply to a configuration.
func (w *Worker) For(config map[string]string) *Worker {
	if w.Tables != nil && topictable.IsManaged(config) {
		return w.Tables
	}
	return w
}

// resumeTable aligns the group's offsets with a topic's table. It must precede the join, because the order of
// truncates and of changed keys depends on the committed offsets of all partitions.
func (s *sinkRun) resumeTable(ctx context.Context) (err error) {
	name := s.plan.Common.Text("topics")
	client := s.plan.registryClient(convert.RegistryProperties(s.Converters), &s.Edges)
	s.detector, err = convert.NewDetector(name, s.Converters, convert.Options{HTTP: client, Registry: s.Registry})
	if err != nil {
		return err
	}
	if s.HasAccessControl {
		s.detector.Restrict(s.plan.Own.Map())
	}
	topic, err := s.describeForTable(ctx, name)
	if err != nil {
		return err
	}
	var resumption tabletask.Resumption
	err = s.attempt(ctx, retryTimeout, func() (err error) {
		resumption, err = s.table.Resume(ctx, topic)
		return err
	})
	if err != nil {
		return err
	}
	s.copies[name] = resumption.Copy
	var offsets kadm.Offsets
	for partition, to := range resumption.Offsets { //det:ok builds a map
		r := storedReceipt{Text: to.Receipt, FromStart: true}
		r.StartedMs, r.ReadMs = to.ReadMs, to.ReadMs
		offsets.Add(kadm.Offset{Topic: name, Partition: partition, At: to.At, LeaderEpoch: -1, Metadata: *r.metadata()})
	}
	return s.replaceOffsets(ctx, name, offsets)
}

func (s *sinkRun) describeForTable(ctx context.Context, name string) (topic tabletask.Topic, err error) {
	var o sinkOffsets
	err = s.probe(ctx, func(client *kgo.Client) (err error) {
		o, err = fetchSinkOffsets(ctx, client, s.plan, s.access())
		if err == nil {
			err = o.committed.Error()
		}
		return err
	})
	if err != nil {
		return topic, s.access().explainDenied(err, acl.Read, name)
	}
	detail, exists := o.topics[name]
	if !exists {
		return topic, fmt.Errorf("topic %s does not exist", name)
	}
	rules, err := s.cleanupOf(ctx, name)
	if err != nil {
		return topic, err
	}
	if rules.policy == assumedPolicy {
		return topic, s.access().explainDenied(kerr.TopicAuthorizationFailed, acl.DescribeConfigs, name)
	}
	topic = tabletask.Topic{
		Cluster: s.ClusterID, ID: detail.ID, IsCompacted: strings.Contains(rules.policy, "compact"),
		Decoder: s.detector,
	}
	for p := range int32(len(detail.Partitions)) {
		partition := tabletask.Partition{Start: o.begins[name][p].Offset, End: o.ends[name][p].Offset, Committed: -1}
		if c, ok := o.committed.Lookup(name, p); ok {
			partition.Committed, partition.Receipt = c.At, parseReceipt(&c.Metadata).Text
		}
		topic.Partitions = append(topic.Partitions, partition)
	}
	topic.RecordAt = func(ctx context.Context, partition int32, offset int64) (*kgo.Record, error) {
		return s.recordAt(ctx, detail, partition, offset)
	}
	topic.Recent = func(ctx context.Context) ([]*kgo.Record, error) {
		return s.sampleRecent(ctx, detail, topic.Partitions)
	}
	return topic, nil
}

// recordAt implements tabletask.Topic.RecordAt. The task's restart repeats it with the current leader.
func (s *sinkRun) recordAt(
	ctx context.Context, t kadm.TopicDetail, partition int32, offset int64,
) (found *kgo.Record, err error) {
	var isPassed bool
	mayRemain, err := scan(ctx, s.probing, t, partition, offset, offset+1, s.parse, func(r *kgo.Record) bool {
		if isPassed = true; r.Offset == offset {
			found = r
		}
		return true
	})
	if err == nil && mayRemain && !isPassed {
		err = fmt.Errorf("the broker has withheld offset %d of %s-%d", offset, t.Topic, partition)
	}
	if err == nil && found == nil {
		at := span{offset, offset + 1}
		var complete []span
		complete, err = completeSpans(ctx, s.probing, sdk.TopicPartition{Topic: t.Topic, Partition: partition}, at)
		if len(subtract([]span{at}, complete)) == 0 {
			found = &kgo.Record{Offset: offset}
		}
	}
	return found, s.access().explainDenied(err, acl.Read, t.Topic)
}

// replaceOffsets commits offsets from outside the group. It waits for the session of a crashed task to expire.
func (s *sinkRun) replaceOffsets(ctx context.Context, topic string, offsets kadm.Offsets) error {
	if len(offsets) == 0 {
		return nil
	}
	err := s.attempt(ctx, retryTimeout+s.lease.session, func() error {
		err := kadm.NewClient(s.probing).CommitAllOffsets(ctx, s.access().sinkGroup, offsets)
		if isRebalance(err) || kerr.IsRetriable(err) {
			return sdk.Retriable(fmt.Errorf("set the offsets of the group %s: %w", s.access().sinkGroup, err))
		}
		return err
	})
	return s.access().explainDenied(err, acl.Read, topic)
}

// noticeRegisteredKeys lets the order of changed keys apply to a table whose keys have schema IDs.
func (s *sinkRun) noticeRegisteredKeys(ctx context.Context, records []*kgo.Record) error {
	if s.table == nil || s.registeredKeys {
		return nil
	}
	return s.attempt(ctx, retryTimeout, func() (err error) {
		s.registeredKeys, err = s.detector.IsRegisteredKey(ctx, records[0].Key)
		return err
	})
}

// errUnsafeTruncate stops a table at a truncate that could delete rows of its topic which remain valid.
var errUnsafeTruncate = errors.New("the source table was truncated, but the topic may also hold rows that must " +
	"remain, because it has another source, or partitions without the event: take a snapshot into a new topic, " +
	"or drop the table and set " + topictable.ModeProperty + "=" + topictable.Append)
