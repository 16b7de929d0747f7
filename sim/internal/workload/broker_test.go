package workload_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/group"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/net/transport"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/records"
	"github.com/moldau/moldau/sim/internal/workload"
)

func producer(topics []*actor.Topic) workload.Producer {
	return workload.Producer{
		Topics: topics, Acks: -1, RecordsMax: 6, ValueBytes: 150, PartsMax: 3, InFlight: 3, Every: 50 * time.Millisecond, Timeout: 3 * time.Second,
	}
}

func consumer(topics []*actor.Topic) workload.Consumer {
	return workload.Consumer{
		Topics: topics, MinBytes: 1, MaxBytes: 64 << 10, MaxWait: 200 * time.Millisecond, Every: 50 * time.Millisecond, Timeout: 3 * time.Second,
		Lookups: 100, Seeks: 50,
	}
}

// TestProduceAndConsume checks that a node without faults passes the checkers, including across a
// restart.
func TestProduceAndConsume(t *testing.T) {
	inBubble(t, 1, func(b *harness) {
		b.start()
		topics := b.topics(keeps("a", 3), keeps("b", 1))
		for i, codec := range []records.Codec{records.None, records.Gzip, records.Snappy, records.LZ4, records.Zstd} {
			p := producer(topics)
			p.Codec, p.Idempotent, p.GiveUp = codec, i%2 == 0, 20
			b.run("p"+codec.String(), p)
		}
		one := producer(topics)
		one.Acks = 1
		b.run("one", one)
		again := producer(topics)
		again.Acks, again.Repeats, again.GiveUp = 1, true, 20
		b.run("again", again)
		none := producer(topics)
		none.Acks = 0
		b.run("none", none)
		b.run("fetches", consumer(topics))
		polls := consumer(topics)
		polls.Polls, polls.Committed = true, true
		b.run("polls", polls)
		session := consumer(topics)
		session.Sessions = true
		b.run("session", session)
		b.run("ids", workload.IDTaker{Every: time.Second, Timeout: 3 * time.Second})
		b.sleep(6 * time.Second)
		b.shut()
		b.sleep(time.Second)
		b.start()
		b.sleep(4 * time.Second)
		b.pass(map[history.Kind]int{
			history.KindProduce: 1000, history.KindFetch: 300, history.KindPoll: 100, history.KindSessionFetch: 100, history.KindListOffsets: 50,
			history.KindEpochEnd: 1, history.KindInitProducerID: 10, history.KindSeek: 10,
		})
	})
}

func member(group string, topics []*actor.Topic) workload.Member {
	return workload.Member{
		Group: group, Topics: topics, Session: 6 * time.Second, Rebalance: 6 * time.Second, Every: 100 * time.Millisecond, Timeout: 3 * time.Second,
		Deaths: 10, Leaves: 20, Away: 4 * time.Second,
	}
}

// coordinators is an event sink that reports group coordinators to a recorder.
type coordinators struct{ recorder *actor.Recorder }

func (c coordinators) Emit(e event.Event) {
	if e, ok := e.(replica.LeaderEpochStarted); ok && e.Topic == kafka.OffsetsTopicName {
		c.recorder.Coordinates(1, e.Partition, e.Epoch)
	}
}

// TestGroups runs members that leave, die and return, one of them static, while partitions are
// added and the node restarts. Offset operations record the coordinator epoch, which increases with
// the restart.
func TestGroups(t *testing.T) {
	inBubble(t, 2, func(b *harness) {
		b.sink = coordinators{b.recorder}
		b.start()
		topics := b.topics(keeps("a", 3), keeps("b", 2))
		b.run("p", producer(topics))
		for _, name := range []string{"m1", "m2", "m3"} {
			b.run(name, member("g", topics))
		}
		static := member("g", topics)
		static.InstanceID = "s"
		b.run("m4", static)
		b.run("admin", workload.Admin{Topics: topics, Groups: []string{"g", "none"}, Every: 500 * time.Millisecond, Timeout: 3 * time.Second, AddPartitions: 5})
		b.sleep(20 * time.Second)
		b.shut()
		b.sleep(time.Second)
		b.start()
		b.sleep(10 * time.Second)
		h := b.pass(map[history.Kind]int{
			history.KindAssign: 12, history.KindCommitOffset: 200, history.KindFetchOffset: 30, history.KindLeaveGroup: 1, history.KindPoll: 200,
		})
		epochs := map[int32]int{}
		for i := range h.Ops {
			if op := &h.Ops[i]; op.OK() && op.Offset != nil {
				epochs[op.Offset.CoordinatorEpoch]++
			}
		}
		if len(epochs) < 2 || epochs[history.Unknown] > 0 {
			t.Errorf("responses by coordinator epoch: %v", epochs)
		}
	})
}

// TestOutsiders commits and deletes offsets and groups as a non-member. One of the groups has
// members, which are occasionally removed.
func TestOutsiders(t *testing.T) {
	inBubble(t, 6, func(b *harness) {
		b.start()
		topics := b.topics(keeps("a", 2), keeps("b", 1))
		b.run("p", producer(topics))
		b.run("m1", member("g", topics))
		b.run("m2", member("g", topics))
		b.run("admin", workload.Admin{Topics: topics, Groups: []string{"g"}, Evicts: true, Every: time.Second, Timeout: 3 * time.Second})
		for _, name := range []string{"o1", "o2", "o3"} {
			b.run(name, outsider(topics))
		}
		b.sleep(10 * time.Second)
		b.shut()
		b.start()
		b.sleep(10 * time.Second)
		b.pass(map[history.Kind]int{
			history.KindCommitOffset: 200, history.KindFetchOffset: 200, history.KindDeleteGroup: 5, history.KindLeaveGroup: 3, history.KindAssign: 5,
		})
	})
}

func outsider(topics []*actor.Topic) workload.Outsider {
	return workload.Outsider{Topics: topics, Groups: []string{"o", "other", "g"}, Every: 50 * time.Millisecond, Timeout: 3 * time.Second}
}

// TestMuteMember checks that a member that joins and never syncs does not block the others
// indefinitely.
func TestMuteMember(t *testing.T) {
	inBubble(t, 3, func(b *harness) {
		b.start()
		topics := b.topics(keeps("a", 3))
		b.run("p", producer(topics))
		for _, name := range []string{"m1", "m2"} {
			m := member("g", topics)
			m.Deaths, m.Leaves = 0, 0
			b.run(name, m)
		}
		b.sleep(5 * time.Second)
		mute := member("g", topics)
		mute.Mute = true
		b.run("mute", mute)
		b.sleep(30 * time.Second)
		b.pass(map[history.Kind]int{history.KindAssign: 4, history.KindPoll: 50})
	})
}

// expiries is an event sink that counts members whose sessions expired.
type expiries struct{ n atomic.Int64 }

func (x *expiries) Emit(e event.Event) {
	if e, ok := e.(group.MemberRemoved); ok && e.Reason == "session expired" {
		x.n.Add(1)
	}
}

// dials counts new connections.
type dials struct {
	transport.Network
	n atomic.Int64
}

func (d *dials) Dial(addr string, limit time.Duration, cancel <-chan struct{}) (transport.Conn, error) {
	d.n.Add(1)
	return d.Network.Dial(addr, limit, cancel)
}

// TestRests checks that idle clients recover from closed connections and expired sessions, and that
// they are not idle after Env.Calm.
func TestRests(t *testing.T) {
	inBubble(t, 7, func(b *harness) {
		thrown, made := &expiries{}, &dials{Network: b.net}
		b.sink, b.net = thrown, made
		b.start(config.Property{Name: "connections.max.idle.ms", Value: "1000"})
		topics := b.topics(keeps("a", 2))
		p, c, m := producer(topics), consumer(topics), member("g", topics)
		p.Idempotent = true
		p.Rests, c.Rests, m.Rests = 20*time.Second, 20*time.Second, 20*time.Second
		b.run("p", p)
		b.run("c", c)
		b.run("m", m)
		b.sleep(5 * time.Minute)
		if thrown.n.Load() == 0 || made.n.Load() < 10 {
			t.Errorf("%d members thrown out, %d connections made", thrown.n.Load(), made.n.Load())
		}
		b.pass(map[history.Kind]int{history.KindProduce: 10, history.KindFetch: 10, history.KindAssign: 3})
	})
}

// TestAdmin creates and deletes topics, deletes records and changes settings while other clients
// produce and consume.
func TestAdmin(t *testing.T) {
	inBubble(t, 4, func(b *harness) {
		b.start()
		topics := b.topics(keeps("a", 2), keeps("b", 2))
		p := producer(topics)
		p.Idempotent, p.KeepsID = true, true
		b.run("p", p)
		b.run("c", consumer(topics))
		session := consumer(topics)
		session.Sessions = true
		b.run("session", session)
		b.run("admin", workload.Admin{
			Topics: topics, Every: 100 * time.Millisecond, Timeout: 3 * time.Second, DeleteRecords: true, AddPartitions: 4, Configs: true,
			Churn: keeps("churn", 2),
		})
		b.run("same", workload.Admin{Every: 100 * time.Millisecond, Timeout: 3 * time.Second, Churn: keeps("same", 1), SameName: true})
		b.run("s1", workload.Setting{Topic: topics[0], Every: 100 * time.Millisecond, Timeout: 3 * time.Second})
		b.run("s2", workload.Setting{Topic: topics[0], Every: 100 * time.Millisecond, Timeout: 3 * time.Second})
		b.sleep(20 * time.Second)
		h := b.pass(map[history.Kind]int{
			history.KindDeleteRecords: 10, history.KindAlterConfig: 30, history.KindDescribeConfig: 30, history.KindCreateTopic: 5,
			history.KindDeleteTopic: 3, history.KindMetadata: 10,
		})
		if !slices.ContainsFunc(h.Ops, func(op history.Op) bool { return op.OK() && op.Kind == history.KindAlterConfig && op.Request > 0 }) {
			t.Error("no request replaced all settings of a topic")
		}
		for _, name := range []string{"compression.type", "max.message.bytes"} {
			if !slices.ContainsFunc(h.Ops, func(op history.Op) bool {
				return op.OK() && op.Config != nil && op.Config.Final && op.Config.Name == name
			}) {
				t.Errorf("the final value of %s was not read", name)
			}
		}
	})
}

// TestLatecomer retries a batch after its records were deleted and the node restarted.
func TestLatecomer(t *testing.T) {
	inBubble(t, 5, func(b *harness) {
		b.start()
		topics := b.topics(keeps("a", 1), keeps("b", 1))
		b.run("l", workload.Latecomer{Topic: topics[0], Every: 100 * time.Millisecond, Timeout: 3 * time.Second})
		b.run("again", workload.Latecomer{Topic: topics[1], Every: 100 * time.Millisecond, Timeout: 3 * time.Second, Between: func() {
			b.shut()
			b.start()
		}})
		b.sleep(10 * time.Second)
		b.pass(map[history.Kind]int{history.KindDeleteRecords: 10, history.KindProduce: 60})
	})
}
