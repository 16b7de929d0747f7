package truth

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file checks that a group coordinator removes members, offsets and groups only with a cause.

// GroupRules describes a run's groups. No member may use a regular expression, and
// rebalance timeouts must be longer than the run.
type GroupRules struct {
	// Retention is the brokers' retention time for offsets, and the maximum that a commit requests.
	Retention time.Duration
	// Session is the session timeout of all members.
	Session time.Duration
	// Transient is the only topic that is ever deleted.
	Transient string
}

// clockSlackMs covers a coarse clock.
const clockSlackMs = 250

// named identifies a member or an instance ID of a group.
type named struct{ group, id string }

// tenure holds what a coordinator has received since its load. Times are by the clock of its timers.
type tenure struct {
	loadedMs  int64
	appendMs  int64                    // the time of the latest append
	requests  map[kmsg.Request]handled // without a response
	deletions []kmsg.Request           // that have not succeeded, and may still be running
	alive     map[named]int64          // each member's latest successful heartbeat
	leaving   map[named]bool
	claimed   map[named]int64 // the latest join with each instance ID
	issued    map[named]bool  // the member IDs that joins without an ID have received

	generations map[string]*generation // the latest of each classic group

	log coordination
}

// startTenure follows the load of a coordinator.
func (r *observer) startTenure() {
	l := r.p.ledger
	if l.cfg.Groups == nil || !r.Alive() {
		return
	}
	_, now, _ := r.source.Clock()
	l.mu.Lock()
	defer l.mu.Unlock()
	r.tenure = &tenure{
		loadedMs: now, requests: map[kmsg.Request]handled{}, alive: map[named]int64{}, leaving: map[named]bool{},
		claimed: map[named]int64{}, issued: map[named]bool{}, generations: map[string]*generation{},
	}
}

// checkRemovals checks a batch that a group coordinator appends.
func (r *replica) checkRemovals(b *batch) {
	t := r.tenure
	if t == nil || r.p.Topic != offsetsTopic || !r.Alive() || !r.readable() {
		return
	}
	c := &t.log
	c.advance(offsetsTopic, b.previous())
	if b.marker != undecided {
		return
	}
	before := map[string]map[string]probe.Member{}
	for i := range b.records {
		rec := &b.records[i]
		kind, id, _ := groupKeyOf(rec)
		if _, seen := before[id]; !seen {
			before[id] = maps.Clone(c.Groups[id].Members)
		}
		if key, _, ok := offsetOf(rec); ok && rec.tombstone {
			r.checkOffsetRemoval(b, rec, key)
		} else if rec.tombstone && groupTypeOf(kind) != "" {
			r.p.ledger.checks["removed-groups"]++
		}
		c.applyOffset(b, rec)
	}
	c.tip = b
	// A migration removes all members and adds them again in one batch.
	for _, group := range slices.Sorted(maps.Keys(before)) { //det:ok sorted
		if g := c.Groups[group]; g.Type == classicGroup && len(g.Members) == 0 && len(before[group]) > 0 && c.traits[group].sinceMs < b.timestamp-clockSlackMs {
			r.p.violation("empty-since", "n%d logs at %d that group %q has been empty since %d, so the next coordinator would expire its offsets early", r.Node, b.timestamp, group, c.traits[group].sinceMs)
		}
		for _, id := range slices.Sorted(maps.Keys(before[group])) { //det:ok sorted
			old := before[group][id]
			m, stays := c.Groups[group].Members[id]
			// A downgrade logs a departed static member without its instance ID, until the next rebalance.
			departed := stays && old.Instance != "" && m.Instance == ""
			if !stays || departed {
				r.checkMemberRemoval(named{group, id}, old)
			}
			if departed {
				t.leaving[named{group, id}] = true
			}
		}
	}
}

// checkMemberRemoval checks that a member has left, was replaced, or was silent for its session timeout.
func (r *replica) checkMemberRemoval(who named, m probe.Member) {
	t, now := r.tenure, r.tenure.appendMs
	r.p.ledger.checks["removed-members"]++
	alive := max(t.loadedMs, t.alive[who])
	replaced := m.Instance != "" && (m.Epoch == epochLeaveStatic || t.claimed[named{who.group, m.Instance}]+clockSlackMs >= alive)
	if replaced {
		t.leaving[who] = true // a downgrade may log it again, until the next rebalance
	}
	if !t.leaving[who] && now-alive+clockSlackMs < r.p.ledger.cfg.Groups.Session.Milliseconds() {
		r.p.violation("member-removed", "n%d removes member %q of group %q, whose session was renewed %d ms ago", r.Node, who.id, who.group, now-alive)
	}
}

// checkOffsetRemoval checks that an offset was deleted by a request or with its topic, or has expired
// (KIP-211, KIP-496).
func (r *replica) checkOffsetRemoval(b *batch, rec *record, key probe.OffsetKey) {
	c, cfg := &r.tenure.log, &r.p.ledger.cfg
	g, traits := c.Groups[key.Group], c.traits[key.Group]
	var value kmsg.OffsetCommitValue
	exists, pending := false, false
	for k, o := range c.Offsets { //det:ok at most one offset is committed
		if key.Producer = k.Producer; k != key {
			continue
		}
		if v := loggedOffset(b, rec.key, o); v.TopicID == [16]byte{} || !cfg.Deleted(v.TopicID) {
			exists, pending = true, pending || k.Producer != noProducer
			if k.Producer == noProducer {
				value = v
			}
		}
	}
	if !exists || r.tenure.deletes(key, len(g.Members) == 0) {
		r.p.ledger.checks["deleted-offsets"]++
		return
	}
	r.p.ledger.checks["expired-offsets"]++
	due := value.CommitTimestamp + cfg.Groups.Retention.Milliseconds()
	switch {
	case value.Version == 1:
		due = value.ExpireTimestamp
	case len(g.Members) == 0 && traits.protocolType != "":
		due = max(due, traits.writtenMs+cfg.Groups.Retention.Milliseconds()-clockSlackMs)
	}
	var obstacle string
	switch {
	case pending:
		obstacle = "a transaction has a pending offset"
	case len(g.Members) > 0 && (subscribes(g, key.Topic) || slices.Contains(traits.sources, key.Topic)):
		obstacle = "a member subscribes to the topic"
	case len(g.Members) > 0 && g.Type == classicGroup && traits.protocolType != consumerGroup:
		obstacle = "the members are not consumers"
	case b.timestamp < due:
		obstacle = "it expires in " + (time.Duration(due-b.timestamp) * time.Millisecond).String()
	default:
		return
	}
	r.p.violation("offset-removed", "n%d removes the offset of group %q for %s-%d, but %s", r.Node, key.Group, key.Topic, key.Partition, obstacle)
}

// loggedOffset returns the value of the record from which an offset was derived.
func loggedOffset(tip *batch, key string, o probe.Offset) (v kmsg.OffsetCommitValue) {
	findRecord(tip, func(_ *batch, r *record) bool {
		v = kmsg.OffsetCommitValue{}
		return r.key == key && !r.tombstone && v.ReadFrom(r.value) == nil && v.Offset == o.Offset && v.CommitTimestamp == o.CommitMs
	})
	return v
}

// deletes reports whether a request asks for the removal of an offset.
func (t *tenure) deletes(key probe.OffsetKey, empty bool) bool {
	for _, req := range t.deletions {
		if req, ok := req.(*kmsg.DeleteGroupsRequest); ok && empty && slices.Contains(req.Groups, key.Group) {
			return true
		}
		if req, ok := req.(*kmsg.OffsetDeleteRequest); ok && req.Group == key.Group {
			for _, topic := range req.Topics {
				if topic.Topic == key.Topic && slices.ContainsFunc(topic.Partitions, func(p kmsg.OffsetDeleteRequestTopicPartition) bool { return p.Partition == key.Partition }) {
					return true
				}
			}
		}
	}
	return false
}
