package mirroring

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Lookup describes one topic with the properties that Configs names. It returns nil if the topic does
// not exist.
func (c *Cluster) Lookup(ctx context.Context, name string) (*Topic, error) {
	catalog, err := c.metadata(ctx, []string{name})
	if err == nil {
		err = c.DescribeConfigs(ctx, catalog.Topics, Configs())
	}
	if err != nil {
		return nil, err
	}
	t := catalog.Topic(name)
	if t == nil || errors.Is(t.Err, kerr.UnknownTopicOrPartition) {
		return nil, nil
	}
	return t, t.Err
}
