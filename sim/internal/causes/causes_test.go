package causes

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// script is a run in which c1 is connected to n1. That node leads t-0, with the offsets 10 to 20, and the
// groups' log. It implements Clock, Node and probe.Source.
type script struct {
	*Log
	probe.Source
	now       time.Time
	image     *metaimage.Image
	other     peer // n2
	conn      *Conn
	replicas  []probe.Observer // of t-0, the groups' log and the transactions' log
	producers []probe.Producer
	groups    map[string]probe.Group
}

// peer is a node with its own metadata. It has stopped if the image is nil.
type peer struct{ image *metaimage.Image }

func (p peer) Image() *metaimage.Image       { return p.image }
func (p peer) Properties() []config.Property { return nil }
func (p peer) Static() config.Map            { return nil }

func (s *script) Now() time.Time                { return s.now }
func (s *script) Latest() time.Time             { return s.now }
func (s *script) Image() *metaimage.Image       { return s.image }
func (s *script) Properties() []config.Property { return nil }
func (s *script) Static() config.Map            { return nil }
func (s *script) Producers() []probe.Producer   { return s.producers }
func (s *script) wait(d time.Duration)          { s.now = s.now.Add(d) }

func (s *script) Coordinator() probe.Coordinator {
	return probe.Coordinator{Groups: s.groups, Types: map[string]string{"g": s.groups["g"].Type}}
}

var topicID = kafka.UUID{1}

func newScript() *script {
	s := &script{image: metaimage.New("c")}
	s.Log = NewLog(s, func(visit func(int32, Node)) {
		visit(1, s)
		visit(2, s.other)
	})
	records := []metarecord.Record{&metarecord.RegisterBroker{BrokerID: 1}}
	for i, name := range []string{"t", kafka.OffsetsTopicName, kafka.TransactionsTopicName} {
		id := kafka.UUID{byte(i + 1)}
		records = append(records, &metarecord.Topic{Name: name, TopicID: id}, &metarecord.Partition{TopicID: id, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}, Directories: []kafka.UUID{{7}}})
		s.replicas = append(s.replicas, s.Observe(1, func() bool { return true }, nil)(probe.Partition{Topic: name, TopicID: id}, s))
		s.step(i, probe.Marks{Start: 10, HighWatermark: 20}, 0)
		s.replicas[i].Serving(true)
	}
	s.image = s.after(records...)
	s.other.image = s.image
	s.conn = s.Dial("c1", "n1:9092")
	s.wait(time.Minute)
	return s
}

// after returns the metadata of n1 after some records.
func (s *script) after(records ...metarecord.Record) *metaimage.Image {
	image, _, err := s.image.Apply(records, s.image.Offset()+1, 1)
	if err != nil {
		panic(err)
	}
	return image
}

// apply changes the metadata of n1.
func (s *script) apply(records ...metarecord.Record) {
	s.image = s.after(records...)
	s.sample()
}

// step reports that a replica leads, and has some uncommitted appends above its high watermark.
func (s *script) step(replica int, m probe.Marks, appends int) {
	m.Leading, m.Written, m.Durable, m.Next = true, m.HighWatermark, m.HighWatermark, m.HighWatermark+int64(appends)
	s.replicas[replica].Step(probe.State{ISR: []int32{1}, Marks: m}, slices.Repeat([]probe.Op{{Kind: probe.Append}}, appends), nil)
}

// commitUpTo reports a new end of t-0.
func (s *script) commitUpTo(leaderEpoch int32, end int64) {
	s.wait(time.Millisecond)
	s.step(0, probe.Marks{LeaderEpoch: leaderEpoch, Start: 10, HighWatermark: end}, 0)
}

// know reports that t-0 has appended a batch of the producer 7.
func (s *script) know(sequence int32) {
	s.producers = []probe.Producer{{ID: 7, OpenSince: -1, Batches: []probe.Batch{{LastSequence: sequence}}}}
	s.commitUpTo(0, 21)
}

func (s *script) exchange(req kmsg.Request, resp kmsg.Response) {
	s.conn.Request(0, req)
	s.wait(time.Millisecond)
	resp.SetVersion(req.GetVersion())
	s.conn.Response(0, resp)
}

func (s *script) fetch(version int16, offset int64, code kafka.ErrorCode) {
	s.exchange(
		&kmsg.FetchRequest{Version: version, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: offset}}}}},
		&kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: int16(code)}}}}})
}

func (s *script) heartbeat(member string, epoch int32, code kafka.ErrorCode) {
	s.exchange(&kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: member, MemberEpoch: epoch}, &kmsg.ShareGroupHeartbeatResponse{ErrorCode: int16(code), MemberEpoch: 5})
}

// batch returns a request with one record of a producer, which may be -1.
func batch(producer int64, sequence int32) *kmsg.ProduceRequest {
	const headerBytes = 49 // after the length
	b := kmsg.RecordBatch{Length: headerBytes, Magic: 2, ProducerID: producer, FirstSequence: sequence, NumRecords: 1}
	return &kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.AppendTo(nil)}}}}}
}

func (s *script) respond(req *kmsg.ProduceRequest, code kafka.ErrorCode) {
	s.exchange(req, &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(code)}}}}})
}

// overtake fails a producer's first batch, accepts the second on the given connection, and rejects the first.
func (s *script) overtake(version int16, conn *Conn) {
	s.Trace("n1", "paused")
	s.respond(batch(7, 0), kafka.ErrNotLeaderOrFollower)
	s.conn = conn
	second := batch(7, 1)
	second.Version = version
	s.respond(second, kafka.ErrNone)
	s.know(1)
	s.wait(time.Millisecond)
	s.respond(batch(7, 0), kafka.ErrOutOfOrderSequenceNumber)
}

func (s *script) produce(code kafka.ErrorCode) { s.respond(batch(-1, -1), code) }

func (s *script) writeMarker(client string, code kafka.ErrorCode) {
	s.conn = s.Dial(client, "n1:9092")
	partitions := []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{{ErrorCode: int16(code)}}
	s.exchange(&kmsg.WriteTxnMarkersRequest{Version: 1}, &kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{{
		Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{{Topic: "t", Partitions: partitions}},
	}}})
}

// sameLeader is the leader in a change that starts no leader epoch.
const sameLeader = -2

// elect returns a change of the leader of t-0.
func elect(leader int32) metarecord.Record {
	return &metarecord.PartitionChange{TopicID: topicID, Leader: leader}
}

// depose lets only n2 know a change of t-0, and stops n2.
func (s *script) depose(leader int32) {
	s.other.image = s.after(elect(leader))
	s.sample()
	s.other.image = nil
	s.wait(time.Minute)
	s.Span("disk.slow", "n1", "data", s.now, s.now)
	s.wait(recovery / 2)
}

// skipStates applies changes of t-0 between two samples. After a wait, n1 denies that it leads.
func (s *script) skipStates(changes int, wait time.Duration) {
	s.apply(slices.Repeat([]metarecord.Record{elect(sameLeader)}, changes)...)
	s.wait(wait)
	s.fetch(11, 10, kafka.ErrNotLeaderOrFollower)
}

// failOpen stalls the disk of a host, and lets n1 log events about replicas of t. n1 then reports a storage error.
func (s *script) failOpen(stalled string, events ...string) {
	s.replicas[0].Close()
	for _, e := range events {
		s.Trace("n1", "replica-"+e)
	}
	s.wait(time.Minute)
	s.Span("disk.slow", stalled, "data", s.now, s.now)
	s.wait(recovery / 2)
	s.fetch(11, 10, kafka.ErrKafkaStorageError)
}

// loseKey makes the ring 2 current, and lets n1 log events about keys. n1 then reports a storage error.
func (s *script) loseKey(events ...string) {
	s.apply(&metarecord.NoOp{Entries: []metarecord.Entry{{Key: extension.EntryKeyVersions, Version: 1, Value: []byte{7: 2, 15: 0}}}})
	for _, e := range events {
		s.Trace("n1", e)
	}
	s.fetch(11, 10, kafka.ErrKafkaStorageError)
}

// post sends a batch with acks=0, after which n1 closes the connection.
func (s *script) post(req *kmsg.ProduceRequest) {
	req.Acks = 0
	s.conn.Request(1, req)
	s.conn.End(Closed)
}

// acknowledge acquires records, lets something happen, and then acknowledges them.
func (s *script) acknowledge(between func(), code kafka.ErrorCode) {
	req := &kmsg.ShareFetchRequest{Version: 1, GroupID: new("g"), MemberID: new("m")}
	respond := func(p kmsg.ShareFetchResponseTopicPartition) {
		s.exchange(req, &kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchResponseTopicPartition{p}}}})
	}
	respond(kmsg.ShareFetchResponseTopicPartition{AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 10, LastOffset: 12}}})
	between()
	req.ShareSessionEpoch = 1
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
		AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{FirstOffset: 11, LastOffset: 12}},
	}}}}
	respond(kmsg.ShareFetchResponseTopicPartition{AcknowledgeErrorCode: int16(code)})
}

// exit fails a disk call of a host, and closes the listener of a host. n1 then refuses a connection, and exits after a wait.
func (s *script) exit(failed, closed string, wait time.Duration) {
	s.Trace("fault", "disk.readerror "+failed+":data/__cluster_metadata-0/moldau.raft.1")
	s.Trace(closed, "client-listener-closed")
	s.Dial("c1", "n1:9092").End(Unreachable)
	s.wait(wait)
	s.Trace("n1", "end of process 1: exit")
}

// expire lets a member join. After a wait, n1 does not know it.
func (s *script) expire(wait time.Duration) {
	s.heartbeat("m", 0, kafka.ErrNone)
	s.wait(wait)
	s.heartbeat("m", 5, kafka.ErrUnknownMemberID)
}

// join lets a JoinGroup request time out. Its coordinator first starts a rebalance, and then does something.
func (s *script) join(then func(req kmsg.Request)) {
	req := &kmsg.JoinGroupRequest{Group: "g"}
	s.exchange(req, &kmsg.JoinGroupResponse{})
	s.conn.Request(0, req)
	s.replicas[1].Handling(req)
	s.Trace("n1", "group-rebalance-started group=g")
	then(req)
	s.wait(3 * time.Second)
	s.conn.End(TimedOut)
}

// reject lets the coordinator handle a request while it has a member in a group.
func (s *script) reject(group string, m probe.Member, req kmsg.Request, resp kmsg.Response) {
	s.groups = map[string]probe.Group{group: {Members: map[string]probe.Member{"m": m}}}
	s.coordinate(req, resp)
}

// rebalance lets m join a consumer group in epoch 5 that has t-0 as a classic member. After a change, it must rejoin.
func (s *script) rebalance(change func(*probe.Member)) {
	s.exchange(&kmsg.JoinGroupRequest{Group: "g", MemberID: "m"}, &kmsg.JoinGroupResponse{MemberID: "m", Generation: 5})
	m := probe.Member{Epoch: 5, Subscription: "t", Assigned: []probe.Partition{{TopicID: topicID}}}
	s.wait(time.Millisecond)
	change(&m)
	s.groups = map[string]probe.Group{"g": {Type: "consumer", Epoch: 5, Members: map[string]probe.Member{"m": m}}}
	s.coordinate(&kmsg.HeartbeatRequest{Group: "g", MemberID: "m", Generation: 5}, &kmsg.HeartbeatResponse{ErrorCode: int16(kafka.ErrRebalanceInProgress)})
}

// coordinate is like exchange, but shows both messages to the coordinator's observer.
func (s *script) coordinate(req kmsg.Request, resp kmsg.Response) {
	s.conn.Request(0, req)
	s.replicas[1].Handling(req)
	s.replicas[1].Responding(req, resp)
	s.conn.Response(0, resp)
}

// avoid breaks a link, after which a host logs events. Six seconds later, an election of n1 fails.
func (s *script) avoid(host string, events ...string) {
	s.Span("net.partition", "n1", "n2", s.now, s.now)
	s.Trace("n2", "peer-unreachable broker=1")
	for _, e := range events {
		s.Trace(host, e)
	}
	s.wait(6 * time.Second)
	partitions := []kmsg.ElectLeadersResponseTopicPartition{{ErrorCode: int16(kafka.ErrPreferredLeaderNotAvailable)}}
	s.exchange(&kmsg.ElectLeadersRequest{}, &kmsg.ElectLeadersResponse{Topics: []kmsg.ElectLeadersResponseTopic{{Topic: "t", Partitions: partitions}}})
}

// search times out after a wait in the object store, whose searches may take two seconds.
func (s *script) search(wait time.Duration) {
	s.apply(
		&metarecord.NoOp{Roots: []metarecord.Root{{TopicID: topicID, Tiered: true, End: 10}}},
		&metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: "remote.list.offsets.request.timeout.ms", Value: new("2000")})
	s.conn.Request(0, &kmsg.ListOffsetsRequest{Version: 7, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{}}}}})
	s.wait(wait)
	partitions := []kmsg.ListOffsetsResponseTopicPartition{{ErrorCode: int16(kafka.ErrRequestTimedOut)}}
	s.conn.Response(0, &kmsg.ListOffsetsResponse{Version: 7, Topics: []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: partitions}}})
}

// rot corrupts the replica of t-0 on n1, which then logs the events. A minute later, n1 reports a storage error.
func (s *script) rot(events ...string) {
	s.Trace("inject", "rot: n1 data/t-0/0.log")
	for _, e := range events {
		s.Trace("n1", e)
	}
	s.wait(time.Minute)
	s.produce(kafka.ErrKafkaStorageError)
}

// throttle gives a client a quota, and removes it. After a wait, c1 sends a fetch that times out.
func (s *script) throttle(kind, client string, wait time.Duration) {
	for _, remove := range []bool{false, true} {
		s.apply(&metarecord.ClientQuota{
			Entity: []metarecord.QuotaEntity{{EntityType: kind, EntityName: &client}},
			Key:    "consumer_byte_rate", Value: 1, Remove: remove,
		})
	}
	s.wait(wait)
	s.conn.Request(0, &kmsg.FetchRequest{Version: 11})
	s.wait(3 * time.Second)
	s.conn.End(TimedOut)
}

// truncateInMove lets n1 log events about moves of the groups' log. Later, n1 denies that it is the coordinator.
func (s *script) truncateInMove(truncating bool, events ...string) {
	for _, e := range events {
		s.Trace("n1", e+" topic=__consumer_offsets partition=0")
	}
	s.replicas[1].Step(probe.State{Marks: probe.Marks{Truncating: truncating}}, nil, nil)
	s.wait(2 * time.Second)
	s.heartbeat("m", 0, kafka.ErrNotCoordinator)
}

// choose returns a if the error has a cause, and otherwise b.
func choose[T any](caused bool, a, b T) T {
	if caused {
		return a
	}
	return b
}

// Each case runs twice: with the cause of its error, and with a similar condition that is no cause.
func TestErrorNeedsItsOwnCause(t *testing.T) {
	for name, run := range map[string]func(s *script, caused bool){
		"no-cause: offset below the start": func(s *script, caused bool) { s.fetch(11, choose[int64](caused, 9, 10), kafka.ErrOffsetOutOfRange) },
		"no-cause: offset above the end":   func(s *script, caused bool) { s.fetch(11, choose[int64](caused, 21, 20), kafka.ErrOffsetOutOfRange) },
		"no-rule: unexpected code": func(s *script, caused bool) {
			s.fetch(11, 9, choose(caused, kafka.ErrOffsetOutOfRange, kafka.ErrUnknownServerError))
		},
		"no-rule: code of a later version": func(s *script, caused bool) {
			s.Trace("fault", "disk.readerror n1:data/t-0/0.log")
			s.fetch(choose[int16](caused, 6, 5), 10, kafka.ErrKafkaStorageError)
		},
		"no-cause: disk of another node": func(s *script, caused bool) {
			s.Trace("fault", "disk.readerror "+choose(caused, "n1", "n2")+":data/t-0/0.log")
			s.fetch(11, 10, kafka.ErrKafkaStorageError)
		},
		"no-cause: old disk error of an online directory": func(s *script, caused bool) {
			s.Trace("fault", "disk.readerror n1:data/t-0/0.log")
			s.Trace(choose(caused, "n1", "n2"), "log-directory-offline dir=data")
			s.wait(time.Minute)
			s.fetch(11, 10, kafka.ErrKafkaStorageError)
		},
		"no-cause: move without a truncation": func(s *script, caused bool) { s.truncateInMove(caused, "log-dir-move-started") },
		"no-cause: truncation without a move": func(s *script, caused bool) { s.truncateInMove(true, choose(caused, "log-dir-move-started", "")) },
		"no-cause: truncation after a move": func(s *script, caused bool) {
			s.truncateInMove(true, "log-dir-move-started", choose(caused, "", "log-dir-move-abandoned"))
		},
		"no-cause: key that has returned": func(s *script, caused bool) {
			s.loseKey("encryption-key-unavailable", "key-ring-in-use version="+choose(caused, "1", "2"))
		},
		"no-cause: new key ring without a fault": func(s *script, caused bool) { s.loseKey(choose(caused, "encryption-key-unavailable", "")) },
		"no-cause: fetch beyond its wait for the store": func(s *script, caused bool) {
			s.Log.Properties = []config.Property{{Name: "remote.fetch.max.wait.ms", Value: choose(caused, "30000", "2000")}}
			s.conn.Request(0, &kmsg.FetchRequest{Version: 11})
			s.Trace("fault", "store.hang n1 get object")
			s.wait(3 * time.Second)
			s.conn.End(TimedOut)
		},
		"no-cause: reset of another client": func(s *script, caused bool) {
			s.Span("net.reset", choose(caused, "c1", "c2"), "n1", s.now, s.now)
			s.conn.End(Closed)
		},
		"no-cause: valid batch with acks=0": func(s *script, caused bool) {
			s.know(4)
			s.post(batch(7, choose[int32](caused, 6, 5)))
		},
		"no-cause: producer without idempotence": func(s *script, caused bool) {
			s.respond(batch(choose[int64](caused, 7, -1), 3), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: predecessor that was appended without a response": func(s *script, caused bool) {
			s.know(choose[int32](caused, 3, 4))
			s.respond(batch(7, 5), kafka.ErrOutOfOrderSequenceNumber)
		},
		"no-cause: first batch overtaken with a new version": func(s *script, caused bool) {
			s.overtake(choose[int16](caused, 7, 8), s.Dial("c1", "n1:9092"))
		},
		"no-cause: first batch overtaken on its connection": func(s *script, caused bool) {
			s.overtake(7, choose(caused, s.Dial("c1", "n1:9092"), s.conn))
		},
		"no-cause: unconfirmed leader without a gap": func(s *script, caused bool) {
			s.know(choose[int32](caused, 3, 4))
			s.Trace("n2", "paused")
			s.respond(batch(7, 5), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: another producer has expired": func(s *script, caused bool) {
			s.Log.Properties = []config.Property{{Name: "producer.id.expiration.ms", Value: "1"}}
			s.know(0)
			s.respond(batch(7, 0), kafka.ErrNone)
			s.producers[0].ID = choose[int64](caused, 8, 7)
			s.commitUpTo(0, 22)
			s.respond(batch(7, 1), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: duplicate of a producer without idempotence": func(s *script, caused bool) {
			for _, code := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrDuplicateSequenceNumber} {
				s.respond(batch(choose[int64](caused, 7, -1), choose[int32](caused, 0, -1)), code)
			}
		},
		"no-cause: quota of a user": func(s *script, caused bool) { s.throttle(choose(caused, "client-id", "user"), "c1", 0) },
		"no-cause: unlimited timestamps": func(s *script, caused bool) {
			s.Log.Properties = []config.Property{{Name: "log.message.timestamp.after.max.ms", Value: fmt.Sprint(choose[int64](caused, 1, math.MaxInt64))}}
			s.produce(kafka.ErrInvalidTimestamp)
		},
		"no-cause: lock of a node that exits later": func(s *script, caused bool) {
			s.Trace("fault", "disk.syncerror n1:data/moldau.journal-0002")
			s.Trace(choose(caused, "n1", "n2"), "client-listener-closed")
			s.exchange(&kmsg.ShareAcknowledgeRequest{Version: 1}, &kmsg.ShareAcknowledgeResponse{ErrorCode: int16(kafka.ErrInvalidRecordState)})
			s.Trace("n1", "end of process 1: exit")
		},
		"no-cause: kill of another node": func(s *script, caused bool) {
			s.Trace(choose(caused, "n1", "n2"), "end of process 1: kill")
			s.conn.End(Closed)
		},
		"no-cause: pause that has ended": func(s *script, caused bool) {
			s.Trace("n1", "paused")
			s.Trace(choose(caused, "n2", "n1"), "resumed")
			s.wait(time.Second)
			s.conn.Request(0, &kmsg.FetchRequest{Version: 11})
			s.wait(3 * time.Second)
			s.conn.End(TimedOut)
		},
		"no-cause: same leader epoch on a stopped node": func(s *script, caused bool) {
			s.depose(choose[int32](caused, 2, sameLeader))
			s.produce(kafka.ErrInvalidTxnState)
		},
		"no-cause: replaced leader long after a fault": func(s *script, caused bool) {
			s.depose(2)
			s.wait(choose(caused, 0, recovery))
			s.produce(kafka.ErrInvalidTxnState)
		},
		"no-cause: no skipped state":                 func(s *script, caused bool) { s.skipStates(choose(caused, 2, 1), settle/2) },
		"no-cause: state skipped before the horizon": func(s *script, caused bool) { s.skipStates(2, choose(caused, settle/2, 2*settle)) },
		"no-cause: another stalled disk":             func(s *script, caused bool) { s.failOpen(choose(caused, "n1", "n2"), "not-opened topic=t partition=0") },
		"no-cause: replica that was created later": func(s *script, caused bool) {
			s.failOpen("n1", "not-opened topic=t partition=0", "made topic=t partition="+choose(caused, "1", "0"))
		},
		"no-cause: deletion below the fetch offset": func(s *script, caused bool) {
			s.conn.Request(0, &kmsg.FetchRequest{Version: 11, Topics: []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: 15}}}}})
			s.step(0, probe.Marks{Start: choose[int64](caused, 16, 15), HighWatermark: 20}, 0)
			s.conn.End(Closed)
		},
		"no-cause: elected replica that has all uploaded records": func(s *script, caused bool) {
			s.apply(&metarecord.NoOp{Roots: []metarecord.Root{{TopicID: topicID, Tiered: true, End: choose[int64](caused, 21, 20)}}})
			s.replicas[0].Step(probe.State{Marks: probe.Marks{Written: 20}}, nil, nil)
			s.wait(time.Minute)
			s.fetch(11, 10, kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: follower that does not join": func(s *script, caused bool) {
			s.conn.Request(0, batch(-1, -1))
			s.replicas[0].Uncommitted(1, []probe.Follower{{Node: 2, Durable: 15, Joining: caused}})
			s.conn.Response(0, &kmsg.ProduceResponse{Version: 9, Topics: []kmsg.ProduceResponseTopic{{
				Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(kafka.ErrRequestTimedOut)}},
			}}})
		},
		"no-cause: search within its timeout": func(s *script, caused bool) { s.search(choose(caused, 2*time.Second, time.Second)) },
		"no-cause: marker of another client": func(s *script, caused bool) {
			s.writeMarker(choose(caused, "aborts", "c1"), kafka.ErrInvalidProducerEpoch)
		},
		"no-rule: another error for an operator's marker": func(s *script, caused bool) {
			s.writeMarker("aborts", choose(caused, kafka.ErrTransactionCoordinatorFenced, kafka.ErrCorruptMessage))
		},
		"no-cause: exit without a failed disk":  func(s *script, caused bool) { s.exit(choose(caused, "n1", "n2"), "n1", 0) },
		"no-cause: failed disk without an exit": func(s *script, caused bool) { s.exit("n1", "n1", choose(caused, recovery-settle, recovery+settle)) },
		"no-cause: refusal by an open listener": func(s *script, caused bool) { s.exit("n1", choose(caused, "n1", "n2"), 0) },
		"no-cause: avoidance of another broker": func(s *script, caused bool) { s.avoid(choose(caused, "n1", "n2"), "broker-avoided") },
		"no-cause: avoidance that has ended": func(s *script, caused bool) {
			s.avoid("n1", "broker-avoided", choose(caused, "", "broker-avoidance-ended"))
		},
		"no-cause: session that ends just too early": func(s *script, caused bool) {
			s.expire(choose[time.Duration](caused, 45_000, 44_990) * time.Millisecond)
		},
		"no-cause: fast clock of another node": func(s *script, caused bool) {
			s.Trace(choose(caused, "n1", "n2"), "clock drift-ppm=100000 resolution-ns=0")
			s.expire(41 * time.Second)
		},
		"no-cause: clock that is no longer coarse": func(s *script, caused bool) {
			s.Trace("n1", "clock drift-ppm=0 resolution-ns=100000000")
			s.Trace(choose(caused, "n2", "n1"), "clock drift-ppm=0 resolution-ns=0")
			s.expire(44_950 * time.Millisecond)
		},
		"no-cause: former session timeout": func(s *script, caused bool) {
			for _, ms := range []string{"1000", choose(caused, "1000", "9000")} {
				s.apply(&metarecord.Config{ResourceType: int8(metaimage.ResourceGroup), ResourceName: "g", Name: "share.session.timeout.ms", Value: &ms})
				s.wait(time.Second)
			}
			s.expire(2 * time.Second)
		},
		"no-cause: join after the end of its rebalance": func(s *script, caused bool) {
			s.join(func(kmsg.Request) { s.Trace("n1", "group-stable group="+choose(caused, "other", "g")) })
		},
		"no-cause: join whose response is lost": func(s *script, caused bool) {
			s.join(func(req kmsg.Request) {
				s.replicas[1].Responding(choose[kmsg.Request](caused, &kmsg.JoinGroupRequest{}, req), &kmsg.JoinGroupResponse{})
			})
		},
		"no-cause: member that the coordinator does not have": func(s *script, caused bool) {
			s.heartbeat("m", 0, kafka.ErrNone)
			s.reject(choose(caused, "g", "other"), probe.Member{}, &kmsg.OffsetDeleteRequest{Group: "g"}, &kmsg.OffsetDeleteResponse{ErrorCode: int16(kafka.ErrNonEmptyGroup)})
		},
		"no-cause: released instance ID": func(s *script, caused bool) {
			s.exchange(&kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "m", InstanceID: new("i")}, &kmsg.ConsumerGroupHeartbeatResponse{})
			s.reject("g", probe.Member{Instance: "i", Epoch: choose[int32](caused, 1, -2)},
				&kmsg.ConsumerGroupHeartbeatRequest{Group: "g", MemberID: "other", InstanceID: new("i")},
				&kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: int16(kafka.ErrUnreleasedInstanceID)})
		},
		"no-cause: coordinator with an intact log": func(s *script, caused bool) {
			s.Trace("inject", "rot: n1 data/"+choose(caused, kafka.OffsetsTopicName, "t")+"-0/0.log")
			s.wait(time.Minute)
			s.heartbeat("m", 0, kafka.ErrCoordinatorNotAvailable)
		},
		"no-cause: repaired replica": func(s *script, caused bool) {
			s.rot("corruption-repaired topic=t partition=" + choose(caused, "1", "0"))
		},
		"no-cause: replica that is repaired twice": func(s *script, caused bool) {
			s.rot("corruption-repaired topic=t partition=0", choose(caused, "corruption-found", "corruption-repaired")+" topic=t partition=0")
		},
		"no-cause: repair after the last corruption": func(s *script, caused bool) {
			s.Trace("inject", "rot: n1 data/t-0/0.log")
			s.Trace("n1", "corruption-repaired topic=t partition=0")
			s.rot("corruption-repaired topic=t partition=" + choose(caused, "1", "0"))
		},
		"no-cause: quota of another client": func(s *script, caused bool) { s.throttle("client-id", choose(caused, "c1", "c2"), time.Second) },
		"no-cause: quota that has ended": func(s *script, caused bool) {
			s.throttle("client-id", "c1", choose(caused, UnmutedAfter-time.Second, UnmutedAfter+time.Second))
		},
		"no-cause: current leader without an acknowledged batch": func(s *script, caused bool) {
			s.respond(batch(7, 0), kafka.ErrNone)
			s.depose(choose[int32](caused, 2, sameLeader))
			s.respond(batch(7, 1), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: first sequence number without a wrap": func(s *script, caused bool) {
			s.respond(batch(7, choose[int32](caused, math.MaxInt32, 5)), kafka.ErrNotLeaderOrFollower)
			s.respond(batch(7, 0), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: unknown producer in an intact partition": func(s *script, caused bool) {
			s.respond(batch(7, 0), kafka.ErrNone)
			s.Trace("n1", "unclean-leader topic=t partition="+choose(caused, "0", "1")+" epoch=1")
			s.wait(time.Minute)
			s.respond(batch(7, 1), kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: offset that was committed since the unclean election": func(s *script, caused bool) {
			s.Trace("n1", "unclean-leader topic=t partition=0 epoch=1")
			s.commitUpTo(1, 20)
			s.wait(time.Minute)
			s.commitUpTo(1, choose[int64](caused, 24, 25))
			s.commitUpTo(1, 20)
			s.wait(time.Millisecond)
			s.fetch(11, 25, kafka.ErrOffsetOutOfRange)
		},
		"no-cause: member that has joined since the unclean election": func(s *script, caused bool) {
			s.Trace("n1", "unclean-leader topic=__consumer_offsets partition=0 epoch=1")
			s.wait(choose(caused, 0, time.Minute))
			s.heartbeat("m", 0, kafka.ErrNone)
			s.heartbeat("m", 5, kafka.ErrUnknownMemberID)
		},
		"no-cause: verification with room in the queue": func(s *script, caused bool) {
			s.Trace("run", "bounds=replica.acks-waiting:4")
			s.step(2, probe.Marks{HighWatermark: 20}, choose(caused, 4, 3))
			req := batch(7, 0)
			req.TransactionID = new("x")
			s.respond(req, kafka.ErrNotEnoughReplicas)
		},
		"no-cause: group that a classic member may join": func(s *script, caused bool) {
			s.groups = map[string]probe.Group{"g": {Type: choose(caused, "share", "consumer")}}
			s.coordinate(&kmsg.JoinGroupRequest{Group: "g"}, &kmsg.JoinGroupResponse{ErrorCode: int16(kafka.ErrInconsistentGroupProtocol)})
		},
		"no-cause: classic member in the group's epoch": func(s *script, caused bool) {
			s.rebalance(func(m *probe.Member) { m.Epoch = choose[int32](caused, 4, 5) })
		},
		"no-cause: classic member that has all partitions": func(s *script, caused bool) {
			s.rebalance(func(m *probe.Member) { m.Assigned = choose(caused, nil, m.Assigned) })
		},
		"no-cause: migration of another group": func(s *script, caused bool) {
			s.rebalance(func(*probe.Member) { s.Trace("n1", "group-migrated group="+choose(caused, "g", "other")) })
		},
		"no-cause: deletion of another topic": func(s *script, caused bool) {
			s.rebalance(func(*probe.Member) { s.apply(&metarecord.RemoveTopic{TopicID: choose(caused, topicID, kafka.UUID{3})}) })
		},
		"no-cause: live session": func(s *script, caused bool) {
			s.heartbeat("m", 0, kafka.ErrNone)
			s.wait(30 * time.Second)
			s.heartbeat(choose(caused, "other", "m"), 5, kafka.ErrNone)
			s.wait(30 * time.Second)
			s.heartbeat("m", 5, kafka.ErrUnknownMemberID)
		},
		"no-cause: current member epoch": func(s *script, caused bool) {
			s.heartbeat("m", 0, kafka.ErrNone)
			s.heartbeat("m", choose[int32](caused, 3, 5), kafka.ErrFencedMemberEpoch)
		},
		"no-cause: another transactional ID": func(s *script, caused bool) {
			s.exchange(&kmsg.InitProducerIDRequest{TransactionalID: new("x")}, &kmsg.InitProducerIDResponse{})
			s.exchange(&kmsg.InitProducerIDRequest{TransactionalID: new(choose(caused, "x", "y"))}, &kmsg.InitProducerIDResponse{ProducerEpoch: 1})
			s.exchange(&kmsg.EndTxnRequest{Version: 2, TransactionalID: "x"}, &kmsg.EndTxnResponse{ErrorCode: int16(kafka.ErrProducerFenced)})
		},
		"no-cause: the leader has acknowledged a batch since its unclean election": func(s *script, caused bool) {
			s.Trace("n1", "unclean-leader topic=t partition=0 epoch=1")
			s.wait(choose(caused, 0, time.Minute))
			s.respond(batch(7, 0), kafka.ErrNone)
			s.respond(batch(7, 1), kafka.ErrInvalidTxnState)
		},
		"no-cause: a busy producer's transaction was completed earlier": func(s *script, caused bool) {
			req, resp := &kmsg.EndTxnRequest{TransactionalID: "x"}, &kmsg.EndTxnResponse{ErrorCode: int16(kafka.ErrConcurrentTransactions)}
			s.replicas[2].Responding(req, resp)
			s.conn.Request(0, req)
			s.replicas[2].Responding(&kmsg.EndTxnRequest{TransactionalID: choose(caused, "x", "y")}, resp)
			s.conn.Response(0, resp)
		},
		"no-cause: another transactional ID has expired": func(s *script, caused bool) {
			s.exchange(&kmsg.InitProducerIDRequest{TransactionalID: new("x")}, &kmsg.InitProducerIDResponse{ProducerEpoch: 1})
			s.wait(30 * 24 * time.Hour)
			s.Expired(choose(caused, "x", "y"))
			expired := &kmsg.AddOffsetsToTxnResponse{ErrorCode: int16(kafka.ErrInvalidProducerIDMapping)}
			s.exchange(&kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", ProducerEpoch: 1}, expired)
		},
		"no-cause: acknowledgement in the same leader epoch": func(s *script, caused bool) {
			s.acknowledge(func() { s.commitUpTo(choose[int32](caused, 1, 0), 20) }, kafka.ErrNotLeaderOrFollower)
		},
		"no-cause: live lock": func(s *script, caused bool) {
			s.acknowledge(func() { s.wait(choose(caused, 30*time.Second, 20*time.Second)) }, kafka.ErrInvalidRecordState)
		},
	} {
		for _, caused := range []bool{true, false} {
			s := newScript()
			run(s, caused)
			got, err := s.Check()
			if err != nil || len(got) != choose(caused, 0, 1) || !caused && !strings.HasPrefix(name, got[0].Anomaly) {
				t.Errorf("%s, with a cause %v: got %+v, %v", name, caused, got, err)
			}
		}
	}
}
