package gather

import (
	"context"
	"slices"

	"github.com/moldau/moldau/internal/protocol/topictable"
)

// describeTopicsMax is the number of topics in one DescribeConfigs request.
const describeTopicsMax = 1000

// unwrittenTables finds the topics that are enabled as tables. It skips those whose properties the user may not read.
func (g *gatherer) unwrittenTables(ctx context.Context) error {
	var names []string
	for _, t := range g.facts.Topics {
		names = append(names, t.Name)
	}
	for batch := range slices.Chunk(names, describeTopicsMax) {
		configs, err := g.admin.TopicConfigs(ctx, batch, topictable.EnableProperty)
		if configs == nil {
			return err
		}
		for _, name := range batch {
			for _, c := range configs[name] {
				if c.Name == topictable.EnableProperty && c.Value != nil && topictable.IsTrue(*c.Value) {
					g.facts.UnwrittenTables = append(g.facts.UnwrittenTables, name)
				}
			}
		}
	}
	return nil
}
