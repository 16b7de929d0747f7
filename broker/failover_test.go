package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/broker/storage/batch"
)

// memberLeaders implements api.Leaders for a member of a trio, without timeouts.
type memberLeaders struct{ *member }

func withLeaders(m *member) api.Leaders { return memberLeaders{m} }

func (m memberLeaders) Newest() *metaimage.Image {
	m.trio.mu.Lock()
	defer m.trio.mu.Unlock()
	return m.trio.img
}

func (m memberLeaders) AwaitServed(img *metaimage.Image) {
	m.hold(func() bool { return m.manager.Image().Offset() >= img.Offset() })
}

func (m memberLeaders) Suspects() []int32 {
	img := m.manager.Image()
	return slices.DeleteFunc(m.fetcher.Lost(time.Hour), func(id int32) bool { return img.Broker(id).Fenced })
}

func (m memberLeaders) AwaitVerdict([]int32) { m.hold(func() bool { return len(m.Suspects()) == 0 }) }

func (m memberLeaders) hold(done func() bool) {
	m.held.Store(true)
	m.trio.until(done)
}

// until polls until done returns true.
func (tr *trio) until(done func() bool) {
	for !done() && tr.clock.Sleep(time.Millisecond, tr.t.Context().Done()) {
	}
}

// whenHeld calls then as soon as the member delays a request, or at the end of the test.
func (m *member) whenHeld(then func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		m.trio.until(m.held.Load)
		then()
	}()
	m.trio.t.Cleanup(func() { <-done })
}

// produceWithHint sends a batch with a version whose response can name the current leader.
func (c *client) produceWithHint(value string) *kmsg.ProduceResponse {
	return c.roundTrip(&kmsg.ProduceRequest{Version: 11, Acks: -1, TimeoutMillis: 3_600_000, Topics: []kmsg.ProduceRequestTopic{{
		Topic: trioTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records(c.t, batch.CodecNone, value)}},
	}}}).(*kmsg.ProduceResponse)
}

// A batch that waits for its followers when the leader changes gets the address of the new leader.
func TestWaitingProducerLearnsTheNewLeader(t *testing.T) {
	tr := newTrioWith(t, 1, withLeaders)
	c := tr.client(0)
	tr.append(c, 0, "a")
	tr.stop(2) // it stays in the ISR, so the next batch waits
	elected := make(chan struct{})
	go func() {
		defer close(elected)
		tr.until(func() bool {
			s, _ := tr.members[0].manager.Find(kafka.TopicPartition{Topic: tr.topic}).Status()
			return s.Waiting > 0
		})
		tr.elect(0, 1, 0, 1)
	}()
	resp := c.produceWithHint("b")
	<-elected
	p := resp.Topics[0].Partitions[0]
	if kafka.ErrorCode(p.ErrorCode) != kafka.ErrNotLeaderOrFollower || p.CurrentLeader.LeaderID != 1 || p.CurrentLeader.LeaderEpoch != 1 || len(resp.Brokers) != 1 {
		t.Errorf("got %+v", resp)
	}
}

// A batch that reaches an elected broker before the broker leads is not rejected.
func TestProducerMayArriveBeforeTheLeadership(t *testing.T) {
	tr := newTrioWith(t, 1, withLeaders)
	tr.append(tr.client(0), 0, "a")
	tr.appliedEverywhere()
	next := tr.members[1]
	next.gate.Lock()
	next.whenHeld(next.gate.Unlock)
	tr.elect(0, 1, 0, 1, 2)
	if p := tr.client(1).produceWithHint("b").Topics[0].Partitions[0]; p.ErrorCode != 0 || p.BaseOffset != 1 {
		t.Errorf("got %+v", p)
	}
}

// A Metadata request that arrives between a leader's exit and the election returns the new leader.
func TestMetadataWaitsForTheFailover(t *testing.T) {
	tr := newTrioWith(t, 1, withLeaders)
	tr.append(tr.client(0), 0, "a")
	tr.stop(0)
	m, c := tr.members[1], tr.client(1)
	tr.until(func() bool { return len(m.fetcher.Lost(time.Hour)) > 0 })
	request := func(topics ...string) *kmsg.MetadataResponse {
		req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{}}
		for _, name := range topics {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return c.roundTrip(req).(*kmsg.MetadataResponse)
	}
	if request("other"); m.held.Load() {
		t.Fatal("a request for another topic was delayed")
	}
	m.whenHeld(func() {
		change, fence := metarecord.NewPartitionChange(), metarecord.NewFenceBroker()
		change.TopicID, change.PartitionID, change.Leader, change.ISR = tr.topic, 0, 2, []int32{1, 2}
		fence.ID, fence.Epoch = 0, tr.members[0].epoch
		tr.write(change, fence)
	})
	for _, brokers := range []int{3, 2} { // only the delayed response lists the fenced broker
		resp := request(trioTopic, trioTopic)
		if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].Leader != 2 || len(resp.Brokers) != brokers {
			t.Errorf("want leader 2 and %d brokers in %+v", brokers, resp)
		}
	}
}

// The delay of a Metadata response ends even if no election follows.
func TestMetadataDoesNotWaitIndefinitely(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.begin(1, unannounced).awaitReady()
	c.begin(2, config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)}, unannounced).awaitReady()
	c.createLedBy("t", []int32{1, 2})
	c.append("t", "a")
	c.stop(1) // the only controller
	for range 3 {
		c.nodes[2].sees("t")
	}
	c.stopAll()
}

func isMoveMetric(name string) bool {
	return strings.HasPrefix(name, "moldau_move_") || name == "kafka_server_replicamanager_reassigningpartitions"
}

func (n *node) moveMetrics() observe.Moves {
	var s observe.Snapshot
	n.broker.Snapshot(&s)
	return s.Moves
}

// The metrics show a reassignment and a move between log directories until the moves complete.
func TestMoveMetrics(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	leader := c.begin(1, config.Property{Name: "log.dirs", Value: "a,b"})
	leader.awaitReady()
	c.begin(2, config.Property{Name: "replica.fetch.max.bytes", Value: "1"}, config.Property{Name: "controller.quorum.bootstrap.servers", Value: controllerAddress(1)}).awaitReady()
	c.createLedBy("t", []int32{1})
	for i := range 20 {
		c.append("t", fmt.Sprint(i, strings.Repeat("v", 200_000)))
	}
	admin := leader.client()
	admin.setTopic("t", "leader.replication.throttled.replicas", "*")
	for _, step := range []struct {
		rate  string
		start func()
		want  observe.Moves
	}{
		{"leader.replication.throttled.rate", func() { leader.reassign("t", []int32{1, 2}) }, observe.Moves{Reassigning: 1}},
		{"replica.alter.log.dirs.io.max.bytes.per.second", func() {
			admin.moveTo(map[string]string{"a": "b", "b": "a"}[admin.movingDirs()], kafka.ErrNone)
		}, observe.Moves{LogDirs: 1}},
	} {
		admin.setBroker("", step.rate, "1")
		step.start()
		c.await(fmt.Sprintf("%+v with remaining bytes", step.want), func() bool {
			got := leader.moveMetrics()
			step.want.RemainingBytes = got.RemainingBytes
			return got == step.want && got.RemainingBytes > 1_000_000 && got.RemainingBytes < 4_100_000
		})
		admin.setBroker("", step.rate, "1000000000")
		c.await("no moves", func() bool { return leader.moveMetrics() == observe.Moves{} })
	}
	c.stopAll()
}
