package truth

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
)

// This file compares a coordinator's responses to admin clients with its state. Each function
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
		if !slices.ContainsFunc(resp.Groups, func(g kmsg.DeleteGroupsResponseGroup) bool { return g.ErrorCode == errCoordinatorNotAvailable }) {
			r.tenure.finish(req)
		}
		return r.wrongDelete(h, resp)
	case *kmsg.ListGroupsResponse:
		return h.wrongList(req.(*kmsg.ListGroupsRequest), resp)
	case *kmsg.ListTransactionsResponse:
		return h.wrongTransactionList(req.(*kmsg.ListTransactionsRequest), resp)
	case *kmsg.DescribeTransactionsResponse:
		return h.wrongTransactions(resp)
	}
	return h.wrongDescription(resp)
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
			want[key] = fmt.Sprint(errUnstableOffsetCommit, -1, "")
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
			decided := (g.Type == classicGroup || g.Type == consumerGroup) && (p.ErrorCode == 0 || p.ErrorCode == errGroupSubscribedToTopic)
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

// passes reports whether a filter is empty or contains a value.
func passes[T comparable](filter []T, value T) bool {
	return len(filter) == 0 || slices.Contains(filter, value)
}

// wrongList supports no state filter except Empty.
func (h *handled) wrongList(req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) string {
	listed := map[string]bool{}
	for _, out := range resp.Groups {
		g, described := h.Groups[out.Group]
		if listed[out.Group] || !passes(req.TypesFilter, out.GroupType) || !passes(req.StatesFilter, out.GroupState) ||
			described && (out.GroupType != g.Type || (out.GroupState == "Empty") != (len(g.Members) == 0)) || !described && out.GroupType != classicGroup {
			return fmt.Sprintf("lists %+v for %+v, but the group is %+v", out, req, g)
		}
		listed[out.Group] = true
	}
	var missing []string
	for id, g := range h.Groups { //det:ok sorted below
		if !listed[id] && passes(req.TypesFilter, g.Type) && (len(req.StatesFilter) == 0 || len(g.Members) == 0) {
			missing = append(missing, id)
		}
	}
	for key := range h.Offsets { //det:ok sorted below
		if !listed[key.Group] && len(req.TypesFilter)+len(req.StatesFilter) == 0 {
			missing = append(missing, key.Group)
		}
	}
	if slices.Sort(missing); len(missing) > 0 && resp.ErrorCode == 0 {
		return fmt.Sprintf("omits the groups %q", missing)
	}
	return ""
}

// wrongDescription checks the description of one group of any type.
func (h *handled) wrongDescription(resp kmsg.Response) string {
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			got := map[string]string{}
			for _, m := range g.Members {
				got[m.MemberID] = summary(probe.Member{Instance: text(m.InstanceID), Assignment: string(m.MemberAssignment)})
			}
			if g.State == "Stable" || h.Groups[g.Group].Type == classicGroup {
				return h.wrongMembers(g.Group, classicGroup, g.ErrorCode, h.Groups[g.Group].Epoch, got)
			}
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range resp.Groups {
			got := map[string]string{}
			for _, m := range g.Members {
				got[m.MemberID] = summary(probe.Member{Instance: text(m.InstanceID), Epoch: m.MemberEpoch})
			}
			if wrong := h.wrongMembers(g.Group, consumerGroup, g.ErrorCode, g.Epoch, got); wrong != "" {
				return wrong
			}
		}
	case *kmsg.ShareGroupDescribeResponse:
		for _, g := range resp.Groups {
			got := map[string]string{}
			for _, m := range g.Members {
				got[m.MemberID] = summary(probe.Member{Epoch: m.MemberEpoch})
			}
			if wrong := h.wrongMembers(g.GroupID, shareGroup, g.ErrorCode, g.GroupEpoch, got); wrong != "" {
				return wrong
			}
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range resp.Groups {
			got := map[string]string{}
			for _, m := range g.Members {
				got[m.MemberID] = summary(probe.Member{Instance: text(m.InstanceID), Epoch: m.MemberEpoch})
			}
			if wrong := h.wrongMembers(g.Group, streamsGroup, g.ErrorCode, g.Epoch, got); wrong != "" {
				return wrong
			}
		}
	}
	return ""
}

// summary returns the properties of a member that descriptions are checked for.
func summary(m probe.Member) string {
	return fmt.Sprintf("%q/%d/%q", m.Instance, m.Epoch, m.Assignment)
}

func (h *handled) wrongMembers(id, typ string, code int16, epoch int32, got map[string]string) string {
	g := h.Groups[id]
	if code == 0 && (g.Type != typ || g.Epoch != epoch) || code == errGroupIDNotFound && g.Type == typ {
		return fmt.Sprintf("group %q gets error %d and epoch %d, but it is %+v", id, code, epoch, g)
	}
	if code != 0 {
		return ""
	}
	want := map[string]string{}
	for id, m := range g.Members { //det:ok fills a map
		want[id] = summary(m)
	}
	return first(differences(got, want))
}

func stateName(x probe.Transaction) string {
	return [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}[x.State]
}

func (h *handled) wrongTransactionList(req *kmsg.ListTransactionsRequest, resp *kmsg.ListTransactionsResponse) string {
	pattern, err := regexp.Compile("^(?:" + text(req.TransactionalIDPattern) + ")$")
	if resp.ErrorCode != 0 || err != nil {
		return ""
	}
	got, want := map[string]string{}, map[string]string{}
	for _, x := range resp.TransactionStates {
		got[x.TransactionalID] = fmt.Sprint(x.ProducerID, x.TransactionState)
	}
	for _, id := range slices.Sorted(maps.Keys(h.Transactions)) { //det:ok sorted
		x := h.Transactions[id]
		old := req.Version < 1 || req.DurationFilterMillis < 0 || x.StartMs >= 0 && h.wallMs-x.StartMs > req.DurationFilterMillis
		if old && passes(req.StateFilters, stateName(x)) && passes(req.ProducerIDFilters, x.Producer) && (req.TransactionalIDPattern == nil || pattern.MatchString(id)) {
			want[id] = fmt.Sprint(x.Producer, stateName(x))
		}
	}
	return first(differences(got, want))
}

func (h *handled) wrongTransactions(resp *kmsg.DescribeTransactionsResponse) string {
	for _, out := range resp.TransactionStates {
		x, exists := h.Transactions[out.TransactionalID]
		var partitions []string
		for _, t := range out.Topics {
			for _, index := range t.Partitions {
				partitions = append(partitions, t.Topic+"-"+strconv.Itoa(int(index)))
			}
		}
		same := exists && out.State == stateName(x) && out.ProducerID == x.Producer && out.ProducerEpoch == x.Epoch &&
			out.TimeoutMillis == x.TimeoutMs && out.StartTimestamp == x.StartMs && slices.Equal(partitions, x.Partitions)
		if out.ErrorCode == 0 && !same || out.ErrorCode == errTransactionalIDNotFound && exists {
			return fmt.Sprintf("describes %+v, but the state is %+v", out, x)
		}
	}
	return ""
}
