package group

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// The audits of this package and of the group types run only in the simulator. They compare each step with the
// rules of its protocol, the indexes and timers with the members, and the state with a load of the records.

const (
	// auditedGroups is the number of groups above which a step without a request audits only the groups
	// that it writes.
	auditedGroups = 32
	// auditEvery is the number of steps between two audits of the state that all groups share.
	auditEvery = 8
)

// auditor is the state of a coordinator's audits.
type auditor struct {
	shadow
	topics  topicWatch
	steps   int
	waiting map[coord.Token]kmsg.Request // the requests without a response
	deleted []metaimage.TopicRef         // the topics whose offsets the next jobs must remove
}

// replyAuditor is a group type that checks responses, including the responses to earlier requests.
type replyAuditor interface {
	AuditReply(req kmsg.Request, resp kmsg.Response)
}

func (m *Machine) auditor() *auditor {
	if m.audit == nil {
		m.audit = &auditor{shadow: newShadow(m.cfg), waiting: map[coord.Token]kmsg.Request{}}
	}
	return m.audit
}

// auditTick is like auditStep, but it skips a tick without work.
func (m *Machine) auditTick() {
	if m.step.HasJobs() || m.step.MayBeDue() {
		m.auditStep(nil)
	}
}

// auditStep remembers the state before a step, and has the step audited at its end. req may be nil.
func (m *Machine) auditStep(req *coord.Request) {
	a := m.auditor()
	var ids []string
	var checks []func(kmsg.Response)
	if req != nil {
		a.waiting[req.Token] = req.Body
		ids, checks = groupsOf(req.Body), append(checks, m.auditRequest(req))
	}
	if (req == nil || req.Marker != nil) && len(m.groups) <= auditedGroups {
		ids = m.groupIDs()
	}
	for i, lags := 0, m.awaitsNotification(req); !lags && i < len(ids); i++ {
		for _, t := range m.types {
			checks = append(checks, t.(core.AuditedType).AuditStep(ids[i], req))
		}
	}
	for i := 0; req == nil && i < len(ids); i++ {
		checks = append(checks, m.auditExpiry(ids[i]))
	}
	m.step.Audit = func() {
		m.step.Audit = nil
		resp := m.auditReplies(req)
		invariant.Check(req == nil || req.Unconfirmed || m.Writes(req.Body) || len(m.step.Out.Records) == 0, "a read-only group request writes records")
		if resp != nil && a.steps%auditEvery == 2 {
			m.auditRejection(req.Body, resp)
		}
		for _, check := range checks {
			if check != nil {
				check(resp)
			}
		}
		for _, id := range ids {
			m.auditGroup(id)
		}
		m.auditBatches()
		m.auditRecords(ids, req)
		m.auditDeletedTopics(req)
		if a.steps++; a.steps%auditEvery == 0 && (len(m.groups) <= auditedGroups || a.steps%(auditEvery*len(m.groups)) == 0) {
			m.auditShared()
		}
	}
}

// groupsOf returns the groups that a request may change or describe.
func groupsOf(req kmsg.Request) []string {
	switch r := req.(type) {
	case *kmsg.JoinGroupRequest:
		return []string{r.Group}
	case *kmsg.SyncGroupRequest:
		return []string{r.Group}
	case *kmsg.HeartbeatRequest:
		return []string{r.Group}
	case *kmsg.LeaveGroupRequest:
		return []string{r.Group}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return []string{r.Group}
	case *kmsg.StreamsGroupHeartbeatRequest:
		return []string{r.Group}
	case *kmsg.StreamsGroupTopologyDescriptionUpdateRequest:
		return []string{r.Group}
	case *kmsg.ShareGroupHeartbeatRequest:
		return []string{r.GroupID}
	case *kmsg.AlterShareGroupOffsetsRequest:
		return []string{r.GroupID}
	case *kmsg.DeleteShareGroupOffsetsRequest:
		return []string{r.GroupID}
	case *kmsg.DeleteGroupsRequest:
		return r.Groups
	}
	return nil
}

// groupOfKey returns the group of a record. All keys start with the record type and the group ID.
func groupOfKey(key []byte) string {
	if len(key) < 4 {
		return ""
	}
	return string(key[4:min(len(key), 4+int(binary.BigEndian.Uint16(key[2:])))])
}

// auditReplies checks the responses of a step, and returns the response to req, or nil.
func (m *Machine) auditReplies(req *coord.Request) (resp kmsg.Response) {
	out := &m.step.Out
	invariant.Check(out.Barrier || len(out.Replies)+len(out.Sends) == 0, "a group response does not wait for earlier records")
	for i, reply := range slices.Concat(out.Immediate, out.Replies) {
		asked := m.audit.waiting[reply.Token]
		delete(m.audit.waiting, reply.Token)
		invariant.Check(asked != nil && asked.Key() == reply.Response.Key() && asked.GetVersion() == reply.Response.GetVersion(), "%T responds to %T", reply.Response, asked)
		invariant.Check(i >= len(out.Immediate) || !exposesLog(reply.Response), "%T does not wait for its records", reply.Response)
		for _, t := range m.types {
			t.(replyAuditor).AuditReply(asked, reply.Response)
		}
		if req != nil && reply.Token == req.Token {
			resp = reply.Response
		}
	}
	return resp
}

// exposesLog reports whether a client acts on state in the response that a failover could lose.
func exposesLog(resp kmsg.Response) bool {
	switch r := resp.(type) {
	case *kmsg.SyncGroupResponse:
		return r.ErrorCode == 0
	case *kmsg.OffsetFetchResponse:
		return r.ErrorCode == 0 && r.Version >= 2
	case *kmsg.OffsetDeleteResponse:
		return r.ErrorCode == 0
	case *kmsg.ConsumerGroupHeartbeatResponse, *kmsg.ShareGroupHeartbeatResponse, *kmsg.StreamsGroupHeartbeatResponse, *kmsg.DeleteGroupsResponse:
		return true
	}
	return false
}

// auditBatches requires that the log accepts each batch of a step. A rejected batch would unload all groups.
func (m *Machine) auditBatches() {
	out, from := &m.step.Out, 0
	for _, to := range append(slices.Clip(out.Splits), len(out.Records)) {
		invariant.Check(coord.Fits(out.Records[from:to], m.step.BatchBytes(), m.cfg.Compression), "a batch of a group exceeds max.message.bytes")
		from = to
	}
}

func (m *Machine) auditGroup(id string) {
	if g := m.groups[id]; g != nil {
		g.Group.(core.AuditedGroup).AuditState()
	}
}

// auditShared checks the state that all groups share: the timers, the counts and the waiting requests.
func (m *Machine) auditShared() {
	queued, census := m.step.Timers.Audit(), map[string]int{}
	invariant.Check(queued[&m.sweep], "the expiry of offsets has no timer")
	armed, waiting, busy := 1, 0, m.step.HasJobs()
	var groups []core.Group
	for _, id := range m.groupIDs() {
		g := m.groups[id]
		v := m.step.ViewOf(id)
		core.Want(id, "the listing", g.Listing(), v.Listing)
		for _, t := range v.Timers {
			if core.Require(id, t.Armed() == queued[t], "an armed timer is in the queue"); t.Armed() {
				armed++
			}
		}
		if v.Type != core.TypeClassic {
			v.State = v.Type + "/" + v.State
		}
		census[v.State]++
		auditRetention(g, v)
		groups, waiting, busy = append(groups, g.Group), waiting+v.Waiting, busy || v.Busy
	}
	invariant.Check(armed == len(queued), "%d group timers are armed, but the groups own %d", len(queued), armed)
	invariant.Check(busy || waiting == len(m.audit.waiting), "%d group requests have no response, but the groups hold %d", len(m.audit.waiting), waiting)
	m.classic.AuditBytes(groups)
	census[CensusOffsets] = m.auditOffsetIndexes()
	for _, c := range m.Census() {
		core.Want("", "the count of "+c.What, c.N, census[c.What])
		delete(census, c.What)
	}
	core.Want("", "the set of missing counts", slices.Sorted(maps.Keys(census)), []string{}) //det:ok sorted
}

// auditRetention checks what may expire or be deleted in a group (KIP-211, KIP-496).
func auditRetention(g *group, v core.View) {
	r, empty := g.Retention(), v.State == "Empty" || v.State == v.Type+"/Empty"
	core.Require(g.id, empty || !r.Group && g.CheckDelete() != 0, "a group with members remains")
	if v.Type == core.TypeShare {
		return
	}
	core.Require(g.id, !empty || r.Offsets && g.CheckDelete() == 0, "an empty group can be deleted, and its offsets expire")
	core.Require(g.id, v.Type == core.TypeClassic || r.Offsets && r.Group == empty, "unused offsets and groups expire")
	if !v.TopicsUnknown {
		for _, t := range g.offsets {
			core.Want(g.id, "the subscription to "+t.name, g.SubscribedTo(t.name), slices.Contains(v.Topics, t.name))
		}
	}
}
