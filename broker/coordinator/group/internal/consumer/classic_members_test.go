package consumer_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

type join = kmsg.JoinGroupRequest

// join sends a JoinGroup for a classic member that subscribes to "t" and owns no partitions.
func (w *world) join(id string, changes ...func(*join)) *kmsg.JoinGroupResponse {
	metadata := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}}
	r := &join{
		Version: 9, Group: "g", MemberID: id, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer",
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata.AppendTo(nil)}},
	}
	for _, change := range changes {
		change(r)
	}
	return w.sendVersion(r.Version, r).(*kmsg.JoinGroupResponse)
}

func staticJoin(r *join) { r.InstanceID = new("i") }

// sync sends a SyncGroup. If the member is the leader of a classic group, it assigns assignment to
// itself.
func (w *world) sync(id string, generation int32, assignment []byte) *kmsg.SyncGroupResponse {
	return w.sendVersion(4, &kmsg.SyncGroupRequest{
		Group: "g", MemberID: id, Generation: generation,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: id, MemberAssignment: assignment}},
	}).(*kmsg.SyncGroupResponse)
}

func (w *world) wantCode(what string, got int16, want kafka.ErrorCode) {
	w.t.Helper()
	if kafka.ErrorCode(got) != want {
		w.t.Fatalf("%s: got %s, want %s", what, kafka.ErrorCode(got).Name(), want.Name())
	}
}

// TestRejectedJoins checks Kafka's error codes for a JoinGroup to a consumer group, which has one
// classic member and the static member "a". A rejected join writes no records.
func TestRejectedJoins(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world, *join)
		want   kafka.ErrorCode
	}{
		"short session":       {func(_ *world, r *join) { r.SessionTimeoutMillis = 5999 }, kafka.ErrInvalidSessionTimeout},
		"other protocol type": {func(_ *world, r *join) { r.ProtocolType = "connect" }, kafka.ErrInconsistentGroupProtocol},
		"no common protocol":  {func(_ *world, r *join) { r.Protocols[0].Name = "sticky" }, kafka.ErrInconsistentGroupProtocol},
		"no protocols":        {func(_ *world, r *join) { r.Protocols = nil }, kafka.ErrInconsistentGroupProtocol},
		"full group":          {func(w *world, _ *join) { w.settings.Consumer.MaxSize = 2 }, kafka.ErrGroupMaxSizeReached},
		"no member ID":        {func(_ *world, r *join) { r.Version, r.MemberID = 4, "" }, kafka.ErrMemberIDRequired},
		"unknown instance":    {func(_ *world, r *join) { r.InstanceID = new("other") }, kafka.ErrUnknownMemberID},
		"instance in use":     {func(_ *world, r *join) { r.InstanceID = new("i") }, kafka.ErrFencedInstanceID},
	} {
		w := newWorld(t)
		w.beat("a", 0, nil, static)
		w.classicJoin("")
		batches := len(w.batches)
		resp := w.join("new", func(r *join) { c.change(w, r) })
		if w.wantCode(name, resp.ErrorCode, c.want); len(w.batches) != batches || len(w.describe().Members) != 2 || resp.Generation != -1 {
			t.Errorf("%s: generation %d, %d new batches, members %+v", name, resp.Generation, len(w.batches)-batches, w.describe().Members)
		}
	}
}

// TestClassicMemberIsNeverTheLeader checks the response to a join that needs no member ID. The
// coordinator selects the member's first protocol and stores the rack of its subscription.
func TestClassicMemberIsNeverTheLeader(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	resp := w.join("", func(r *join) {
		metadata := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}, Rack: new("east")}
		r.Version, r.Protocols = 3, append([]kmsg.JoinGroupRequestProtocol{{Name: "sticky", Metadata: metadata.AppendTo(nil)}}, r.Protocols...)
	})
	if w.wantCode("join", resp.ErrorCode, kafka.ErrNone); resp.MemberID == "" || resp.Generation != 3 || *resp.Protocol != "sticky" || resp.LeaderID != "" || len(resp.Members) > 0 {
		t.Errorf("%+v", resp)
	}
	for _, mb := range w.describe().Members {
		if inRack := mb.RackID != nil && *mb.RackID == "east"; inRack != (mb.MemberID == resp.MemberID) {
			t.Errorf("member %s has the rack %v", mb.MemberID, mb.RackID)
		}
	}
}

// TestRejectedSyncs checks Kafka's error codes for a SyncGroup to a consumer group.
func TestRejectedSyncs(t *testing.T) {
	type sync = kmsg.SyncGroupRequest
	for name, c := range map[string]struct {
		change func(*world, *sync)
		want   kafka.ErrorCode
	}{
		"valid":               {func(*world, *sync) {}, kafka.ErrNone},
		"unknown member":      {func(_ *world, r *sync) { r.MemberID = "other" }, kafka.ErrUnknownMemberID},
		"consumer protocol":   {func(_ *world, r *sync) { r.MemberID = "a" }, kafka.ErrUnknownMemberID},
		"unknown instance":    {func(_ *world, r *sync) { r.InstanceID = new("other") }, kafka.ErrUnknownMemberID},
		"instance in use":     {func(_ *world, r *sync) { r.InstanceID = new("i") }, kafka.ErrFencedInstanceID},
		"old generation":      {func(_ *world, r *sync) { r.Generation-- }, kafka.ErrIllegalGeneration},
		"other protocol type": {func(_ *world, r *sync) { r.ProtocolType = new("connect") }, kafka.ErrInconsistentGroupProtocol},
		"no protocol type":    {func(_ *world, r *sync) { r.ProtocolType = nil }, kafka.ErrInconsistentGroupProtocol},
		"no protocol":         {func(_ *world, r *sync) { r.Protocol = nil }, kafka.ErrInconsistentGroupProtocol},
		"newer target":        {func(w *world, _ *sync) { w.beat("b", 0, nil) }, kafka.ErrRebalanceInProgress},
	} {
		w := newWorld(t)
		w.beat("a", 0, nil, static)
		r := &sync{Group: "g", MemberID: "classic", Generation: w.join("classic").Generation, ProtocolType: new("consumer"), Protocol: new("range")}
		c.change(w, r)
		w.wantCode(name, w.send(r).(*kmsg.SyncGroupResponse).ErrorCode, c.want)
	}
}

// TestClassicMemberRejoinsWhenPartitionsAreFree checks that a classic member does not rebalance while
// another member still owns its partitions.
func TestClassicMemberRejoinsWhenPartitionsAreFree(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	classic, generation, owned := w.classicJoin("")
	w.want(w.beat("a", 2, all), "2 t[0 1]")
	w.wantClassicBeat(classic, generation, kafka.ErrNone)
	w.want(w.beat("a", 2, all[:2]), "3 t[0 1]")
	w.wantClassicBeat(classic, generation, kafka.ErrRebalanceInProgress)
	if _, _, later := w.classicJoin(classic); len(owned) != 0 || len(later) != 2 {
		t.Errorf("the member has %v before the revocation and %v after it", owned, later)
	}
	w.wantClassicBeat(classic, generation, kafka.ErrNone)
}

// TestClassicMemberTimeouts checks that heartbeats do not keep a classic member in the group if it
// does not sync or rejoin within its rebalance timeout.
func TestClassicMemberTimeouts(t *testing.T) {
	for _, synced := range []bool{false, true} {
		w, during := newWorld(t), kafka.ErrNone
		w.beat("a", 0, nil)
		generation := w.join("classic").Generation
		if synced {
			w.sync("classic", generation, nil)
			w.pass(10 * time.Second)
			w.beat("b", 0, nil)
			during = kafka.ErrRebalanceInProgress
		}
		w.wantClassicBeat("classic", generation, during)
		w.pass(29 * time.Second)
		w.wantClassicBeat("classic", generation, during)
		w.pass(time.Second)
		w.wantClassicBeat("classic", generation, kafka.ErrUnknownMemberID)
	}
}

// TestLeaveBeforeVersion3 checks that the error of the single member is the error of the response.
func TestLeaveBeforeVersion3(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	classic, _, _ := w.classicJoin("")
	for _, want := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrUnknownMemberID} {
		w.wantCode("leave", w.sendVersion(2, &kmsg.LeaveGroupRequest{Group: "g", MemberID: classic}).(*kmsg.LeaveGroupResponse).ErrorCode, want)
	}
}

// TestMemberKeepsItsIDAcrossProtocols checks that a classic member that switches to the consumer
// protocol is not removed for its missing SyncGroup.
func TestMemberKeepsItsIDAcrossProtocols(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	w.join("b", func(r *join) { r.RebalanceTimeoutMillis = 1000 })
	epoch := w.beat("b", 0, nil).MemberEpoch
	w.pass(2 * time.Second)
	w.wantCode("heartbeat", w.beat("b", epoch, nil).ErrorCode, kafka.ErrNone)
}
