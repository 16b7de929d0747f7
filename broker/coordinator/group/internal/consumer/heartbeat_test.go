package consumer_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// omitUnchanged removes the fields that a client sends only when they change.
func omitUnchanged(r *heartbeat) {
	r.RebalanceTimeoutMillis, r.SubscribedTopicNames, r.Topics = -1, nil, nil
}

// TestMemberEpochs checks that a member may repeat its previous epoch only if it owns no partition
// outside its assignment (KIP-848). The member has epoch 4, after epoch 2, and partitions 0 and 1.
func TestMemberEpochs(t *testing.T) {
	for _, c := range []struct {
		epoch int32
		owned []int32 // nil omits the field
		want  string
	}{
		{4, nil, "4"},
		{4, all[:2], "4 t[0 1]"},
		{2, all[:2], "4 t[0 1]"},
		{2, all[:1], "4 t[0 1]"},
		{2, all[:3], "FENCED_MEMBER_EPOCH"},
		{2, nil, "FENCED_MEMBER_EPOCH"},
		{1, all[:2], "FENCED_MEMBER_EPOCH"},
		{3, all[:2], "FENCED_MEMBER_EPOCH"},
		{5, all[:2], "FENCED_MEMBER_EPOCH"},
	} {
		w := newWorld(t)
		w.beat("a", 0, nil)
		w.beat("b", 0, nil)
		w.beat("c", 0, nil, func(r *heartbeat) { r.SubscribedTopicNames = []string{"other"} })
		w.want(w.beat("a", 2, all), "2 t[0 1]")
		w.want(w.beat("a", 2, all[:2]), "4 t[0 1]")
		w.want(w.beat("a", c.epoch, c.owned, func(r *heartbeat) {
			if c.owned == nil {
				omitUnchanged(r)
			}
		}), c.want)
	}
}

// TestChangedAssignmentIsSentOnce checks the responses to heartbeats that omit their unchanged fields.
func TestChangedAssignmentIsSentOnce(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	w.want(w.beat("a", 2, nil, omitUnchanged), "2")
	w.beat("b", 0, nil)
	w.want(w.beat("a", 2, nil, omitUnchanged), "2 t[0 1]")
	w.want(w.beat("a", 2, nil, omitUnchanged), "2") // does not confirm the revocation
	w.want(w.beat("b", 3, nil, omitUnchanged), "3")
	w.beat("a", 2, all[:2])
	w.want(w.beat("b", 3, nil, omitUnchanged), "3 t[2 3]")
}

// TestChangesThatStartAnEpoch checks that a member's change advances the group epoch only if the
// assignor can see it.
func TestChangesThatStartAnEpoch(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*heartbeat)
		want   int32
	}{
		"rebalance timeout": {func(r *heartbeat) { r.RebalanceTimeoutMillis++ }, 2},
		"duplicate topic":   {func(r *heartbeat) { r.SubscribedTopicNames = []string{"t", "t"} }, 2},
		"default assignor":  {func(r *heartbeat) { r.ServerAssignor = new("uniform") }, 2},
		"other assignor":    {func(r *heartbeat) { r.ServerAssignor = new("range") }, 3},
		"rack":              {func(r *heartbeat) { r.RackID = new("east") }, 3},
		"subscription":      {func(r *heartbeat) { r.SubscribedTopicNames = []string{"t", "u"} }, 3},
	} {
		w := newWorld(t)
		w.beat("a", 0, nil)
		w.beat("a", 2, all, c.change)
		if w.reload(); w.describe().Epoch != c.want {
			t.Errorf("%s: group epoch %d, want %d", name, w.describe().Epoch, c.want)
		}
	}
}

// TestCoordinatorGeneratesMemberID covers version 0, in which a member may join without an ID.
func TestCoordinatorGeneratesMemberID(t *testing.T) {
	w := newWorld(t)
	for range 2 {
		resp := w.sendVersion(0, &heartbeat{Group: "g", SubscribedTopicNames: []string{"t"}, RebalanceTimeoutMillis: 30_000, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}).(*kmsg.ConsumerGroupHeartbeatResponse)
		if resp.ErrorCode != 0 || *resp.MemberID == "" || w.beat(*resp.MemberID, resp.MemberEpoch, nil).ErrorCode != 0 {
			t.Fatalf("%+v", resp)
		}
	}
	if members := w.describe().Members; len(members) != 2 {
		t.Errorf("members %+v, want two", members)
	}
}
