package shard

import (
	"math"

	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// Produce is the part of a Produce request that one shard executes.
type Produce struct {
	Acks int8
	// Admission identifies the transaction of transactional batches. It is nil if there is none.
	Admission *Admission
	// KnowsAbortable reports that the client supports TRANSACTION_ABORTABLE.
	KnowsAbortable bool
	// Coordinator marks batches that a transaction coordinator has written.
	Coordinator bool
	Timeout     time.Duration // after which unfinished parts fail with REQUEST_TIMED_OUT; unused for acks=0
	Parts       []ProducePart
	// Done is called once, on the shard's goroutine, when all parts have a result. It must not
	// block. It may reuse the message, unless an Admission can still complete after a timeout.
	Done ProduceDone

	shard    *Shard
	left     int
	deadline deadline
}

// ProduceDone receives a finished Produce.
type ProduceDone interface {
	ProduceDone(p *Produce)
}

// ProducePart is one batch for one partition, and its result.
type ProducePart struct {
	Handle *Handle
	Batch  seglog.Batch
	Data   buffer.Slice
	Index  int // for the caller's use
	// Late and InOrder are those of replica.Produce.
	Late, InOrder bool
	// Mirror is set instead of Batch for the operation of a mirror.
	Mirror *replica.MirrorOp
	// Attempt may be set for a transaction marker.
	Attempt kafka.MarkerAttempt

	token      uint64 // set while the part waits for its ack
	finished   bool
	sealed     bool  // the batches of Mirror are encrypted
	sealErr    error // why the batch could not be encrypted
	Code       kafka.ErrorCode
	Message    string
	BaseOffset int64
	AppendTime int64
	LogStart   int64
}

// Send sends p to its shard. All parts must have handles of that shard.
func (p *Produce) Send() {
	p.shard = p.Parts[0].Handle.shard
	if !p.shard.in.Put(p) {
		for i := range p.Parts {
			p.Parts[i].Data.Release()
			p.Parts[i].fail(kafka.ErrNotLeaderOrFollower)
		}
		p.finish()
	}
}

func (part *ProducePart) fail(code kafka.ErrorCode) {
	part.finished = true
	part.Code, part.BaseOffset, part.AppendTime, part.LogStart = code, -1, -1, -1
}

// settle finishes a part with acks=0 after the state machine's step. It does not wait for the
// append, but it records a rejection.
func (part *ProducePart) settle(acks []replica.Ack) {
	part.finished = true
	for i := range acks {
		if a := &acks[i]; a.Token == 0 && a.Code != kafka.ErrNone {
			part.Code, part.Message = a.Code, a.Message
		}
	}
}

// ref identifies a part that waits for its ack.
type ref struct {
	produce *Produce
	query   *Query
	part    int
}

func (p *Produce) on(s *Shard) {
	p.left = len(p.Parts)
	s.stepping = p
	defer func() { s.stepping = nil }()
	for i := range p.Parts {
		part := &p.Parts[i]
		if p.Admission == nil || !part.Batch.Transactional || part.Handle.closed {
			p.step(s, i)
			continue
		}
		s.admit(part.Handle, &part.Batch, p.Admission, func(code kafka.ErrorCode) { p.admitted(s, i, code) })
	}
	if p.left == 0 {
		p.finish()
		return
	}
	s.waitAtMost(p.Timeout, p, &p.deadline)
}

// finish returns p to its sender, which may reuse it. So the shard drops its last reference first.
func (p *Produce) finish() {
	p.shard.withdraw(&p.deadline)
	p.Done.ProduceDone(p)
}

// step passes one part to its state machine.
func (p *Produce) step(s *Shard, i int) {
	part := &p.Parts[i]
	h := part.Handle
	if h.closed {
		part.Data.Release()
		part.fail(kafka.ErrNotLeaderOrFollower)
		p.left--
		return
	}
	kind := replica.Produce{Batch: part.Batch, Acks: p.Acks, Coordinator: p.Coordinator, Mirror: part.Mirror}
	if s.deferPart(h, &kind, deferredPart{p, i}) {
		return
	}
	token := uint64(0)
	if p.Acks != replica.AcksNone {
		token = s.tokens.add(ref{produce: p, part: i})
		part.token = token
	}
	if part.Batch.Marker != seglog.NoMarker {
		h.ended(part.Batch.ProducerID)
		part.Batch.Attempt = part.Attempt.Number
	}
	part.Seal()
	part.Late = part.Late || part.sealErr != nil
	h.machine.Produce(s.now, replica.Produce{
		Batch: part.Batch, Data: part.Data, Acks: p.Acks, Token: token, LeaderEpoch: leaderEpochOf(part.Attempt), Late: part.Late, Coordinator: p.Coordinator,
		OwnEpoch: p.Admission != nil && p.Admission.Adds, Mirror: part.Mirror, InOrder: part.InOrder,
	}, &s.ready)
	part.Data = buffer.Slice{}
	if p.Acks == replica.AcksNone {
		part.settle(s.ready.Acks)
		p.left--
	}
	s.execute(h)
}

// admitted resumes a part after the transaction coordinator has responded, or a drain has ended.
func (p *Produce) admitted(s *Shard, i int, code kafka.ErrorCode) {
	part := &p.Parts[i]
	if part.finished || code != kafka.ErrNone {
		part.Handle.machine.Missed(s.now, &part.Batch)
	}
	if part.finished { // it has timed out
		part.Data.Release()
		return
	}
	outer := s.stepping
	s.stepping = p
	if code == kafka.ErrNone {
		p.step(s, i)
	} else {
		part.Data.Release()
		part.fail(notAdmitted(code, p.KnowsAbortable))
		part.Message = "the transaction coordinator did not confirm that the partition is in an open transaction: " + code.Name()
		p.left--
	}
	s.stepping = outer
	if p.left == 0 && outer != p {
		p.finish()
	}
}

func (p *Produce) over() bool { return p.left == 0 }

func (p *Produce) timeOut(s *Shard) {
	for i := range p.Parts {
		if part := &p.Parts[i]; !part.finished {
			s.tokens.take(part.token) // its ack may arrive much later
			part.Handle.forgetDeferred(p)
			part.fail(kafka.ErrRequestTimedOut)
		}
	}
	p.left = 0
	p.finish()
}

// ack finishes one waiting part.
func (s *Shard) ack(a replica.Ack) {
	if a.Token == 0 {
		return
	}
	w, ok := s.tokens.take(a.Token)
	if !ok {
		return
	}
	if w.query != nil {
		w.query.acked(a)
		return
	}
	p := w.produce
	part := &p.Parts[w.part]
	if part.finished {
		return
	}
	part.finished = true
	part.Code, part.Message = a.Code, a.Message
	part.explainSealing()
	part.BaseOffset, part.AppendTime, part.LogStart = a.BaseOffset, a.LogAppendTime, a.LogStart
	if p.left--; p.left == 0 && s.stepping != p {
		p.finish()
	}
}

// tokenTable maps tokens to waiting parts.
type tokenTable struct {
	refs []ref
	free []uint32
	gen  []uint32
}

// add returns a token, never 0.
func (t *tokenTable) add(w ref) uint64 {
	var i uint32
	if n := len(t.free); n > 0 {
		i, t.free = t.free[n-1], t.free[:n-1]
		t.refs[i] = w
	} else {
		i = uint32(len(t.refs))
		t.refs = append(t.refs, w)
		t.gen = append(t.gen, 0)
	}
	t.gen[i] = t.gen[i]%math.MaxInt32 + 1 // so that no token is 0 or has the ownTokens bit
	return uint64(t.gen[i])<<32 | uint64(i)
}

// take removes a token's ref.
func (t *tokenTable) take(token uint64) (ref, bool) {
	i := uint32(token)
	if int(i) >= len(t.refs) || t.gen[i] != uint32(token>>32) || t.refs[i] == (ref{}) {
		return ref{}, false
	}
	w := t.refs[i]
	t.refs[i] = ref{}
	t.free = append(t.free, i)
	return w, true
}
