package ctlmodel

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// This file has the rules of tiered storage (ADR 0041) and of mirror topics (ADR 0051).

// entry is a versioned value in the metadata.
type entry struct {
	version int64
	value   string
}

var entryKeys = []string{metaimage.EntryStoreID, "a", "b"}

func entryFact(key string) fact { return fact{kind: "entry", name: key} }

func (w *world) mayTier(topic string, was, is controller.TopicPolicy) bool {
	if !is.Tiered {
		return !was.Tiered || is.DeleteOnDisable
	}
	return !is.Compact && (was.Tiered || w.facts[entryFact(metaimage.EntryStoreID)] != nil && topic != internalTopic)
}

func (w *world) alterTiering() {
	w.sendEdits(false, resourceEdits{topicResource(w.anyTopicName()), []edit{{tiered, opSet, new(pick(w, "true", "true", "false"))}, w.drawEdit(untiering)}})
}

// propose proposes entries, which succeed together, and roots, which succeed separately.
func (w *world) propose() {
	p, id, epoch := w.sender()
	if p == nil {
		return
	}
	defer w.verify()
	var proposal metarecord.NoOp
	var found causes
	if w.oneIn(3) {
		proposal.Entries = several(w, w.drawEntry)
	}
	if proposal.Entries == nil || w.oneIn(2) {
		proposal.Roots = several(w, func() metarecord.Root { return w.drawRoot(pick(w, p, p, pick(w, w.partitions...))) })
		found = append(found, w.stale(id, epoch)...)
	}
	for i, e := range proposal.Entries {
		now, _ := w.facts[entryFact(e.Key)].(entry)
		found = found.or(e.Key == "" || slices.ContainsFunc(proposal.Entries[:i], func(o metarecord.Entry) bool { return o.Key == e.Key }), kafka.ErrInvalidRequest).
			or(!w.repeats(e) && e.Version != now.version+1, kafka.ErrInvalidUpdateVersion)
	}
	req := &kmsg.AlterPartitionRequest{Version: 3, BrokerID: id, BrokerEpoch: epoch}
	metarecord.SetProposal(req, &proposal)
	reply, _ := w.request(req, found).(*kmsg.AlterPartitionResponse)
	if reply == nil {
		return
	}
	for _, e := range proposal.Entries {
		if w.facts[entryFact(e.Key)] = (entry{e.Version, string(e.Value)}); e.Remove {
			delete(w.facts, entryFact(e.Key))
		}
	}
	results, _ := metarecord.RootResults(reply)
	if len(results) != len(proposal.Roots) {
		failf("there are %d results for %d roots", len(results), len(proposal.Roots))
	}
	for i := range proposal.Roots {
		r := &proposal.Roots[i]
		found := causes{kafka.ErrInvalidRequest}
		if !slices.ContainsFunc(proposal.Roots[:i], func(o metarecord.Root) bool { return o.ID() == r.ID() }) {
			found = w.applyRoot(w.topicByID(r.TopicID).partition(r.PartitionID), id, rootOf(r))
		}
		found.accepts(r.ID(), int16(results[i]))
	}
}

func (w *world) drawEntry() metarecord.Entry {
	e := metarecord.Entry{Key: mostly(w, pick(w, entryKeys...), "")}
	now, _ := w.facts[entryFact(e.Key)].(entry)
	if e.Version, e.Remove = now.version+pick[int64](w, 0, 1, 1, 1, 1, 2), e.Key != metaimage.EntryStoreID && w.oneIn(3); !e.Remove {
		e.Value = []byte(pick(w, "x", "y"))
	}
	return e
}

// repeats reports whether an entry is already in effect.
func (w *world) repeats(e metarecord.Entry) bool {
	now := w.facts[entryFact(e.Key)]
	return e.Remove && now == nil || !e.Remove && now == entry{e.Version, string(e.Value)}
}

func (w *world) drawRoot(p *partition) metarecord.Root {
	return metarecord.Root{
		TopicID: w.topicID(p), PartitionID: p.id, LeaderEpoch: p.was.LeaderEpoch + mostly[int32](w, 0, -1, 1), Tiered: !w.oneIn(16),
		Sequence: pick(w, 0, p.root.sequence, p.root.sequence+1, p.root.sequence+1, p.root.sequence+2), Generation: mostly(w, p.root.generation, 1, 2),
		Start: max(p.root.start+pick[int64](w, -1, 0, 1), 0), Manifest: pick(w, "m", "n"),
	}
}

// applyRoot applies T1. A root without a sequence number only raises the start offset.
func (w *world) applyRoot(p *partition, sender int32, r root) causes {
	if p == nil {
		return causes{kafka.ErrUnknownTopicID}
	}
	if found := when(sender != p.leader || r.epoch != p.was.LeaderEpoch, kafka.ErrFencedLeaderEpoch).or(!r.tiered, kafka.ErrInvalidRequest); found != nil {
		return found
	}
	switch now := p.root; {
	case r.sequence == 0 && now.tiered && r.generation == now.generation:
		p.root.start = max(now.start, r.start)
	case r.sequence > 0 && r.sequence == now.sequence && r.epoch == now.epoch && r.manifest == now.manifest: // a retry
	case r.sequence == now.sequence+1 && w.policy(p.topic.name).Tiered:
		p.root = r
		p.root.start = max(now.start, r.start)
	default:
		return causes{kafka.ErrInvalidUpdateVersion}
	}
	return nil
}

// mirror holds the mirror properties of a topic.
type mirror struct {
	state                mirrorapi.State
	source, ends, rewind string
}

func mirrorOf(s settings) mirror {
	return mirror{mirrorapi.State(s[mirrorapi.StateConfig].Value), s[mirrorapi.SourceConfig].Value, s[mirrorapi.EndsConfig].Value, s[mirrorapi.RewindConfig].Value}
}

func (w *world) mayMirror(topic string, state mirrorapi.State) bool {
	return state.Valid() && (!state.ReadOnly() || topic != internalTopic)
}

func (w *world) alterMirror() {
	name := w.anyTopicName()
	edits := several(w, func() edit { return w.drawEdit(pick(w, mirrorapi.StateConfig, pick(w, mirrorConfigs...))) })
	if t := w.topic(name); t != nil && w.oneIn(2) {
		edits = []edit{{mirrorapi.StateConfig, opSet, new(string(mirrorapi.Reversing))}}
		id, epoch := w.anyPartition(t), int32(0)
		if p := t.partition(id); p != nil {
			epoch = p.was.LeaderEpoch + mostly[int32](w, 0, 1)
		}
		if w.oneIn(2) {
			old := mirrorOf(w.configs[topicResource(name)]).rewind
			edits = []edit{{mirrorapi.RewindConfig, opSet, new(merged(pick(w, "", old), fmt.Sprintf("%d:%d:%d", id, w.draw.IntN(3), epoch), ",", opAppend))}}
		}
	}
	w.sendEdits(false, resourceEdits{topicResource(name), edits})
}

// newRewinds returns the truncations that a change adds.
func newRewinds(was, is mirror) []mirrorapi.Rewind {
	old, _ := mirrorapi.ParseRewinds(was.rewind) // an invalid value has none
	list, _ := mirrorapi.ParseRewinds(is.rewind)
	return slices.DeleteFunc(list, func(r mirrorapi.Rewind) bool { return slices.Contains(old, r) })
}

func (w *world) mirrorCauses(t *topic, was, is mirror) causes {
	_, err := mirrorapi.ParseRewinds(is.rewind)
	cleared := is.rewind == "" && !is.state.ReadOnly()
	found := when(!w.mayMirror(t.name, is.state) || !was.state.MayBecome(is.state) || err != nil, kafka.ErrInvalidConfig).
		or(was.source != is.source && was.state.ReadOnly() && was.state != mirrorapi.Reversing, kafka.ErrInvalidConfig).
		or(was.ends != is.ends && was.ends != "" && is.ends != "", kafka.ErrInvalidConfig).
		or(was.rewind != is.rewind && !cleared && was.state != mirrorapi.Reversing, kafka.ErrInvalidConfig)
	for _, r := range newRewinds(was, is) {
		p := t.partition(r.Partition)
		found = found.or(p == nil || p.was.LeaderEpoch != r.Epoch, kafka.ErrFencedLeaderEpoch).
			or(p != nil && p.root.tiered && p.was.Root.Next() > r.Offset, kafka.ErrInvalidConfig)
	}
	return found
}
