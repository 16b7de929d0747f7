package workload

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
)

// transformBytes is the number of bytes read per partition for one transaction.
const transformBytes = 2 << 10

// Transformer is a group member that consumes, transforms and produces in transactions. A record's
// output and its offset are committed atomically.
type Transformer struct {
	Member
	Transactions
	Outputs []*actor.Topic
	// Quits is the number of transactions per 1000 during which the actor leaves the group. If it
	// leaves before committing offsets, that commit must be rejected. If it leaves afterwards,
	// other members take over its partitions while the offsets are pending.
	Quits int
}

// Run implements Actor.
func (a Transformer) Run(env *actor.Env) {
	t := &transformer{member: newMember(a.Member, actor.NewClient(env, a.Timeout)), outputs: a.Outputs, quits: a.Quits, from: map[*actor.Cursor]int64{}}
	t.producer = newTransactor(a.Transactions, env, t.member.fetcher.Client)
	t.member.work = t.transform
	t.member.run()
	t.producer.settle(history.OutcomeMaybe)
}

// transformer is the state of a running Transformer.
type transformer struct {
	member   *member
	producer *transactor
	outputs  []*actor.Topic
	quits    int
	from     map[*actor.Cursor]int64 // the first uncommitted offset
}

// transform runs one transaction, from reading to commit or abort.
func (t *transformer) transform() {
	if !t.producer.ready() {
		return
	}
	read := t.read()
	if len(read) == 0 {
		return
	}
	x := t.producer
	x.open()
	f := x.step()
	if f == stepOK {
		f = x.write(t.outputs)
	}
	if f == stepOK {
		f = x.step()
	}
	as, quits := t.membership(), x.env.Chance(t.quits)
	if early := quits && x.env.Rand.IntN(2) == 0; f == stepOK && early {
		t.member.leave()
		quits = false
	}
	if f == stepOK {
		f = t.commitOffsets(read, as)
	}
	if f == stepOK && quits {
		t.member.leave()
	}
	switch {
	case f == stepOK && x.end(!x.env.Chance(x.Aborts)):
		for _, at := range read {
			t.from[at] = at.Position
		}
		return
	case f == stepAbort:
		if x.end(false); x.by >= 0 && !x.renews && x.errs() {
			x.renew()
		}
	case f != stepOK:
		x.abandon(f)
	}
	for _, at := range read { // restart from the committed offsets
		at.Position, at.Asked = history.Unknown, false
		delete(t.from, at)
	}
}

// read reads a few records from some partitions and queues their output.
func (t *transformer) read() (read []*actor.Cursor) {
	m := t.member
	var ready []*actor.Cursor
	for _, at := range m.cursors {
		if at.Position >= 0 && m.env.Rand.IntN(3) > 0 {
			ready = append(ready, at)
		}
	}
	links, groups := m.fetcher.GroupByLeader(ready)
	for i, l := range links {
		if l.IsDead() || m.env.Stopping() {
			continue
		}
		results, _ := m.fetcher.Fetch(l, groups[i], actor.FetchLimits{
			MinBytes: 1, MaxBytes: transformBytes * int32(len(groups[i])), PartBytes: transformBytes, MaxWait: min(memberFetchWait, m.Every), Committed: true,
		}, nil)
		for i := range results {
			at := results[i].Cursor
			if _, known := t.from[at]; !known {
				t.from[at] = at.Position
			}
			if n := len(results[i].Records); results[i].Code == 0 && n > 0 {
				t.compute(n)
				read = append(read, at)
			}
		}
		advance(m.fetcher, results)
	}
	return read
}

// compute queues output for n input records, in batches for random partitions.
func (t *transformer) compute(n int) {
	x := t.producer
	for range 1 + x.env.Rand.IntN(min(n, txnBatchesMax)) {
		topic := t.outputs[x.env.Rand.IntN(len(t.outputs))]
		x.put(topic, x.env.Rand.Int32N(max(1, topic.Partitions())), 1+x.env.Rand.IntN(n))
	}
}

// membership identifies a member and its generation in an offset commit.
type membership struct {
	id, who    string
	instance   *string
	generation int32
}

func (t *transformer) membership() membership {
	m := t.member
	return membership{m.id, m.historyID(), m.instance(), m.generation}
}

// commitOffsets adds the offsets after the consumed records to the transaction.
func (t *transformer) commitOffsets(read []*actor.Cursor, as membership) stepResult {
	m, x := t.member, t.producer
	if x.Shared {
		f := x.persist(func() stepResult {
			req := kmsg.NewPtrAddOffsetsToTxnRequest()
			m.fetcher.SetVersion(req, actor.AnyVersion)
			req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = x.id, x.by, x.epoch, m.Group
			op := &history.Op{Kind: history.KindMetadata}
			if resp, ok := x.roundTrip(req, op).(*kmsg.AddOffsetsToTxnResponse); ok {
				return x.handleCode(op, resp.ErrorCode)
			}
			return stepRetry
		})
		if f != stepOK {
			return f
		}
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	if x.Shared {
		m.fetcher.SetVersionBelow(req, actor.TxnMember, actor.OffsetsAdd)
	} else {
		m.fetcher.SetVersion(req, actor.OffsetsAdd)
	}
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = x.id, x.by, x.epoch
	req.Group, req.Generation, req.MemberID, req.InstanceID = m.Group, as.generation, as.id, as.instance
	for _, at := range read {
		topic := actor.FindOrAdd(&req.Topics, kmsg.TxnOffsetCommitRequestTopic{Topic: at.Topic.Spec.Name, TopicID: at.Topic.ID},
			func(t kmsg.TxnOffsetCommitRequestTopic) bool { return t.TopicID == at.Topic.ID })
		metadata := "m" + strconv.FormatUint(m.env.Recorder.NewValue(), 10)
		p := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.Metadata = at.Number, at.Position, &metadata
		topic.Partitions = append(topic.Partitions, p)
		op := m.offsetOp(history.KindCommitOffset, at, history.Unknown, 0)
		op.Offset.Member, op.Offset.Generation = as.who, as.generation
		op.Offset.Value, op.Offset.Metadata, op.Offset.Txn, op.Offset.From, op.Offset.CoordinatorEpoch = at.Position, metadata, x.txn, t.from[at], history.Unknown
		m.env.Recorder.Begin(op)
		x.offsets = append(x.offsets, op)
	}
	return x.persist(func() stepResult { return t.tryCommit(req) })
}

func (t *transformer) tryCommit(req *kmsg.TxnOffsetCommitRequest) stepResult {
	m, x := t.member, t.producer
	if m.coordinator == actor.AnyNode && !m.findCoordinator() {
		return stepRetry
	}
	op := &history.Op{Kind: history.KindMetadata}
	resp, ok := x.roundTripAt(&m.coordinator, req, op).(*kmsg.TxnOffsetCommitResponse)
	switch {
	case !ok && x.Shared && op.ID > 0:
		return unknown // the request may arrive in the next transaction, which has the same epoch
	case !ok:
		return stepRetry
	}
	worst := int16(0)
	for i := range resp.Topics {
		for _, p := range resp.Topics[i].Partitions {
			if p.ErrorCode != 0 {
				worst = p.ErrorCode
			}
		}
	}
	m.checkCoordinator(worst)
	switch kafka.ErrorCode(worst) {
	case kafka.ErrIllegalGeneration, kafka.ErrRebalanceInProgress, kafka.ErrUnknownMemberID, kafka.ErrFencedInstanceID:
		m.handleCode(worst)
	}
	return x.handleCode(op, worst)
}
