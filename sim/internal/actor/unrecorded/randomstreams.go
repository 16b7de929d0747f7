package unrecorded

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/sim/internal/actor"
)

// ShortLived is the group of a RandomMember that stands for a new streams group in each period, with a random topology.
const ShortLived = "short"

type (
	subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
	copartition = kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup
)

// streamsStint is a membership of a RandomMember with the streams protocol.
type streamsStint struct {
	*membership
	topology       kmsg.StreamsGroupHeartbeatRequestTopology
	process        string
	reports        bool
	slow           int // the member applies its assignment in one of this many heartbeats
	owned, target  [3][]kmsg.TaskIDs
	endpointsEpoch int32
}

func newStreamsStint(m *membership) *streamsStint {
	draw := m.Env.Rand
	s := &streamsStint{membership: m, process: fmt.Sprint("p", draw.IntN(5)), reports: !m.oneIn(5), slow: actor.Pick(draw, 1, 1, 1, 2, 20)}
	input := m.Topics[0].Spec.Name
	s.topology = kmsg.StreamsGroupHeartbeatRequestTopology{Epoch: 1, Subtopologies: []subtopology{
		{SubtopologyID: "1", SourceTopics: []string{m.member.Names[0]}},
		{SubtopologyID: "0", SourceTopics: []string{input}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "changelog", ReplicationFactor: 1}}},
	}}
	if m.oneIn(12) && m.veteran {
		s.topology.Epoch = actor.Pick[int32](draw, 0, 0, 2)
	}
	if m.group == ShortLived {
		period := uint64(m.Env.Clock.Mono().Sub(0) / time.Second)
		m.group = fmt.Sprint(ShortLived, period)
		s.topology.Subtopologies = randomTopology(rand.New(rand.NewPCG(m.member.Salt, period)), m.group, m.member.Names)
	}
	m.names = []string{input, m.member.Names[0]}
	return s
}

// randomTopology draws a chain of subtopologies that are connected by repartition topics, in random order.
func randomTopology(draw *rand.Rand, group string, names []string) (list []subtopology) {
	var written []kmsg.TopicInfo
	sources := append(slices.Clone(names), names...)
	for i, n := 0, 1+draw.IntN(3); i < n; i++ {
		s := subtopology{SubtopologyID: fmt.Sprint(n - i), RepartitionSourceTopics: written}
		var together copartition
		for j := range written {
			together.RepartitionSourceTopics = append(together.RepartitionSourceTopics, int16(j))
		}
		for j := int16(0); i+int(j) == 0 || j < 2 && draw.IntN(3) == 0; j++ {
			s.SourceTopics, together.SourceTopics = append(s.SourceTopics, actor.Pick(draw, append(sources, "missing")...)), append(together.SourceTopics, j)
		}
		if written = nil; draw.IntN(2) == 0 {
			s.CopartitionGroups = []copartition{together}
		}
		for j := range min(n-i-1, 1) * (1 + draw.IntN(2)) {
			info := kmsg.TopicInfo{Topic: fmt.Sprint(group, "-repartition-", i, "-", j), NumPartitions: actor.Pick[int32](draw, 0, 0, 0, 1, 2), ReplicationFactor: 1}
			written, s.RepartitionSinkTopics = append(written, info), append(s.RepartitionSinkTopics, info.Topic)
		}
		if draw.IntN(4) == 0 {
			s.StateChangelogTopics = []kmsg.TopicInfo{{Topic: fmt.Sprint(group, "-changelog-", i), ReplicationFactor: 1, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}}
		}
		list = append(list, s)
	}
	draw.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (m *streamsStint) beat() int16 {
	resp, ok := m.ask(actor.GroupKind, m.group, m.request(), 0, 1).(*kmsg.StreamsGroupHeartbeatResponse)
	switch {
	case !ok:
		return noResponse
	case resp.ErrorCode == int16(kafka.ErrInvalidRequest): // the audit checks the conflict with the group's topology
		return int16(kafka.ErrUnknownMemberID)
	case !m.receives(resp.ErrorCode, resp.MemberEpoch):
		return resp.ErrorCode
	}
	if m.endpointsEpoch = resp.EndpointInformationEpoch; resp.ActiveTasks != nil {
		m.target = [...][]kmsg.TaskIDs{resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks}
	}
	if resp.TopologyDescriptionRequired && m.oneIn(2) || m.oneIn(40) {
		m.describeTopology()
	}
	return 0
}

func (m *streamsStint) request() *kmsg.StreamsGroupHeartbeatRequest {
	draw := m.Env.Rand
	req := &kmsg.StreamsGroupHeartbeatRequest{
		Group: m.group, MemberID: m.id, MemberEpoch: m.sentEpoch(), InstanceID: m.sentInstance(), RebalanceTimeoutMillis: -1,
		EndpointInformationEpoch: m.endpointsEpoch, ShutdownApplication: m.oneIn(200),
	}
	if m.oneIn(m.slow) {
		m.owned = m.target
	}
	if m.epoch == 0 {
		m.owned, m.target, req.Topology, req.ProcessID = [3][]kmsg.TaskIDs{}, [3][]kmsg.TaskIDs{}, &m.topology, &m.process
	}
	if m.epoch == 0 || m.oneIn(20) {
		req.RebalanceTimeoutMillis, req.RackID = actor.Pick[int32](draw, 300, 300, 500), m.rack
		req.UserEndpoint = actor.Pick(draw, nil, &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: m.Env.Name, Port: actor.Pick[uint16](draw, 80, 80, 40000)})
		req.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: fmt.Sprint(m.process[1] % 3)}, {Key: "cell", Value: fmt.Sprint(m.process[1] % 2)}}[:actor.Pick(draw, 2, 2, 2, 2, 1, 0)]
	}
	if m.epoch == 0 || !m.oneIn(3) {
		held := func(role int) []kmsg.TaskIDs { return append([]kmsg.TaskIDs{}, m.owned[role]...) }
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = held(0), held(1), held(2)
		if m.epoch > 0 && m.oneIn(60) {
			req.StandbyTasks = append(req.StandbyTasks, kmsg.TaskIDs{SubtopologyID: actor.Pick(draw, "0", "0", "9"), Partitions: []int32{actor.Pick(draw, -1, m.Topics[0].Spec.Partitions)}})
		}
	}
	if m.reports {
		req.TaskOffsets, req.TaskEndOffsets = sometimes(m.membership, m.offsets(0, 90, 100, 100)), sometimes(m.membership, m.offsets(100, 100, 100, 101))
	}
	return req
}

// offsets draws the offset sums of some stateful tasks, in random order. It rarely lists a task twice.
func (m *streamsStint) offsets(values ...int64) []kmsg.TaskOffset {
	list := []kmsg.TaskOffset{}
	for _, p := range m.Env.Rand.Perm(int(m.Topics[0].Spec.Partitions)) {
		if m.oneIn(2) {
			list = append(list, kmsg.TaskOffset{SubtopologyID: "0", Partition: int32(p), Offset: actor.Pick(m.Env.Rand, slices.Concat(values, values, []int64{-1, math.MaxInt64})...)})
		}
	}
	if len(list) > 0 && m.oneIn(50) {
		list = append(list, list[0])
	}
	return list
}

// describeTopology sends a description of the topology, which may be malformed or outdated.
func (m *streamsStint) describeTopology() {
	node := func(kinds ...int8) kmsg.TopologyDescriptionNode {
		return kmsg.TopologyDescriptionNode{Name: m.id, NodeType: actor.Pick(m.Env.Rand, kinds...)}
	}
	m.ask(actor.GroupKind, m.group, &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{
		Group: m.group, MemberID: actor.Pick(m.Env.Rand, m.id, m.id, m.id, "unknown"), TopologyEpoch: m.topology.Epoch,
		TopologyDescription: kmsg.TopologyDescription{
			Subtopologies: []kmsg.TopologyDescriptionSubtopology{{SubtopologyID: "0", Nodes: []kmsg.TopologyDescriptionNode{node(1, 1, 1, 0), node(3, 3, 2, 4)}}},
			GlobalStores:  []kmsg.TopologyDescriptionGlobalStore{{Source: node(1, 1, 1, 1, 2), Processor: node(2, 2, 2, 2, 3)}},
		},
	}, 0, 0)
}
