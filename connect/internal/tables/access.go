package tables

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/service"
)

func topicsOf(tables []*table) (topics []string) {
	for _, t := range tables {
		topics = slices.AppendSeq(topics, maps.Keys(t.Topics))
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// visible returns the tables that the caller may see. An administrator of the Connect cluster sees all of
// them. Any other caller needs Read on each topic of a table, and those topics must not have been recreated.
func (c *Catalog) visible(ctx context.Context, tables []*table) ([]*table, error) {
	if administers, err := c.cluster.Access.Administers(ctx); administers || err != nil {
		return tables, err
	}
	readable, err := c.cluster.readableTopics(ctx, topicsOf(tables))
	if err != nil {
		return nil, err
	}
	ids, err := c.cluster.TopicIDs(ctx, readable)
	return slices.DeleteFunc(slices.Clone(tables), func(t *table) bool {
		for topic, digest := range t.Topics { //det:ok any topic decides
			if id, ok := ids[topic]; !ok || digestOf(id) != digest {
				return true
			}
		}
		return len(t.Topics) == 0 // the columns already reveal a topic's fields
	}), err
}

// readable returns the current tables that match a filter, are not dropped, and are visible to the caller.
func (c *Catalog) readable(ctx context.Context, matches func(*table) bool) ([]*table, error) {
	if err := c.refresh(ctx); err != nil {
		return nil, err
	}
	return c.visible(ctx, slices.DeleteFunc(c.state.all(), func(t *table) bool { return t.Dropped || !matches(t) }))
}

// readableTopics returns the topics whose tables the caller may see.
func (c Cluster) readableTopics(ctx context.Context, topics []string) (readable []string, err error) {
	if administers, err := c.Access.Administers(ctx); administers || err != nil || len(topics) == 0 {
		return topics, err
	}
	allowed, err := service.CallerOf(ctx).MayEach(ctx, kmsg.ACLOperationRead, topics)
	if err != nil {
		return nil, fmt.Errorf("check the caller's permissions: %w", err)
	}
	for i, topic := range topics {
		if allowed[i] {
			readable = append(readable, topic)
		}
	}
	return readable, nil
}
