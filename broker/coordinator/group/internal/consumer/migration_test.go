package consumer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestRejectedUpgrades checks that a classic group that cannot be converted stays unchanged. The
// member of the consumer protocol gets GROUP_ID_NOT_FOUND with the reason.
func TestRejectedUpgrades(t *testing.T) {
	valid := (&kmsg.ConsumerMemberAssignment{}).AppendTo(nil)
	for name, c := range map[string]struct {
		change     func(*join)
		assignment []byte
		reason     string
	}{
		"protocol type":          {func(r *join) { r.ProtocolType = "connect" }, valid, "does not use the consumer embedded protocol"},
		"truncated subscription": {func(r *join) { r.Protocols[0].Metadata = []byte{0, 0, 0} }, valid, "is malformed"},
		"truncated assignment":   {func(*join) {}, valid[:3], "is malformed"},
		"user data":              {func(*join) {}, (&kmsg.ConsumerMemberAssignment{UserData: []byte{1}}).AppendTo(nil), "custom assignor"},
	} {
		w := newWorld(t)
		id := w.join("", staticJoin, c.change).MemberID
		w.sync(id, 1, c.assignment)
		batches := len(w.batches)
		resp := w.beat("a", 0, nil)
		if w.want(resp, "GROUP_ID_NOT_FOUND"); !strings.Contains(*resp.ErrorMessage, c.reason) || len(w.batches) != batches {
			t.Errorf("%s: %q with %d new batches", name, *resp.ErrorMessage, len(w.batches)-batches)
		}
		w.wantListed("classic Stable")
		w.wantClassicBeat(id, 1, kafka.ErrNone)
	}
}

// TestStaticMemberChangesItsProtocol checks that a static member that restarts with the other protocol
// converts the group without a rebalance. It keeps its generation and its partitions.
func TestStaticMemberChangesItsProtocol(t *testing.T) {
	w := newWorld(t)
	w.want(w.beat("a", 0, nil, static), "2 t[0 1 2 3]")
	w.beat("a", -2, nil, static)
	joined := w.join("", staticJoin)
	w.wantCode("join", joined.ErrorCode, kafka.ErrNone)
	for range 2 {
		w.wantListed("classic Stable")
		var got kmsg.ConsumerMemberAssignment
		if err := got.ReadFrom(w.sync(joined.MemberID, 2, nil).MemberAssignment); err != nil || len(got.Topics) != 1 || !slices.Equal(got.Topics[0].Partitions, all) {
			t.Fatalf("assignment %+v, error %v", got, err)
		}
		w.compact()
		w.reload()
	}
	w.want(w.beat("b", 0, nil, static), "2 t[0 1 2 3]")
	w.wantListed("consumer Stable")
}

// TestUpgradeDuringRebalance checks that an upgrade does not cancel the rebalance of a classic group. A static member
// that replaces itself starts no epoch of its own.
func TestUpgradeDuringRebalance(t *testing.T) {
	w := newWorld(t)
	w.join("", staticJoin)
	w.wantListed("classic CompletingRebalance")
	w.want(w.beat("a", 0, nil, static), "2 t[0 1 2 3]")
}

// TestReplacementWithOutdatedTarget checks that the classic group rebalances if the static member that
// causes the downgrade has another subscription.
func TestReplacementWithOutdatedTarget(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil, static, func(r *heartbeat) { r.SubscribedTopicNames = []string{"other"} })
	w.wantCode("join", w.join("", staticJoin).ErrorCode, kafka.ErrNone)
	w.wantListed("classic PreparingRebalance")
}

// TestReplacementWithoutDowngrade checks that the group remains a consumer group if the policy forbids
// the downgrade or another member uses the consumer protocol.
func TestReplacementWithoutDowngrade(t *testing.T) {
	for policy, others := range map[string][]string{"upgrade": nil, "bidirectional": {"b"}} {
		w := newWorld(t, "group.consumer.migration.policy="+policy)
		w.beat("a", 0, nil, static)
		for _, id := range others {
			w.beat(id, 0, nil)
		}
		w.wantCode(policy, w.join("", staticJoin).ErrorCode, kafka.ErrNone)
		w.want(w.beat("a", 2, all, static), "FENCED_INSTANCE_ID")
		if got := w.describe(); got.ErrorCode != 0 || len(got.Members) != len(others)+1 {
			t.Errorf("%s: %+v", policy, got)
		}
	}
}

// TestRequestsForOtherGroupTypes checks that only a joining member converts a classic group.
func TestRequestsForOtherGroupTypes(t *testing.T) {
	w := newWorld(t)
	w.classicJoin("")
	w.want(w.beat("a", 1, nil), "GROUP_ID_NOT_FOUND")
	w.want(w.beat("a", -1, nil), "GROUP_ID_NOT_FOUND")
	if got := w.describe(); kafka.ErrorCode(got.ErrorCode) != kafka.ErrGroupIDNotFound || *got.ErrorMessage != "Group g is not a consumer group." {
		t.Errorf("%+v", got)
	}
	w.wantListed("classic Stable")
}
