package workload

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	memberFetchBytes       = 256 << 10
	memberFetchWait        = 100 * time.Millisecond
	commitOne              = 400             // commits per 1000 steps
	beatsPerSession        = 3               // heartbeats per session timeout
	partitionCheckInterval = 2 * time.Second // interval at which a group leader checks for new partitions
)

// Member is an actor in a group that uses the classic protocol. It reads its assigned partitions
// and commits offsets, and acts as the group leader when chosen.
type Member struct {
	Group      string
	Topics     []*actor.Topic
	InstanceID string        // static membership, "" for none
	Session    time.Duration // session timeout
	Rebalance  time.Duration // rebalance timeout
	Every      time.Duration // mean time between steps, well below Session/3
	Rests      time.Duration // mean idle time, without heartbeats, before a quarter of its steps, until Env.Calm; 0 for none
	Timeout    time.Duration
	Deaths     int           // silent deaths per 1000 steps
	Leaves     int           // LeaveGroup requests per 1000 steps
	Away       time.Duration // mean absence after either
	// Mute makes the member join and send heartbeats but never sync, until the group removes it. It
	// then stays out for a while, or permanently after Env.Calm.
	Mute bool
	// Mortal makes the member die silently and permanently after Env.Calm. The other members must
	// take over its partitions.
	Mortal bool
	// KeepsPlace reports to the checkers if the member is removed despite its heartbeats. Set it
	// only if no fault can lose group state and no client evicts members.
	KeepsPlace bool
}

// Run implements Actor.
func (a Member) Run(env *actor.Env) { newMember(a, actor.NewClient(env, a.Timeout)).run() }

func newMember(a Member, c *actor.Client) *member {
	return &member{Member: a, env: c.Env, fetcher: actor.NewFetcher(c), coordinator: actor.AnyNode, generation: history.Unknown}
}

// run runs the member until it is stopped.
func (m *member) run() {
	env := m.env
	defer m.fetcher.Close()
	for !env.Stopping() {
		env.Rest(m.Rests)
		if m.out {
			m.outside()
		} else {
			m.step()
		}
		m.fetcher.Pause(env.About(m.Every))
	}
}

// member is the state of a running Member.
type member struct {
	Member
	work        func() // replaces the default of reading and committing
	env         *actor.Env
	fetcher     *actor.Fetcher
	coordinator int32
	code        int16 // error code of the coordinator's last response
	id          string
	generation  int32
	joined      bool // has an assignment in the current generation
	leads       bool
	out         bool       // a mute member was removed
	back        clock.Mono // when the removed member returns
	planned     int32
	cursors     []*actor.Cursor
	beat        clock.Mono // when the next heartbeat is due
	confirmedAt clock.Mono // send time of the last request that confirmed membership
	checkedAt   clock.Mono // when the leader last checked for new partitions
}

func (m *member) step() {
	if !m.fetcher.Refresh(m.Topics) {
		return
	}
	if m.coordinator == actor.AnyNode && !m.findCoordinator() {
		return
	}
	if !m.joined {
		m.join()
		return
	}
	if m.Mortal && m.env.IsCalm() {
		m.end()
		return
	}
	if !m.env.IsCalm() {
		switch draw := m.env.Rand.IntN(actor.PerMille); {
		case draw < m.Deaths:
			m.die()
			return
		case draw < m.Deaths+m.Leaves:
			m.leave()
			return
		}
	}
	m.checkPartitions()
	m.live()
}

// live reads, commits, and sends a heartbeat when one is due.
func (m *member) live() {
	if m.joined && m.env.Clock.Mono() >= m.beat {
		m.heartbeat()
	}
	if m.joined {
		m.find()
	}
	if m.joined && len(m.cursors) > 0 && m.work != nil {
		m.work()
	} else if m.joined && len(m.cursors) > 0 {
		m.read()
		if m.env.Rand.IntN(actor.PerMille) < commitOne {
			m.commit()
		}
	}
}

// checkPartitions makes the leader check for new partitions and rebalance if there are any.
func (m *member) checkPartitions() {
	now := m.env.Clock.Mono()
	if !m.leads || now.Sub(m.checkedAt) < partitionCheckInterval {
		return
	}
	m.checkedAt = now
	m.fetcher.Stale = true
	if m.fetcher.Refresh(m.Topics) && m.known() != m.planned {
		m.joined = false
	}
}

// known returns the number of known partitions.
func (m *member) known() (n int32) {
	for _, t := range m.Topics {
		n += t.Partitions()
	}
	return n
}

// read fetches once from every assigned partition.
func (m *member) read() {
	ready := make([]*actor.Cursor, 0, len(m.cursors))
	for _, at := range m.cursors {
		if at.Position >= 0 {
			ready = append(ready, at)
		}
	}
	links, groups := m.fetcher.GroupByLeader(ready)
	for i, l := range links {
		if l.IsDead() || m.env.Stopping() {
			continue
		}
		results, _ := m.fetcher.Fetch(l, m.fetcher.Rotated(groups[i]), actor.FetchLimits{
			MinBytes: 1, MaxBytes: memberFetchBytes, PartBytes: memberFetchBytes, MaxWait: min(memberFetchWait, m.Every), Poll: true,
		}, nil)
		advance(m.fetcher, results)
	}
}

// find determines the start positions: the committed offsets, or else the log start offsets.
func (m *member) find() {
	var asking []*actor.Cursor
	for _, at := range m.cursors {
		if !at.Asked {
			asking = append(asking, at)
		}
	}
	if len(asking) > 0 {
		m.fetchOffsets(asking)
	}
	for _, at := range m.cursors {
		if at.Asked && at.Position < 0 {
			m.fetcher.SeekTo(at, history.Earliest)
		}
	}
}

// die makes the member disappear silently for a while.
func (m *member) die() {
	m.env.Trace("dies, member " + m.id)
	m.forget()
	m.env.SleepIdle(m.Away)
}

// end makes the member disappear silently and permanently. The history records a leave, but no
// request is sent.
func (m *member) end() {
	m.env.Trace("dies permanently, member " + m.id)
	op := m.op(history.KindLeaveGroup, history.Unknown)
	m.env.Recorder.Begin(op)
	m.env.Recorder.End(op, history.OutcomeMaybe, 0, m.env.Recorder.Now())
	m.forget()
	m.out = true
}

// forget discards the state that a process loses when it exits.
func (m *member) forget() {
	m.fetcher.Close()
	m.id, m.generation, m.joined, m.leads, m.cursors, m.coordinator = "", history.Unknown, false, false, nil, actor.AnyNode
}

// handleCode reacts to an error code from the coordinator and reports whether it indicates success.
func (m *member) handleCode(code int16) bool {
	if code != m.code {
		m.code = code
		m.env.Trace(fmt.Sprintf("node %d returns %s", m.coordinator, kafka.ErrorCode(code).Name()))
	}
	switch kafka.ErrorCode(code) {
	case kafka.ErrNone:
		return true
	case kafka.ErrRebalanceInProgress, kafka.ErrIllegalGeneration:
		m.joined = false
	case kafka.ErrUnknownMemberID, kafka.ErrFencedInstanceID:
		m.thrownOut()
		m.out = m.Mute
		m.id, m.joined = "", false
	case kafka.ErrCoordinatorLoadInProgress, kafka.ErrUnstableOffsetCommit:
	default:
		m.coordinator = actor.AnyNode
	}
	return false
}

// sendTime returns the current time if KeepsPlace needs it.
func (m *member) sendTime() clock.Mono {
	if !m.KeepsPlace {
		return 0
	}
	return m.env.Clock.Mono()
}

// thrownOut reports an unjustified removal to the checkers: the member had an assignment and a
// heartbeat well within its session timeout.
func (m *member) thrownOut() {
	if silent := m.sendTime().Sub(m.confirmedAt); m.KeepsPlace && m.joined && m.InstanceID == "" && silent < m.Session/2 {
		m.env.Recorder.Event(history.Event{
			Kind: history.EventThrownOut, Node: m.coordinator, Name: fmt.Sprintf("%s of generation %d in group %s", m.id, m.generation, m.Group), DeadlineNs: int64(silent),
		})
	}
}

// outside acts as a non-member until a removed mute member returns. This is the only progress that
// such a member makes.
func (m *member) outside() {
	now := m.env.Clock.Mono()
	if m.back == 0 {
		m.back = now.Add(m.Away)
	}
	if m.back <= now && !m.env.IsCalm() {
		m.out, m.back = false, 0
		return
	}
	if l := m.fetcher.Link(actor.AnyNode); l != nil {
		req := kmsg.NewPtrListGroupsRequest()
		m.fetcher.SetVersion(req, actor.AnyVersion)
		op := &history.Op{Client: m.env.Name, Node: l.Node, Kind: history.KindMetadata}
		if call := m.fetcher.Record(l, req, op); call.Err == nil {
			m.env.Recorder.Answered(op, call.Resp.(*kmsg.ListGroupsResponse).ErrorCode, call.At)
		}
	}
}

// instance returns the group instance ID for requests.
func (m *member) instance() *string {
	if m.InstanceID == "" {
		return nil
	}
	return &m.InstanceID
}

// historyID returns the member's identity in the history. A returning static member replaces its
// predecessor in the same generation with a new member ID, so it is identified by its instance ID.
func (m *member) historyID() string {
	if m.InstanceID != "" {
		return m.InstanceID
	}
	return m.id
}

// topicIDs returns the IDs of the subscribed topics.
func (m *member) topicIDs() (ids []string) {
	for _, t := range m.Topics {
		ids = append(ids, t.Text())
	}
	return ids
}
