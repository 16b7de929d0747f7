package api

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/broker/request/validation"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/internal/base/reuse"
)

// adminClientID is the client ID that may write to internal topics, as in Kafka. Tools that migrate
// offsets between clusters use it.
const adminClientID = "__admin_client"

// produceCall holds the state of one Produce request and encodes its response.
//
//   - v3 to v12 identify topics by name, and v13 by ID (KIP-516).
//   - v5 adds the log start offset. v8 adds per-record errors and an error message (KIP-467). v10
//     adds the current leader if this broker is not the leader (KIP-951).
//   - With acks=0 there is no response, and an error closes the connection.
//   - From v12, the first batch of a transaction adds its partition to the transaction (KIP-890).
//   - From v9, a tagged field turns a partition into the operation of a mirror (ADR 0051).
type produceCall struct {
	h        *Handler
	slot     *server.Slot
	listener string
	version  int16
	flexible bool
	acks     int16
	timeout  time.Duration
	img      *metaimage.Image
	may      access.Permissions
	throttle int32 // ms
	unpaced  int   // bytes above a tenant's rate since the last pause
	// transaction identifies the owner of transactional batches. It is nil if the request is not
	// transactional.
	transaction *shard.Admission
	elements    int  // must be returned to the gate
	awaited     bool // the request has waited for an election
	held        bool // a batch of the request has waited for schemas

	topics []produceTopic
	parts  []producePart
	read   int              // number of parts that have been read
	sends  []*shard.Produce // unsent messages, by shard index
	left   atomic.Int32     // outstanding shard messages and leadership checks, plus one until all are sent
	// frames holds one reference to the request's memory for each log directory that has unsent
	// batches.
	frames []dirFrame
	// messages holds those that the call has filled, and then those of earlier calls, for their memory.
	messages []*shard.Produce
	filled   int
	checked  bool // schema validation has a reference to the call
}

type dirFrame struct {
	budget *dirBudget
	frame  *buffer.Frame
}

type produceTopic struct {
	name  string
	id    kafka.UUID
	parts int
}

// nameOr returns the topic's name, even if the request identifies the topic by ID.
func (t *produceTopic) nameOr(topic *metaimage.Topic) string {
	if topic != nil {
		return topic.Name
	}
	return t.name
}

type producePart struct {
	index      int32
	code       kafka.ErrorCode
	message    string
	records    []batch.RecordError
	baseOffset int64
	appendTime int64
	logStart   int64
	leader     *metaimage.Partition // set if the client should retry on another broker
}

func (h *Handler) produce(req *server.Request) (server.Body, bool, error) {
	topics, parts, ok := countProduce(req)
	if !ok || topics+parts > requestElementsMax {
		return nil, false, malformed(req, fmt.Errorf("body of %d bytes is malformed or has more than %d elements", len(req.Body), requestElementsMax))
	}
	n, open := h.gate.enter(topics+parts, req.Conn.Closed())
	if !open {
		return nil, false, errGoneWaiting
	}
	c := h.produceCalls.Get()
	c.h = h
	c.listener = req.Conn.Listener.Name
	c.version = req.Version
	c.flexible = req.Flexible
	c.img = h.cfg.Manager.Image()
	c.elements = n
	c.may = h.accessFor(req)
	c.allocate(topics, parts, h.cfg.Manager.Shards())
	c.left.Store(1)
	payer := h.quotas.PayerOf(req)
	begun := payer.Worked(req)
	c.throttle = h.quotas.Pay(payer, quota.Produce, float64(len(req.Body)))
	c.readAll(req)
	if c.acks != int16(replica.AcksNone) { // as in Kafka: with acks=0 no response can report the throttle time
		c.throttle = max(c.throttle, h.quotas.PayTime(payer, req, begun))
	}
	c.send(req)
	c.countDown()
	return nil, true, nil
}

// countProduce counts the topics and partitions in a request body and reports whether the body is
// well formed. It ignores trailing bytes.
func countProduce(req *server.Request) (topics, parts int, ok bool) {
	r := newReader(req.Body, req.Flexible)
	r.string()
	r.Take(6) // acks, timeout
	topics = max(r.count(1), 0)
	for range topics {
		if req.Version >= 13 {
			r.Take(len(kafka.UUID{}))
		} else {
			r.string()
		}
		n := max(r.count(1), 0)
		for range n {
			r.Take(4)
			r.bytes()
			if r.tags(); r.Bad() {
				return 0, 0, false
			}
		}
		parts += n
		if r.tags(); r.Bad() {
			return 0, 0, false
		}
	}
	r.tags()
	return topics, parts, !r.Bad()
}

// allocate reserves space for the counted topics and partitions.
func (c *produceCall) allocate(topics, parts, shards int) {
	c.topics = slices.Grow(c.topics, topics)
	c.parts = slices.Grow(c.parts, parts)[:parts]
	c.sends = slices.Grow(c.sends, shards)[:shards]
}

// Encoded implements server.Reusable. A call with an error is not reused: after a timeout, a transaction
// coordinator's late response still refers to its messages.
func (c *produceCall) Encoded() {
	if c.checked || c.failed() {
		return
	}
	for _, m := range c.messages[:c.filled] {
		*m = shard.Produce{Parts: reuse.Emptied(m.Parts)}
	}
	h := c.h
	*c = produceCall{
		topics: reuse.Emptied(c.topics), parts: reuse.Emptied(c.parts), sends: c.sends[:0],
		frames: c.frames, messages: c.messages,
	}
	h.produceCalls.Put(c)
}

// failed reports whether a part has an error.
func (c *produceCall) failed() bool {
	return slices.ContainsFunc(c.parts, func(p producePart) bool { return p.code != kafka.ErrNone })
}

// readAll reads a well-formed request and validates its batches.
func (c *produceCall) readAll(req *server.Request) {
	r := newReader(req.Body, req.Flexible)
	txn := r.string()
	denied := txn != nil && !c.may.All() && !c.may.May(acl.Write, acl.TransactionalID, string(txn))
	if denied {
		c.may.AuditDenied(keyProduce)
	}
	if txn != nil {
		c.transaction = &shard.Admission{TransactionalID: string(txn), Adds: c.version >= 12}
	}
	c.acks, c.timeout = r.Int16(), millis(r.Int32())
	now := c.h.cfg.Clock.Wall()
	for range r.count(1) {
		var topic *metaimage.Topic
		t := produceTopic{}
		if c.version >= 13 {
			t.id = r.UUID()
			topic = c.img.Topic(t.id)
		} else {
			name := r.string()
			if topic = c.img.TopicByName(string(name)); topic != nil {
				t.name = topic.Name
			} else {
				t.name = string(name)
			}
		}
		t.parts = max(r.count(1), 0)
		allowed := c.may.All() || topic == nil && c.version >= 13 || c.may.May(acl.Write, acl.Topic, t.nameOr(topic))
		for range t.parts {
			index, records := r.Int32(), r.bytes()
			mirror := r.mirrorTag()
			c.parts[c.read] = producePart{index: index, baseOffset: -1, appendTime: -1, logStart: -1}
			switch {
			case denied:
				c.parts[c.read].code = kafka.ErrTransactionalIDAuthorizationFailed
			case !allowed:
				c.may.AuditDenied(keyProduce)
				c.parts[c.read].code = kafka.ErrTopicAuthorizationFailed
			case mirror != nil:
				c.mirrorPart(req, topic, mirror, records)
			default:
				c.part(req, topic, records, now)
				if c.parts[c.read].code != kafka.ErrNone {
					c.noteMissed(req, namedPartition{t.name, index}, records)
				}
			}
			c.read++
		}
		r.tags()
		c.topics = append(c.topics, t)
	}
}

// part validates one batch and adds it to the message for its shard.
func (c *produceCall) part(req *server.Request, topic *metaimage.Topic, records []byte, now int64) {
	p := &c.parts[c.read]
	hd := c.check(p, req, topic)
	if hd == nil || c.failsWithDirectory(p, hd) || !c.chargeOwner(p, req, topic.Name, len(records)) {
		return
	}
	settings := hd.Settings()
	policy := settings.Policy
	policy.ProduceVersion = c.version
	var check *validation.Check
	behind := producerOf(req.Conn).Arrive(topic.ID)
	if behind || settings.Schema != nil {
		check = c.beginCheck(hd, settings.Schema)
		policy.Inspector = check
	}
	budgets, late := c.h.budgets[hd.Dir()], false
	info, err := c.h.unpack.validate(records, policy, now, &budgets.rewritten, func() bool {
		late = !c.awaitBudget(req, &budgets.rewritten)
		return !late
	})
	if err != nil {
		c.h.stats.rejected(len(records))
		setBatchError(p, err)
		return
	}
	part := shard.ProducePart{Handle: hd, Batch: seglog.BatchOf(&info.Header), Index: c.read}
	part.Batch.AppendTime = policy.TimestampType == batch.LogAppendTime
	switch {
	case late:
	case info.Rewritten != nil:
		part.Data = budgets.rewritten.slice(info.Rewritten)
	default:
		part.Data, late = c.slice(req, &budgets.frames, records)
	}
	part.Late = late
	part.InOrder = c.inOrder(req, namedPartition{topic.Name, p.index}, &info.Header)
	if info.Header.IsTransactional() && (c.transaction == nil || info.Header.ProducerID < 0) {
		part.Data.Release()
		p.code, p.message = kafka.ErrTransactionalIDAuthorizationFailed, "a transactional batch requires a transactional ID and a producer ID"
		return
	}
	if check != nil && !late && (behind || !check.Passed() || producerOf(req.Conn).Gaps.Affects(hd.ID, &info.Header)) {
		c.submit(req, check, part, info.Header)
		return
	}
	part.Seal()
	to := c.sendTo(hd.ShardIndex())
	to.Parts = append(to.Parts, part)
	c.h.stats.produced(hd.Topic, len(records), int(info.Header.Count))
}

// slice returns a batch as a slice of the request's memory. The whole request is charged to the log
// directory's budget until the directory has written its batches. late is true if the budget did
// not become available in time. If there is only one log directory, no budget applies.
func (c *produceCall) slice(req *server.Request, budget *dirBudget, records []byte) (s buffer.Slice, late bool) {
	if len(c.h.budgets) == 1 {
		return req.Frame.Slice(records), false
	}
	for _, f := range c.frames {
		if f.budget == budget {
			return f.frame.Slice(records), false
		}
	}
	onCluster := req.Frame.Bytes()
	for !budget.tryAdd(onCluster) {
		if !c.awaitBudget(req, budget) {
			return buffer.Slice{}, true
		}
	}
	f := buffer.NewFrame(onCluster, &heldFrame{budget: budget, of: req.Frame.Slice(onCluster)})
	c.frames = append(c.frames, dirFrame{budget, f})
	return f.Slice(records), false
}

// awaitBudget waits until the budget may have space for a batch. It returns false if the request
// times out, the connection closes or the log directory stalls. Batches that are sent to the shards
// afterwards get the remaining timeout.
func (c *produceCall) awaitBudget(req *server.Request, budget *dirBudget) bool {
	c.send(req) // this request's own batches may be using the budget
	defer req.Waited(req.Now())
	clk := c.h.cfg.Clock
	end := clk.Mono().Add(c.timeout)
	defer func() { c.timeout = max(end.Sub(clk.Mono()), 0) }()
	timer := clk.NewTimer(c.timeout)
	defer timer.Stop()
	for {
		now := clk.Mono()
		returns, stalled := budget.progress()
		if stalled || now >= end {
			return false
		}
		timer.Reset(min(end.Sub(now), stallAfter))
		select {
		case <-budget.free():
			return true
		case <-timer.C():
			if clk.Mono().Sub(now) >= stallAfter {
				budget.waited(returns)
			}
		case <-req.Conn.Closed():
			return false
		}
	}
}

// sendTo returns the message for a shard.
func (c *produceCall) sendTo(index int) *shard.Produce {
	if c.sends[index] == nil {
		if c.filled == len(c.messages) {
			c.messages = append(c.messages, &shard.Produce{})
		}
		s := c.messages[c.filled]
		c.filled++
		s.Acks, s.Timeout, s.Done = int8(c.acks), c.timeout, c
		s.Admission, s.KnowsAbortable = c.transaction, c.version >= 11
		c.sends[index] = s
		c.left.Add(1)
	}
	return c.sends[index]
}

// check returns the replica to append to. If there is none, it sets the error in p.
func (c *produceCall) check(p *producePart, req *server.Request, topic *metaimage.Topic) *shard.Handle {
	switch {
	case c.acks < -1 || c.acks > 1:
		p.code = kafka.ErrInvalidRequiredAcks
	case topic == nil && c.version >= 13:
		p.code = kafka.ErrUnknownTopicID
	case topic == nil:
		p.code = kafka.ErrUnknownTopicOrPartition
	case topic.Internal() && string(req.ClientID) != adminClientID:
		p.code, p.message = kafka.ErrInvalidTopicException, "clients cannot write to internal topics"
	case c.h.leaderUnknown(topic.Partition(p.index)):
		p.code = kafka.ErrNotLeaderOrFollower
		p.message = cutOffMessage
	default:
		c.awaitElection(req, topic, p.index)
		hd, code := c.h.topicHandle(topic, p.index)
		p.code = code
		if code == kafka.ErrNotLeaderOrFollower {
			p.leader = c.h.otherLeader(kafka.TopicPartition{Topic: topic.ID, Partition: p.index})
		}
		return hd
	}
	return nil
}

// setBatchError copies a validation error into p.
func setBatchError(p *producePart, err error) {
	var e *batch.Error
	if errors.As(err, &e) {
		p.code, p.message, p.records = e.Code, e.Message, e.Records
		return
	}
	p.code, p.message = kafka.ErrUnknownServerError, err.Error()
}

// send passes the validated batches, and ownership of their memory, to the shards.
func (c *produceCall) send(req *server.Request) {
	for _, f := range c.frames {
		f.frame.Release()
	}
	clear(c.frames) // the call lives until the response is sent, but the memory can be freed earlier
	c.frames = c.frames[:0]
	c.flush(req)
}

// flush sends the unsent messages.
func (c *produceCall) flush(req *server.Request) {
	if c.slot == nil {
		c.slot = req.Slot()
	}
	for i, p := range c.sends {
		if p != nil {
			c.sends[i] = nil
			p.Send()
		}
	}
}

// ProduceDone implements shard.ProduceDone.
func (c *produceCall) ProduceDone(p *shard.Produce) {
	for i := range p.Parts {
		from := &p.Parts[i]
		to := &c.parts[from.Index]
		to.code, to.message = from.Code, from.Message
		to.baseOffset, to.appendTime, to.logStart = from.BaseOffset, from.AppendTime, from.LogStart
		if from.Code == kafka.ErrNotLeaderOrFollower {
			to.leader = c.h.otherLeader(from.Handle.ID)
		}
		if from.Code == kafka.ErrOutOfOrderSequenceNumber && replaceable(c.img, from.Handle.ID) {
			c.confirmGap(to, from.Handle.ID)
		}
	}
	c.countDown()
}

// confirmGap delays the response until the controller confirms that this broker still leads the
// partition. Otherwise the missing batches may be on a new leader.
func (c *produceCall) confirmGap(part *producePart, id kafka.TopicPartition) {
	c.left.Add(1)
	c.h.confirmations.add(func(current *metaimage.Image) {
		if !c.h.ledThroughout(id, c.img, current) {
			part.code, part.message = kafka.ErrNotLeaderOrFollower, "earlier batches are missing, and another broker may have become the partition's leader"
		}
		c.countDown()
	})
}

func (c *produceCall) countDown() {
	if c.left.Add(-1) == 0 {
		c.finish()
	}
}

// finish completes the slot.
func (c *produceCall) finish() {
	c.h.gate.leave(c.elements)
	c.h.stats.produceDone(c.parts)
	switch {
	case c.acks != int16(replica.AcksNone):
		c.slot.Complete(c)
	case c.failed():
		c.slot.Disconnect()
	default:
		c.slot.Complete(nil)
		c.Encoded()
	}
}

// AppendTo implements server.Body.
func (c *produceCall) AppendTo(dst []byte) []byte {
	w := writer{dst: dst, flexible: c.flexible}
	w.count(len(c.topics))
	parts := c.parts
	for _, t := range c.topics {
		if c.version >= 13 {
			w.uuid(t.id)
		} else {
			w.string(t.name)
		}
		w.count(t.parts)
		for i := range t.parts {
			c.appendPart(&w, &parts[i])
		}
		parts = parts[t.parts:]
		w.noTags()
	}
	w.int32(c.throttle)
	c.appendEndpoints(&w)
	return w.dst
}

func (c *produceCall) appendPart(w *writer, p *producePart) {
	w.int32(p.index)
	w.int16(int16(p.code))
	w.int64(p.baseOffset)
	w.int64(p.appendTime)
	if c.version >= 5 {
		w.int64(p.logStart)
	}
	if c.version >= 8 {
		w.count(len(p.records))
		for _, r := range p.records {
			w.int32(r.Index)
			w.nullString(r.Message)
			w.noTags()
		}
		w.nullString(p.message)
	}
	if c.version < 10 || p.leader == nil {
		w.noTags()
		return
	}
	w.uvarint(1) // one tagged field
	w.uvarint(0) // current_leader
	w.uvarint(9)
	w.int32(p.leader.Leader)
	w.int32(p.leader.LeaderEpoch)
	w.noTags()
}

// appendEndpoints ends the response. From v10 it includes the leaders' addresses for the partitions
// that this broker does not lead.
func (c *produceCall) appendEndpoints(w *writer) {
	var leaders []*metaimage.Partition
	for i := range c.parts {
		if l := c.parts[i].leader; l != nil && l.Leader >= 0 {
			leaders = append(leaders, l)
		}
	}
	if c.version < 10 {
		w.noTags()
		return
	}
	w.nodeEndpointsTag(c.h.leaderEndpoints(leaders, c.listener))
}
