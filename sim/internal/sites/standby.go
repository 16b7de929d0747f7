package sites

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/world"
)

// Standby mirrors topics of the run's own cluster to a new site. The caller may kill and restart the
// mirror. After the topics' writers have stopped, it calls promote, which promotes the site, compares both
// clusters and stops the site.
func (o *Operator) Standby(nodes []world.NodeConfig, topics []actor.TopicSpec) (mirror *world.Host, promote func() error) {
	from, to := &site{name: "a"}, o.newSite("b", nodes)
	for _, n := range o.World.Nodes() {
		from.seeds = append(from.seeds, n.Address())
	}
	from.Cluster = &mirroring.Cluster{Client: o.client(from), Clock: o.Clock, Timeout: 2 * requestWait}
	from.topics, to.topics = topics, topics
	mirror = o.startMirror(from, to)
	o.mirrors = append(o.mirrors, mirror)
	return mirror, func() error { return errors.Join(o.promoteStandby(from, to), o.shutDown([]*site{from, to})) }
}

func (o *Operator) promoteStandby(from, to *site) error {
	if err := o.retry("wait for the mirror and the open transactions", func(ctx context.Context) error {
		if _, err := to.describe(ctx); err != nil {
			return err
		}
		return from.checkIdle(ctx)
	}); err != nil {
		return err
	}
	tools := o.tools(from, to)
	tools.Topics, tools.Groups = from.has, regex.Equal(group)
	ends, err := o.promote(tools, to, false)
	if err != nil {
		return err
	}
	source, target, err := o.readBoth(from, to)
	if err != nil {
		return err
	}
	o.trace("promoted at %v", ends)
	return target.checkPrefix(source, ends, nil, true)
}

// checkIdle returns an error if a transaction is open in a mirrored topic. Only its coordinator knows
// a transaction without records.
func (s *site) checkIdle(ctx context.Context) error {
	topics, err := s.describe(ctx)
	if err != nil {
		return err
	}
	transactions, err := s.Admin().DescribeTransactions(ctx)
	if err != nil {
		return err
	}
	for _, x := range transactions.Sorted() {
		if x.Err != nil || slices.ContainsFunc(topics, func(t *mirroring.Topic) bool { return len(x.Topics[t.Name]) > 0 }) {
			return errors.Join(fmt.Errorf("the transaction of %s may be open", x.TxnID), x.Err)
		}
	}
	stable, err := s.Offsets(ctx, topics, mirroring.LastStable())
	if err != nil {
		return err
	}
	ends, err := s.Offsets(ctx, topics, mirroring.HighWatermark())
	if err == nil && !maps.EqualFunc(stable, ends, slices.Equal) {
		return fmt.Errorf("the last stable offsets are %v, and the high watermarks %v", stable, ends)
	}
	return err
}
