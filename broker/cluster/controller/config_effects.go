package controller

import (
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// configConsequences validates a resource's new settings and returns the records that must be in
// the same batch:
//
//   - Lowering min.insync.replicas is rejected while a partition has fewer in-sync replicas than
//     the new value. Otherwise it clears the ELR, because the high watermark may then advance with
//     fewer members than the ELR was chosen for (C3).
//   - Enabling unclean elections runs them.
//   - Disabling tiered storage empties the roots.
//   - Truncating a mirror topic starts new leader epochs.
func (x *decisionBuilder) configConsequences(r metaimage.Resource, after namedSettings) ([]metarecord.Record, *apiError) {
	if r.Type == metaimage.ResourceClientMetrics {
		return nil, nil
	}
	if r.Type == metaimage.ResourceGroup {
		return nil, x.checkGroupSettings(after)
	}
	if r.Type == metaimage.ResourceTopic {
		next := topicSettings(x.img, r.Name)
		next.Topic = after
		if now, ok := x.img.Config(r, configMinInsync); ok && !now.Derived { // deleting this value restores the derived one
			next.Derived = overlay{x.derivedMinInsync(x.replicasOf(r.Name)), next.Derived}
		}
		if err := x.m.cfg.Configs.ValidateTopicSet(next); err != nil {
			return nil, toAPIError(err)
		}
		before := topicSettings(x.img, r.Name)
		if rejected := x.checkRetention(r.Name, &before, next); rejected != nil {
			return nil, rejected
		}
		if rejected := x.checkLeaderRacks(before.Topic, after); rejected != nil {
			return nil, rejected
		}
		if rejected := x.checkTopicPath(r.Name, before.Topic, after); rejected != nil {
			return nil, rejected
		}
		if rejected := x.checkTopicTable(r.Name, after); rejected != nil {
			return nil, rejected
		}
		rewinds, rejected := x.mirrorConsequences(x.img.TopicByName(r.Name), before.Topic, after)
		if rejected != nil {
			return nil, rejected
		}
		records, rejected := x.topicConsequences(x.img.TopicByName(r.Name), next)
		return append(records, rewinds...), rejected
	}
	if rejected := x.checkDefaultPath(r, after); rejected != nil {
		return nil, rejected
	}
	if rejected := x.checkBrokers(r, after); rejected != nil || r.Name != "" {
		return nil, rejected
	}
	var records []metarecord.Record
	for name, topic := range x.img.Topics() {
		next := topicSettings(x.img, name)
		next.DefaultBroker = after
		more, rejected := x.topicConsequences(topic, next)
		if rejected != nil {
			return nil, rejected
		}
		records = append(records, more...)
	}
	return records, nil
}

// checkBrokers rejects settings of r that a broker cannot run with. Cluster-wide defaults are
// checked against each broker's own settings.
func (x *decisionBuilder) checkBrokers(r metaimage.Resource, after namedSettings) *apiError {
	all := metaimage.Resource{Type: metaimage.ResourceBroker}
	affected := []metaimage.Resource{r}
	if r == all {
		for id := range x.img.Brokers() {
			affected = append(affected, metaimage.Resource{Type: metaimage.ResourceBroker, Name: itoa(id)})
		}
	}
	for _, broker := range affected {
		own := x.explicit(broker)
		if broker != r && len(own) == 0 {
			continue
		}
		before := BrokerSettings{Broker: own, DefaultBroker: x.img.ExplicitConfigs(all)}
		next := before
		if broker == r {
			next.Broker = after
		}
		if r == all {
			next.DefaultBroker = after
		}
		if err := x.m.cfg.Configs.ValidateBrokerSet(before, next); err != nil {
			if broker != r {
				err = fmt.Errorf("with the settings of broker %s: %w", broker.Name, err)
			}
			return toAPIError(err)
		}
	}
	return nil
}

// overlay combines two layers. The first takes precedence.
type overlay [2]Settings

func (o overlay) Get(name string) (string, bool) {
	if v, ok := o[0].Get(name); ok {
		return v, true
	}
	return o[1].Get(name)
}

func (x *decisionBuilder) topicConsequences(topic *metaimage.Topic, next TopicSettings) ([]metarecord.Record, *apiError) {
	before := x.m.cfg.Configs.TopicPolicy(topicSettings(x.img, topic.Name))
	after := x.m.cfg.Configs.TopicPolicy(next)
	if rejected := x.checkTiering(topic.Name, before, after); rejected != nil {
		return nil, rejected
	}
	records := untier(topic, before, after)
	sinks := func(p *metaimage.Partition) bool {
		return effectiveMinInsync(after.MinInsync, p) < effectiveMinInsync(before.MinInsync, p)
	}
	lower := false
	for id, p := range topic.Partitions() {
		if !sinks(p) {
			continue
		}
		lower = true
		if is := effectiveMinInsync(after.MinInsync, p); len(p.ISR) < is && !x.m.cfg.Out.Out(guard.C3Short) {
			return nil, apiErrorf(kafka.ErrInvalidConfig, "min.insync.replicas of topic %s cannot become %d while partition %d has %d in-sync replica(s).", topic.Name, is, id, len(p.ISR))
		}
	}
	if lower && !x.m.cfg.Out.Out(guard.C3Lower) {
		records = append(records, x.clearELR(topic, sinks)...)
	}
	if !after.Unclean || before.Unclean {
		return records, nil
	}
	for _, p := range topic.Partitions() {
		if p.Leader != metaimage.NoLeader {
			continue
		}
		c := x.newChange(topic, p)
		c.policy = policy{minInsync: effectiveMinInsync(after.MinInsync, p), unclean: true, durability: after.Durability}
		c.settle()
		if r := c.record(false); r != nil {
			records = append(records, r)
		}
	}
	return records, nil
}

// clearELR clears the ELR of the partitions whose min.insync.replicas decreases. The other
// partitions keep theirs, because a leaderless partition waits for its ELR. If none of the others
// has an ELR, one record covers the whole topic.
func (x *decisionBuilder) clearELR(topic *metaimage.Topic, sinks func(*metaimage.Partition) bool) []metarecord.Record {
	var changes []metarecord.Record
	kept := false
	for _, p := range topic.Partitions() {
		if !sinks(p) {
			kept = kept || len(p.ELR)+len(p.LastKnownELR) > 0
			continue
		}
		c := x.newChange(topic, p)
		c.elr, c.lastKnown = nil, nil
		c.dropMarks()
		if r := c.record(false); r != nil {
			changes = append(changes, r)
		}
	}
	if !kept {
		return []metarecord.Record{&metarecord.ClearELR{TopicName: topic.Name}}
	}
	return changes
}

// effectiveMinInsync returns the min.insync.replicas that applies to a partition. set is the
// topic's value, or 0 if it has none.
func effectiveMinInsync(set int, p *metaimage.Partition) int {
	if set == 0 {
		return defaultMinInsync(p.Factor())
	}
	return p.MinInsync(set)
}
