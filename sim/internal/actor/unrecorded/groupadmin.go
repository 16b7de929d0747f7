package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// committerID is the transactional ID of a Committer.
const committerID = "committer"

// Committer commits offsets without being a member, with and without transactions. It keeps some
// transactions open for longer than the retention time, and abandons some.
type Committer struct{ SharedGroups }

// Run implements Actor.
func (c Committer) Run(env *actor.Env) {
	a := c.attend(env)
	defer a.Close()
	for ; a.active(); a.Pause(a.upTo(c.Retention / 2)) {
		if env.Rand.IntN(2) == 0 {
			a.commit(actor.Pick(env.Rand, c.Groups...), "", nil, -1, 2)
		} else {
			a.commitInTransaction()
		}
	}
}

func (a *groupClient) commitInTransaction() {
	draw := a.Env.Rand
	init := &kmsg.InitProducerIDRequest{TransactionalID: new(committerID), TransactionTimeoutMillis: int32(2 * a.Retention.Milliseconds()), ProducerID: -1, ProducerEpoch: -1}
	p, ok := a.ask(actor.TxnKind, committerID, init, 0, 4).(*kmsg.InitProducerIDResponse)
	if !ok || a.retriable(p.ErrorCode) || p.ErrorCode != 0 {
		return
	}
	for range 1 + draw.IntN(4) {
		group := actor.Pick(draw, a.Groups...)
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: committerID, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Group: group}
		if resp, ok := a.ask(actor.TxnKind, committerID, add, 0, 3).(*kmsg.AddOffsetsToTxnResponse); !ok || a.retriable(resp.ErrorCode) || resp.ErrorCode != 0 {
			return
		}
		commit := &kmsg.TxnOffsetCommitRequest{
			TransactionalID: committerID, Group: group, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: a.anyTopic(), Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
				{Partition: draw.Int32N(2), Offset: draw.Int64N(1 << 40), LeaderEpoch: -1},
			}}},
		}
		if resp, ok := a.ask(actor.GroupKind, group, commit, 0, actor.OffsetsAdd-1).(*kmsg.TxnOffsetCommitResponse); ok {
			a.retriable(resp.Topics[0].Partitions[0].ErrorCode)
		}
		a.Pause(a.upTo(a.Retention / 2))
	}
	if draw.IntN(8) > 0 {
		end := &kmsg.EndTxnRequest{TransactionalID: committerID, ProducerID: p.ProducerID, ProducerEpoch: p.ProducerEpoch, Commit: draw.IntN(4) > 0}
		a.ask(actor.TxnKind, committerID, end, 0, actor.EndBumps-1)
	}
}

// GroupAdmin is an admin client. It lists and describes groups and transactions, deletes groups and
// offsets, and deletes and creates the transient topic. It also sets and deletes the offsets of its own
// share groups, and checks them after Env.Calm.
type GroupAdmin struct {
	SharedGroups
	Every time.Duration // mean time between requests
}

// shareStart is the start offset that a share group must have, or -1 for none.
type shareStart struct {
	group  string
	offset int64
	wrong  string // the latest response, if it differs
}

// Run implements Actor.
func (j GroupAdmin) Run(env *actor.Env) {
	a := j.attend(env)
	defer a.Close()
	var starts []shareStart
	for n := 0; a.active(); n++ {
		switch draw := env.Rand.IntN(24); {
		case draw < 1:
			if s, ok := a.resetShareGroup(fmt.Sprint("own-", n)); ok {
				starts = append(starts, s)
			}
		case draw < 3:
			a.changeTransient()
		case draw < 8:
			a.delete(actor.Pick(env.Rand, j.Groups...))
		case draw < 12:
			a.inspectTransactions()
		default:
			a.inspect(actor.Pick(env.Rand, j.Groups...))
		}
		if env.Rand.IntN(4) == 0 {
			clear(a.coordinators) // most responses are not examined for a moved coordinator
		}
		a.Pause(a.upTo(2 * j.Every))
	}
	// A deposed coordinator may still respond, so only the last response counts.
	for ; !env.Stopping(); a.Pause(4 * time.Second) {
		clear(a.coordinators)
		for i := range starts {
			a.checkStart(&starts[i])
		}
	}
	for _, s := range starts {
		if s.wrong != "" {
			env.Recorder.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: "share-start: " + s.wrong})
		}
	}
}

// inspect reads the state of groups.
func (a *groupClient) inspect(group string) {
	draw, groups := a.Env.Rand, []string{group}
	switch draw.IntN(8) {
	case 0:
		a.ask(actor.GroupKind, group, &kmsg.DescribeGroupsRequest{Groups: groups}, 0, 6)
	case 1:
		a.ask(actor.GroupKind, group, &kmsg.ConsumerGroupDescribeRequest{Groups: groups}, 0, 1)
	case 2:
		a.ask(actor.GroupKind, group, &kmsg.ShareGroupDescribeRequest{GroupIDs: groups}, 1, 1)
	case 3:
		a.ask(actor.GroupKind, group, &kmsg.StreamsGroupDescribeRequest{Groups: groups}, 0, 0)
	case 4, 5:
		a.ask(actor.GroupKind, group, &kmsg.ListGroupsRequest{
			StatesFilter: actor.Pick(draw, nil, []string{"Empty"}), TypesFilter: actor.Pick(draw, nil, nil, []string{"classic", "share"}, []string{"consumer", "streams"}),
		}, 0, 5)
	default:
		a.ask(actor.GroupKind, group, &kmsg.OffsetFetchRequest{
			RequireStable: draw.IntN(2) == 0, Groups: []kmsg.OffsetFetchRequestGroup{{Group: group, MemberEpoch: -1}},
		}, actor.OffsetFetchGroups, actor.OffsetFetchByID)
	}
}

// inspectTransactions describes the Committer's transaction, and lists transactions with random filters.
func (a *groupClient) inspectTransactions() {
	draw := a.Env.Rand
	list := &kmsg.ListTransactionsRequest{
		StateFilters:         actor.Pick(draw, nil, nil, []string{"Ongoing"}, []string{"Empty", "CompleteCommit", "CompleteAbort", "Unknown"}),
		DurationFilterMillis: actor.Pick[int64](draw, -1, -1, 0, 500), TransactionalIDPattern: actor.Pick(draw, nil, new("comm.*"), new("comm")),
	}
	describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{committerID}}
	if resp, ok := a.ask(actor.TxnKind, committerID, describe, 0, 0).(*kmsg.DescribeTransactionsResponse); ok && draw.IntN(4) == 0 {
		list.ProducerIDFilters = []int64{resp.TransactionStates[0].ProducerID}
	}
	a.ask(actor.TxnKind, committerID, list, 0, 2)
}

// delete deletes a group or some of its offsets.
func (a *groupClient) delete(group string) {
	switch a.Env.Rand.IntN(4) {
	case 0:
		a.ask(actor.GroupKind, group, &kmsg.DeleteGroupsRequest{Groups: []string{group}}, 0, 2)
	case 1:
		a.ask(actor.GroupKind, group, &kmsg.DeleteShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: a.anyTopic()}}}, 0, 0)
	default:
		a.ask(actor.GroupKind, group, &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{
			{Topic: a.anyTopic(), Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: a.Env.Rand.Int32N(2)}}},
		}}, 0, 0)
	}
}

// changeTransient creates the transient topic. Half of the time, it deletes the topic first.
func (a *groupClient) changeTransient() {
	group, timeout := a.Groups[0], int32(a.Timeout.Milliseconds()/2) // any broker forwards these requests
	if a.Env.Rand.IntN(2) == 0 {
		a.ask(actor.GroupKind, group, &kmsg.DeleteTopicsRequest{TopicNames: []string{a.Transient}, TimeoutMillis: timeout}, 1, actor.DeleteTopicByID-1)
	}
	a.ask(actor.GroupKind, group, &kmsg.CreateTopicsRequest{
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: a.Transient, NumPartitions: 2, ReplicationFactor: a.Topics[0].Spec.Replicas}}, TimeoutMillis: timeout,
	}, actor.CreateTopicDefaults, actor.CreateTopicID)
}

// resetShareGroup sets the start offset of a new share group, and sometimes deletes the offset or the
// group and sets it again. It reports whether all requests succeeded.
func (a *groupClient) resetShareGroup(group string) (s shareStart, ok bool) {
	topic := a.Topics[0].Spec.Name
	s = shareStart{group: group, offset: -1}
	for range 1 + a.Env.Rand.IntN(3) {
		switch draw := a.Env.Rand.IntN(3); {
		case s.offset < 0 || draw == 0:
			s.offset = a.Env.Rand.Int64N(1000)
			resp, _ := a.ask(actor.GroupKind, group, &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
				{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: s.offset}}},
			}}, 0, 0).(*kmsg.AlterShareGroupOffsetsResponse)
			ok = resp != nil && resp.ErrorCode == 0 && resp.Topics[0].Partitions[0].ErrorCode == 0
		case draw == 1:
			resp, _ := a.ask(actor.GroupKind, group, &kmsg.DeleteShareGroupOffsetsRequest{
				GroupID: group, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: topic}},
			}, 0, 0).(*kmsg.DeleteShareGroupOffsetsResponse)
			s.offset, ok = -1, resp != nil && resp.ErrorCode == 0 && resp.Topics[0].ErrorCode == 0
		default:
			resp, _ := a.ask(actor.GroupKind, group, &kmsg.DeleteGroupsRequest{Groups: []string{group}}, 0, 2).(*kmsg.DeleteGroupsResponse)
			s.offset, ok = -1, resp != nil && resp.Groups[0].ErrorCode == 0
		}
		if !ok {
			break
		}
	}
	return s, ok
}

// checkStart compares the start offset of a share group with the offset that it must have.
func (a *groupClient) checkStart(s *shareStart) {
	resp, ok := a.ask(actor.GroupKind, s.group, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: s.group, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: a.Topics[0].Spec.Name, Partitions: []int32{0}}}},
	}}, 0, 1).(*kmsg.DescribeShareGroupOffsetsResponse)
	if !ok || resp.Groups[0].ErrorCode != 0 {
		return
	}
	if p := resp.Groups[0].Topics[0].Partitions[0]; p.ErrorCode == 0 {
		if s.wrong = ""; p.StartOffset != s.offset {
			s.wrong = fmt.Sprintf("share group %s starts at offset %d instead of %d", s.group, p.StartOffset, s.offset)
		}
	}
}
