package consumer

import (
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// update is a pending change of one member, from a request of either protocol.
type update struct {
	member *member // not yet in the group if it joins
	// replaces is the static member whose place member takes, or nil.
	replaces *member
	profile  profile
	epoch    int32 // the member's epoch before the request
	changed  bool  // profile must be recorded; set by check
}

func updateOf(mb *member) update { return update{member: mb, profile: mb.profile, epoch: mb.epoch} }

// staticMember returns the member with an instance ID, or nil.
func (g *Group) staticMember(instanceID *string) *member {
	if instanceID == nil {
		return nil
	}
	return g.static[*instanceID]
}

// member returns the member that a request names.
func (g *Group) member(id string, instanceID *string) (*member, *failure) {
	if instanceID == nil {
		if mb := g.members[id]; mb != nil {
			return mb, nil
		}
		return nil, fail(kafka.ErrUnknownMemberID, "Member %s is not a member of group %s.", id, g.id)
	}
	switch mb := g.static[*instanceID]; {
	case mb == nil:
		return nil, fail(kafka.ErrUnknownMemberID, "Instance id %s is unknown.", *instanceID)
	case mb.id != id:
		return nil, fail(kafka.ErrFencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *instanceID, mb.id)
	default:
		return mb, nil
	}
}

// checkRoom rejects a new member if the group is full.
func (g *Group) checkRoom(id string, instanceID *string) *failure {
	if most := g.settings().MaxSize; len(g.members) >= most && g.members[id] == nil && g.staticMember(instanceID) == nil {
		return fail(kafka.ErrGroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", most)
	}
	return nil
}

// joining returns the update for a member that joins. holder is the static member that it replaces,
// or nil. The new member inherits the holder's partitions.
func (g *Group) joining(id string, holder *member) (update, *failure) {
	existing := g.members[id]
	switch {
	case holder == nil && existing != nil:
		return updateOf(existing), nil
	case holder == nil:
		return updateOf(g.newMember(id)), nil
	case existing != nil && existing != holder:
		return update{}, fail(kafka.ErrFencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", id, *holder.instanceID, holder.id)
	}
	mb := g.newMember(id)
	mb.profile, mb.progress = holder.profile, holder.progress
	mb.epoch, mb.previousEpoch = modern.EpochJoin, modern.EpochJoin
	u := updateOf(mb)
	u.replaces = holder
	return u, nil
}

// recordOverhead is an upper bound in bytes for the fixed-size records and fields that accompany a
// member's variable data in one batch.
const recordOverhead = 512

// check verifies that the update's regular expression is valid and that its records fit into a batch.
func (g *Group) check(u *update) *failure {
	mb := u.member
	if u.changed = g.members[mb.id] != mb || !u.profile.equal(&mb.profile); !u.changed {
		return nil
	}
	if regex := u.profile.regex; regex != "" && g.patterns[regex] == nil {
		if _, _, err := compile(regex); err != nil {
			return fail(kafka.ErrInvalidRegularExpression, "SubscribedTopicRegex `%.1000s` is not a valid regular expression: %s.", regex, regexProblem(err))
		}
	}
	size := recordOverhead + 2*len(g.id) + len(mb.regex) + coord.RecordSize(0, profileRecord(g.id, mb.id, &u.profile))
	if u.replaces != nil {
		size += coord.BatchSize(g.replacement(u))
	}
	if size > g.m.BatchBytes() {
		return g.tooLarge("subscription", mb.id)
	}
	return nil
}

func (g *Group) tooLarge(what, member string) *failure {
	return fail(kafka.ErrUnknownServerError, "The %s of member %.255s exceeds max.message.bytes of %s (%d bytes).", what, member, kafka.OffsetsTopicName, g.m.BatchBytes())
}

// replacement returns the records, other than the profile, that move a static member to a new ID.
func (g *Group) replacement(u *update) []coord.Record {
	return append(memberTombstones(g.id, u.replaces.id),
		targetFormat().MemberRecord(g.id, u.member.id, g.target.Members[u.replaces.id]), progressRecord(g.id, u.member))
}

// apply executes a checked update and starts a new epoch if the target must change. It reports
// whether the member's subscription changed.
func (g *Group) apply(u *update) (resubscribed bool) {
	if !u.changed {
		g.refreshTopics()
		return false
	}
	mb, old, assignor := u.member, u.member.profile, g.assignor()
	if len(g.members) == 0 {
		g.target.ComputedAt = 0 // the first member does not wait for the assignment interval
	}
	g.m.Checkpoint()
	switch {
	case u.replaces != nil:
		g.record(g.replacement(u))
		target := g.target.Members[u.replaces.id]
		g.drop(u.replaces)
		g.target.Set(mb.id, target)
		g.add(mb)
	case g.members[mb.id] == nil:
		g.add(mb)
	}
	g.indexProfile(mb, -1)
	mb.profile = u.profile
	g.indexProfile(mb, 1)
	g.m.Record(profileRecord(g.id, mb.id, &mb.profile))
	renamed, repatterned := !sameTopics(old.topics, mb.topics), old.regex != mb.regex
	if repatterned {
		g.record(g.dropUnusedPatterns())
	}
	switch {
	// A new regular expression starts an epoch when it is resolved, unless the member gives up topics.
	case renamed, repatterned && (old.regex != "" || g.patterns[mb.regex].resolved):
		g.advance("a member joined or changed its subscription")
	case assignor != g.assignor():
		g.advance("the assignor changed")
	case !samePointee(old.rack, mb.rack) && (mb.epoch != modern.EpochJoin || u.replaces != nil):
		g.advance("a member changed its rack")
	default:
		g.refreshTopics()
	}
	return renamed || repatterned
}
