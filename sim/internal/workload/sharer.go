package workload

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Sharer is a member of a share group. It holds records for a while, and then accepts, releases,
// rejects or renews each of them, or forgets them. From Env.Calm on, it accepts every record.
type Sharer struct {
	Group  string
	Topics []*actor.Topic
	// Configs holds the group's properties, which the member sets before it joins.
	Configs [][2]string
	// Limit is the group's delivery limit.
	Limit      int16
	MaxRecords int32 `range:"1,2147483647"`
	Exact      bool  // use the acquire mode record_limit
	// Ordered reports that Configs has moldau.share.order=key.
	Ordered bool
	// Naps, Deaths and Leaves are the chances per thousand steps that the member pauses for longer
	// than its locks last, vanishes, or leaves in an orderly way. It then returns with a new ID.
	Naps, Deaths, Leaves int
	Timeout              time.Duration
}

const (
	shareWait = 100 * time.Millisecond // of a fetch
	shareNap  = 4 * time.Second
)

// sharer is one incarnation of a Sharer.
type sharer struct {
	Sharer
	*actor.Client
	id          string
	epoch       int32
	coordinator int32
	beatAt      clock.Mono
	assigned    []actor.Part
	sessions    map[int32]*shareSession // by node
	reader      actor.BatchReader
}

// shareSession is a session with one broker, which ends with its connection.
type shareSession struct {
	link  *actor.Link
	epoch int32
	parts []actor.Part
	held  map[actor.Part][]history.ShareRecord
	gaps  map[actor.Part][]int64 // acquired offsets of markers and compacted records
}

// Run implements Actor.
func (s Sharer) Run(env *actor.Env) {
	for life, configured := 1, false; !env.Stopping(); life++ {
		m := &sharer{
			Sharer: s, Client: actor.NewClient(env, s.Timeout), id: fmt.Sprintf("%s-%d", env.Name, life),
			coordinator: actor.AnyNode, sessions: map[int32]*shareSession{},
		}
		for !configured && !env.Stopping() {
			configured = m.configure()
		}
		m.live()
		if env.Stopping() {
			m.describeStarts()
		}
		m.Close()
	}
}

// configure sets the group's properties and reports whether that succeeded.
func (m *sharer) configure() bool {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: m.Group}
	for _, c := range m.Configs {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c[0], Value: &c[1]})
	}
	if l := m.Link(actor.AnyNode); l != nil {
		call := l.RoundTrip(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}, m.CallTimeout)
		if call.Err == nil && call.Resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0 {
			return true
		}
		m.Close()
		m.Pause(actor.RetryLater)
	}
	return false
}

// live consumes until the incarnation ends.
func (m *sharer) live() {
	for !m.Env.Stopping() {
		switch {
		case m.Env.Chance(m.Deaths):
			m.Env.Trace(m.id + " vanishes")
			return
		case m.Env.Chance(m.Leaves):
			m.leave()
			return
		case m.Env.Chance(m.Naps):
			m.Env.SleepIdle(shareNap)
		}
		m.Refresh(m.Topics)
		m.heartbeat()
		served := false
		for _, b := range slices.Clone(m.Brokers) {
			served = m.exchange(b.Node) || served
		}
		if !served {
			m.Stale = true
			m.Pause(shareWait)
		}
	}
}

// heartbeat sends a heartbeat if one is due.
func (m *sharer) heartbeat() {
	if m.Env.Clock.Mono() < m.beatAt {
		return
	}
	if m.coordinator == actor.AnyNode {
		if m.coordinator, _ = m.FindCoordinator(m.Group); m.coordinator == actor.AnyNode {
			return
		}
	}
	req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.Group, MemberID: m.id, MemberEpoch: m.epoch}
	for i := 0; m.epoch == 0 && i < len(m.Topics); i++ {
		req.SubscribedTopicNames = append(req.SubscribedTopicNames, m.Topics[i].Spec.Name)
	}
	node := m.coordinator
	m.coordinator, m.beatAt = actor.AnyNode, m.Env.Clock.Mono().Add(time.Second)
	l := m.Link(node)
	if l == nil {
		return
	}
	call := l.RoundTrip(req, m.CallTimeout)
	if call.Err != nil {
		m.Failed(call.Err)
		return
	}
	switch resp := call.Resp.(*kmsg.ShareGroupHeartbeatResponse); kafka.ErrorCode(resp.ErrorCode) {
	case kafka.ErrNone:
		m.coordinator, m.epoch, m.beatAt = node, resp.MemberEpoch, m.Env.Clock.Mono().Add(time.Duration(resp.HeartbeatIntervalMillis)*time.Millisecond)
		if resp.Assignment != nil {
			m.assigned = nil
			for _, t := range resp.Assignment.TopicPartitions {
				for _, p := range t.Partitions {
					m.assigned = append(m.assigned, actor.Part{Topic: t.TopicID, Number: p})
				}
			}
		}
	case kafka.ErrUnknownMemberID, kafka.ErrFencedMemberEpoch, kafka.ErrGroupIDNotFound:
		m.epoch, m.assigned = 0, nil
	}
}

// describeStarts records the group's start offsets, if the coordinator responds.
func (m *sharer) describeStarts() {
	l := m.Link(m.coordinator)
	if l == nil {
		return
	}
	call := l.RoundTrip(&kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: m.Group}}}, m.CallTimeout)
	if call.Err != nil {
		return
	}
	for _, t := range call.Resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics {
		for _, p := range t.Partitions {
			if p.StartOffset > 0 {
				op := m.begin(history.KindShareStart, l, actor.Part{Topic: t.TopicID, Number: p.Partition}, nil)
				op.Share.Start = p.StartOffset
				m.Env.Recorder.End(op, history.OutcomeOK, 0, call.At)
			}
		}
	}
}

// leave closes the sessions, which releases the records, and leaves the group.
func (m *sharer) leave() {
	m.Env.Trace(m.id + " leaves")
	for _, l := range m.Links {
		if s := m.sessions[l.Node]; s != nil && s.link == l {
			l.RoundTrip(&kmsg.ShareAcknowledgeRequest{Version: 2, GroupID: &m.Group, MemberID: &m.id, ShareSessionEpoch: -1}, m.CallTimeout)
		}
	}
	if l := m.Link(m.coordinator); l != nil {
		l.RoundTrip(&kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: m.Group, MemberID: m.id, MemberEpoch: -1}, m.CallTimeout)
	}
}
