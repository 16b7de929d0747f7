package classic

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// transition checks one step of a classic group. The embedded Group is a copy from before the step.
type transition struct {
	Group
	view core.View
}

// AuditStep implements core.AuditedType.
func (m *Type) AuditStep(id string, req *coord.Request) func(kmsg.Response) {
	t, g := &transition{Group: Group{m: m, id: id}, view: m.ViewOf(id)}, m.find(id)
	if t.view.Type == core.TypeConsumer && len(t.view.Members) > 0 || g == nil && req == nil {
		return nil
	}
	if g != nil {
		t.Group = *g
		t.members, t.byID, t.pending = nil, map[string]*member{}, map[string]*core.Timer{}
		for id, timer := range g.pending { //det:ok fills a map
			t.pending[id] = new(*timer)
		}
		for _, mb := range g.members {
			t.byID[mb.id] = new(*mb)
			t.members = append(t.members, t.byID[mb.id])
		}
	} else {
		t.view.Members = nil
	}
	check := t.checkOf(req)
	if check == nil {
		return nil
	}
	body := cmp.Or(req, &coord.Request{}).Body
	sender := t.renewer(body)
	return func(resp kmsg.Response) {
		check(resp)
		if g := m.find(id); g != nil {
			t.checkPhases(g, req == nil)
			t.checkDeadlines(g, sender)
			t.checkBystanders(g, body, sender)
		}
	}
}

func (t *transition) checkOf(req *coord.Request) func(kmsg.Response) {
	if req == nil {
		return func(kmsg.Response) { t.checkTimeouts() }
	}
	size := 0
	for _, mb := range t.members {
		size += mb.bytes() + len(mb.assignment)
	}
	if t.id == "" || t.m.MaxMessageBytes < 1<<16 || size > 1<<14 || t.m.MemberBytes > MemberBytesMax/2 {
		return nil // the request is invalid, or may exceed a limit
	}
	switch r := req.Body.(type) {
	case *kmsg.JoinGroupRequest:
		asked := *r
		if r.Version == 0 { // KIP-62
			asked.RebalanceTimeoutMillis = r.SessionTimeoutMillis
		}
		return func(resp kmsg.Response) { t.checkJoin(req, &asked, resp) }
	case *kmsg.SyncGroupRequest:
		asked := *r
		return func(resp kmsg.Response) { t.checkSync(&asked, resp) }
	case *kmsg.HeartbeatRequest:
		return func(resp kmsg.Response) { t.checkHeartbeat(r, resp.(*kmsg.HeartbeatResponse)) }
	case *kmsg.LeaveGroupRequest:
		return func(resp kmsg.Response) { t.checkLeave(r, resp.(*kmsg.LeaveGroupResponse)) }
	}
	return nil
}

// wantMembers requires that the group has its previous members, with the given exceptions.
func (t *transition) wantMembers(added string, removed ...string) {
	var got []string
	if g := t.m.find(t.id); g != nil {
		got = g.MemberIDs()
	}
	want := slices.DeleteFunc(t.MemberIDs(), func(id string) bool { return id == added || slices.Contains(removed, id) })
	if added != "" {
		want = append(want, added)
	}
	core.Want(t.id, "the list of members", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}

// wantRebalance requires that the step starts or continues a rebalance, or that it does not.
func (t *transition) wantRebalance(want bool) {
	g := t.m.find(t.id)
	core.Want(t.id, "the need to rebalance", g != nil && (g.state == PreparingRebalance || g.generation != t.generation), want || t.state == PreparingRebalance)
}

// checkPhases checks the start of a rebalance and of a generation. A tick may pass several phases.
func (t *transition) checkPhases(g *Group, tick bool) {
	var longest int32
	for _, mb := range g.members {
		longest = max(longest, mb.rebalanceTimeout)
	}
	switch {
	case g.state == CompletingRebalance && g.generation != t.generation:
		core.Want(t.id, "the selected protocol", *g.protocol, g.vote())
		core.Want(t.id, "the number of members that must sync", g.unsynced, len(g.members))
		t.m.WantDeadline(t.id, "the sync phase", &g.phase, core.Millis(longest))
		for _, mb := range g.members {
			t.m.WantDeadline(t.id, "the session after a join", &mb.session, core.Millis(mb.sessionTimeout))
			absent := tick && t.byID[mb.id].join == nil
			core.Require(t.id, !absent || mb.instanceID != nil && mb.id != g.leader, "only static followers stay without a join")
		}
	case g.state == PreparingRebalance && t.state == Empty:
		t.m.WantDeadline(t.id, "the initial delay", &g.phase, t.m.Config.InitialRebalanceDelay)
		core.Want(t.id, "the rest of the initial delay", []any{g.newMemberAdded, g.initialRemaining}, []any{false, max(core.Millis(longest)-t.m.Config.InitialRebalanceDelay, 0)})
	case g.state == PreparingRebalance && t.state != PreparingRebalance && !tick:
		t.m.WantDeadline(t.id, "the join phase", &g.phase, core.Millis(longest))
	case g.state == Empty && t.state != Empty:
		core.Want(t.id, "the time at which the group became empty", g.stateSince, t.m.Now.Wall)
	case g.state == Empty && g.protocolType != "":
		core.Want(t.id, "the time at which the group became empty", g.stateSince, t.stateSince)
	}
	if g.state == PreparingRebalance && g.generation == t.generation {
		core.Want(t.id, "the subscription during a rebalance", g.subscribed, t.subscribed)
	}
	core.Require(t.id, g.generation >= t.generation || g.protocolType == "", "the generation does not fall")
	core.Require(t.id, g.state == t.state || g.state == PreparingRebalance || g.state == Stable || g.generation != t.generation, "the join phase ends with a new generation")
}

// vote returns the protocol that most members prefer. The leader's preference breaks ties.
func (g *Group) vote() string {
	common := slices.DeleteFunc(g.byID[g.leader].protocolNames(), func(name string) bool { return !g.allSupport(name) })
	votes := map[string]int{}
	for _, mb := range g.members {
		names := mb.protocolNames()
		votes[names[slices.IndexFunc(names, g.allSupport)]]++
	}
	return slices.MaxFunc(common, func(a, b string) int { return cmp.Compare(votes[a], votes[b]) })
}

func (g *Group) allSupport(name string) bool {
	return !slices.ContainsFunc(g.members, func(mb *member) bool { return !slices.Contains(mb.protocolNames(), name) })
}

// checkTimeouts requires a timeout for each removal and for each end of a phase.
func (t *transition) checkTimeouts() {
	g, phaseOver, removed := t.m.find(t.id), t.m.Expired(&t.phase), false
	if t.hasInstantPhases() {
		return
	}
	for _, mb := range t.members {
		if g != nil && g.byID[mb.id] != nil {
			continue
		}
		silent := t.m.Expired(&mb.session) && (mb.isNew || mb.join == nil && mb.sync == nil)
		late := phaseOver && (mb.needsSync || t.state == PreparingRebalance && mb.join == nil && mb.instanceID == nil)
		core.Require(t.id, silent || late, "a timer removes only a member that is silent or late")
		removed = true
	}
	if g == nil || g.protocolType == "" {
		return
	}
	t.wantRebalance(removed)
	if t.state != PreparingRebalance || removed || len(g.pending) < len(t.pending) || t.m.Config.InitialRebalanceDelay == 0 {
		return
	}
	ended, extended := g.generation != t.generation, t.phaseKind == timerInitial && t.newMemberAdded && t.initialRemaining > 0
	core.Require(t.id, !ended || phaseOver && !extended, "the join phase lasts until its timeout")
	if phaseOver && !ended && !t.m.Expired(&g.phase) && t.phaseKind == timerInitial && t.awaitingJoin > 0 {
		core.Require(t.id, extended && !g.newMemberAdded && g.initialRemaining < t.initialRemaining, "only a new member extends the initial delay")
		t.m.WantDeadline(t.id, "the extended delay", &g.phase, min(t.m.Config.InitialRebalanceDelay, t.initialRemaining))
	}
}

// joinCode returns the error with which the group rejects a valid join.
func (t *transition) joinCode(r *kmsg.JoinGroupRequest) kafka.ErrorCode {
	mb, most := t.byID[r.MemberID], t.m.Config.MaxSize
	full := mb == nil && len(t.members) >= most
	if t.state == PreparingRebalance {
		full = (mb == nil || mb.join == nil) && t.awaitingJoin >= most
	}
	shares := slices.ContainsFunc(r.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool { return t.allSupport(p.Name) })
	switch classic := t.view.Type == core.TypeClassic; {
	case !classic && r.MemberID != "":
		return kafka.ErrUnknownMemberID
	case !classic && t.view.Type != "" && (t.view.Type == core.TypeShare || t.view.State != "Empty"):
		return kafka.ErrInconsistentGroupProtocol
	case full:
		return kafka.ErrGroupMaxSizeReached
	case !shares || r.ProtocolType == "" || t.state != Empty && r.ProtocolType != t.protocolType:
		return kafka.ErrInconsistentGroupProtocol
	case r.MemberID == "" && r.InstanceID == nil && r.Version >= 4:
		return kafka.ErrMemberIDRequired
	case t.pending[r.MemberID] != nil && r.InstanceID != nil:
		return kafka.ErrUnknownServerError
	case r.MemberID == "" || t.pending[r.MemberID] != nil:
		return kafka.ErrNone
	}
	return t.view.Identify(r.MemberID, r.InstanceID)
}

func (t *transition) checkJoin(req *coord.Request, r *kmsg.JoinGroupRequest, response kmsg.Response) {
	resp, _ := response.(*kmsg.JoinGroupResponse)
	got, want, g := kafka.ErrorCode(cmp.Or(resp, &kmsg.JoinGroupResponse{}).ErrorCode), t.joinCode(r), t.m.find(t.id)
	if len(r.AppendTo(nil)) > 1<<14 || len(r.Protocols) > protocolsMax {
		return
	}
	if session := core.Millis(r.SessionTimeoutMillis); session < t.m.Config.SessionTimeoutMin || session > t.m.Config.SessionTimeoutMax {
		want = kafka.ErrInvalidSessionTimeout
	}
	if got != kafka.ErrNone {
		core.Want(t.id, "a rejected join", []any{resp.Generation, resp.LeaderID, len(resp.Members)}, []any{-1, "", 0})
	}
	switch core.Want(t.id, "the result of a join", got, want); got {
	case kafka.ErrNone:
		t.checkAccepted(g, req, r, resp)
	case kafka.ErrGroupMaxSizeReached:
		t.wantMembers("", r.MemberID)
		core.Want(t.id, "the member ID for a full group", resp.MemberID, "")
		core.Require(t.id, g.pending[r.MemberID] == nil, "a rejected member ID is dropped")
	case kafka.ErrMemberIDRequired:
		core.Require(t.id, g.pending[resp.MemberID] != nil, "a new member ID is pending")
		t.m.WantDeadline(t.id, "an unused member ID", g.pending[resp.MemberID], core.Millis(r.SessionTimeoutMillis))
		fallthrough
	default:
		t.wantMembers("")
		t.wantRebalance(false)
	}
}

func (t *transition) checkAccepted(g *Group, req *coord.Request, r *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	i := slices.IndexFunc(g.members, func(mb *member) bool {
		return resp != nil && mb.id == resp.MemberID || mb.join != nil && mb.join.Token == req.Token
	})
	core.Require(t.id, i >= 0, "an accepted join has a member")
	mb, old, replaced := g.members[i], t.byID[r.MemberID], ""
	if r.MemberID == "" {
		replaced = t.view.Holder(r.InstanceID)
		core.Require(t.id, t.byID[mb.id] == nil, "a new member has a new ID")
	}
	t.wantMembers(mb.id, replaced)
	var protocols []protocol
	for _, p := range r.Protocols {
		protocols = append(protocols, protocol{p.Name, p.Metadata})
	}
	core.Want(t.id, "the list of a member's protocols", []any{g.protocolType, mb.protocols}, []any{r.ProtocolType, protocols})
	repeated := old != nil && core.Alike(old.protocols, protocols) && (t.state == CompletingRebalance || t.state == Stable && old.id != t.leader)
	returned := replaced != "" && t.state == Stable && g.vote() == *t.protocol
	t.wantRebalance(!repeated && !returned)
	core.Want(t.id, "the wait of a join", resp == nil, g.state == PreparingRebalance)
	if !repeated {
		core.Want(t.id, "a member's timeouts", []int32{mb.sessionTimeout, mb.rebalanceTimeout}, []int32{r.SessionTimeoutMillis, r.RebalanceTimeoutMillis})
	}
	switch {
	case returned:
		core.Want(t.id, "what a static member inherits", []any{mb.assignment, g.leader == mb.id}, []any{t.byID[replaced].assignment, t.leader == replaced})
		core.Require(t.id, len(t.m.Out.Replies) == 1, "a static member waits for its record")
	case old == nil && replaced == "":
		core.Want(t.id, "a new member", []any{mb.instanceID, mb.clientID, mb.clientHost}, []any{r.InstanceID, req.ClientID, req.ClientHost})
		if t.state == PreparingRebalance && t.previous == Empty {
			core.Require(t.id, g.newMemberAdded && g.state == PreparingRebalance, "a new member extends the initial delay")
		}
	}
}

// memberCode returns the error for a request of a member of a generation.
func (t *transition) memberCode(id string, instanceID *string, generation int32) kafka.ErrorCode {
	code := t.view.Identify(id, instanceID)
	if code == kafka.ErrNone && generation != t.generation {
		return kafka.ErrIllegalGeneration
	}
	return code
}

func (t *transition) checkHeartbeat(r *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) {
	want := t.memberCode(r.MemberID, r.InstanceID, r.Generation)
	if want == kafka.ErrNone {
		mb := t.m.find(t.id).byID[r.MemberID]
		if t.m.WantDeadline(t.id, "the session after a heartbeat", &mb.session, core.Millis(mb.sessionTimeout)); t.state == PreparingRebalance {
			want = kafka.ErrRebalanceInProgress
		}
	}
	core.Want(t.id, "the result of a heartbeat", resp.ErrorCode, want)
}

func (t *transition) checkSync(r *kmsg.SyncGroupRequest, response kmsg.Response) {
	resp, _ := response.(*kmsg.SyncGroupResponse)
	if resp != nil && resp.ErrorCode == int16(kafka.ErrUnknownServerError) && len(r.AppendTo(nil)) > 1<<14 {
		assigned := slices.ContainsFunc(t.m.find(t.id).members, func(mb *member) bool { return len(mb.assignment) > 0 })
		core.Require(t.id, !assigned && len(t.m.Out.Records) == 0, "an assignment that is too large is discarded")
		t.wantRebalance(true)
		return
	}
	want := t.memberCode(r.MemberID, r.InstanceID, r.Generation)
	other := r.ProtocolType != nil && *r.ProtocolType != t.protocolType || r.Protocol != nil && t.protocol != nil && *r.Protocol != *t.protocol
	switch {
	case r.Version >= 5 && (r.ProtocolType == nil || r.Protocol == nil), want == kafka.ErrNone && other:
		want = kafka.ErrInconsistentGroupProtocol
	case want == kafka.ErrNone && t.state == PreparingRebalance:
		want = kafka.ErrRebalanceInProgress
	}
	core.Want(t.id, "the result of a sync", cmp.Or(resp, &kmsg.SyncGroupResponse{}).ErrorCode, want)
	t.wantMembers("")
	if t.wantRebalance(false); want != kafka.ErrNone {
		return
	}
	g, assigns := t.m.find(t.id), t.state == CompletingRebalance && r.MemberID == t.leader
	stable := assigns || t.state == Stable
	core.Want(t.id, "the state after a sync", []bool{g.state == Stable, resp != nil, g.byID[r.MemberID].needsSync}, []bool{stable, stable, false})
	for _, mb := range g.members {
		assignment := t.byID[mb.id].assignment
		if assigns {
			assignment = nil
			for _, a := range r.GroupAssignment {
				if a.MemberID == mb.id {
					assignment = a.MemberAssignment
				}
			}
		}
		core.Want(t.id, "an assignment", mb.assignment, assignment)
	}
}

func (t *transition) checkLeave(r *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	leaving, got := r.Members, resp.Members
	if r.Version < 3 {
		leaving, got = []kmsg.LeaveGroupRequestMember{{MemberID: r.MemberID}}, []kmsg.LeaveGroupResponseMember{{MemberID: r.MemberID, ErrorCode: resp.ErrorCode}}
	}
	var want []kmsg.LeaveGroupResponseMember
	var removed []string
	for _, who := range leaving {
		id := cmp.Or(who.MemberID, t.view.Holder(who.InstanceID))
		code := t.view.Identify(id, who.InstanceID)
		if t.pending[id] != nil {
			code = kafka.ErrNone
			delete(t.pending, id)
		} else if code == kafka.ErrNone {
			removed = append(removed, id)
			delete(t.view.Members, id)
		}
		want = append(want, kmsg.LeaveGroupResponseMember{MemberID: who.MemberID, InstanceID: who.InstanceID, ErrorCode: int16(code)})
	}
	core.Want(t.id, "the result of LeaveGroup", got, want)
	t.wantMembers("", removed...)
	t.wantRebalance(len(removed) > 0)
	if g := t.m.find(t.id); g != nil {
		core.Want(t.id, "the number of unused member IDs", len(g.pending), len(t.pending))
	}
	core.Require(t.id, len(t.m.Out.Records) == 0 || len(t.m.Out.Replies) > 0, "LeaveGroup waits for its record")
}
