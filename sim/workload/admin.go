package workload

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

const (
	churnSteps      = 12 // mean lifetime of a churn topic, in steps
	churnRecords    = 5
	churnValueBytes = 200
)

// Admin is an actor that creates and deletes topics, adds partitions, deletes records, changes
// settings and describes the cluster.
type Admin struct {
	Topics        []*Topic // topics whose records, partitions and settings it changes
	Groups        []string // groups whose offsets for Topics it reads
	Evicts        bool     // also remove members from Groups
	Every         time.Duration
	Timeout       time.Duration
	DeleteRecords bool
	AddPartitions int32 // maximum number of partitions per topic
	Configs       bool
	// Churn, if it has a name, is a topic that the actor repeatedly creates, uses briefly and
	// deletes. The name gets a numeric suffix unless SameName is set.
	Churn    TopicSpec
	SameName bool
	// Steps is the mean lifetime of a churn topic in steps. Zero selects the default.
	Steps int
}

// Run implements Actor.
func (a Admin) Run(env *Env) {
	client := newClient(env, a.Timeout)
	client.byID = a.SameName
	d := &admin{Admin: a, env: env, fetcher: newFetcher(client), maker: newBatchMaker(env)}
	d.works = d.choose()
	defer client.close()
	for !env.stopping() {
		if client.refresh(d.activeTopics()) {
			d.works[env.Rand.IntN(len(d.works))]()
		}
		client.pause(a.Every/2 + time.Duration(env.Rand.Int64N(int64(a.Every)+1)))
	}
}

// admin is the state of a running Admin.
type admin struct {
	Admin
	env     *Env
	fetcher *fetcher
	maker   *batchMaker
	works   []func()
	churned int
	living  *Topic // the current churn topic
	at      *cursor
}

// choose returns the actions to draw from. An action that appears more often is more likely.
func (d *admin) choose() []func() {
	works := []func(){d.describe, d.describeSome}
	if len(d.Topics) > 0 && d.DeleteRecords {
		works = append(works, d.deleteRecords)
	}
	if len(d.Topics) > 0 && d.AddPartitions > 0 {
		works = append(works, d.addPartition)
	}
	if len(d.Topics) > 0 && d.Configs {
		works = append(works, d.alter, d.alter, d.replace, d.readBack, d.readBack)
	}
	if len(d.Topics) > 0 && len(d.Groups) > 0 {
		works = append(works, d.readOffsets)
	}
	if len(d.Groups) > 0 && d.Evicts {
		works = append(works, d.evict)
	}
	if d.Churn.Name != "" {
		works = append(works, d.churn, d.churn, d.churn, d.churn)
	}
	return works
}

// activeTopics returns the topics whose leaders the actor needs.
func (d *admin) activeTopics() []*Topic {
	if d.living == nil {
		return d.Topics
	}
	return append([]*Topic{d.living}, d.Topics...)
}

func (d *admin) topic() *Topic { return d.Topics[d.env.Rand.IntN(len(d.Topics))] }

// deleteRecords deletes the records before a random offset, or all records.
func (d *admin) deleteRecords() {
	topic := d.topic()
	at := &cursor{topic: topic, number: d.env.Rand.Int32N(max(1, topic.Partitions()))}
	before := history.Latest
	if d.env.Rand.IntN(4) > 0 {
		low, ok := d.fetcher.listOffset(at, history.Earliest)
		high, ok2 := d.fetcher.listOffset(at, history.Latest)
		if !ok || !ok2 || high < low {
			return
		}
		before = low + d.env.Rand.Int64N(high-low+1)
	}
	d.fetcher.deleteRecords(at, before)
}

// deleteRecords sends one request to delete the records before an offset. Latest deletes all
// records.
func (f *fetcher) deleteRecords(at *cursor, before int64) (low int64, ok bool) {
	_, l := f.lead(at.topic, at.number)
	if l == nil {
		return 0, false
	}
	req := kmsg.NewPtrDeleteRecordsRequest()
	f.setVersion(req, anyVersion)
	req.TimeoutMillis = int32(f.limit.Milliseconds())
	t := kmsg.NewDeleteRecordsRequestTopic()
	t.Topic = at.topic.Spec.Name
	p := kmsg.NewDeleteRecordsRequestTopicPartition()
	p.Partition, p.Offset = at.number, before
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	op := &history.Op{
		Client: f.env.Name, Node: l.node, Kind: history.KindDeleteRecords, Topic: at.topic.Text(), Partition: at.number,
		Delete: &history.Delete{Before: before, LowWatermark: history.Unknown},
	}
	call := f.record(l, req, op)
	if call.err != nil {
		return 0, false
	}
	resp := call.resp.(*kmsg.DeleteRecordsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.number {
		f.mismatch(op, call)
		return 0, false
	}
	response := &resp.Topics[0].Partitions[0]
	f.moved(response.ErrorCode)
	if response.ErrorCode == 0 {
		op.Delete.LowWatermark = response.LowWatermark
	}
	f.env.Recorder.Answered(op, response.ErrorCode, call.at)
	return response.LowWatermark, response.ErrorCode == 0
}

// addPartition adds a partition to a topic.
func (d *admin) addPartition() {
	topic := d.topic()
	if topic.Partitions() >= d.AddPartitions || d.env.calm() { // let groups converge
		return
	}
	l := d.fetcher.link(anyNode)
	if l == nil {
		return
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	d.fetcher.setVersion(req, anyVersion)
	req.TimeoutMillis = int32(d.Timeout.Milliseconds())
	t := kmsg.NewCreatePartitionsRequestTopic()
	t.Topic, t.Count = topic.Spec.Name, topic.Partitions()+1
	req.Topics = append(req.Topics, t)
	op := &history.Op{
		Client: d.env.Name, Node: l.node, Kind: history.KindAddPartitions, Topic: topic.Text(), Layout: &history.Layout{Partitions: t.Count},
	}
	call := d.fetcher.record(l, req, op)
	if call.err != nil {
		return
	}
	resp := call.resp.(*kmsg.CreatePartitionsResponse)
	if len(resp.Topics) != 1 {
		d.fetcher.mismatch(op, call)
		return
	}
	d.env.Recorder.Answered(op, resp.Topics[0].ErrorCode, call.at)
	d.env.trace(fmt.Sprintf("partition %d of %s: code %d", t.Count-1, topic.Spec.Name, resp.Topics[0].ErrorCode))
	d.fetcher.stale = true
}

// readOffsets reads a group's committed offsets as a non-member.
func (d *admin) readOffsets() {
	m := outside(d.fetcher.client, d.Groups[d.env.Rand.IntN(len(d.Groups))], d.Topics)
	if m.findCoordinator() {
		topic := d.topic()
		m.fetchOffsets([]*cursor{{topic: topic, number: d.env.Rand.Int32N(max(1, topic.Partitions()))}})
	}
}

// churn takes the next step in creating, using and deleting a topic.
func (d *admin) churn() {
	switch {
	case d.living == nil:
		d.createNext()
	case !d.living.Gone() && (d.env.calm() || d.env.Rand.IntN(cmp.Or(d.Steps, churnSteps)) > 0):
		d.use()
	case d.env.calm() && !d.living.Gone():
	default:
		if d.fetcher.deleteTopic(d.living) {
			d.living, d.at = nil, nil
		}
	}
}

// createNext creates the next churn topic.
func (d *admin) createNext() {
	spec := d.Churn
	if !d.SameName {
		spec.Name = fmt.Sprintf("%s-%d", spec.Name, d.churned)
	}
	topic, code := d.fetcher.createTopic(spec)
	if topic == nil && kafka.ErrorCode(code) == kafka.ErrTopicAlreadyExists {
		topic = d.fetcher.findTopic(spec)
	}
	if topic == nil || topic.Gone() {
		return
	}
	d.churned++
	d.living = topic
	d.at = &cursor{topic: topic, number: d.env.Rand.Int32N(max(1, spec.Partitions))}
}

// use appends to the churn topic and reads from it.
func (d *admin) use() {
	key := part{d.living.ID, d.at.number}
	if _, known := d.fetcher.leaders[key]; !known {
		d.fetcher.stale = true
		d.fetcher.refresh(d.activeTopics())
	}
	if d.env.Rand.IntN(2) == 0 {
		d.append()
		return
	}
	_, l := d.fetcher.lead(d.living, d.at.number)
	if l == nil {
		return
	}
	results, _ := d.fetcher.fetch(l, []*cursor{d.at}, fetchLimits{maxBytes: memberFetchBytes, partBytes: memberFetchBytes}, nil)
	d.fetcher.advance(results)
	if d.at.position < 0 { // retention has passed the position
		d.at.position = 0
		if offset, ok := d.fetcher.listOffset(d.at, history.Earliest); ok {
			d.fetcher.seek(d.at, offset)
		}
	}
}

// append appends one batch.
func (d *admin) append() {
	known, l := d.fetcher.lead(d.living, d.at.number)
	if l == nil {
		return
	}
	p := newProducer(Producer{
		Acks: -1, RecordsMax: churnRecords, ValueBytes: churnValueBytes, Timeout: d.Timeout,
	}, d.env, d.fetcher.client, d.maker)
	defer p.timer.Stop()
	if b := p.nextBatch(p.lane(d.living, d.at.number)); b != nil {
		p.request(known.node, []*outBatch{b})
	}
	for len(p.flights) > 0 {
		p.await(p.flights[0].deadline, nil)
		p.reap()
	}
}
