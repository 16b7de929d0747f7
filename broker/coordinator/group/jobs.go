package group

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/streamsinfo"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// job is work that may span several outcomes, because each outcome is limited to one batch. All
// changes of a step are recorded in that step's outcome.
type job interface {
	// step runs until the outcome is full or the job is done, and reports whether the job is done.
	step(m *Machine) bool
}

// queue adds a job after the existing jobs.
func (m *Machine) queue(j job) { m.step.Defer(func() bool { return j.step(m) }) }

// topicJob removes the offsets of a deleted topic.
type topicJob struct {
	topic metaimage.TopicRef
	ids   []string // remaining groups; nil before the first step
	begun bool
}

func (j *topicJob) step(m *Machine) bool {
	if !j.begun {
		j.ids, j.begun = m.groupIDs(), true
	}
	for ; len(j.ids) > 0; j.ids = j.ids[1:] {
		if g := m.groups[j.ids[0]]; g != nil && !(j.clean(m, g) && j.cleanPending(m, g)) {
			return false
		}
	}
	return true
}

// clean removes one group's offsets for the topic. A recreated topic with the same name has a
// different ID, and its offsets are kept.
func (j *topicJob) clean(m *Machine, g *group) bool {
	ti, ok := g.findTopic(j.topic.Name)
	if !ok {
		return true
	}
	t := g.offsets[ti]
	for pi := len(t.partitions) - 1; pi >= 0; pi-- {
		if c := t.at(pi); c.topicID != j.topic.ID && !c.topicID.IsZero() {
			continue
		}
		if g.hasPendingOfNewTopic(t.name, t.partitions[pi].partition, j.topic.ID) {
			continue // a tombstone would also remove that pending offset from the log
		}
		if !m.dropOffset(g, ti, pi) {
			return false
		}
	}
	return true
}

// cleanPending removes the topic's offsets that exist only in open transactions. Otherwise they
// would become committed offsets when the transactions commit, and would remain for the lifetime of
// the group.
func (j *topicJob) cleanPending(m *Machine, g *group) bool {
	for i := range g.openTxns {
		for _, o := range slices.Clone(g.openTxns[i].offsets) {
			if o.topic != j.topic.Name || g.hasPendingOfNewTopic(o.topic, o.partition, j.topic.ID) {
				continue
			}
			if _, has := g.offset(o.topic, kafka.UUID{}, o.partition); has {
				continue // clean kept this offset, so it belongs to a new topic with the same name
			}
			if !m.writeTombstone(g, o.topic, o.partition) {
				return false
			}
		}
	}
	return true
}

// sweepGroupsMax is the maximum number of groups that one step of a sweep checks.
const sweepGroupsMax = 10_000

// sweepJob scans all groups for expired offsets and unused groups.
type sweepJob struct{ ids []string }

func (j *sweepJob) step(m *Machine) bool {
	if m.step.Now.Astray {
		return true // the clock may be correct by the next sweep
	}
	for n := 0; len(j.ids) > 0; j.ids = j.ids[1:] {
		if n++; n > bound.Of("group.sweep", sweepGroupsMax, 1, 2) {
			mark.Hit("group.sweep-resumed")
			return false
		}
		if g := m.groups[j.ids[0]]; g != nil && !m.expire(g) {
			return false
		}
	}
	return true
}

// expire removes the group's expired offsets. It also removes the group if it is empty and has no
// offsets left. It returns false if the outcome is full.
//
// A commit's own retention time overrides the broker's. An offset is kept while an open transaction
// has a pending offset for the same partition. A tombstone would be newer than the pending offset
// and would override it during the next load.
func (m *Machine) expire(g *group) bool {
	retention := g.Retention()
	if !retention.Offsets {
		return true
	}
	for ti := len(g.offsets) - 1; ti >= 0; ti-- {
		t := g.offsets[ti]
		if g.SubscribedTo(t.name) {
			continue
		}
		for pi := len(t.partitions) - 1; pi >= 0; pi-- {
			if !m.expired(retention, t.at(pi)) || !g.stable(t.name, t.partitions[pi].partition) {
				continue
			}
			if !m.dropOffset(g, ti, pi) {
				return false
			}
		}
	}
	if retention.Group && len(g.offsets) == 0 && len(g.openTxns) == 0 {
		return m.dropGroup(g, "group is empty and has no offsets")
	}
	return true
}

func (m *Machine) expired(r core.Retention, c committed) bool {
	if at := c.expires(); at >= 0 {
		return m.step.Now.Wall >= at
	}
	since := max(c.commitTime, r.Since)
	return m.step.Now.Wall-since >= m.cfg.OffsetsRetention.Milliseconds() && !streamsinfo.IsPermanent(c.metadata())
}
