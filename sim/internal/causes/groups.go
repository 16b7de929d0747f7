package causes

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// This file has the causes that are in the requests of the members of a group.

func (x *exchange) epoch() int64 { return x.asked.number("MemberEpoch", "Generation") }

func (x *exchange) joins() bool {
	return x.key == kmsg.JoinGroup || x.is(heartbeats...) && x.epoch() == 0
}

func (x *exchange) leaves() bool {
	return x.key == kmsg.LeaveGroup || x.is(heartbeats...) && x.epoch() < 0
}

// sender returns the item of the request that identifies the member.
func (f *failure) sender() item {
	if f.key == kmsg.OffsetFetch {
		for _, it := range f.requested {
			if it.group == f.group {
				return it
			}
		}
	}
	return item{f.subject, f.asked.value}
}

// lastOfMember is like last for the member's successful exchanges.
func (f *failure) lastOfMember(match func(*exchange) bool) *exchange {
	member := f.sender().member
	return f.last(f.byGroup[f.group], func(x *exchange) bool { return member != "" && x.got.member == member && x.ok() && match(x) })
}

// confirmation returns the latest response that proves the membership and renews the session, or nil.
// A coordinator that is loading or deposed proves nothing.
func (f *failure) confirmation() *exchange { return f.lastOfMember(f.confirms) }

func (f *failure) confirms(x *exchange) bool {
	renews := x.is(heartbeats...) || x.is(kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat)
	return renews && !x.leaves() && f.active(f.log(), x)
}

// expiredByDeposed holds if a replaced coordinator has missed the member's heartbeats for a whole session
// before it learned of its successor, and was then elected again. Its record of the removal is then committed.
func (f *failure) expiredByDeposed(session timeout) bool {
	return slices.ContainsFunc(f.Replicas, func(r *replica) bool {
		if !r.of(f.log()) {
			return false
		}
		there := f.lastOfMember(func(x *exchange) bool { return x.node == r.Node && f.confirms(x) })
		if there == nil {
			return false
		}
		epoch := f.epochAt(r.Node, f.log(), there.sent)
		i := slices.IndexFunc(r.States, func(s state) bool { return s.At > there.sent && s.LeaderEpoch > epoch })
		if i <= 0 || !r.States[i-1].Leading || r.States[i-1].LeaderEpoch != epoch {
			return false
		}
		until := r.States[i].At
		measured := f.measuredMs(r.Node, there.sent, until)
		reelected := func(s state) bool { return s.Leading && s.LeaderEpoch > epoch }
		return f.hadState(r.Node, f.log(), until, f.at, reelected) &&
			f.hadView(r.Node, there.sent, until, func(v view) bool { return measured >= session(r.Node, v) })
	})
}

// notMember holds if the member has never joined with this instance ID, has left, was replaced or has
// missed a timeout.
func notMember(f *failure) bool {
	confirmed, joined := f.confirmation(), f.lastOfMember((*exchange).joins)
	if confirmed == nil || joined == nil {
		return true
	}
	member, instance := joined.got.member, joined.asked.instance
	if f.instance != "" && f.instance != instance || f.since(confirmed.sent, f.byGroup[f.group], func(x *exchange) bool {
		return x != joined && (x.leaves() || x.joins()) && slices.ContainsFunc(x.requested, func(it item) bool {
			return (x.leaves() || x.failed(kafka.ErrGroupMaxSizeReached)) && it.member == member || instance != "" && it.instance == instance
		})
	}) {
		return true
	}
	session := fixed(joined.asked.number("SessionTimeoutMillis"))
	if kind, modern := groupTypes[joined.key]; modern {
		session = f.groupSetting(kind+".session.timeout.ms", 45_000)
	}
	expired := f.elapsedOnCoordinator(confirmed.sent, session) || f.expiredByDeposed(session)
	return expired || f.missedRebalance(joined) || generationLost(f)
}

// groupTypes holds the name of each heartbeat's group type in the settings.
var groupTypes = map[kmsg.Key]string{kmsg.ConsumerGroupHeartbeat: "consumer", kmsg.ShareGroupHeartbeat: "share", kmsg.StreamsGroupHeartbeat: "streams"}

// missedRebalance reports whether the member was removed because it had a duty for its rebalance timeout.
func (f *failure) missedRebalance(joined *exchange) bool {
	if !f.logged(joined.sent, "group-member-removed", "member="+joined.got.member+" ", "rebalance timeout") {
		return false
	}
	timeoutMs, from := int64(math.MaxInt32), joined.sent
	f.since(joined.sent, f.byGroup[f.group], func(x *exchange) bool {
		ms := x.asked.number("RebalanceTimeoutMillis")
		if x.key == kmsg.JoinGroup && x.version == 0 {
			ms = x.asked.number("SessionTimeoutMillis")
		}
		if x.got.member == joined.got.member && ms >= 0 {
			timeoutMs = min(timeoutMs, ms)
		}
		return false
	})
	if joined.key == kmsg.JoinGroup {
		return f.elapsedOnCoordinator(from, fixed(timeoutMs))
	}
	from, revoking := f.revocation(joined)
	return revoking && f.elapsedOnCoordinator(from, fixed(timeoutMs))
}

// revocation replays the heartbeats of a member since it joined. It reports whether the member may have
// had to revoke something, and since when.
func (f *failure) revocation(joined *exchange) (from time.Duration, revoking bool) {
	var assigned []string
	known := true
	for _, x := range f.byGroup[f.group] {
		if x.key != joined.key || x.got.member != joined.got.member || x.sent < joined.sent || x.sent >= f.sent {
			continue
		}
		if owned, reported := holdings(x.asked); x.ok() && reported && known && subset(owned, assigned) {
			revoking = false
		}
		next, changed := holdings(x.got)
		if !revoking && (x.open() || changed && !subset(assigned, next)) {
			from, revoking = x.sent, true
		}
		if known = changed || known && !x.open(); changed {
			assigned = next
		}
	}
	return from, revoking
}

// holdings returns the partitions or tasks in a heartbeat or its response, and whether it lists them.
func holdings(it item) (list []string, listed bool) {
	if v := it.field("Assignment"); v.IsValid() {
		it.value, listed = reflect.Indirect(v), !v.IsNil()
	}
	for _, role := range []string{"Topics", "ActiveTasks", "StandbyTasks", "WarmupTasks"} {
		v := it.field(role)
		if !v.IsValid() || v.IsNil() {
			continue
		}
		listed = true
		for i := range v.Len() {
			for _, p := range v.Index(i).FieldByName("Partitions").Interface().([]int32) {
				list = append(list, fmt.Sprint(role, v.Index(i).Field(0), "/", p))
			}
		}
	}
	return list, listed
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(all, s) })
}

// generationLost holds if a coordinator has loaded the group before the classic member's generation was
// stored with its assignment.
func generationLost(f *failure) bool {
	joined := f.lastOfMember((*exchange).joins)
	return joined != nil && joined.key == kmsg.JoinGroup && f.loadedSince(f.log(), joined.sent) &&
		f.lastOfMember(func(x *exchange) bool { return x.key == kmsg.SyncGroup && x.sent >= joined.at }) == nil
}

// epochGrant returns the latest response that told the member its epoch or generation, or nil.
func (f *failure) epochGrant() *exchange {
	log := f.log()
	return f.lastOfMember(func(x *exchange) bool { return (x.is(heartbeats...) || x.key == kmsg.JoinGroup) && f.active(log, x) })
}

// wrongEpoch holds if the request does not have the epoch that the member received last.
func wrongEpoch(f *failure) bool {
	grant := f.epochGrant()
	return grant == nil || grant.got.number("MemberEpoch", "Generation") != f.sender().number("MemberEpoch", "Generation")
}

// missed returns the member's heartbeats that may have changed its epoch without its knowledge.
func (f *failure) missed() (list []*exchange) {
	if grant := f.epochGrant(); grant != nil {
		f.since(grant.sent, f.byGroup[f.group], func(x *exchange) bool {
			if x != grant && x.key == grant.key && x.got.member == grant.got.member && (x.open() || x.ok()) {
				list = append(list, x)
			}
			return false
		})
	}
	return list
}

func missedEpoch(f *failure) bool { return len(f.missed()) > 0 }

// missedTooMuch is like missedEpoch for a heartbeat. A coordinator accepts the previous epoch from a
// member that has missed one response and owns only what it was assigned (KIP-848).
func missedTooMuch(f *failure) bool {
	missed := f.missed()
	if len(missed) != 1 {
		return len(missed) > 1
	}
	if missed[0].epoch() != f.epoch() {
		return true
	}
	owned, reported := holdings(f.asked)
	before, _ := holdings(missed[0].asked)
	return f.key != kmsg.ShareGroupHeartbeat && !(reported && subset(owned, before))
}

// rebalanced holds if a member has joined, left or was removed since the group was last known to need no rebalance.
func rebalanced(f *failure) bool {
	confirmed := f.confirmation()
	return confirmed == nil || f.key == kmsg.JoinGroup && missedEpoch(f) || f.since(confirmed.sent, f.byGroup[f.group], func(x *exchange) bool {
		return x != confirmed && (x.leaves() || x.joins() || x.key == kmsg.SyncGroup && !x.ok())
	}) || f.logged(confirmed.sent, "group-member-removed", "group="+f.group+" ") || generationLost(f)
}

// unsynced holds if the classic member has not received the assignment of its generation.
func unsynced(f *failure) bool {
	x := f.lastOfMember(func(x *exchange) bool { return x.is(kmsg.JoinGroup, kmsg.SyncGroup) })
	return x == nil || x.key == kmsg.JoinGroup
}

// migrated holds if the group has changed its protocol since the member joined. That ends the waiting requests of
// classic members, and a downgrade starts a new generation.
func migrated(f *failure) bool {
	return f.logged(cmp.Or(f.lastOfMember((*exchange).joins), f.exchange).sent, "group-migrated", "group="+f.group+" ")
}

// deletedAt returns when the coordinator last deleted the group before the request. It returns 0 if it has not, or if a
// later load may have undone that.
func (f *failure) deletedAt() time.Duration {
	at := f.latest("group-deleted", f.node, f.sent, "group="+f.group+" ")
	if f.loadedSince(f.log(), at) {
		return 0
	}
	return at
}

// joinedWith returns the cause that a member has joined the group with one of the APIs.
func joinedWith(keys ...kmsg.Key) cause {
	return func(f *failure) bool {
		return f.since(f.deletedAt(), f.byGroup[f.group], func(x *exchange) bool { return x.is(keys...) })
	}
}

func unnamedGroup(f *failure) bool { return f.group == "" }

// predatesMemberEpochs holds for a version of OffsetCommit that only classic members may use.
func predatesMemberEpochs(f *failure) bool { return f.version < 9 }

// otherProtocols holds if a classic member has joined with another protocol type or other protocols.
func otherProtocols(f *failure) bool {
	own, ok := f.req.(*kmsg.JoinGroupRequest)
	return ok && f.since(f.deletedAt(), f.byGroup[f.group], func(x *exchange) bool {
		other, ok := x.req.(*kmsg.JoinGroupRequest)
		return ok && (other.ProtocolType != own.ProtocolType ||
			!slices.EqualFunc(other.Protocols, own.Protocols, func(a, b kmsg.JoinGroupRequestProtocol) bool { return a.Name == b.Name }))
	})
}

// instanceShared holds if another member ID may have joined with the instance ID.
func instanceShared(f *failure) bool {
	return f.instance != "" && f.since(f.deletedAt(), f.byGroup[f.group], func(x *exchange) bool {
		return x.joins() && x.asked.instance == f.instance && (x.got.member != f.member || f.member == "")
	})
}

// notLeft returns a further requirement for a coordinator's members: a matching member may have joined, and has
// neither left nor been removed since.
func notLeft(match func(f *failure, join *exchange) bool) cause {
	return func(f *failure) bool {
		return f.since(f.deletedAt(), f.byGroup[f.group], func(join *exchange) bool {
			return join.joins() && match(f, join) && !f.expelled(join) && (join.open() || f.last(f.byGroup[f.group], func(x *exchange) bool {
				return x.sent >= join.at && x.got.member == join.got.member && x.ok() && x.leaves() && (x.epoch() == -1 || f.code == kafka.ErrUnreleasedInstanceID)
			}) == nil)
		})
	}
}

// expelled reports whether the failure's coordinator has removed a member after its join, and has not loaded since.
func (f *failure) expelled(join *exchange) bool {
	return join.ok() && join.node == f.node && !f.loadedSince(f.log(), join.sent) &&
		f.next("group-member-removed", f.node, join.at, "member="+join.got.member+" ") < f.sent
}

func byAnyone(*failure, *exchange) bool { return true }

func byInstance(f *failure, join *exchange) bool {
	return join.asked.instance == f.instance && join.got.member != f.member
}

// leavesTwice holds if a LeaveGroup request has several members, which may be the same.
func leavesTwice(f *failure) bool { return len(f.req.(*kmsg.LeaveGroupRequest).Members) > 1 }

// withoutID holds for the first JoinGroup request of a dynamic member (KIP-394).
func withoutID(f *failure) bool { return f.asked.member == "" && f.asked.instance == "" }

// noGroup holds unless a member of the requested type is certainly in the group.
func noGroup(f *failure) bool {
	types := map[kmsg.Key][]kmsg.Key{
		kmsg.DescribeGroups: {}, kmsg.ConsumerGroupDescribe: {kmsg.ConsumerGroupHeartbeat}, kmsg.StreamsGroupDescribe: {kmsg.StreamsGroupHeartbeat},
		kmsg.DeleteGroups: heartbeats, kmsg.OffsetDelete: {kmsg.ConsumerGroupHeartbeat, kmsg.StreamsGroupHeartbeat, kmsg.SyncGroup},
	}
	keys, listed := types[f.key]
	if !listed {
		keys = []kmsg.Key{kmsg.ShareGroupHeartbeat}
	}
	x := f.last(f.byGroup[f.group], func(x *exchange) bool { return x.is(keys...) && x.ok() })
	if x == nil {
		return true
	}
	witness := *f
	witness.member = x.got.member
	return notMember(&witness)
}
