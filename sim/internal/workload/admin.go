package workload

import (
	"cmp"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

const (
	churnSteps      = 12 // mean lifetime of a churn topic, in steps
	churnRecords    = 5
	churnValueBytes = 200
)

// Admin is an actor that creates and deletes topics, adds partitions, deletes records, changes
// settings and describes the cluster.
type Admin struct {
	Topics        []*actor.Topic // topics whose records, partitions and settings it changes
	Groups        []string       // groups whose offsets for Topics it reads
	Evicts        bool           // also remove members from Groups
	Every         time.Duration
	Timeout       time.Duration
	DeleteRecords bool
	AddPartitions int32 // maximum number of partitions per topic
	Configs       bool
	// Churn, if it has a name, is a topic that the actor repeatedly creates, uses briefly and
	// deletes. The name gets a numeric suffix unless SameName is set.
	Churn    actor.TopicSpec
	SameName bool
	// Steps is the mean lifetime of a churn topic in steps. Zero selects the default.
	Steps int
}

// Run implements Actor.
func (a Admin) Run(env *actor.Env) {
	client := actor.NewClient(env, a.Timeout)
	client.ByID = a.SameName
	d := &admin{Admin: a, env: env, fetcher: actor.NewFetcher(client), maker: actor.NewBatchMaker(env)}
	d.works = d.choose()
	defer client.Close()
	for !env.Stopping() {
		if client.Refresh(d.activeTopics()) {
			d.works[env.Rand.IntN(len(d.works))]()
		}
		client.Pause(env.About(a.Every))
	}
}

// admin is the state of a running Admin.
type admin struct {
	Admin
	env     *actor.Env
	fetcher *actor.Fetcher
	maker   *actor.BatchMaker
	works   []func()
	churned int
	living  *actor.Topic // the current churn topic
	at      *actor.Cursor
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
func (d *admin) activeTopics() []*actor.Topic {
	if d.living == nil {
		return d.Topics
	}
	return append([]*actor.Topic{d.living}, d.Topics...)
}

func (d *admin) topic() *actor.Topic { return d.Topics[d.env.Rand.IntN(len(d.Topics))] }

// deleteRecords deletes the records before a random offset, or all records.
func (d *admin) deleteRecords() {
	if d.env.IsCalm() { // let a consumer that waits for more bytes complete a fetch
		return
	}
	topic := d.topic()
	at := &actor.Cursor{Topic: topic, Number: d.env.Rand.Int32N(max(1, topic.Partitions()))}
	before := history.Latest
	if d.env.Rand.IntN(4) > 0 {
		low, ok := d.fetcher.ListOffset(at, history.Earliest)
		high, ok2 := d.fetcher.ListOffset(at, history.Latest)
		if !ok || !ok2 || high < low {
			return
		}
		before = low + d.env.Rand.Int64N(high-low+1)
	}
	deleteRecords(d.fetcher, at, before)
}

// deleteRecords sends one request to delete the records before an offset. Latest deletes all
// records.
func deleteRecords(f *actor.Fetcher, at *actor.Cursor, before int64) (low int64, ok bool) {
	_, l := f.Lead(at.Topic, at.Number)
	if l == nil {
		return 0, false
	}
	req := &kmsg.DeleteRecordsRequest{TimeoutMillis: int32(f.CallTimeout.Milliseconds()), Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: at.Topic.Spec.Name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: at.Number, Offset: before}}},
	}}
	f.SetVersion(req, actor.AnyVersion)
	op := &history.Op{
		Client: f.Env.Name, Node: l.Node, Kind: history.KindDeleteRecords, Topic: at.Topic.Text(), Partition: at.Number,
		Delete: &history.Delete{Before: before, LowWatermark: history.Unknown},
	}
	call := f.Record(l, req, op)
	if call.Err != nil {
		return 0, false
	}
	resp := call.Resp.(*kmsg.DeleteRecordsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].Partition != at.Number {
		f.Mismatch(op, call)
		return 0, false
	}
	response := &resp.Topics[0].Partitions[0]
	f.Moved(response.ErrorCode)
	if response.ErrorCode == 0 {
		op.Delete.LowWatermark = response.LowWatermark
	}
	f.Env.Recorder.Answered(op, response.ErrorCode, call.At)
	return response.LowWatermark, response.ErrorCode == 0
}

// addPartition adds a partition to a topic.
func (d *admin) addPartition() {
	topic := d.topic()
	if topic.Partitions() >= d.AddPartitions || d.env.IsCalm() { // let groups converge
		return
	}
	l := d.fetcher.Link(actor.AnyNode)
	if l == nil {
		return
	}
	t := kmsg.CreatePartitionsRequestTopic{Topic: topic.Spec.Name, Count: topic.Partitions() + 1}
	req := &kmsg.CreatePartitionsRequest{TimeoutMillis: int32(d.Timeout.Milliseconds()), Topics: []kmsg.CreatePartitionsRequestTopic{t}}
	d.fetcher.SetVersion(req, actor.AnyVersion)
	op := &history.Op{
		Client: d.env.Name, Node: l.Node, Kind: history.KindAddPartitions, Topic: topic.Text(), Layout: &history.Layout{Partitions: t.Count},
	}
	call := d.fetcher.Record(l, req, op)
	if call.Err != nil {
		return
	}
	resp := call.Resp.(*kmsg.CreatePartitionsResponse)
	if len(resp.Topics) != 1 {
		d.fetcher.Mismatch(op, call)
		return
	}
	d.env.Recorder.Answered(op, resp.Topics[0].ErrorCode, call.At)
	d.env.Trace(fmt.Sprintf("partition %d of %s: code %d", t.Count-1, topic.Spec.Name, resp.Topics[0].ErrorCode))
	d.fetcher.Stale = true
}

// readOffsets reads a group's committed offsets as a non-member.
func (d *admin) readOffsets() {
	m := outside(d.fetcher.Client, d.Groups[d.env.Rand.IntN(len(d.Groups))], d.Topics)
	if m.findCoordinator() {
		topic := d.topic()
		m.fetchOffsets([]*actor.Cursor{{Topic: topic, Number: d.env.Rand.Int32N(max(1, topic.Partitions()))}})
	}
}

// churn takes the next step in creating, using and deleting a topic.
func (d *admin) churn() {
	switch {
	case d.living == nil:
		d.createNext()
	case !d.living.Gone() && (d.env.IsCalm() || d.env.Rand.IntN(cmp.Or(d.Steps, churnSteps)) > 0):
		d.use()
	case d.env.IsCalm() && !d.living.Gone():
	default:
		if deleteTopic(d.fetcher.Client, d.living) {
			if d.living.Gone() { // otherwise the checkers report that the topic was lost
				actor.Resolve(d.living, false)
			}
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
	topic, _ := createOrFind(d.fetcher.Client, spec)
	if topic == nil || topic.Gone() {
		return
	}
	d.churned++
	d.living = topic
	d.at = &actor.Cursor{Topic: topic, Number: d.env.Rand.Int32N(max(1, spec.Partitions))}
}

// use appends to the churn topic and reads from it.
func (d *admin) use() {
	key := actor.Part{Topic: d.living.ID, Number: d.at.Number}
	if _, known := d.fetcher.Leaders[key]; !known {
		d.fetcher.Stale = true
		d.fetcher.Refresh(d.activeTopics())
	}
	if d.env.Rand.IntN(2) == 0 {
		d.append()
		return
	}
	_, l := d.fetcher.Lead(d.living, d.at.Number)
	if l == nil {
		return
	}
	results, _ := d.fetcher.Fetch(l, []*actor.Cursor{d.at}, actor.FetchLimits{MaxBytes: memberFetchBytes, PartBytes: memberFetchBytes}, nil)
	advance(d.fetcher, results)
	if d.at.Position < 0 { // retention has passed the position
		d.at.Position = 0
		d.fetcher.SeekTo(d.at, history.Earliest)
	}
}

// append appends one batch.
func (d *admin) append() {
	known, l := d.fetcher.Lead(d.living, d.at.Number)
	if l == nil {
		return
	}
	p := newProducer(Producer{
		Acks: -1, RecordsMax: churnRecords, ValueBytes: churnValueBytes, Timeout: d.Timeout,
	}, d.env, d.fetcher.Client, d.maker)
	defer p.timer.Stop()
	if b := p.nextBatch(p.lane(d.living, d.at.Number)); b != nil {
		p.request(known.Node, []*outBatch{b})
	}
	p.drain()
}
