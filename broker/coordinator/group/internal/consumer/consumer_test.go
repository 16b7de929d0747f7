package consumer_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

var all = []int32{0, 1, 2, 3}

func static(r *heartbeat) { r.InstanceID = new("i") }

func matching(regex string) func(*heartbeat) {
	return func(r *heartbeat) { r.SubscribedTopicNames, r.SubscribedTopicRegex = []string{}, &regex }
}

// A member that keeps sending heartbeats is removed if it does not revoke, also after a failover.
func TestRevocationTimeout(t *testing.T) {
	w := newWorld(t)
	w.want(w.beat("a", 0, nil), "2 t[0 1 2 3]")
	w.want(w.beat("b", 0, nil), "3")
	w.want(w.beat("a", 2, all), "2 t[0 1]")
	w.reload()
	w.pass(29 * time.Second)
	w.want(w.beat("a", 2, all), "2 t[0 1]")
	w.want(w.beat("b", 3, nil), "3")
	w.pass(time.Second)
	w.want(w.beat("a", 2, all), "UNKNOWN_MEMBER_ID")
	w.want(w.beat("b", 3, nil), "4 t[0 1 2 3]")
}

// A partition that returns to a member during its revocation keeps a single owner (KAFKA-16147).
func TestPartitionReturnsDuringRevocation(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	w.beat("b", 0, nil)
	w.want(w.beat("a", 2, all), "2 t[0 1]")
	w.beat("b", -1, nil)
	w.want(w.beat("a", 2, all[:2]), "4 t[0 1 2 3]")
	w.want(w.beat("c", 0, nil), "5")
}

func TestAssignmentIntervalBatchesJoins(t *testing.T) {
	w := newWorld(t, "group.consumer.assignment.interval.ms=1000")
	w.want(w.beat("a", 0, nil), "2 t[0 1 2 3]")
	w.want(w.beat("b", 0, nil), "2")
	w.want(w.beat("c", 0, nil), "2")
	w.wantListed("consumer Assigning")
	w.pass(time.Second)
	w.want(w.beat("b", 2, nil), "4")
	w.wantListed("consumer Reconciling")
}

func TestStaticMemberKeepsItsPartitionsForOneSession(t *testing.T) {
	w := newWorld(t)
	w.want(w.beat("a", 0, nil, static), "2 t[0 1 2 3]")
	w.want(w.beat("a", 0, nil, static), "2 t[0 1 2 3]") // the first response was lost
	w.want(w.beat("a", -2, nil, static), "-2")
	w.compact()
	w.reload()
	w.pass(44 * time.Second)
	w.want(w.beat("b", 0, nil, static), "2 t[0 1 2 3]")
	w.beat("b", -2, nil, static)
	w.pass(45 * time.Second)
	w.wantListed("consumer Empty")
}

// TestReplacementHasNothingToRevoke replaces a static member that left during a revocation. The next
// coordinator finds the replacement, but not its reconciliation.
func TestReplacementHasNothingToRevoke(t *testing.T) {
	w := newWorld(t)
	hasty := func(r *heartbeat) { r.RebalanceTimeoutMillis = 1000 }
	w.beat("a", 0, nil, static, hasty)
	w.beat("b", 0, nil)
	w.beat("a", 2, all, static, hasty)
	w.beat("a", -2, nil, static)
	w.beat("c", 0, nil, static, hasty)
	records := slices.Concat(w.batches...)
	w.batches = append(w.batches[:0], records[:len(records)-1])
	w.reload()
	w.pass(2 * time.Second)
	if members := w.describe().Members; len(members) != 2 {
		t.Errorf("the group has the members %+v", members)
	}
}

func TestFullGroup(t *testing.T) {
	w := newWorld(t, "group.consumer.max.size=1")
	w.beat("a", 0, nil, static)
	w.want(w.beat("b", 0, nil), "GROUP_MAX_SIZE_REACHED")
	w.beat("a", -2, nil, static)
	w.want(w.beat("b", 0, nil, static), "2 t[0 1 2 3]")
}

func TestTopicChanges(t *testing.T) {
	w := newWorld(t)
	w.beat("a", 0, nil)
	w.setTopic("other", 1)
	w.want(w.beat("a", 2, all), "2 t[0 1 2 3]")
	w.setTopic("t", 5)
	w.want(w.beat("a", 2, all), "3 t[0 1 2 3 4]")
	delete(w.topics, "t") // while no coordinator is running
	w.reload()
	w.want(w.beat("a", 3, all), "3")
	w.want(w.beat("a", 3, nil), "4")
}

func TestRegexMatchesWholeNamesThatTheCallerMayDescribe(t *testing.T) {
	w := newWorld(t)
	w.topics = map[string]int{"ta": 1, "tb": 1, "tab": 1, "xta": 1}
	allow := func(topics ...string) {
		rules := []acl.Rule{{Resource: acl.Topic, Name: "ta", Pattern: acl.Literal, Principal: "Group:ops", Host: "*", Operation: acl.Describe, Permission: acl.Allow}}
		for _, name := range topics {
			rules = append(rules, acl.Rule{Resource: acl.Topic, Name: name, Pattern: acl.Literal, Principal: "User:*", Host: "*", Operation: acl.Describe, Permission: acl.Allow})
		}
		w.caller = coord.Caller{Caller: acl.Caller{Principal: acl.Principal{Type: "User", Name: "u"}}, Authorizer: &acl.Authorizer{Rules: acl.Compile(rules)}}
	}
	epoch := int32(0)
	expect := func(want string) {
		t.Helper()
		w.pass(time.Second)
		epoch = w.beat("a", epoch, nil, matching("t[ac]|tb")).MemberEpoch
		resp := w.beat("a", epoch, nil, matching("t[ac]|tb"))
		w.want(resp, want)
		epoch = resp.MemberEpoch
	}
	allow("ta", "tab", "xta", "tc")
	expect("2 ta[0]")
	w.setTopic("tc", 1)
	expect("3 ta[0] tc[0]")
	w.reload()
	expect("3 ta[0] tc[0]")
	allow("tb")
	expect("4 tb[0]")
	w.caller.Groups = "ops"
	expect("5 ta[0] tb[0]")
	w.want(w.beat("a", 5, nil, matching("a)|(b")), "INVALID_REGULAR_EXPRESSION")
	w.want(w.beat("a", 5, nil, matching(strings.Repeat(".{1000}", 1000))), "INVALID_REGULAR_EXPRESSION")
}

// TestRegexRefreshWritesOnlyChanges checks that the periodic refresh of a regular expression writes
// no records while the expression matches the same topics.
func TestRegexRefreshWritesOnlyChanges(t *testing.T) {
	w := newWorld(t, "group.consumer.session.timeout.ms=2000000000", "group.consumer.max.session.timeout.ms=2000000000")
	epoch := w.beat("a", 0, nil, matching("t.*")).MemberEpoch
	w.want(w.beat("a", epoch, nil, matching("t.*")), "2 t[0 1 2 3]")
	refresh := func() (batches int) {
		before := len(w.batches)
		w.pass(w.settings.Consumer.RegexRefreshInterval)
		w.beat("a", 2, all, matching("t.*"))
		return len(w.batches) - before
	}
	if n := refresh(); n != 0 {
		t.Errorf("a refresh without changes wrote %d batches", n)
	}
	w.topics["tb"] = 1 // the coordinator is not notified, so only a refresh finds this topic
	if refresh() == 0 {
		t.Error("a refresh did not record the new topic")
	}
}

func TestOffsetsAreRetainedFromWhenTheGroupBecameEmpty(t *testing.T) {
	w := newWorld(t, "group.consumer.session.timeout.ms=2000000000", "group.consumer.max.session.timeout.ms=2000000000")
	w.beat("a", 0, nil)
	w.send(&kmsg.OffsetCommitRequest{Group: "g", MemberID: "a", Generation: 2, Topics: []kmsg.OffsetCommitRequestTopic{{
		TopicID: topicID("t"), Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}},
	}}})
	retention := group.DefaultConfig().OffsetsRetention
	w.pass(2 * retention)
	w.beat("a", -1, nil)
	w.reload()
	if w.pass(retention - time.Hour); w.machine.Counts().Offsets != 1 {
		t.Fatal("the offset expired early")
	}
	w.pass(2 * time.Hour)
	w.wantListed("")
	if w.compact(); len(w.batches[0]) > 0 {
		t.Errorf("records remain: %q", w.batches[0])
	}
}

func TestOversizedMembersAreRejected(t *testing.T) {
	w := newWorld(t)
	w.want(w.beat("a", 0, nil, func(r *heartbeat) { r.SubscribedTopicNames = []string{strings.Repeat("t", maxMessageBytes)} }), "UNKNOWN_SERVER_ERROR")
	w.want(w.beat(strings.Repeat("a", 1<<15), 0, nil), "INVALID_REQUEST")
	w.wantListed("")
	w.setTopic("t", 140_000)
	w.want(w.beat("a", 0, nil), "UNKNOWN_SERVER_ERROR")
	if resp := w.beat("b", 0, nil); resp.ErrorCode != 0 {
		t.Errorf("two members cannot share the topic: %v", kafka.ErrorCode(resp.ErrorCode))
	}
}

// The target of 10,000 members needs several batches. If only the first batch survives, the next
// coordinator computes a complete target.
func TestLargeGroup(t *testing.T) {
	const members = 10_000
	w := newWorld(t, "group.consumer.assignment.interval.ms=1000")
	w.setTopic("t", 3*members)
	id := func(i int) string { return fmt.Sprintf("%080d", i) }
	for i := range members {
		w.beat(id(i), 0, nil)
	}
	w.pass(time.Second)
	before := len(w.batches)
	w.beat(id(1), 2, nil)
	if len(w.batches) < before+2 {
		t.Fatal("the target fits into one batch")
	}
	w.batches = w.batches[:before+1]
	w.reload()
	w.wantListed("consumer Assigning")
	w.beat(id(1), 2, nil)
	seen := map[int32]bool{}
	for _, mb := range w.describe().Members {
		target := mb.TargetAssignment.TopicPartitions[0].Partitions
		for _, p := range target {
			seen[p] = true
		}
		if len(target) != 3 {
			t.Fatalf("member %s has the target %v", mb.MemberID, target)
		}
	}
	if len(seen) != 3*members {
		t.Errorf("%d partitions have a target", len(seen))
	}
}

// upgraded returns a stable group in epoch 2, in which a classic member owns partitions 0 and 1 and the
// member "a" owns the rest.
func upgraded(t *testing.T, properties ...string) (w *world, classic string) {
	w = newWorld(t, properties...)
	classic, _, _ = w.classicJoin("")
	w.want(w.beat("a", 0, nil), "2")
	w.wantClassicBeat(classic, 1, kafka.ErrRebalanceInProgress)
	if _, generation, owned := w.classicJoin(classic, all...); generation != 1 || !slices.Equal(owned, all[:2]) {
		t.Fatalf("a cooperative member keeps %v in generation %d", owned, generation)
	}
	w.want(w.beat("a", 2, nil), "2")
	w.reload()
	w.wantClassicBeat(classic, 1, kafka.ErrRebalanceInProgress)
	w.classicJoin(classic, 0, 1)
	w.want(w.beat("a", 2, nil), "2 t[2 3]")
	w.wantListed("consumer Stable")
	return w, classic
}

// A new coordinator repeats the rebalance of a downgrade. Otherwise the partitions of the member that
// left would have no owner.
func TestFailoverAfterDowngrade(t *testing.T) {
	w, classic := upgraded(t)
	w.beat("a", -1, nil)
	w.wantListed("classic PreparingRebalance")
	w.reload()
	w.pass(30 * time.Second)
	w.wantClassicBeat(classic, 2, kafka.ErrNone)
	w.pass(15 * time.Second)
	w.wantClassicBeat(classic, 2, kafka.ErrRebalanceInProgress)
	if _, generation, owned := w.classicJoin(classic); generation != 3 || !slices.Equal(owned, all) {
		t.Errorf("the member has %v in generation %d", owned, generation)
	}
}

// Classic members make progress in a consumer group even if no other member sends heartbeats.
func TestClassicMembersRemainWithoutDowngrade(t *testing.T) {
	w, classic := upgraded(t, "group.consumer.migration.policy=upgrade")
	w.beat("a", -1, nil)
	for generation, want := range []int{4, 5} {
		w.wantClassicBeat(classic, int32(generation+2), kafka.ErrRebalanceInProgress)
		if _, _, owned := w.classicJoin(classic); len(owned) != want {
			t.Fatalf("the member has %v, want %d partitions", owned, want)
		}
		w.wantListed("consumer Stable")
		w.setTopic("t", 5)
	}
}

// A classic group has generation 0 until its first rebalance completes. A member that got this epoch
// could only join again.
func TestUpgradeDuringTheFirstRebalance(t *testing.T) {
	w := newWorld(t)
	w.initialDelay = time.Second
	w.reload()
	join := func(id string) kmsg.Response {
		metadata := kmsg.ConsumerMemberMetadata{Version: 3, Topics: []string{"t"}}
		return w.send(&kmsg.JoinGroupRequest{
			Group: "g", MemberID: id, SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 30_000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: metadata.AppendTo(nil)}},
		})
	}
	classic := join("").(*kmsg.JoinGroupResponse).MemberID
	if resp := join(classic); resp != nil {
		t.Fatalf("the first rebalance is complete: %+v", resp)
	}
	if resp := w.beat("a", 0, nil, matching("other")); resp.ErrorCode != 0 || resp.MemberEpoch <= 0 {
		t.Errorf("the new member has epoch %d and %s", resp.MemberEpoch, kafka.ErrorCode(resp.ErrorCode))
	}
	if _, _, owned := w.classicJoin(classic); !slices.Equal(owned, all) {
		t.Errorf("the classic member has %v", owned)
	}
}

func TestUpgradeCanBeDisabled(t *testing.T) {
	w := newWorld(t, "group.consumer.migration.policy=downgrade")
	w.classicJoin("")
	w.want(w.beat("a", 0, nil), "GROUP_ID_NOT_FOUND")
	w.wantListed("classic Stable")
}

// FuzzReplay loads an arbitrary record after the records of a mixed group. The coordinator must keep
// working.
func FuzzReplay(f *testing.F) {
	seed := newWorld(f)
	classic, _, _ := seed.classicJoin("")
	seed.beat("a", 0, nil, static, matching("t"))
	for _, rec := range slices.Concat(seed.batches...) {
		f.Add(rec.Key, rec.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		w := newWorld(t)
		w.machine, _ = group.New(group.DefaultConfig())
		for i, rec := range append(slices.Concat(seed.batches...), coord.Record{Key: key, Value: value}) {
			_ = w.machine.Replay(rec, int64(i)) // the last record may be invalid
		}
		w.machine.Loaded(w.now, w)
		w.beat("b", 0, nil)
		w.send(&kmsg.HeartbeatRequest{Group: "g", MemberID: classic, Generation: 1})
		w.describe()
		w.pass(time.Hour)
	})
}

func BenchmarkHeartbeat(b *testing.B) {
	w := newWorld(b)
	w.beat("a", 0, nil)
	req := coord.Request{Body: &heartbeat{Version: 1, Group: "g", MemberID: "a", MemberEpoch: 2, RebalanceTimeoutMillis: -1}, ClientID: "c"}
	b.ReportAllocs()
	for b.Loop() {
		w.machine.Handle(w.now, w, req)
	}
}
