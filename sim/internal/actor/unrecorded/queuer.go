package unrecorded

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// Queuer uses topics as queues. In each episode, it creates a topic and a share group with random
// properties, and then acts as the producer, the administrator and all members. It therefore knows the
// state of each record, and compares each response with a model of KIP-932.
type Queuer struct {
	// Nodes lists the brokers.
	Nodes []int32
	// Strict is set if the run has no faults. Otherwise the model only selects requests, and the brokers'
	// audits are the only checks.
	Strict bool
	// For is the time after which the Queuer stops, because the run may then stop brokers.
	For     time.Duration
	Timeout time.Duration
}

// The brokers must allow these group properties.
const (
	queueLock     = time.Second
	queueLocksMax = 100
)

const (
	// queuePrompt is the time within which a broker without faults reacts.
	queuePrompt = 150 * time.Millisecond
	delayHeader = "deliver-at"
)

// queueRules holds the properties of an episode's group.
type queueRules struct {
	limit            int16
	backoff          time.Duration // doubles once
	committed        bool          // share.isolation.level=read_committed
	delays, renewals bool
	letters, copies  bool
	// unnamed is set if the group names no dead-letter topic, so that the broker creates the default one.
	unnamed bool
	paced   bool
}

// episode is the life of one queue.
type episode struct {
	Queuer
	*groupClient
	queueRules
	name    string // of the topic, the group and the transactional ID
	topic   *actor.Topic
	logs    [2]queueLog
	members [3]queueMember
	// lettersAt is the broker of the dead-letter topic, or AnyNode if that topic does not exist yet.
	lettersAt int32
	stopAt    clock.Mono
	over      bool // the model is no longer valid
	// rolls is set if the topic has the nodes' small segments. A client cannot see when they roll.
	rolls bool
	// sips is set if the members take only a few records at a time. A batch then outlasts many fetches and loads.
	sips bool
}

// Run implements Actor.
func (q Queuer) Run(env *actor.Env) {
	a := SharedGroups{Timeout: q.Timeout}.attend(env)
	defer a.Close()
	stopAt := env.Clock.Mono().Add(q.For)
	for n, draw := 0, env.Rand; a.active() && env.Clock.Mono() < stopAt; n++ {
		e := &episode{Queuer: q, groupClient: a, name: fmt.Sprint(env.Name, "-", n), lettersAt: actor.AnyNode, stopAt: stopAt, queueRules: queueRules{
			limit: actor.Pick[int16](draw, 2, 3, 5, 7), backoff: actor.Pick(draw, 0, 0, 200*time.Millisecond), committed: draw.IntN(2) == 0,
			delays: draw.IntN(2) == 0, renewals: draw.IntN(4) > 0, letters: draw.IntN(3) > 0, copies: draw.IntN(3) > 0,
		}}
		e.sips = draw.IntN(3) == 0
		e.unnamed = e.letters && n%3 == 1
		for i := range e.members {
			e.members[i] = queueMember{id: fmt.Sprint("m", i), Client: actor.NewClient(env, q.Timeout)}
		}
		if e.begin() {
			e.play()
		}
		for i := range e.members {
			e.members[i].Close()
		}
		a.Pause(actor.RetryLater)
	}
}

func (e *episode) running() bool { return !e.over && e.active() && e.Env.Clock.Mono() < e.stopAt }

func (e *episode) now() time.Duration { return time.Duration(e.Env.Recorder.Now()) }

// expect reports a violation unless holds is true, and returns holds.
func (e *episode) expect(holds bool, format string, args ...any) bool {
	if !holds && e.Strict && e.running() {
		e.over = true
		e.Env.Recorder.Event(history.Event{Kind: history.EventFalseBelief, Node: history.Unknown, Name: "queue: " + e.name + ": " + fmt.Sprintf(format, args...)})
	}
	return holds
}

// succeeds expects that an error code reports success.
func (e *episode) succeeds(what string, code int16) bool {
	e.Moved(code)
	return e.expect(code == 0, "%s failed with %s", what, kafka.ErrorCode(code).Name())
}

// request sends a request to a broker. It returns nil if there is no response.
func (e *episode) request(node int32, req kmsg.Request) kmsg.Response {
	l := e.Link(node)
	if l == nil {
		return nil
	}
	call := l.RoundTripUntil(req, e.Queuer.Timeout, e.Env.Stop)
	if !e.expect(call.Err == nil, "%s failed: %v", kmsg.NameForKey(req.Key()), call.Err) {
		e.Failed(call.Err)
		return nil
	}
	return call.Resp
}

// leader returns the broker that leads the first partition, and initially all partitions.
func (e *episode) leader() int32 {
	e.Refresh([]*actor.Topic{e.topic})
	if l, known := e.Leaders[actor.Part{Topic: e.topic.ID}]; known {
		return l.Node
	}
	e.Stale = true
	return actor.AnyNode
}

// create creates a topic whose partitions have the same leader.
func (e *episode) create(name string, first int, configs ...kmsg.CreateTopicsRequestTopicConfig) (id [16]byte, ok bool) {
	replicas := append(append([]int32(nil), e.Nodes[first:]...), e.Nodes[:first]...)
	if e.Strict {
		replicas = replicas[:1]
	}
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1, Configs: configs}
	for p := range e.logs {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
	}
	resp, ok := e.request(actor.AnyNode, &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: 2000}).(*kmsg.CreateTopicsResponse)
	if !ok || !e.succeeds("CreateTopics", resp.Topics[0].ErrorCode) {
		return id, false
	}
	return resp.Topics[0].TopicID, true
}

// begin creates the topic and the group. The group starts behind some records, unless it starts at the
// earliest offset. begin reports whether it succeeded.
func (e *episode) begin() bool {
	draw := e.Env.Rand
	first := draw.IntN(len(e.Nodes))
	e.rolls = first%2 == 0
	var configs []kmsg.CreateTopicsRequestTopicConfig
	if !e.rolls { // the simulator limits segment.bytes
		configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: "internal.segment.bytes", Value: new("1073741824")})
	}
	id, ok := e.create(e.name, first, configs...)
	reset := actor.Pick(draw, "earliest", "latest", "by_duration:PT1H", "by_duration:PT100H", "altered")
	if !ok || !e.configure(reset) {
		return false
	}
	e.topic, e.Stale = &actor.Topic{Spec: actor.TopicSpec{Name: e.name}, ID: id}, true
	e.Pause(queuePrompt)
	e.produce(0, 2*time.Hour, nil)
	if reset == "latest" || reset == "by_duration:PT1H" || reset == "altered" {
		e.logs[0].records = nil
	}
	e.logs[0].first = e.logs[0].end - int64(len(e.logs[0].records))
	if reset != "latest" {
		e.produce(0, 0, nil)
	}
	if !e.initialize(reset == "altered") {
		return false
	}
	e.fetch(&e.members[0], queueFetch{wait: queuePrompt, minBytes: 1 << 20, maxBytes: 1 << 20, maxRecords: 1}, nil) // loads all partitions
	return true
}

// configure sets the group's properties.
func (e *episode) configure(reset string) bool {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: e.name}
	set := func(wanted bool, name string, value any) {
		if wanted {
			resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: new(fmt.Sprint(value))})
		}
	}
	set(reset != "altered", "share.auto.offset.reset", reset)
	set(true, "share.delivery.count.limit", e.queueRules.limit)
	set(true, "share.record.lock.duration.ms", queueLock.Milliseconds())
	set(true, "share.partition.max.record.locks", queueLocksMax)
	set(true, "share.renew.acknowledge.enable", e.renewals)
	set(true, "moldau.share.redelivery.backoff.ms", e.backoff.Milliseconds())
	set(true, "moldau.share.redelivery.backoff.max.ms", 2*e.backoff.Milliseconds())
	set(!e.committed, "share.isolation.level", "read_uncommitted")
	set(e.delays, "moldau.share.delay.header", delayHeader)
	set(e.letters && !e.unnamed, "errors.deadletterqueue.topic.name", e.lettersTopic())
	set(!e.letters, "errors.deadletterqueue.topic.name", "")
	e.paced = e.Env.Rand.IntN(2) != 0
	set(!e.paced, "moldau.share.pacing.enable", false)
	set(e.copies != e.unnamed, "errors.deadletterqueue.copy.record.enable", e.copies) // the default topic has copies
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	resp, ok := e.request(actor.AnyNode, req).(*kmsg.IncrementalAlterConfigsResponse)
	return ok && e.succeeds("IncrementalAlterConfigs", resp.Resources[0].ErrorCode)
}

// initialize creates the group's state, by setting its offsets or by joining it.
func (e *episode) initialize(alter bool) bool {
	var epoch int32
	for began := e.now(); e.running() && e.expect(e.now()-began < 5*time.Second, "the group is not initialized"); e.Pause(actor.RetryLater) {
		if alter {
			resp, ok := e.ask(actor.GroupKind, e.name, &kmsg.AlterShareGroupOffsetsRequest{GroupID: e.name, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
				{Topic: e.name, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: e.logs[0].first}, {Partition: 1}}},
			}}, 0, 0).(*kmsg.AlterShareGroupOffsetsResponse)
			if ok && !e.retriable(resp.ErrorCode) && resp.ErrorCode == 0 && resp.Topics[0].Partitions[0].ErrorCode == 0 && resp.Topics[0].Partitions[1].ErrorCode == 0 {
				return true
			}
			continue
		}
		req := &kmsg.ShareGroupHeartbeatRequest{GroupID: e.name, MemberID: e.members[0].id, MemberEpoch: epoch, SubscribedTopicNames: []string{e.name}}
		resp, ok := e.ask(actor.GroupKind, e.name, req, 1, 1).(*kmsg.ShareGroupHeartbeatResponse)
		if epoch = 0; !ok || e.retriable(resp.ErrorCode) || resp.ErrorCode != 0 {
			continue
		}
		if epoch = resp.MemberEpoch; resp.Assignment != nil && len(resp.Assignment.TopicPartitions) == 1 && len(resp.Assignment.TopicPartitions[0].Partitions) == len(e.logs) {
			return true
		}
	}
	return false
}

// play takes random steps, and then completes all records.
func (e *episode) play() {
	draw, began := e.Env.Rand, e.now()
	if draw.IntN(2) == 0 {
		e.createLetters()
	}
	for steps := 20 + draw.IntN(60); steps > 0 && e.running() && e.now()-began < 4*time.Second; steps-- {
		m := &e.members[draw.IntN(len(e.members))]
		switch n := draw.IntN(40); {
		case n < 15:
			e.fetch(m, e.anyFetch(), nil)
		case n < 18:
			e.fetch(m, queueFetch{wait: 4 * queuePrompt, minBytes: 1, maxBytes: 1 << 20, maxRecords: 5}, func() { e.interfere(m) })
		case n < 32:
			e.interfere(nil)
		case n < 33:
			e.transact(draw.IntN(len(e.logs)), func() { e.fetch(m, e.anyFetch(), nil) })
		case n < 34 && draw.IntN(2) == 0:
			e.deleteRecords(draw.IntN(len(e.logs)))
		case n < 35, n < 38 && e.sips: // the broker unloads the partitions
			for i := range e.members {
				e.leave(&e.members[i])
			}
		case n < 36:
			e.Pause(e.upTo(queueLock))
		case n < 38:
			e.misuse(m)
		default:
			e.checkStarts()
		}
	}
	e.createLetters()
	e.drain()
	e.checkLetters()
}

// interfere produces records, or acts as a member other than the waiting one.
func (e *episode) interfere(waiting *queueMember) {
	draw := e.Env.Rand
	switch m, n := &e.members[draw.IntN(len(e.members))], draw.IntN(8); {
	case n < 3 || m == waiting:
		e.produce(draw.IntN(len(e.logs)), 0, nil)
	case n < 7:
		e.acknowledge(m)
	default:
		e.leave(m)
	}
}

// drain accepts all records, and waits until the start offsets have reached the ends of the logs.
func (e *episode) drain() {
	for i := range e.members {
		e.leave(&e.members[i])
	}
	for began := e.now(); e.running() && e.expect(e.now()-began < 8*time.Second, "the queue does not drain"); {
		e.fetch(&e.members[0], queueFetch{wait: queuePrompt, minBytes: 1, maxBytes: 1 << 20, maxRecords: 200, accepts: true}, nil)
		if e.checkStarts() || !e.Strict && e.now()-began > 2*time.Second {
			return
		}
	}
	e.over = true
}

// checkStarts compares the stored start offsets with the model. It reports whether all records are complete.
func (e *episode) checkStarts() (drained bool) {
	began := e.now()
	resp, ok := e.ask(actor.GroupKind, e.name, &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{
		{GroupID: e.name, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: e.name, Partitions: []int32{0, 1}}}},
	}}, 0, 1).(*kmsg.DescribeShareGroupOffsetsResponse)
	if !ok || e.retriable(resp.Groups[0].ErrorCode) || !e.succeeds("DescribeShareGroupOffsets", resp.Groups[0].ErrorCode) {
		return false
	}
	drained = true
	for _, p := range resp.Groups[0].Topics[0].Partitions {
		log := &e.logs[p.Partition]
		if log.end == 0 { // as in Kafka, a partition that never had a record may have no offset
			p.StartOffset = max(p.StartOffset, 0)
		}
		least, most := log.startBounds(&e.queueRules, began-queuePrompt, e.now())
		e.expect(p.ErrorCode == 0 && least <= p.StartOffset && p.StartOffset <= most,
			"partition %d starts at offset %d with error %d, instead of %d to %d", p.Partition, p.StartOffset, p.ErrorCode, least, most)
		drained = drained && p.StartOffset == log.end
	}
	return drained
}
