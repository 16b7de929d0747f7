package truth

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file compares the offsets and deletions that a coordinator reports with its log. Each function
// describes what is wrong with a response, or returns "".

func (r *replica) wrongAdmin(h *handled, req kmsg.Request, resp kmsg.Response) string {
	switch resp := resp.(type) {
	case *kmsg.OffsetFetchResponse:
		return r.wrongFetch(h, req.(*kmsg.OffsetFetchRequest), resp)
	case *kmsg.OffsetDeleteResponse:
		r.tenure.finish(req)
		return r.wrongOffsetDelete(h, req.(*kmsg.OffsetDeleteRequest), resp)
	case *kmsg.DeleteGroupsResponse:
		// A deletion continues after its response has timed out.
		if !slices.ContainsFunc(resp.Groups, func(g kmsg.DeleteGroupsResponseGroup) bool { return g.ErrorCode == kerr.CoordinatorNotAvailable.Code }) {
			r.tenure.finish(req)
		}
		return r.wrongDelete(h, resp)
	}
	return ""
}

// finish forgets a deletion that has ended.
func (t *tenure) finish(req kmsg.Request) {
	t.deletions = slices.DeleteFunc(t.deletions, func(other kmsg.Request) bool { return other == req })
}

// wrongFetch checks requests of version 8 or later for all offsets of a group. The history has the
// other requests.
func (r *replica) wrongFetch(h *handled, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) string {
	if len(req.Groups) != 1 || req.Groups[0].Topics != nil || len(resp.Groups) != 1 || resp.Groups[0].ErrorCode != 0 {
		return ""
	}
	l, group := r.p.ledger, req.Groups[0].Group
	got, want := map[probe.OffsetKey]string{}, map[probe.OffsetKey]string{}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			key := probe.OffsetKey{Group: group, Topic: t.Topic, Partition: p.Partition, Producer: noProducer}
			got[key] = fmt.Sprint(p.ErrorCode, p.Offset, text(p.Metadata))
			if t.TopicID == [16]byte{} || p.ErrorCode != 0 {
				continue
			}
			if id := loggedOffset(r.tip, offsetRecordKey(key), h.Offsets[key]).TopicID; id != t.TopicID && id != [16]byte{} {
				return fmt.Sprintf("%+v belongs to the topic %x, not to %x", key, id, t.TopicID)
			}
		}
	}
	for key, o := range h.Offsets { //det:ok fills a map
		// The coordinator omits the offsets of a deleted topic.
		if _, listed := got[key]; key.Group == group && key.Producer == noProducer && (listed || key.Topic != l.cfg.Groups.Transient) {
			want[key] = fmt.Sprint(0, o.Offset, o.Metadata)
		}
	}
	for key := range h.Offsets { //det:ok entries are independent
		pending := key.Producer != noProducer
		if key.Producer = noProducer; pending && req.RequireStable && want[key] != "" {
			want[key] = fmt.Sprint(kerr.UnstableOffsetCommit.Code, -1, "")
		}
	}
	return first(differences(got, want))
}

func first(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[0]
}

func offsetRecordKey(key probe.OffsetKey) string {
	return string((&kmsg.OffsetCommitKey{Version: 1, Group: key.Group, Topic: key.Topic, Partition: key.Partition}).AppendTo(nil))
}

// removedSince reports whether the log has a matching tombstone that follows a request.
func (r *replica) removedSince(h *handled, matches func(*record) bool) bool {
	for _, b := range r.tip.since(h.next) {
		for i := range b.records {
			if rec := &b.records[i]; rec.tombstone && b.end <= max(r.state.HighWatermark, r.p.commits[r.state.LeaderEpoch].end) && matches(rec) {
				return true
			}
		}
	}
	return false
}

// kept returns a selected offset of the state before a request that has no committed tombstone, or "".
func (r *replica) kept(h *handled, selected func(probe.OffsetKey) bool) string {
	var list []string
	for key := range h.Offsets { //det:ok sorted below
		if raw := offsetRecordKey(key); selected(key) && !r.removedSince(h, func(rec *record) bool { return rec.key == raw }) {
			list = append(list, fmt.Sprintf("%+v has no committed tombstone", key))
		}
	}
	slices.Sort(list)
	return first(list)
}

func (r *replica) wrongOffsetDelete(h *handled, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) string {
	g := h.Groups[req.Group]
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			decided := (g.Type == classicGroup || g.Type == consumerGroup) && (p.ErrorCode == 0 || p.ErrorCode == kerr.GroupSubscribedToTopic.Code)
			if decided && subscribes(g, t.Topic) == (p.ErrorCode == 0) {
				return fmt.Sprintf("topic %s gets error %d, but the group is %+v", t.Topic, p.ErrorCode, g)
			}
			if wrong := r.kept(h, func(k probe.OffsetKey) bool {
				return p.ErrorCode == 0 && k.Group == req.Group && k.Topic == t.Topic && k.Partition == p.Partition
			}); wrong != "" {
				return wrong
			}
		}
	}
	return ""
}

func (r *replica) wrongDelete(h *handled, resp *kmsg.DeleteGroupsResponse) string {
	for _, g := range resp.Groups {
		if g.ErrorCode != 0 {
			continue
		}
		if !r.removedSince(h, func(rec *record) bool {
			kind, id, _ := groupKeyOf(rec)
			return id == g.Group && groupTypeOf(kind) != ""
		}) {
			return fmt.Sprintf("group %q has no committed tombstone", g.Group)
		}
		if wrong := r.kept(h, func(k probe.OffsetKey) bool { return k.Group == g.Group && k.Producer == noProducer }); wrong != "" {
			return wrong
		}
	}
	return ""
}
