package broker_test

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
)

// shareGroup returns the ID of a new share group that starts at the earliest offset, and a function
// that deletes the group.
func (s *session) shareGroup() (id string, done func()) {
	s.fill()
	id = fmt.Sprintf("share-%d-v%d", s.key, s.version)
	s.prepare(1, groupConfigs(id, "share.auto.offset.reset=earliest", "share.assignment.interval.ms=0"))
	s.broker.findCoordinator(id)
	s.broker.eventually("the coordinator", func() bool {
		resp := s.broker.roundTrip(&kmsg.ShareGroupDescribeRequest{Version: 1, GroupIDs: []string{id}})
		return kafka.ErrorCode(resp.(*kmsg.ShareGroupDescribeResponse).Groups[0].ErrorCode) == kafka.ErrGroupIDNotFound
	})
	return id, func() {
		s.prepare(2, &kmsg.DeleteGroupsRequest{Groups: []string{id}})
		s.prepare(1, groupConfigs(id, "share.auto.offset.reset", "share.assignment.interval.ms"))
	}
}

// openShare returns a member with an assignment, whose session uses the script's connection.
func (s *session) openShare(group, member string) *sharer {
	m := s.broker.joinShare(group, member, "t")
	m.client = s.c
	return m
}

func scriptShareHeartbeat(_ int16, s *session) {
	g, done := s.shareGroup()
	defer done()
	s.do("join without a member ID", shareBeat(g, "", 0, "later"))
	s.do("a long member ID", shareBeat(g, fmt.Sprintf("%037d", 1), 0, "later"))
	s.do("join without a group", shareBeat("", "a", 0, "later"))
	s.do("join without topics", shareBeat(g, "a", 0))
	s.do("epoch -2", shareBeat(g, "a", -2))
	s.do("an unknown group", shareBeat(g, "a", 1))
	s.do("leave an unknown group", shareBeat(g, "a", -1))
	rack := shareBeat(g, "a", 0, "later")
	rack.RackID = str("")
	s.do("an empty rack", rack)
	s.do("join", shareBeat(g, "a", 0, "later"))
	s.do("no change", shareBeat(g, "a", 2))
	s.do("an unknown member", shareBeat(g, "b", 2))
	s.do("an epoch of the future", shareBeat(g, "a", 9))
	s.do("a second member", shareBeat(g, "b", 0, "later"))
	s.do("the first member follows", shareBeat(g, "a", 2))
	s.do("another subscription", shareBeat(g, "a", 3, "other"))
	s.do("an old epoch", shareBeat(g, "a", 2))
	s.do("join again", shareBeat(g, "a", 0, "other"))
	s.do("leave", shareBeat(g, "a", -1))
	s.do("leave again", shareBeat(g, "a", -1))
	s.prepare(1, shareBeat(g, "b", -1))
	s.broker.commit("classic-76", "t", 0, 1)
	s.do("a classic group", shareBeat("classic-76", "a", 0, "t"))
}

func scriptShareDescribe(_ int16, s *session) {
	g, done := s.shareGroup()
	defer done()
	m := s.broker.joinShare(g, "a", "t")
	s.do("a member", &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{g}, IncludeAuthorizedOperations: true})
	m.leave()
	s.broker.commit("classic-77", "t", 0, 1)
	s.do("empty, unknown and classic", &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{g, "nowhere", "classic-77"}})
}

func scriptShareFetch(v int16, s *session) {
	g, done := s.shareGroup()
	defer done()
	m := s.openShare(g, "a")
	defer m.leave()
	with := func(change func(*kmsg.ShareFetchRequest), list ...shareAck) *kmsg.ShareFetchRequest {
		req := m.fetchRequest(list...)
		change(req)
		return req
	}
	rejected := func(what string, change func(*kmsg.ShareFetchRequest), list ...shareAck) {
		s.do(what, with(change, list...))
		m.session--
	}
	rejected("no group", func(r *kmsg.ShareFetchRequest) { r.GroupID = nil })
	rejected("no member", func(r *kmsg.ShareFetchRequest) { r.MemberID = nil })
	rejected("no session", func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = 3 })
	rejected("close no session", func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = -1 })
	rejected("acknowledgements in the first request", func(*kmsg.ShareFetchRequest) {}, acks(0, 0, ackAccept))
	s.do("three records are two batches", with(func(r *kmsg.ShareFetchRequest) { r.MinBytes, r.MaxRecords, r.BatchSize = 1, 3, 2 }))
	rejected("a wrong epoch", func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = 7 })
	s.do("accept and fetch the rest", m.fetchRequest(acks(0, 1, ackAccept)))
	s.do("nothing is left", m.fetchRequest())
	s.do("records that were not acquired", m.fetchRequest(acks(6, 7, ackAccept)))
	s.do("release without fetching", with(func(r *kmsg.ShareFetchRequest) { r.MaxBytes = 0 }, acks(2, 5, ackRelease)))
	if v >= 2 {
		s.do("a record limit", with(func(r *kmsg.ShareFetchRequest) { r.MinBytes, r.MaxRecords, r.ShareAcquireMode = 1, 1, 1 }))
		rejected("renew while fetching", func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true }, acks(2, 2, ackRenew))
		s.do("renew", with(func(r *kmsg.ShareFetchRequest) {
			r.IsRenewAck, r.MaxBytes, r.MaxRecords, r.MaxWaitMillis = true, 0, 0, 0
		}, acks(2, 2, ackRenew)))
	}
	s.do("the second delivery", with(func(r *kmsg.ShareFetchRequest) { r.MinBytes = 1 }))
	s.do("unknown topic and partition", with(func(r *kmsg.ShareFetchRequest) {
		r.Topics[0].Partitions[0].Partition = 9
		r.Topics = append(r.Topics, kmsg.ShareFetchRequestTopic{TopicID: kafka.UUID{15: 9}, Partitions: make([]kmsg.ShareFetchRequestTopicPartition, 1)})
	}))
	s.do("close", with(func(r *kmsg.ShareFetchRequest) { r.ShareSessionEpoch = -1 }, acks(2, 5, ackAccept)))
}

func scriptShareAcknowledge(v int16, s *session) {
	g, done := s.shareGroup()
	defer done()
	m := s.openShare(g, "a")
	defer m.leave()
	s.do("epoch 0", m.ackRequest(acks(0, 0, ackAccept)))
	s.do("no session", m.ackRequest(acks(0, 0, ackAccept)))
	m.session = 0
	m.await("0-5#1")
	s.do("a reversed range", m.ackRequest(acks(1, 0, ackAccept)))
	s.do("out of order", m.ackRequest(acks(3, 4, ackAccept), acks(1, 2, ackAccept)))
	s.do("no types", m.ackRequest(acks(1, 1, []int8{}...)))
	s.do("too few types", m.ackRequest(acks(1, 3, ackAccept, ackAccept)))
	s.do("an unknown type", m.ackRequest(acks(1, 1, 5)))
	s.do("renew without the flag", m.ackRequest(acks(1, 1, ackRenew)))
	s.do("beyond the acquired records", m.ackRequest(acks(4, 6, ackAccept)))
	s.do("each type", m.ackRequest(acks(1, 4, ackAccept, ackRelease, ackReject, 0)))
	s.do("an accepted record", m.ackRequest(acks(1, 1, ackAccept)))
	s.do("a released record", m.ackRequest(acks(2, 2, ackAccept)))
	s.do("the first record", m.ackRequest(acks(0, 0, ackAccept)))
	s.do("below the start offset", m.ackRequest(acks(0, 0, ackRelease)))
	if v >= 2 {
		renew := m.ackRequest(acks(5, 5, ackRenew))
		renew.IsRenewAck = true
		s.do("renew", renew)
	}
	unknown := m.ackRequest(acks(0, 0, ackAccept))
	unknown.Topics[0].TopicID = kafka.UUID{15: 9}
	s.do("an unknown topic", unknown)
	unknown = m.ackRequest(acks(0, 0, ackAccept))
	unknown.Topics[0].Partitions[0].Partition = 9
	s.do("an unknown partition", unknown)
	m.session = 99
	s.do("a wrong epoch", m.ackRequest())
	m.session = -1
	s.do("close", m.ackRequest(acks(5, 5, ackAccept)))
}

// scriptShareState is the script of the keys 83 to 87.
func scriptShareState(_ int16, s *session) {
	s.fill()
	key := state.Key{Group: fmt.Sprintf("state-%d-v%d", s.key, s.version), TopicPartition: kafka.TopicPartition{Topic: s.ids["t"]}}
	request := func(verb kmsg.Key, key state.Key, snapshot state.Snapshot) kmsg.Request {
		req := state.NewRequest([]state.Op{{Verb: verb, Key: key, Snapshot: snapshot}})
		if read, ok := req.(*kmsg.ReadShareGroupStateRequest); ok {
			read.UnknownTags = kmsg.Tags{} // Kafka's request asks for no additional field
		}
		return req
	}
	prepare := func(verb kmsg.Key, snapshot state.Snapshot) {
		s.broker.eventually("the share coordinator", func() bool {
			s.broker.roundTrip(&kmsg.FindCoordinatorRequest{Version: 6, CoordinatorType: 2, CoordinatorKeys: []string{key.String()}})
			return state.Results(s.broker.roundTrip(request(verb, key, snapshot)))[key.TopicPartition].Code == kafka.ErrNone
		})
	}
	do := func(what string, key state.Key, snapshot state.Snapshot) {
		s.do(what, request(kmsg.Key(s.key), key, snapshot))
	}
	current := state.Snapshot{StateEpoch: 5, LeaderEpoch: 3, Start: 1, Complete: 2, Batches: []state.Batch{
		{First: 1, Last: 1, Count: 2}, {First: 2, Last: 3, State: state.Acknowledged, Count: 1},
	}}
	prepare(kmsg.ReadShareGroupStateSummary, state.Snapshot{})
	do("no state", key, current)
	prepare(kmsg.InitializeShareGroupState, state.Snapshot{StateEpoch: 5})
	prepare(kmsg.ReadShareGroupState, current)
	prepare(kmsg.WriteShareGroupState, current)
	do("an older state epoch", key, state.Snapshot{StateEpoch: 4, LeaderEpoch: 3})
	do("an older leader epoch", key, state.Snapshot{StateEpoch: 5, LeaderEpoch: 2})
	do("current epochs", key, current)
	other := key
	other.Partition = 9
	do("an unknown partition", other, current)
	prepare(kmsg.DeleteShareGroupState, state.Snapshot{})
}

// consumed returns a group without members that has completed three of six records.
func (s *session) consumed() (id string, done func()) {
	id, done = s.shareGroup()
	m := s.openShare(id, "a")
	m.await("0-5#1")
	m.ack(acks(0, 0, ackAccept), acks(3, 4, ackAccept, ackReject))
	m.closeSession()
	m.leave()
	return id, done
}

func scriptDescribeShareOffsets(_ int16, s *session) {
	g, done := s.consumed()
	defer done()
	type topic = kmsg.DescribeShareGroupOffsetsRequestGroupTopic
	s.do("all partitions", describeShareOffsets(g))
	s.do("listed partitions", describeShareOffsets(g, topic{Topic: "t", Partitions: []int32{0, 9}}, topic{Topic: "nowhere", Partitions: []int32{0}}))
	s.do("an unknown group", describeShareOffsets("nowhere"))
	s.do("a partition of an unknown group", describeShareOffsets("nowhere", topic{Topic: "t", Partitions: []int32{0}}))
}

func scriptAlterShareOffsets(_ int16, s *session) {
	g, done := s.consumed()
	defer done()
	s.do("an empty group", alterShareOffset(g, "t", 0, 2))
	s.do("an unknown partition", alterShareOffset(g, "t", 9, 2))
	s.do("an unknown topic", alterShareOffset(g, "nowhere", 0, 2))
	s.do("no group", alterShareOffset("", "t", 0, 2))
	s.do("a new group", alterShareOffset(g+"-new", "t", 0, 2))
	s.prepare(2, &kmsg.DeleteGroupsRequest{Groups: []string{g + "-new"}})
	s.broker.commit("classic-91", "t", 0, 1)
	s.do("a classic group", alterShareOffset("classic-91", "t", 0, 2))
	m := s.openShare(g, "a")
	if *peerKafka == "" { // Kafka keeps the old state while the connection of the previous member is open
		m.await("2-5#1")
	}
	s.do("a group with members", alterShareOffset(g, "t", 0, 2))
	m.closeSession()
	m.leave()
}

func scriptDeleteShareOffsets(_ int16, s *session) {
	g, done := s.consumed()
	defer done()
	of := func(group, topic string) kmsg.Request {
		return &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}}}
	}
	s.do("an empty group", of(g, "t"))
	s.do("again", of(g, "t"))
	s.do("an unknown topic", of(g, "nowhere"))
	s.do("an unknown group", of("nowhere", "t"))
	s.do("no group", of("", "t"))
	m := s.openShare(g, "a")
	if *peerKafka == "" { // see scriptAlterShareOffsets
		m.await("0-5#1")
	}
	s.do("a group with members", of(g, "t"))
	m.closeSession()
	m.leave()
}
