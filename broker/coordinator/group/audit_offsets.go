package group

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// offsetSlot identifies an offset of a group. producer is -1 unless the offset is pending.
type offsetSlot struct {
	topic     string
	partition int32
	producer  int64
}

type offsetState struct {
	offset, commitTime, expires int64
	leaderEpoch                 int32
	topicID                     kafka.UUID
	metadata                    string
}

// offsetModel holds the committed and the pending offsets of a group.
type offsetModel map[offsetSlot]offsetState

func (m *Machine) offsetsOf(id string) offsetModel {
	out, g := offsetModel{}, m.groups[id]
	if g == nil {
		return out
	}
	add := func(slot offsetSlot, c committed) {
		_, twice := out[slot]
		core.Require(id, !twice, "a partition has one offset")
		out[slot] = offsetState{c.offset, c.commitTime, c.expires(), c.leaderEpoch, c.topicID, c.metadata()}
	}
	for _, t := range g.offsets {
		for i, s := range t.partitions {
			add(offsetSlot{t.name, s.partition, -1}, t.at(i))
		}
	}
	for _, u := range g.openTxns {
		for _, o := range u.offsets {
			add(offsetSlot{o.topic, o.partition, u.producer}, o.committed)
		}
	}
	return out
}

func (o offsetModel) pending(topic string, partition int32) bool {
	for slot := range o { //det:ok any offset decides
		if slot.topic == topic && slot.partition == partition && slot.producer >= 0 {
			return true
		}
	}
	return false
}

// recreated reports whether a partition has an offset of another topic with the name of a deleted topic.
func (o offsetModel) recreated(of offsetSlot, deleted kafka.UUID) bool {
	for slot, state := range o { //det:ok any offset decides
		if slot.topic == of.topic && slot.partition == of.partition && state.topicID != deleted && !state.topicID.IsZero() {
			return true
		}
	}
	return false
}

func (o offsetModel) remove(topic string, partition int32) {
	maps.DeleteFunc(o, func(slot offsetSlot, _ offsetState) bool { return slot.topic == topic && slot.partition == partition })
}

// auditOffsetIndexes checks the order and the indexes of the offsets, and returns their number.
func (m *Machine) auditOffsetIndexes() (n int) {
	uses := map[string]int{}
	for _, id := range m.groupIDs() {
		g := m.groups[id]
		for i, t := range g.offsets {
			sorted := slices.IsSortedFunc(t.partitions, func(a, b stored) int { return cmp.Compare(a.partition, b.partition) })
			core.Require(id, sorted && len(t.partitions) > 0 && (i == 0 || g.offsets[i-1].name < t.name), "the offsets are sorted, and no topic is empty")
			uses[t.name]++
			n += len(t.partitions)
		}
		for _, u := range g.openTxns {
			core.Require(id, slices.Contains(m.txnGroups[u.producer], id), "a marker finds each pending offset")
		}
	}
	invariant.Check(len(uses) == len(m.names.byName), "%d topics have offsets, but %d are indexed", len(uses), len(m.names.byName))
	for name, t := range m.names.byName { //det:ok only checks
		invariant.Check(t.uses == uses[name], "the index of the topics with offsets has a wrong count")
	}
	kept := m.Kept(n + 1)
	invariant.Check(len(kept) == n && len(m.Kept(n/2)) == n/2, "%d of %d offsets are listed", len(kept), n)
	return n
}

// auditDeletedTopics requires that the jobs remove the offsets of deleted topics. It checks only jobs that take
// one step, because requests between two steps may change what the jobs must remove.
func (m *Machine) auditDeletedTopics(req *coord.Request) {
	a := m.audit
	for i := 0; req == nil && !m.step.HasJobs() && i < len(a.deleted); i++ {
		for _, id := range m.groupIDs() {
			offsets := m.offsetsOf(id)
			for slot := range offsets { //det:ok only checks
				left := slot.topic == a.deleted[i].Name && !offsets.recreated(slot, a.deleted[i].ID)
				core.Require(id, !left, "the offsets of a deleted topic are removed")
			}
		}
	}
	a.deleted = nil
}

// auditRequest returns the check of a request that applies to all group types, or nil.
func (m *Machine) auditRequest(req *coord.Request) func(kmsg.Response) {
	switch r := req.Body.(type) {
	case *kmsg.OffsetCommitRequest:
		return m.auditCommit(r, core.Commit{Version: r.Version}, -1)
	case *kmsg.TxnOffsetCommitRequest:
		return m.auditTxnCommit(r, req.Txn)
	case *kmsg.OffsetFetchRequest:
		return func(resp kmsg.Response) { m.auditFetch(r, resp.(*kmsg.OffsetFetchResponse)) }
	case *kmsg.OffsetDeleteRequest:
		return m.auditOffsetDelete(r)
	case *kmsg.DeleteGroupsRequest:
		return m.auditDelete(r)
	case *kmsg.ListGroupsRequest:
		return func(resp kmsg.Response) { m.auditList(r, resp.(*kmsg.ListGroupsResponse)) }
	}
	return nil
}

func (m *Machine) auditTxnCommit(r *kmsg.TxnOffsetCommitRequest, txn *coord.Producer) func(kmsg.Response) {
	if txn == nil {
		return nil
	}
	plain := &kmsg.OffsetCommitRequest{Version: 9, Group: r.Group, Generation: -1}
	if r.Version >= 3 {
		plain.Generation, plain.MemberID, plain.InstanceID = r.Generation, r.MemberID, r.InstanceID
	}
	if r.Version >= 6 {
		plain.Version = 10
	}
	for _, t := range r.Topics {
		one := kmsg.OffsetCommitRequestTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			if r.Version < 2 {
				p.LeaderEpoch = -1
			}
			one.Partitions = append(one.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata})
		}
		plain.Topics = append(plain.Topics, one)
	}
	return m.auditCommit(plain, core.Commit{Version: r.Version, Transactional: true}, txn.ID)
}

// partitionResult is the error code of a partition in a response.
type partitionResult struct {
	topic     string
	partition int32
	code      kafka.ErrorCode
}

func resultsOf(resp kmsg.Response) (out []partitionResult) {
	switch r := resp.(type) {
	case *kmsg.OffsetCommitResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionResult{t.Topic, p.Partition, kafka.ErrorCode(p.ErrorCode)})
			}
		}
	case *kmsg.TxnOffsetCommitResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionResult{t.Topic, p.Partition, kafka.ErrorCode(p.ErrorCode)})
			}
		}
	case *kmsg.OffsetDeleteResponse:
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				out = append(out, partitionResult{t.Topic, p.Partition, kafka.ErrorCode(p.ErrorCode)})
			}
		}
	}
	return out
}

// auditCommit predicts the result of each partition of a commit, and the offsets after it.
func (m *Machine) auditCommit(r *kmsg.OffsetCommitRequest, c core.Commit, producer int64) func(kmsg.Response) {
	c.MemberID, c.InstanceID, c.Epoch = r.MemberID, r.InstanceID, r.Generation
	v, before, size := m.step.ViewOf(r.Group), m.offsetsOf(r.Group), 0
	after, rejected := maps.Clone(before), kafka.ErrNone
	var want []partitionResult
	for _, t := range r.Topics {
		name, exists := t.Topic, true
		if r.Version >= 10 {
			name, exists = m.step.Cluster.Name(t.TopicID)
		}
		for _, p := range t.Partitions {
			o, code := m.offsetToCommit(r, name, p), kafka.ErrNone
			switch size += 128 + len(r.Group) + len(name) + len(o.metadata); {
			case !exists:
				code = kafka.ErrUnknownTopicID
			case p.Partition < 0 || int(p.Partition) >= m.step.Cluster.Partitions(name):
				code = kafka.ErrUnknownTopicOrPartition
			default:
				rejected = cmp.Or(rejected, commitError(v, c, name, p.Partition))
				if len(utf16.Encode([]rune(o.metadata))) > m.cfg.OffsetMetadataMaxBytes {
					code = kafka.ErrOffsetMetadataTooLarge
				}
			}
			if want = append(want, partitionResult{t.Topic, p.Partition, code}); code != kafka.ErrNone {
				continue
			}
			if producer < 0 {
				after.remove(name, p.Partition)
			}
			after[offsetSlot{name, p.Partition, producer}] = o
		}
	}
	if size > min(m.step.MaxMessageBytes, core.StringMax) {
		return m.auditLargeCommit(r.Group, before, after)
	}
	checkSession := m.auditCommitSession(r.Group, v.Members[c.MemberID], c, rejected)
	for i := 0; rejected != kafka.ErrNone && i < len(want); i++ {
		if after = before; want[i].code == kafka.ErrNone || want[i].code == kafka.ErrOffsetMetadataTooLarge {
			want[i].code = rejected
		}
	}
	return func(resp kmsg.Response) {
		core.Want(r.Group, "the result of a commit", resultsOf(resp), want)
		core.Want(r.Group, "the set of offsets after a commit", m.offsetsOf(r.Group), after)
		core.Require(r.Group, len(m.step.Out.Records) == 0 || len(m.step.Out.Replies) == 1, "a commit waits for its records")
		checkSession()
	}
}

// auditLargeCommit checks a commit whose result depends on the size of its records. The commit must be atomic.
func (m *Machine) auditLargeCommit(id string, before, after offsetModel) func(kmsg.Response) {
	return func(resp kmsg.Response) {
		want := before
		for _, result := range resultsOf(resp) {
			core.Require(id, result.code != kafka.ErrMessageTooLarge && result.code != kafka.ErrUnknownServerError, "a commit that is too large has its own error")
			if result.code == kafka.ErrNone {
				want = after
			}
		}
		core.Want(id, "the set of offsets after a large commit", m.offsetsOf(id), want)
	}
}

// auditCommitSession requires that a commit counts as a heartbeat of a classic member, unless the group rejects it.
func (m *Machine) auditCommitSession(id string, mb core.MemberView, c core.Commit, rejected kafka.ErrorCode) func() {
	if mb.Session == nil {
		return func() {}
	}
	old := *mb.Session
	return func() {
		if rejected != kafka.ErrNone {
			core.WantUnmoved(id, "the session after a rejected commit", mb.Session, &old)
		} else if len(m.step.Out.Records) > 0 && !c.Transactional {
			m.step.WantDeadline(id, "the session after a commit", mb.Session, mb.SessionTimeout)
		}
	}
}

func (m *Machine) offsetToCommit(r *kmsg.OffsetCommitRequest, topic string, p kmsg.OffsetCommitRequestTopicPartition) offsetState {
	o := offsetState{offset: p.Offset, commitTime: m.step.Now.Wall, expires: -1, leaderEpoch: -1, metadata: *cmp.Or(p.Metadata, new(""))}
	if r.Version >= 6 {
		o.leaderEpoch = p.LeaderEpoch
	}
	if r.Version >= 2 && r.Version < 5 && r.RetentionTimeMillis >= 0 {
		if o.expires = o.commitTime + r.RetentionTimeMillis; o.expires < o.commitTime {
			o.expires = math.MaxInt64
		}
	}
	o.topicID, _ = m.step.Cluster.ID(topic)
	return o
}

// commitError returns the error with which a group rejects the sender of a commit (KIP-447, KIP-848, KIP-1251).
func commitError(v core.View, c core.Commit, topic string, partition int32) kafka.ErrorCode {
	mb, known := v.Members[c.MemberID]
	anonymous := c.Transactional && c.MemberID == "" && c.InstanceID == nil
	stale := kafka.ErrStaleMemberEpoch
	if mb.Classic || c.Transactional && c.Version < 6 {
		stale = kafka.ErrIllegalGeneration
	}
	switch classic := v.Type == core.TypeClassic; {
	case v.Type == core.TypeShare:
		return kafka.ErrGroupIDNotFound
	case c.Epoch < 0 && (v.Type == "" || v.State == "Empty"), anonymous && (c.Epoch == -1 || classic && c.Epoch < 0):
		return kafka.ErrNone
	case v.Type == "" && (c.Version >= 9 || c.Transactional && c.Version >= 6):
		return kafka.ErrGroupIDNotFound
	case v.Type == "":
		return kafka.ErrIllegalGeneration
	case classic && v.Identify(c.MemberID, c.InstanceID) != kafka.ErrNone:
		return v.Identify(c.MemberID, c.InstanceID)
	case !known:
		return kafka.ErrUnknownMemberID
	case !mb.Classic && !c.Transactional && c.Version < 9:
		return kafka.ErrUnsupportedVersion
	case c.Epoch == mb.Epoch && v.State == "CompletingRebalance" && !c.Transactional:
		return kafka.ErrRebalanceInProgress
	case c.Epoch == mb.Epoch:
		return kafka.ErrNone
	case classic || c.Epoch > mb.Epoch:
		return stale
	}
	if since, owns := mb.Since(topic, partition); owns && since <= c.Epoch {
		return kafka.ErrNone
	}
	return stale
}

func (m *Machine) auditOffsetDelete(r *kmsg.OffsetDeleteRequest) func(kmsg.Response) {
	v, offsets, code := m.step.ViewOf(r.Group), m.offsetsOf(r.Group), kafka.ErrNone
	switch {
	case r.Group == "":
		code = kafka.ErrInvalidGroupID
	case v.Type == "" || v.Type == core.TypeShare:
		code = kafka.ErrGroupIDNotFound
	case v.Type == core.TypeClassic && v.State != "Empty" && v.ProtocolType != "consumer":
		code = kafka.ErrNonEmptyGroup
	}
	var want []partitionResult
	size := 128
	for i := 0; code == kafka.ErrNone && i < len(r.Topics); i++ {
		name := r.Topics[i].Topic
		for _, p := range r.Topics[i].Partitions {
			result := partitionResult{topic: name, partition: p.Partition}
			switch size += 64 + len(r.Group) + len(name); {
			case p.Partition < 0 || int(p.Partition) >= m.step.Cluster.Partitions(name):
				result.code = kafka.ErrUnknownTopicOrPartition
			case slices.Contains(v.Topics, name), v.TopicsUnknown && m.groups[r.Group].SubscribedTo(name):
				result.code = kafka.ErrGroupSubscribedToTopic
			default:
				offsets.remove(name, p.Partition)
			}
			want = append(want, result)
		}
	}
	if size > m.step.MaxMessageBytes {
		return nil
	}
	return func(resp kmsg.Response) {
		core.Want(r.Group, "the result of OffsetDelete", []any{resp.(*kmsg.OffsetDeleteResponse).ErrorCode, resultsOf(resp)}, []any{code, want})
		core.Want(r.Group, "the set of offsets after OffsetDelete", m.offsetsOf(r.Group), offsets)
	}
}

// auditDelete checks a deletion that does not wait for other jobs or for share coordinators.
func (m *Machine) auditDelete(r *kmsg.DeleteGroupsRequest) func(kmsg.Response) {
	if len(r.Groups) != 1 || m.step.HasJobs() {
		return nil
	}
	id, code := r.Groups[0], kafka.ErrNone
	v, offsets := m.step.ViewOf(id), m.offsetsOf(id)
	switch {
	case v.Type == "":
		code = kafka.ErrGroupIDNotFound
	case v.State != "Empty":
		code = kafka.ErrNonEmptyGroup
	case v.Type == core.TypeShare || len(offsets) > 100 || len(id) > 255:
		return nil
	}
	return func(resp kmsg.Response) {
		core.Require(id, resp != nil, "a small deletion takes one step")
		groups := resp.(*kmsg.DeleteGroupsResponse).Groups
		core.Require(id, len(groups) == 1 && groups[0].Group == id, "a deletion has one result")
		core.Want(id, "the result of a deletion", groups[0].ErrorCode, code)
		core.Want(id, "the existence after a deletion", m.groups[id] != nil, code == kafka.ErrNonEmptyGroup)
	}
}

func (m *Machine) auditList(r *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	passes := func(filter []string, value string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(s string) bool {
			s = strings.ToLower(strings.TrimSpace(s))
			return s == strings.ToLower(value) || s == "not_ready" && value == "NotReady"
		})
	}
	got, want := map[string]core.Listing{}, map[string]core.Listing{}
	for _, g := range resp.Groups {
		got[g.Group] = core.Listing{Type: g.GroupType, ProtocolType: g.ProtocolType, State: g.GroupState}
	}
	for _, id := range m.groupIDs() {
		if l := m.groups[id].Listing(); passes(r.TypesFilter, l.Type) && passes(r.StatesFilter, l.State) {
			want[id] = l
		}
	}
	core.Want("", "the list of groups", got, want)
}
