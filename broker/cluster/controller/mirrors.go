package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// mirrorSettings holds a topic's properties for mirroring (ADR 0051).
type mirrorSettings struct {
	state                mirrorapi.State
	source, ends, rewind string
}

func mirrorSettingsOf(s Settings) mirrorSettings {
	get := func(name string) string { value, _ := s.Get(name); return value }
	return mirrorSettings{mirrorapi.State(get(mirrorapi.StateConfig)), get(mirrorapi.SourceConfig), get(mirrorapi.EndsConfig), get(mirrorapi.RewindConfig)}
}

// checkNewMirror validates the mirror properties of a new topic.
func (x *decisionBuilder) checkNewMirror(topic string, s Settings) *apiError {
	m := mirrorSettingsOf(s)
	if m.ends != "" || m.rewind != "" || m.state.ReadOnly() && m.state != mirrorapi.Starting {
		return apiErrorf(kafka.ErrInvalidConfig, "A new topic cannot have the %s* properties of another topic.", mirrorapi.ConfigPrefix)
	}
	return x.checkMirror(topic, m)
}

// checkMirror rejects mirror properties on a topic that cannot be a mirror topic.
func (x *decisionBuilder) checkMirror(topic string, m mirrorSettings) *apiError {
	switch {
	case !m.state.Valid():
		return apiErrorf(kafka.ErrInvalidConfig, "Invalid value %q for %s.", m.state, mirrorapi.StateConfig)
	case !m.state.ReadOnly():
	case x.m.cfg.FixedTopics[topic] != "":
		return apiErrorf(kafka.ErrInvalidConfig, "The internal topic %s cannot be a mirror topic.", topic)
	}
	return nil
}

// mirrorConsequences validates a change of a topic's mirror properties. It returns the records that
// start a new leader epoch in each partition that the change truncates.
func (x *decisionBuilder) mirrorConsequences(topic *metaimage.Topic, before, after Settings) ([]metarecord.Record, *apiError) {
	was, is := mirrorSettingsOf(before), mirrorSettingsOf(after)
	switch rejected := x.checkMirror(topic.Name, is); {
	case was == is:
		return nil, nil
	case rejected != nil:
		return nil, rejected
	case !was.state.MayBecome(is.state):
		return nil, apiErrorf(kafka.ErrInvalidConfig, "%s of topic %s cannot change from %q to %q. Use moldau mirror promote, failover or reverse.",
			mirrorapi.StateConfig, topic.Name, was.state, is.state)
	case was.source != is.source && was.state.ReadOnly() && was.state != mirrorapi.Reversing:
		return nil, apiErrorf(kafka.ErrInvalidConfig, "The source of the mirror topic %s cannot change.", topic.Name)
	case was.ends != is.ends && was.ends != "" && is.ends != "": // the logs may have grown by the markers of the promotion
		return nil, apiErrorf(kafka.ErrInvalidConfig, "%s of topic %s is already set.", mirrorapi.EndsConfig, topic.Name)
	case was.rewind == is.rewind || is.rewind == "" && !is.state.ReadOnly():
		return nil, nil
	case was.state != mirrorapi.Reversing:
		return nil, apiErrorf(kafka.ErrInvalidConfig, "Only moldau mirror reverse may change %s.", mirrorapi.RewindConfig)
	}
	return x.rewind(topic, was.rewind, is.rewind)
}

// rewind returns the records for the truncations that are in after and not in before. The new epoch
// voids the followers' positions, and separates the records to remove from their replacements.
func (x *decisionBuilder) rewind(topic *metaimage.Topic, before, after string) (records []metarecord.Record, rejected *apiError) {
	old, _ := mirrorapi.ParseRewinds(before) // validated when it was set
	list, err := mirrorapi.ParseRewinds(after)
	if err != nil {
		return nil, apiErrorf(kafka.ErrInvalidConfig, "Invalid value for %s: %v.", mirrorapi.RewindConfig, err)
	}
	for _, w := range list {
		switch p := topic.Partition(w.Partition); {
		case slices.Contains(old, w):
		case p == nil || p.LeaderEpoch != w.Epoch:
			return nil, apiErrorf(kafka.ErrFencedLeaderEpoch, "Partition %d of topic %s does not have the leader epoch %d.", w.Partition, topic.Name, w.Epoch)
		case p.Root != nil && p.Root.Tiered && p.Root.Next() > w.Offset:
			return nil, apiErrorf(kafka.ErrInvalidConfig, "Partition %d of topic %s has tiered records above offset %d.", w.Partition, topic.Name, w.Offset)
		default:
			c := x.newChange(topic, p)
			c.elected = true
			records = append(records, c.records()...)
		}
	}
	return records, nil
}
