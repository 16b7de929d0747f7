package shard

import (
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// idleMachine is a coordinator state machine that loads and receives no requests.
type idleMachine struct{ coord.Machine }

func (idleMachine) SetMaxMessageBytes(int)             {}
func (idleMachine) Replay(coord.Record, int64) error   { return nil }
func (idleMachine) Loaded(coord.Times, coord.Cluster)  {}
func (idleMachine) Deadline() (at clock.Mono, ok bool) { return 0, false }
func (idleMachine) Census() []coord.Count              { return nil }

func (idleMachine) Tick(coord.Times, coord.Cluster) coord.Outcome { return coord.Outcome{} }

// inspection examines a replica and its coordinator on their shard.
type inspection struct {
	h     *Handle
	ask   replica.Ask
	ready bool
	state coord.State
	done  chan struct{}

	appended int // unacknowledged appends of the coordinator
}

func (p *inspection) on(*Shard) {
	p.ask, p.ready = p.h.machine.NextAsk()
	p.state, p.appended = p.h.coord.runtime.State(), len(p.h.coord.appended)
	close(p.done)
}

func inspect(h *Handle) *inspection {
	p := &inspection{h: h, done: make(chan struct{})}
	h.shard.in.Put(p)
	<-p.done
	return p
}

// TestElectedWhileItTruncates checks that a replica that is elected during a truncation starts to
// lead, and starts its coordinator, when the truncation completes.
func TestElectedWhileItTruncates(t *testing.T) {
	clk := sysclock.New()
	faults := faultfs.New(memfs.New(), clk)
	w := newWorld(t, faults, 1)
	defer w.close()
	topic := metarecord.NewTopic()
	topic.Name, topic.TopicID = kafka.OffsetsTopicName, topicID(0)
	r := metarecord.NewPartition()
	r.PartitionID, r.TopicID, r.Replicas, r.ISR = 0, topicID(0), []int32{testNode, 2}, []int32{testNode, 2}
	r.Leader, r.LeaderEpoch, r.PartitionEpoch = testNode, 0, 0
	r.Directories = []kafka.UUID{testDirectory, {15: 78}}
	w.apply(topic, r)
	h := w.manager.Find(kafka.TopicPartition{Topic: topicID(0)})
	await := func(what func(p *inspection) bool) *inspection {
		for {
			if p := inspect(h); what(p) {
				return p
			}
			clk.Sleep(time.Millisecond, nil)
		}
	}
	await(func(p *inspection) bool { return p.state == coord.Active })
	c := &collector{}
	for range 2 { // the other broker never fetches these
		c.produce(t, h, replica.AcksLeader, time.Minute)
	}
	c.wg.Wait()
	lead := func(node int32) {
		change := metarecord.NewPartitionChange()
		change.PartitionID, change.TopicID, change.Leader = 0, topicID(0), node
		w.apply(change)
	}
	lead(2)
	ask := await(func(p *inspection) bool { return p.ready && p.state == coord.Idle }).ask
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	remove := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Pattern: "*", Hold: hold})
	(&FollowAnswers{Parts: []FollowAnswer{{Handle: h, Answer: replica.Answer{Ask: ask, Diverging: replica.EpochEnd{Epoch: 0, Offset: 1}}}}}).Send()
	lead(testNode)
	if p := inspect(h); p.ready || p.state != coord.Idle {
		t.Fatalf("while it is cut: asks %t, the coordinator is %v", p.ready, p.state)
	}
	remove()
	release()
	await(func(p *inspection) bool { return p.state == coord.Active }) // blocks if the coordinator stays idle
}

// partitionCounter is a coordinator state machine that reports a topic's partition count when it is
// loaded.
type partitionCounter struct {
	idleMachine
	topic string
	found chan int
}

func (l partitionCounter) Loaded(_ coord.Times, topics coord.Cluster) {
	l.found <- topics.Partitions(l.topic)
}

// TestElectedCoordinatorKnowsNewTopics applies an image that both elects a coordinator and contains
// a new topic. The coordinator must not treat the topic as deleted while its replicas are opening,
// because it would omit transaction markers.
func TestElectedCoordinatorKnowsNewTopics(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	found := make(chan int, 1)
	w.manager.cfg.Coordinators = coord.Kinds{kindOf(kafka.OffsetsTopicName, func() coord.Machine { return partitionCounter{topic: "new", found: found} })}
	topic, r := metarecord.NewTopic(), metarecord.NewPartition()
	topic.Name, topic.TopicID = kafka.OffsetsTopicName, topicID(0)
	r.PartitionID, r.TopicID, r.Replicas, r.ISR = 0, topicID(0), []int32{testNode, 2}, []int32{testNode, 2}
	r.Leader, r.LeaderEpoch, r.PartitionEpoch = 2, 0, 0
	r.Directories = []kafka.UUID{testDirectory, {15: 78}}
	w.apply(topic, r)
	settings, partitions := w.manager.cfg.Topic, -1
	w.manager.cfg.Topic = func(img *metaimage.Image, name string) TopicConfig {
		if name == "new" && partitions < 0 {
			partitions = <-found // its replica opens after the coordinator has started
		}
		return settings(img, name)
	}
	made, first := metarecord.NewTopic(), metarecord.NewPartition()
	made.Name, made.TopicID = "new", topicID(1)
	first.PartitionID, first.TopicID, first.Replicas, first.ISR = 0, topicID(1), []int32{testNode}, []int32{testNode}
	first.Leader, first.LeaderEpoch, first.PartitionEpoch = testNode, 0, 0
	first.Directories = []kafka.UUID{testDirectory}
	change := metarecord.NewPartitionChange()
	change.PartitionID, change.TopicID, change.Leader = 0, topicID(0), testNode
	w.apply(made, first, change)
	if partitions != 1 {
		t.Errorf("the coordinator finds %d partitions, want 1", partitions)
	}
}

// writer is a coordinator state machine that writes a record for each request and has a deadline in
// the distant future.
type writer struct{ idleMachine }

func (writer) Deadline() (at clock.Mono, ok bool) { return 1 << 62, true }

func (writer) Handle(_ coord.Times, _ coord.Cluster, r coord.Request) coord.Outcome {
	return coord.Outcome{Records: []coord.Record{{Key: []byte("k")}}, Replies: []coord.Reply{{Token: r.Token, Response: r.Body.ResponseKind()}}}
}

func (writer) Writes(kmsg.Request) bool { return true }

func (writer) Refuse(r kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	resp := r.ResponseKind()
	resp.(*kmsg.HeartbeatResponse).ErrorCode = int16(code)
	return resp
}

// writes adds a partition with a writer coordinator and waits until the coordinator is active.
func (w *world) writes() *Handle { return w.hosts(func() coord.Machine { return writer{} }) }

// hosts adds a partition with a coordinator and waits until the coordinator is active.
func (w *world) hosts(machine func() coord.Machine) *Handle {
	w.manager.cfg.Coordinators = nil
	for _, topic := range []string{kafka.OffsetsTopicName, "a", "b"} {
		w.manager.cfg.Coordinators = append(w.manager.cfg.Coordinators, kindOf(topic, machine))
	}
	topic, r := metarecord.NewTopic(), metarecord.NewPartition()
	topic.Name, topic.TopicID = kafka.OffsetsTopicName, topicID(0)
	r.PartitionID, r.TopicID, r.Replicas, r.ISR = 0, topicID(0), []int32{testNode}, []int32{testNode}
	r.Leader, r.LeaderEpoch, r.PartitionEpoch = testNode, 0, 0
	r.Directories = []kafka.UUID{testDirectory}
	w.apply(topic, r)
	h := w.manager.Find(kafka.TopicPartition{Topic: topicID(0)})
	awaitActive(h)
	return h
}

// coordinates returns a world with a fault-injecting disk and a partition created by writes.
func coordinates(t *testing.T) (*world, *faultfs.FS, *Handle) {
	faults := faultfs.New(memfs.New(), sysclock.New())
	w := newWorld(t, faults, 1)
	return w, faults, w.writes()
}

// awaitActive waits until h's coordinator is active.
func awaitActive(h *Handle) {
	for inspect(h).state != coord.Active {
		runtime.Gosched()
	}
}

func heartbeat(h *Handle) <-chan kmsg.Response {
	return (&Call{Handle: h, Body: kmsg.NewPtrHeartbeatRequest()}).Start()
}

// TestOneLoadForOneFailure checks that appends that fail together cause one reload.
func TestOneLoadForOneFailure(t *testing.T) {
	w, faults, h := coordinates(t)
	defer w.close()
	before := h.coord.load.Load()
	hold := make(chan struct{})
	defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*.log", Hold: hold, Err: vfs.ErrNoSpace})()
	responses := make([]<-chan kmsg.Response, 10)
	for i := range responses {
		responses[i] = heartbeat(h)
	}
	if n := inspect(h).appended; n != len(responses) {
		t.Errorf("%d records wait for the disk", n)
	}
	close(hold)
	for _, a := range responses {
		<-a
	}
	inspect(h)
	if n := h.coord.load.Load() - before; n != 1 {
		t.Errorf("%d loads", n)
	}
	if n := len(h.shard.tokens.refs); n != 0 {
		t.Errorf("%d tokens are kept that no request waits for", n)
	}
}

// TestCoordinatorSurvivesSmallISR checks that a coordinator writes nothing and keeps its state
// while the ISR is too small. Its clock is paused, even if it receives no requests.
func TestCoordinatorSurvivesSmallISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time advances only when all goroutines are blocked
		w := newWorld(t, memfs.New(), 1)
		defer w.close()
		h := w.writes()
		before := h.coord.load.Load()
		role := w.manager.role(w.img, kafka.OffsetsTopicName, w.img.Partition(h.ID))
		minISR := func(n int) {
			role.MinISR = n
			h.inTurn(func(s *Shard) { (&roles{h, role}).on(s) })
		}
		expect := func(want kafka.ErrorCode) (deadline clock.Mono) {
			t.Helper()
			if got := (<-heartbeat(h)).(*kmsg.HeartbeatResponse).ErrorCode; kafka.ErrorCode(got) != want {
				t.Errorf("got %v, want %v", kafka.ErrorCode(got), want)
			}
			h.inTurn(func(*Shard) { deadline, _ = h.coord.runtime.Deadline() })
			return deadline
		}
		const outage = 10 * time.Second
		due := expect(kafka.ErrNone)
		minISR(2)
		time.Sleep(outage) // virtual: the time in which nothing can be written
		expect(kafka.ErrCoordinatorNotAvailable)
		minISR(1)
		if stood := expect(kafka.ErrNone).Sub(due); stood < outage-tickEvery || stood > outage {
			t.Errorf("its time stood still for %v", stood)
		}
		if n := h.coord.load.Load() - before; n != 0 {
			t.Errorf("%d loads", n)
		}
	})
}

// TestCoordinatorOutlivesEpochs checks that re-electing the same broker neither affects waiting
// requests nor reloads the log.
func TestCoordinatorOutlivesEpochs(t *testing.T) {
	w, faults, h := coordinates(t)
	defer w.close()
	before := h.coord.load.Load()
	hold := make(chan struct{})
	defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*.log", Hold: hold})()
	waits := heartbeat(h)
	change := metarecord.NewPartitionChange()
	change.TopicID, change.PartitionID, change.Leader = h.ID.Topic, 0, testNode
	w.apply(change)
	inspect(h)
	close(hold)
	for _, response := range []<-chan kmsg.Response{waits, heartbeat(h)} {
		if c := kafka.ErrorCode((<-response).(*kmsg.HeartbeatResponse).ErrorCode); c != kafka.ErrNone {
			t.Errorf("got %v", c)
		}
	}
	if n := h.coord.load.Load() - before; n != 0 {
		t.Errorf("%d loads", n)
	}
}

// TestFullDiskLeavesTimeBetweenLoads checks that a failed append reloads the log and that the next
// append waits for a multiple of the load time.
func TestFullDiskLeavesTimeBetweenLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time advances only when all goroutines are blocked
		w, faults, h := coordinates(t)
		defer w.close()
		code := func() kafka.ErrorCode {
			return kafka.ErrorCode((<-heartbeat(h)).(*kmsg.HeartbeatResponse).ErrorCode)
		}
		code() // gives the load something to read
		const load, loads = time.Second, 10
		defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "*.log", Delay: load})()
		remove := faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "*.log", Err: vfs.ErrNoSpace})
		before := h.coord.load.Load()
		for range loads * writePause {
			code()
			time.Sleep(load) // virtual: the next group writes that much later
		}
		if n := h.coord.load.Load() - before; n < 2 || n > loads+1 {
			t.Errorf("%d loads", n)
		}
		remove()
		time.Sleep((writePause + 1) * load) // virtual: the coordinator's delay after its last load
		if c := code(); c != kafka.ErrNone {
			t.Errorf("with space again: %v", c)
		}
	})
}

// TestUnreadableCoordinatorResigns checks that a coordinator whose log stays unreadable hands its
// groups to another ISR member, if there is one.
func TestUnreadableCoordinatorResigns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time advances only when all goroutines are blocked
		w, faults, h := coordinates(t)
		defer w.close()
		<-heartbeat(h) // gives the load something to read
		defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "*.log", Err: errors.New("bad sector")})()
		h.inTurn(func(s *Shard) { h.coord.begin(s, h) })
		time.Sleep(5 * loadPauseMax) // virtual: attempts fail until the backoff reaches its maximum
		if n := len(w.lost); n > 0 {
			t.Error("the only replica was given up")
		}
		change := metarecord.NewPartitionChange()
		change.TopicID, change.PartitionID, change.ISR = h.ID.Topic, 0, []int32{testNode, 2}
		w.apply(change)
		time.Sleep(2 * loadPauseMax) // virtual: another attempt fails
		if n := len(w.lost); n != 1 {
			t.Errorf("given up %d times", n)
		}
	})
}

// TestUnwantedLoadReadsNothing checks that a load reads nothing if it was replaced or the node is
// stopping.
func TestUnwantedLoadReadsNothing(t *testing.T) {
	w, faults, h := coordinates(t)
	defer w.close()
	<-heartbeat(h)
	hold := make(chan struct{})
	defer close(hold)
	defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "*.log", Hold: hold})()
	newest := h.coord.load.Load()
	w.manager.loader.load(loadJob{h: h, load: newest - 1, upTo: 1}) // blocks if it reads
	w.manager.loader.end()
	w.manager.loader.load(loadJob{h: h, load: newest, upTo: 1})
}

// TestLoadWaitsForItsShard checks that a log that is read faster than it is replayed does not
// accumulate in memory.
func TestLoadWaitsForItsShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, memfs.New(), 1)
		defer w.close()
		h := w.writes()
		value := strings.Repeat("v", chunkBytes/2)
		c := &collector{}
		for range 10 * chunksMax {
			c.produceRecord(t, h, value, replica.AcksAll, time.Minute)
		}
		c.wg.Wait()
		h.inTurn(func(s *Shard) {
			h.coord.begin(s, h)
			synctest.Wait()
			if n := s.in.Len(); n != chunksMax {
				t.Errorf("%d chunks wait", n)
			}
		})
		for inspect(h).state != coord.Active {
			runtime.Gosched()
		}
	})
}

// TestHungReadsHoldUpOneDirectory checks that coordinators in other directories load while one
// directory is stalled.
func TestHungReadsHoldUpOneDirectory(t *testing.T) {
	faults := faultfs.New(memfs.New(), sysclock.New())
	w := newWorld(t, faults, 1, "e")
	defer w.close()
	well := w.writes()
	handles := []*Handle{w.createNamed("a", 1, 1), w.createNamed("b", 2, 1), well}
	for _, h := range handles {
		awaitActive(h)
		<-heartbeat(h)
	}
	hold := make(chan struct{})
	defer close(hold)
	defer faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "e/*/*.log", Hold: hold})()
	for _, h := range handles {
		h.inTurn(func(s *Shard) { h.coord.begin(s, h) })
	}
	awaitActive(well) // blocks if the other loads delay it
	for _, h := range handles[:2] {
		if state := inspect(h).state; state != coord.Loading {
			t.Errorf("%s, whose log cannot be read, is %v", h.Topic, state)
		}
	}
}
