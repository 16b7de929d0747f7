package workload

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Frequencies per 1000 steps of an Outsider.
const (
	outsiderCommits  = 450
	outsiderDeletes  = 80 // deletions of individual offsets
	outsiderDissolve = 40 // deletions of groups
)

const outsiderOffsetMax = 1000 // highest offset that it commits, which need not exist

// Outsider is an actor that commits and fetches offsets without being a group member, as consumers
// with manual assignment do. It also deletes offsets and groups, as operators do.
type Outsider struct {
	Topics  []*actor.Topic
	Groups  []string      // the groups may also have members
	Every   time.Duration // mean time between steps
	Timeout time.Duration
	// Node, if positive, makes it only fetch offsets until the heal, and always from that node, which may be a
	// replaced coordinator.
	Node int32
}

// Run implements Actor.
func (a Outsider) Run(env *actor.Env) {
	client := actor.NewClient(env, a.Timeout)
	defer client.Close()
	o := &outsider{Outsider: a, env: env, client: client}
	for _, group := range a.Groups {
		o.perGroup = append(o.perGroup, outside(client, group, a.Topics))
	}
	for !env.Stopping() {
		if client.Refresh(a.Topics) {
			o.step()
		}
		client.Pause(env.About(a.Every))
	}
}

// outside returns a member value for sending requests to a group's coordinator as a non-member.
func outside(c *actor.Client, group string, topics []*actor.Topic) *member {
	return newMember(Member{Group: group, Topics: topics, Timeout: c.CallTimeout}, c)
}

// outsider is the state of a running Outsider.
type outsider struct {
	Outsider
	env      *actor.Env
	client   *actor.Client
	perGroup []*member // one per group
}

func (o *outsider) step() {
	at := o.perGroup[o.env.Rand.IntN(len(o.perGroup))]
	if o.Node > 0 && o.client.GroupLogs > 0 && !o.env.IsCalm() { // the history needs the coordinator's epoch
		at.coordinator = o.Node
		o.read(at)
		return
	}
	if at.coordinator == actor.AnyNode && !at.findCoordinator() {
		return
	}
	draw := o.env.Rand.IntN(actor.PerMille)
	switch {
	case draw < outsiderCommits:
		at.cursors = o.some()
		for _, s := range at.cursors {
			s.Position = o.env.Rand.Int64N(outsiderOffsetMax)
		}
		at.commit()
	case draw < outsiderCommits+outsiderDeletes && !o.env.IsCalm():
		at.deleteOffsets(o.some())
	case draw < outsiderCommits+outsiderDeletes+outsiderDissolve && !o.env.IsCalm():
		at.deleteGroups(o.groups(at))
	default:
		o.read(at)
	}
}

// read fetches the offsets of one group or of all groups.
func (o *outsider) read(at *member) {
	about := []*offsetQuery{{of: at, cursors: o.some()}}
	switch o.env.Rand.IntN(4) {
	case 0:
		about = nil
		for _, m := range o.perGroup {
			about = append(about, &offsetQuery{of: m, cursors: o.all(), all: o.env.Rand.IntN(2) == 0})
		}
	case 1:
		about[0].cursors, about[0].all = o.all(), true
	}
	at.queryOffsets(about)
}

// all returns cursors for all known partitions.
func (o *outsider) all() (cursors []*actor.Cursor) {
	for _, t := range o.Topics {
		for number := range t.Partitions() {
			cursors = append(cursors, &actor.Cursor{Topic: t, Number: number, Position: history.Unknown})
		}
	}
	return cursors
}

// some returns cursors for a few random partitions.
func (o *outsider) some() []*actor.Cursor {
	cursors := o.all()
	o.env.Rand.Shuffle(len(cursors), func(i, j int) { cursors[i], cursors[j] = cursors[j], cursors[i] })
	return cursors[:1+o.env.Rand.IntN(min(3, len(cursors)))]
}

// groups returns the group of at, or sometimes all groups.
func (o *outsider) groups(at *member) []string {
	if o.env.Rand.IntN(3) == 0 {
		return o.Groups
	}
	return []string{at.Group}
}

// deleteOffsets deletes the committed offsets of some partitions (KIP-496). The history records
// that as a write of "no offset".
func (m *member) deleteOffsets(cursors []*actor.Cursor) {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := &kmsg.OffsetDeleteRequest{Group: m.Group}
	m.fetcher.SetVersion(req, actor.AnyVersion)
	travel := m.env.Recorder.NewRequest()
	ops := make([]*history.Op, len(cursors))
	for i, at := range cursors {
		t := actor.FindOrAdd(&req.Topics, kmsg.OffsetDeleteRequestTopic{Topic: at.Topic.Spec.Name},
			func(t kmsg.OffsetDeleteRequestTopic) bool { return t.Topic == at.Topic.Spec.Name })
		t.Partitions = append(t.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: at.Number})
		ops[i] = m.offsetOp(history.KindCommitOffset, at, l.Node, travel)
	}
	call := m.submit(l, req, ops...)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.OffsetDeleteResponse)
	for i, at := range cursors {
		code, found := resp.ErrorCode, resp.ErrorCode != 0
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if !found && t.Topic == at.Topic.Spec.Name && p.Partition == at.Number {
					code, found = p.ErrorCode, true
				}
			}
		}
		if !found {
			m.fetcher.Mismatch(ops[i], call)
			continue
		}
		m.fetcher.NoteCoordinator(ops[i])
		m.env.Recorder.Answered(ops[i], code, call.At)
	}
	m.checkCoordinator(resp.ErrorCode)
}

// deleteGroups deletes groups and their offsets.
func (m *member) deleteGroups(groups []string) {
	l := m.toCoordinator()
	if l == nil {
		return
	}
	req := &kmsg.DeleteGroupsRequest{Groups: groups}
	m.fetcher.SetVersion(req, actor.AnyVersion)
	travel := m.env.Recorder.NewRequest()
	ops := make([]*history.Op, len(groups))
	for i, group := range groups {
		ops[i] = &history.Op{
			Request: travel, Client: m.env.Name, Node: l.Node, Kind: history.KindDeleteGroup, Group: &history.Group{Group: group, Generation: history.Unknown},
		}
	}
	call := m.submit(l, req, ops...)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.DeleteGroupsResponse)
	for i, group := range groups {
		j := slices.IndexFunc(resp.Groups, func(g kmsg.DeleteGroupsResponseGroup) bool { return g.Group == group })
		if j < 0 {
			m.fetcher.Mismatch(ops[i], call)
			continue
		}
		m.env.Recorder.Answered(ops[i], resp.Groups[j].ErrorCode, call.At)
		if group == m.Group {
			m.checkCoordinator(resp.Groups[j].ErrorCode)
		}
	}
}

// submit is like Client.Record, but forgets the coordinator if there is no response.
func (m *member) submit(l *actor.Link, req kmsg.Request, ops ...*history.Op) *actor.Call {
	call := m.fetcher.Record(l, req, ops...)
	if call.Err != nil {
		m.coordinator = actor.AnyNode
	}
	return call
}

// checkCoordinator forgets the coordinator if the error code shows that it has moved.
func (m *member) checkCoordinator(code int16) {
	switch kafka.ErrorCode(code) {
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable:
		m.coordinator = actor.AnyNode
	}
}
