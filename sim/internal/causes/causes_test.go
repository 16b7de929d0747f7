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
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metarecord"
	"github.com/moldau/moldau/internal/simhook/probe"
)

// script is a run in which c1 is connected to n1. That node leads t-0, with the offsets 10 to 20, and the
// groups' log. It implements Clock and Node.
type script struct {
	*Log
	now   time.Time
	image *metaimage.Image
	other peer // n2
	conn  *Conn
	steps []func(leaderEpoch int32) // report the state of each replica
	end   int64                     // the high watermark and log end offset that the steps report
}

// peer is a node with its own metadata. It has stopped if the image is nil.
type peer struct{ image *metaimage.Image }

func (p peer) Image() *metaimage.Image       { return p.image }
func (p peer) Properties() []config.Property { return nil }

func (s *script) Now() time.Time                { return s.now }
func (s *script) Latest() time.Time             { return s.now }
func (s *script) Image() *metaimage.Image       { return s.image }
func (s *script) Properties() []config.Property { return nil }
func (s *script) wait(d time.Duration)          { s.now = s.now.Add(d) }

var topicID = kafka.UUID{1}

func newScript(t *testing.T) *script {
	s := &script{end: 20}
	s.Log = NewLog(s, func(visit func(int32, Node)) {
		visit(1, s)
		visit(2, s.other)
	})
	var records []metarecord.Record
	for i, name := range []string{"t", kafka.OffsetsTopicName} {
		id := kafka.UUID{byte(i + 1)}
		records = append(records, &metarecord.Topic{Name: name, TopicID: id}, &metarecord.Partition{TopicID: id, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}, Directories: []kafka.UUID{{7}}})
		o := s.Observe(1, func() bool { return true }, nil)(probe.Partition{Topic: name, TopicID: id}, nil)
		s.steps = append(s.steps, func(epoch int32) {
			o.Step(probe.State{ISR: []int32{1}, Marks: probe.Marks{Leading: true, LeaderEpoch: epoch, Start: 10, HighWatermark: s.end, Written: s.end}}, nil, nil)
		})
		s.steps[i](0)
		o.Serving(true)
	}
	var err error
	if s.image, _, err = metaimage.New("c").Apply(records, 0, 1); err != nil {
		t.Fatal(err)
	}
	s.other.image = s.image
	s.conn = s.Dial("c1", "n1:9092")
	s.wait(time.Minute)
	return s
}

// commitUpTo reports a new end of t-0.
func (s *script) commitUpTo(leaderEpoch int32, end int64) {
	s.wait(time.Millisecond)
	s.end = end
	s.steps[0](leaderEpoch)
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

func (s *script) produce(code kafka.ErrorCode) {
	s.exchange(
		&kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}},
		&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(code)}}}}})
}

// produceSequence sends one record of an idempotent producer.
func (s *script) produceSequence(sequence int32, code kafka.ErrorCode, message string) {
	s.produceAs(7, sequence, code, message)
}

func (s *script) produceAs(producer int64, sequence int32, code kafka.ErrorCode, message string) {
	const headerBytes = 49 // after the length
	b := kmsg.RecordBatch{Length: headerBytes, Magic: 2, ProducerID: producer, FirstSequence: sequence, NumRecords: 1}
	s.exchange(
		&kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b.AppendTo(nil)}}}}},
		&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(code), ErrorMessage: &message}}}}})
}

func (s *script) writeMarker(client string, code kafka.ErrorCode) {
	s.conn = s.Dial(client, "n1:9092")
	partitions := []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{{ErrorCode: int16(code)}}
	s.exchange(&kmsg.WriteTxnMarkersRequest{Version: 1}, &kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{{
		Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{{Topic: "t", Partitions: partitions}},
	}}})
}

// sameLeader is the leader in a change that starts no leader epoch.
const sameLeader = -2

// changed returns the metadata of n1 after one change of t-0 for each leader.
func (s *script) changed(t *testing.T, leaders ...int32) *metaimage.Image {
	var records []metarecord.Record
	for _, leader := range leaders {
		records = append(records, &metarecord.PartitionChange{TopicID: topicID, Leader: leader})
	}
	image, _, err := s.image.Apply(records, s.image.Offset()+1, 1)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

// depose lets only n2 know a later leader epoch of t-0, and stops n2. After a wait, n1 rejects a batch.
func (s *script) depose(t *testing.T, leader int32, wait time.Duration) {
	s.other.image = s.changed(t, leader)
	s.sample()
	s.other.image = nil
	s.sample()
	s.wait(wait)
	s.produce(kafka.ErrInvalidTxnState)
}

// skipStates applies changes of t-0 between two samples. After a wait, n1 denies that it leads.
func (s *script) skipStates(t *testing.T, changes int, wait time.Duration) {
	s.image = s.changed(t, slices.Repeat([]int32{sameLeader}, changes)...)
	s.sample()
	s.wait(wait)
	s.fetch(11, 10, kafka.ErrNotLeaderOrFollower)
}

// failOpen stalls the disk of a host, and lets n1 fail to create a replica of t. After a wait, n1 reports a storage error.
func (s *script) failOpen(stalled string, partition int, wait time.Duration) {
	s.Span("disk.slow", stalled, "data", s.now, s.now)
	s.Trace("n1", fmt.Sprintf("replica-not-opened topic=t partition=%d error=timeout", partition))
	s.wait(wait)
	s.fetch(11, 10, kafka.ErrKafkaStorageError)
}

// exit fails a disk call of a host. n1 then refuses a connection, and exits after a wait.
func (s *script) exit(failed string, wait time.Duration) {
	s.Trace("fault", "disk.readerror "+failed+":data/__cluster_metadata-0/moldau.raft.1")
	s.Dial("c1", "n1:9092").End(Unreachable)
	s.wait(wait)
	s.Trace("n1", "end of process 1: exit")
}

// search times out after a wait in the object store, whose searches may take two seconds.
func (s *script) search(t *testing.T, wait time.Duration) {
	image, _, err := s.image.Apply([]metarecord.Record{
		&metarecord.NoOp{Roots: []metarecord.Root{{TopicID: topicID, Tiered: true, End: 10}}},
		&metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: "remote.list.offsets.request.timeout.ms", Value: new("2000")},
	}, s.image.Offset()+1, 1)
	if err != nil {
		t.Fatal(err)
	}
	s.image = image
	s.sample()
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
func (s *script) throttle(t *testing.T, kind, client string, wait time.Duration) {
	for _, remove := range []bool{false, true} {
		quota := &metarecord.ClientQuota{
			Entity: []metarecord.QuotaEntity{{EntityType: kind, EntityName: &client}},
			Key:    "consumer_byte_rate", Value: 1, Remove: remove,
		}
		image, _, err := s.image.Apply([]metarecord.Record{quota}, s.image.Offset()+1, 1)
		if err != nil {
			t.Fatal(err)
		}
		s.image = image
		s.sample()
	}
	s.wait(wait)
	s.conn.Request(0, &kmsg.FetchRequest{Version: 11})
	s.wait(3 * time.Second)
	s.conn.End(TimedOut)
}

// rejectVerification makes n1 a healthy transaction coordinator, which then rejects the verification of a batch.
func (s *script) rejectVerification(t *testing.T) {
	id := kafka.UUID{3}
	image, _, err := s.image.Apply([]metarecord.Record{
		&metarecord.RegisterBroker{BrokerID: 1},
		&metarecord.Topic{Name: kafka.TransactionsTopicName, TopicID: id},
		&metarecord.Partition{TopicID: id, Leader: 1, Replicas: []int32{1}, ISR: []int32{1}, Directories: []kafka.UUID{{7}}},
	}, s.image.Offset()+1, 1)
	if err != nil {
		t.Fatal(err)
	}
	s.image, s.other.image = image, image
	s.sample()
	s.wait(time.Minute)
	partitions := []kmsg.ProduceResponseTopicPartition{{ErrorCode: int16(kafka.ErrNotEnoughReplicas), ErrorMessage: new(kafka.ErrCoordinatorNotAvailable.Name())}}
	s.exchange(
		&kmsg.ProduceRequest{Version: 9, Acks: -1, TransactionID: new("x"), Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{}}}}},
		&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{{Topic: "t", Partitions: partitions}}})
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
		"no-cause: key that has returned": func(s *script, caused bool) {
			s.Trace("n1", "encryption-key-unavailable")
			s.Trace(choose(caused, "n2", "n1"), "key-ring-in-use")
			s.wait(time.Minute)
			s.fetch(11, 10, kafka.ErrKafkaStorageError)
		},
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
		"no-cause: acks=0 before the last response": func(s *script, caused bool) {
			s.conn.Request(1, &kmsg.ProduceRequest{Version: 9})
			if !caused {
				s.produce(kafka.ErrNone)
			}
			s.conn.End(Closed)
		},
		"no-cause: sequence of a producer without idempotence": func(s *script, caused bool) {
			s.produceAs(choose[int64](caused, 7, -1), choose[int32](caused, 3, -1), kafka.ErrOutOfOrderSequenceNumber, "")
		},
		"no-cause: duplicate of a producer without idempotence": func(s *script, caused bool) {
			for _, code := range []kafka.ErrorCode{kafka.ErrNone, kafka.ErrDuplicateSequenceNumber} {
				s.produceAs(choose[int64](caused, 7, -1), choose[int32](caused, 0, -1), code, "")
			}
		},
		"no-cause: quota of a user": func(s *script, caused bool) { s.throttle(t, choose(caused, "client-id", "user"), "c1", 0) },
		"no-cause: unlimited timestamps": func(s *script, caused bool) {
			s.Log.Properties = []config.Property{{Name: "log.message.timestamp.after.max.ms", Value: fmt.Sprint(choose[int64](caused, 1, math.MaxInt64))}}
			s.produce(kafka.ErrInvalidTimestamp)
		},
		"no-cause: lock of a node that exits later": func(s *script, caused bool) {
			s.Trace("fault", "disk.syncerror n1:data/moldau.journal-0002")
			s.exchange(&kmsg.ShareAcknowledgeRequest{Version: 1}, &kmsg.ShareAcknowledgeResponse{ErrorCode: int16(kafka.ErrInvalidRecordState)})
			s.wait(choose(caused, time.Second, time.Minute))
			s.Trace("n1", "end of process 1: exit")
		},
		"no-cause: later kill": func(s *script, caused bool) {
			s.conn.End(Closed)
			s.wait(choose(caused, time.Microsecond, 10*time.Millisecond))
			s.Trace("n1", "end of process 1: kill")
		},
		"no-cause: pause that has ended": func(s *script, caused bool) {
			s.Trace("n1", "paused")
			s.Trace(choose(caused, "n2", "n1"), "resumed")
			s.wait(time.Second)
			s.conn.Request(0, &kmsg.FetchRequest{Version: 11})
			s.wait(3 * time.Second)
			s.conn.End(TimedOut)
		},
		"no-cause: same leader epoch on a stopped node": func(s *script, caused bool) { s.depose(t, choose[int32](caused, 2, sameLeader), time.Second) },
		"no-cause: leader epoch of a node that stopped long ago": func(s *script, caused bool) {
			s.depose(t, 2, choose(caused, recovery-settle, recovery+settle))
		},
		"no-cause: no skipped state":                 func(s *script, caused bool) { s.skipStates(t, choose(caused, 2, 1), settle/2) },
		"no-cause: state skipped before the horizon": func(s *script, caused bool) { s.skipStates(t, 2, choose(caused, settle/2, 2*settle)) },
		"no-cause: another stalled disk":             func(s *script, caused bool) { s.failOpen(choose(caused, "n1", "n2"), 0, time.Second) },
		"no-cause: another unopened replica":         func(s *script, caused bool) { s.failOpen("n1", choose(caused, 0, 1), time.Second) },
		"no-cause: replica that was unopened long ago": func(s *script, caused bool) {
			s.failOpen("n1", 0, choose(caused, recovery-settle, recovery+settle))
		},
		"no-cause: replica that was unopened long before a stall": func(s *script, caused bool) {
			s.Trace("n1", "replica-not-opened topic=t partition=0 error=timeout")
			s.wait(choose(caused, recovery-settle, recovery+settle))
			s.Span("disk.slow", "n1", "data", s.now, s.now.Add(recovery))
			s.wait(recovery)
			s.fetch(11, 10, kafka.ErrKafkaStorageError)
		},
		"no-cause: search within its timeout": func(s *script, caused bool) { s.search(t, choose(caused, 2*time.Second, time.Second)) },
		"no-cause: marker of another client": func(s *script, caused bool) {
			s.writeMarker(choose(caused, "aborts", "c1"), kafka.ErrInvalidProducerEpoch)
		},
		"no-rule: another error for an operator's marker": func(s *script, caused bool) {
			s.writeMarker("aborts", choose(caused, kafka.ErrTransactionCoordinatorFenced, kafka.ErrCorruptMessage))
		},
		"no-cause: exit without a failed disk":  func(s *script, caused bool) { s.exit(choose(caused, "n1", "n2"), time.Second) },
		"no-cause: failed disk without an exit": func(s *script, caused bool) { s.exit("n1", choose(caused, recovery-settle, recovery+settle)) },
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
		"no-cause: quota of another client": func(s *script, caused bool) { s.throttle(t, "client-id", choose(caused, "c1", "c2"), time.Second) },
		"no-cause: quota that has ended": func(s *script, caused bool) {
			s.throttle(t, "client-id", "c1", choose(caused, UnmutedAfter-time.Second, UnmutedAfter+time.Second))
		},
		"no-cause: replaced leader that has acknowledged the preceding batch": func(s *script, caused bool) {
			s.conn = s.Dial("c1", choose(caused, "n2:9092", "n1:9092"))
			s.produceSequence(0, kafka.ErrNone, "")
			s.other.image = s.changed(t, 2)
			s.sample()
			s.conn = s.Dial("c1", "n1:9092")
			s.produceSequence(1, kafka.ErrNotLeaderOrFollower, "")
		},
		"no-cause: first sequence number without a wrap": func(s *script, caused bool) {
			s.produceSequence(choose[int32](caused, math.MaxInt32, 5), kafka.ErrOutOfOrderSequenceNumber, "")
			s.produceSequence(0, kafka.ErrOutOfOrderSequenceNumber, "")
		},
		"no-cause: unknown producer in an intact partition": func(s *script, caused bool) {
			s.produceSequence(0, kafka.ErrNone, "")
			s.Trace("n1", "unclean-leader topic=t partition="+choose(caused, "0", "1")+" epoch=1")
			s.wait(time.Minute)
			s.produceSequence(1, kafka.ErrNotLeaderOrFollower, "producer 7 is unknown: retry")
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
		"no-cause: verification with an unlimited queue": func(s *script, caused bool) {
			s.Trace("run", "bounds="+choose(caused, "replica.acks-waiting", "txn.wakes")+":4")
			s.rejectVerification(t)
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
			s.produceSequence(0, kafka.ErrNone, "")
			s.produceSequence(1, kafka.ErrOutOfOrderSequenceNumber, "")
		},
		"no-cause: a busy producer's transaction was completed earlier": func(s *script, caused bool) {
			req, resp := &kmsg.EndTxnRequest{TransactionalID: "x"}, &kmsg.EndTxnResponse{ErrorCode: int16(kafka.ErrConcurrentTransactions)}
			s.exchange(req, &kmsg.EndTxnResponse{})
			s.Observe(1, func() bool { return true }, nil)(probe.Partition{}, nil).Responding(req, resp)
			s.wait(choose(caused, 0, 100*time.Millisecond))
			s.exchange(req, resp)
		},
		"no-cause: another transactional ID has expired": func(s *script, caused bool) {
			s.exchange(&kmsg.InitProducerIDRequest{TransactionalID: new("x")}, &kmsg.InitProducerIDResponse{ProducerEpoch: 1})
			s.wait(30 * 24 * time.Hour)
			s.Expired(choose(caused, "x", "y"))
			expired := &kmsg.AddOffsetsToTxnResponse{ErrorCode: int16(kafka.ErrInvalidProducerIDMapping)}
			s.exchange(&kmsg.AddOffsetsToTxnRequest{TransactionalID: "x", ProducerEpoch: 1}, expired)
		},
		"no-cause: acknowledgement in the same leader epoch": func(s *script, caused bool) {
			req := &kmsg.ShareFetchRequest{Version: 1, GroupID: new("g"), MemberID: new("m")}
			s.exchange(req, &kmsg.ShareFetchResponse{})
			s.image = s.changed(t, choose[int32](caused, 1, sameLeader))
			s.other.image = s.image
			s.sample()
			s.steps[0](choose[int32](caused, 1, 0))
			s.wait(2 * recovery)
			req.ShareSessionEpoch = 1
			req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
				AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{FirstOffset: 11, LastOffset: 12}},
			}}}}
			partitions := []kmsg.ShareFetchResponseTopicPartition{{AcknowledgeErrorCode: int16(kafka.ErrNotLeaderOrFollower)}}
			s.exchange(req, &kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{{TopicID: topicID, Partitions: partitions}}})
		},
		"no-cause: live lock": func(s *script, caused bool) {
			req := &kmsg.ShareFetchRequest{Version: 1, GroupID: new("g"), MemberID: new("m")}
			respond := func(p kmsg.ShareFetchResponseTopicPartition) {
				s.exchange(req, &kmsg.ShareFetchResponse{Topics: []kmsg.ShareFetchResponseTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchResponseTopicPartition{p}}}})
			}
			respond(kmsg.ShareFetchResponseTopicPartition{AcquiredRecords: []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{FirstOffset: 10, LastOffset: 12}}})
			s.wait(choose(caused, 30*time.Second, 20*time.Second))
			req.ShareSessionEpoch = 1
			req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
				AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{FirstOffset: 11, LastOffset: 12}},
			}}}}
			respond(kmsg.ShareFetchResponseTopicPartition{AcknowledgeErrorCode: int16(kafka.ErrInvalidRecordState)})
		},
	} {
		for _, caused := range []bool{true, false} {
			s := newScript(t)
			run(s, caused)
			got, err := s.Check()
			if err != nil || len(got) != choose(caused, 0, 1) || !caused && !strings.HasPrefix(name, got[0].Anomaly) {
				t.Errorf("%s, with a cause %v: got %+v, %v", name, caused, got, err)
			}
		}
	}
}
