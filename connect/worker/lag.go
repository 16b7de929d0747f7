package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
)

// SinkLag returns, for each topic of a sink connector, the number of offsets after its committed
// offsets. It does not need a running task. It returns nil for a source connector.
func (w *Worker) SinkLag(ctx context.Context, client *kgo.Client, config map[string]string) (map[string]int64, error) {
	w = w.For(config)
	client = cmp.Or(w.LagClient, client)
	if c, err := w.Connectors.Find(config["connector.class"]); err != nil || c.Kind != sdk.Sink {
		return nil, nil
	}
	resolved, _, err := w.Secrets.Resolve(config)
	if err != nil {
		return nil, err
	}
	plan, _ := NewPlan(w.Connectors, w.Converters, resolved) // the task reports an invalid configuration
	if plan == nil {
		return nil, nil
	}
	o, err := fetchSinkOffsets(ctx, client, plan, w.accountOf(config["name"]))
	if err != nil {
		return nil, err
	}
	lag := map[string]int64{}
	o.ends.Each(func(end kadm.ListedOffset) {
		lag[end.Topic] += max(0, end.Offset-o.position(plan, end, -1))
	})
	return lag, nil
}

// sinkOffsets holds the offsets of the topics of a sink connector.
type sinkOffsets struct {
	topics       kadm.TopicDetails
	begins, ends kadm.ListedOffsets // ends holds the last stable offsets
	committed    kadm.OffsetResponses
}

func fetchSinkOffsets(ctx context.Context, client *kgo.Client, p *Plan, as account) (o sinkOffsets, err error) {
	admin := kadm.NewClient(client)
	if o.topics, err = p.existingTopics(ctx, admin, as); err != nil || len(o.topics) == 0 {
		return o, err
	}
	o.ends, err = admin.ListCommittedOffsets(ctx, o.topics.Names()...)
	if err = cmp.Or(err, o.ends.Error()); err != nil {
		return o, fmt.Errorf("list end offsets: %w", err)
	}
	o.begins, err = admin.ListStartOffsets(ctx, o.topics.Names()...)
	if err = cmp.Or(err, o.begins.Error()); err != nil {
		return o, fmt.Errorf("list start offsets: %w", err)
	}
	if o.committed, err = admin.FetchOffsets(ctx, as.sinkGroup); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return o, fmt.Errorf("fetch the offsets of group %s: %w", as.sinkGroup, err)
	}
	return o, nil
}

// position returns the next offset that the sink needs in the partition of end. accepted is the
// offset after the last record that a task has accepted, or -1.
func (o *sinkOffsets) position(p *Plan, end kadm.ListedOffset, accepted int64) int64 {
	if c, ok := o.committed.Lookup(end.Topic, end.Partition); ok {
		accepted = max(accepted, c.At)
	}
	if accepted < 0 && p.fromLatest() {
		return end.Offset
	}
	begin, _ := o.begins.Lookup(end.Topic, end.Partition)
	return max(accepted, begin.Offset)
}
