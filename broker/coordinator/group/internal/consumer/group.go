package consumer

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Group is a consumer group. It implements core.Group.
type Group struct {
	m     *Type
	id    string
	state state

	epoch    int32
	hash     int64 // of the subscribed topics at the start of the epoch
	members  map[string]*member
	target   modern.Target[modern.Assignment]
	patterns map[string]*pattern // by regular expression
	// hasTopicsRecord is set if the log has the record in which Kafka 4.0 stored the topics.
	hasTopicsRecord bool

	// topicsVersion is the Type's topicsVersion at which hash was last verified.
	topicsVersion uint64
	released      bool

	// The remaining fields are indexes of the members.
	static     map[string]*member // by instance ID
	owners     map[modern.Partition]*member
	subscribed counter // for each topic, the members and patterns that subscribe to it
	assignors  counter
	protocols  counter // for each classic protocol, the members that support it
	classics   int     // members that use the classic protocol
	behind     int     // members that have not reached the target
}

// counter counts the uses of names. It has no entries with a count of zero.
type counter map[string]int

func (c counter) add(name string, by int) {
	if c[name] += by; c[name] == 0 {
		delete(c, name)
	}
}

// newGroup returns an empty group that is not yet in the directory.
func (m *Type) newGroup(id string) *Group {
	return &Group{
		m: m, id: id, epoch: modern.EpochInitial, target: modern.Target[modern.Assignment]{Epoch: modern.EpochInitial},
		members: map[string]*member{}, patterns: map[string]*pattern{}, static: map[string]*member{},
		owners: map[modern.Partition]*member{}, subscribed: counter{}, assignors: counter{}, protocols: counter{},
	}
}

// register puts the group into the directory.
func (g *Group) register() {
	g.m.groupsIn[g.state]++
	g.m.Groups.Put(g.id, g)
}

func (g *Group) settings() *config.ConsumerGroup { return &g.m.Cluster.GroupSettings(g.id).Consumer }

// newMember returns a member that is not yet in the group.
func (g *Group) newMember(id string) *member {
	mb := &member{id: id, profile: profile{rebalanceTimeout: -1}, progress: progress{previousEpoch: -1}}
	mb.session.Fire = func() { g.remove("session expired", mb) }
	mb.syncDeadline.Fire = func() { g.remove("did not sync within the rebalance timeout", mb) }
	mb.deadline.Fire = func() {
		if mb.classic != nil {
			g.remove("did not rejoin within the rebalance timeout", mb)
			return
		}
		g.remove("did not revoke its partitions within the rebalance timeout", mb)
	}
	return mb
}

// add adds a member to the group and its indexes.
func (g *Group) add(mb *member) {
	g.members[mb.id] = mb
	g.indexProfile(mb, 1)
	g.indexProgress(mb, 1)
}

// drop removes a member from the group and its indexes.
func (g *Group) drop(mb *member) {
	g.indexProfile(mb, -1)
	g.indexProgress(mb, -1)
	delete(g.members, mb.id)
	delete(g.target.Members, mb.id)
	mb.stopTimers()
}

func (mb *member) stopTimers() {
	mb.session.Stop()
	mb.deadline.Stop()
	mb.syncDeadline.Stop()
}

// indexProfile adds a member's profile to the indexes, or removes it if by is -1.
func (g *Group) indexProfile(mb *member, by int) {
	for _, name := range mb.topics {
		g.subscribed.add(name, by)
	}
	if mb.regex != "" {
		g.pattern(mb.regex).members += by
	}
	if mb.assignor != nil {
		g.assignors.add(*mb.assignor, by)
	}
	if mb.instanceID != nil {
		if g.static[*mb.instanceID] = mb; by < 0 {
			delete(g.static, *mb.instanceID)
		}
	}
	if mb.classic != nil {
		g.classics += by
		var names []string
		for _, p := range mb.classic.protocols {
			names = append(names, p.Name)
		}
		for _, name := range sortedSet(names) {
			g.protocols.add(name, by)
		}
	}
}

// indexProgress adds a member's partitions to the indexes, or removes them if by is -1.
func (g *Group) indexProgress(mb *member, by int) {
	if !mb.reached(g.target.Epoch) {
		g.behind += by
	}
	for _, set := range [...]owned{mb.assigned, mb.revoking} {
		for _, p := range set {
			if by > 0 {
				g.owners[p.Partition] = mb
			} else if g.owners[p.Partition] == mb {
				delete(g.owners, p.Partition)
			}
		}
	}
}

// setProgress changes and records a member's progress.
func (g *Group) setProgress(mb *member, next progress) {
	g.indexProgress(mb, -1)
	mb.progress = next
	g.indexProgress(mb, 1)
	g.m.Checkpoint()
	g.m.Record(progressRecord(g.id, mb))
}

// touch restarts a member's session timer.
func (g *Group) touch(mb *member) {
	if mb.classic != nil {
		g.m.After(&mb.session, core.Millis(mb.classic.sessionTimeout))
		return
	}
	g.m.After(&mb.session, g.settings().SessionTimeout)
}

// updateState derives the group's state and reports whether it changed.
func (g *Group) updateState() bool {
	previous := g.state
	switch {
	case len(g.members) == 0:
		g.state = stateEmpty
	case g.target.Epoch < g.epoch:
		g.state = stateAssigning
	case g.behind > 0:
		g.state = stateReconciling
	default:
		g.state = stateStable
	}
	g.m.groupsIn[previous]--
	g.m.groupsIn[g.state]++
	return g.state != previous
}

// settle updates the group's state after a change and logs the end of a rebalance.
func (g *Group) settle() {
	switch {
	case g.released || !g.updateState():
	case g.state == stateStable:
		g.m.Emit(core.GroupStable{Group: g.id, Generation: g.epoch, Members: len(g.members)})
	case g.state == stateEmpty:
		g.m.Emit(core.GroupEmptied{Group: g.id, Generation: g.epoch})
	}
}

// remove removes members and starts a new epoch. If only classic members remain, the group becomes a
// classic group.
func (g *Group) remove(reason string, members ...*member) {
	for _, mb := range members {
		g.m.Emit(core.MemberRemoved{Group: g.id, Member: mb.id, Generation: g.epoch, Reason: reason})
	}
	if g.downgradeWithout(members) {
		return
	}
	for _, mb := range members {
		g.drop(mb)
	}
	// The epoch comes first, so that every prefix of the records leads to a new target.
	unused := g.dropUnusedPatterns()
	g.advance("members left or were removed")
	for _, mb := range members {
		g.m.Checkpoint()
		g.record(memberTombstones(g.id, mb.id))
	}
	for _, rec := range unused {
		g.m.Checkpoint()
		g.m.Record(rec)
	}
	if len(g.members) == 0 {
		g.target.Install(g.m.Step, targetFormat(), g.id, g.epoch, nil)
	}
	g.settle()
}

func (g *Group) record(records []coord.Record) {
	for _, rec := range records {
		g.m.Record(rec)
	}
}
