package fetcher

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/relay"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/broker/partition/relay/receive"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// tagsMax is the maximum number of tagged fields in one structure.
const tagsMax = 64

// Tagged fields of a partition in a Fetch response.
const tagDiverging = 0 // {epoch int32, end offset int64}

// dispatch parses a response and sends its parts to their shards. An error closes the connection.
func (l *link) dispatch(r request, body []byte) error {
	frame := l.p.pool.use(body)
	defer frame.Release()
	for _, id := range r.forgets {
		delete(l.sentFetch, id)
	}
	for _, a := range r.asks {
		l.sentFetch[a.h.ID] = a
	}
	m := l.p.spareResponses.Get()
	t := &l.parser
	*t = responseParser{
		l: l, frame: frame, r: kafka.NewReader(body), receiver: l.receiver.Load(),
		parts: m.parts, sends: t.sends, shares: t.shares, batches: t.batches,
	}
	defer func() {
		*t = responseParser{sends: reuse.Emptied(t.sends), shares: reuse.Emptied(t.shares), batches: t.batches[:0]}
	}()
	if err := t.parse(r.correlation); err != nil {
		t.drop()
		return err
	}
	if invariant.Enabled {
		t.audit(body)
	}
	switch {
	case !t.more:
		l.continued = nil
	case l.continued == nil:
		l.continued = &request{correlation: r.correlation}
	}
	*m = response{l: l, session: t.session, more: t.more, parts: t.parts}
	t.send(m)
	t.handOver()
	return nil
}

// send passes a response on. The peer must see it before the shards report their next requests.
func (t *responseParser) send(m *response) {
	t.l.p.in.Offer(m)
	for _, f := range t.sends {
		f.Send()
	}
}

// responseParser parses one Fetch response (version 17).
type responseParser struct {
	l       *link
	frame   *buffer.Frame
	r       kafka.Reader
	session int32
	more    bool
	parts   []responsePart
	sends   []*shard.FollowAnswers // one per affected shard
	shares  []*share               // one per log directory that receives records
	batches []seglog.Batch         // of the partition that is being parsed

	// The receiver, which may be nil, and the parts of the response that it gets.
	receiver *relay.Receiver[held]
	held     []receive.Response[held]
	probe    *bundle.Reference
	uploads  []bundle.Upload
}

var errMalformed = errors.New("malformed response")

func (t *responseParser) parse(correlation int32) error {
	defer t.releaseShares()
	r := &t.r
	if got := r.Int32(); got != correlation && !r.Bad() {
		return fmt.Errorf("response has correlation ID %d, expected %d", got, correlation)
	}
	t.tags(nil)
	r.Int32() // throttle time
	code := kafka.ErrorCode(r.Int16())
	t.session = r.Int32()
	if code != kafka.ErrNone && !r.Bad() {
		return fmt.Errorf("fetch: %w", code)
	}
	for range t.count(16) {
		topic := r.UUID()
		for range t.count(4) {
			if err := t.partition(topic); err != nil {
				return err
			}
		}
		t.tags(nil)
	}
	t.tags(t.responseTag)
	if r.Bad() {
		return fmt.Errorf("%w: %w", errMalformed, r.Err())
	}
	if t.session == 0 {
		return errors.New("the leader did not create a fetch session")
	}
	return nil
}

// responseTag reads a tagged field at the end of the response.
func (t *responseParser) responseTag(tag int, value kafka.Reader) {
	switch tag {
	case extension.TagMoreResponses:
		t.more = true
	case extension.TagStoreProbe:
		t.probe = bundle.ReadReference(&value)
	case extension.TagStoreUploads:
		t.uploads = bundle.ReadUploads(&value)
	case extension.TagStoreRanges:
		t.uploads = bundle.ReadRanges(&value)
	}
	if value.Bad() {
		t.r.Fail(value.Err())
	}
}

// count reads the length of a compact array.
func (t *responseParser) count(elemBytes int) int {
	n := int(t.r.Uvarint()) - 1
	if n > t.r.Len()/elemBytes {
		t.r.Fail(kafka.ErrShort)
	}
	if n < 0 || t.r.Bad() {
		return 0
	}
	return n
}

func (t *responseParser) tags(field func(tag int, value kafka.Reader)) {
	n := int(t.r.Uvarint())
	if n > tagsMax {
		t.r.Fail(kafka.ErrShort)
		return
	}
	for range n {
		tag := int(t.r.Uvarint())
		value := kafka.NewReader(t.r.Take(int(t.r.Uvarint())))
		if t.r.Bad() {
			return
		}
		if field != nil {
			field(tag, value)
		}
	}
}

// partition parses one partition of the response and builds the replica's Answer.
func (t *responseParser) partition(topic kafka.UUID) error {
	r := &t.r
	id := kafka.TopicPartition{Topic: topic, Partition: r.Int32()}
	a := replica.Answer{
		Code: kafka.ErrorCode(r.Int16()), HighWatermark: r.Int64(),
		Diverging: replica.EpochEnd{Epoch: replica.NoEpoch, Offset: -1},
	}
	r.Int64() // last stable offset
	a.LogStart = r.Int64()
	for range t.count(16) { // aborted transactions
		r.Take(16)
		t.tags(nil)
	}
	r.Int32() // preferred read replica
	records := r.Take(max(int(r.Uvarint())-1, 0))
	var err error
	var from replica.EpochEnd // what a stream's response continues
	var ref *bundle.Reference
	t.tags(func(tag int, value kafka.Reader) {
		switch tag {
		case tagDiverging:
			a.Diverging.Epoch, a.Diverging.Offset = value.Int32(), value.Int64()
		case kafka.TagProducers:
			a.Producers, err = seglog.DecodeProducers(value.Take(value.Len()))
		case extension.TagStreamStep:
			a.Step = replica.StreamStep(value.Int8())
			from = replica.EpochEnd{Offset: value.Int64(), Epoch: value.Int32()}
			if value.Bad() || a.Step > replica.StreamLast {
				err = errors.New("invalid step of a stream")
			}
		case extension.TagStoreReference:
			ref = bundle.ReadReference(&value)
			if value.Bad() {
				err = errors.New("invalid reference to the object store")
			}
		}
	})
	if r.Bad() {
		return nil // reported at the end
	}
	if ref != nil && (t.receiver == nil || !a.Step.Follows() || len(records) > 0) {
		err = errors.New("unexpected reference to the object store")
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errMalformed, id, err)
	}
	q, known := t.l.sentFetch[id]
	if !known {
		return fmt.Errorf("%w: partition %s was not requested", errMalformed, id)
	}
	a.Ask = q.ask
	a.Request = q.request
	if a.Step.Follows() {
		a.Ask.Offset = from.Offset
		a.Ask.LastEpoch = from.Epoch
	}
	if !t.hold(q.h, &a, records, ref) {
		t.addPartition(q.h, a, records)
	}
	return nil
}

// addPartition verifies the records and queues the response for its shard.
func (t *responseParser) addPartition(h *shard.Handle, a replica.Answer, records []byte) {
	f := t.l.p.f
	result := responsePart{h: h, ask: a.Ask, step: a.Step, request: a.Request, lag: -1}
	end := a.Ask.Offset
	switch {
	case a.Code != kafka.ErrNone:
		result.failed = true
		f.cfg.Events.Emit(Refused{Leader: t.l.p.id, Topic: h.Topic, Partition: h.ID.Partition, Err: a.Code})
	case a.Diverging.Epoch >= 0:
		result.awaits = true
	case len(records) > 0:
		var closed []byte
		if t.l.kafka {
			closed = mixed.CloseGaps(records, a.Ask.Offset)
		}
		if closed != nil {
			records = closed
		}
		batches, used, err := parse(t.batches[:0], records, a.Ask.Offset)
		if err != nil {
			f.corrupt.Add(1)
			f.cfg.Events.Emit(CorruptAnswer{Leader: t.l.p.id, Topic: h.Topic, Partition: h.ID.Partition, Err: err})
			result.failed = true
			t.parts = append(t.parts, result)
			return
		}
		t.batches = batches
		a.Batches = batches
		if closed != nil {
			a.Data = buffer.Own(closed[:used:used])
		} else {
			a.Data = t.slice(h.Dir(), records[:used:used])
		}
		end = batches[len(batches)-1].LastOffset() + 1
		if used < len(records) {
			a.Step = withoutSuccessor(a.Step)
			result.step = a.Step
		}
		result.awaits = !a.Step.Continues()
		f.bytesIn.Add(uint64(used))
		if a.Step.Follows() {
			f.streamed.Add(uint64(used))
		}
		if f.cfg.Throttle != nil {
			f.cfg.Throttle.Took(h.ID, f.cfg.NodeID, used)
		}
	case a.Step == replica.StreamLast:
		result.awaits = true
	}
	if a.Code == kafka.ErrNone && a.HighWatermark >= 0 {
		result.lag, result.hw = max(0, a.HighWatermark-end), a.HighWatermark
	}
	t.parts = append(t.parts, result)
	t.queue(shard.FollowAnswer{Handle: h, Answer: a, Owed: result.awaits})
}

// withoutSuccessor returns the step of a response whose last batches are dropped, so that the leader's next
// response cannot continue the log.
func withoutSuccessor(step replica.StreamStep) replica.StreamStep {
	if step.Follows() {
		return replica.StreamLast
	}
	return replica.StreamNone
}

// slice returns a part of the response that is accounted to a log directory.
func (t *responseParser) slice(dir *logdir.Dir, b []byte) buffer.Slice {
	i := slices.IndexFunc(t.shares, func(s *share) bool { return s.dir == dir })
	if i < 0 {
		i, t.shares = len(t.shares), append(t.shares, t.l.p.pool.share(t.frame, dir))
	}
	return t.shares[i].frame.Slice(b)
}

// releaseShares drops the parser's references to the shares, leaving them to the holders of their
// slices.
func (t *responseParser) releaseShares() {
	for _, s := range t.shares {
		s.frame.Release()
	}
}

// queue adds a partition's response to the message for its shard.
func (t *responseParser) queue(a shard.FollowAnswer) {
	for _, f := range t.sends {
		if shard.SameShard(f.Parts[0].Handle, a.Handle) {
			f.Add(a)
			return
		}
	}
	home := &t.l.p.spareAnswers
	f := home.Get()
	f.Add(a)
	f.Home = home
	t.sends = append(t.sends, f)
}

// drop releases the queued data.
func (t *responseParser) drop() {
	for _, f := range t.sends {
		for i := range f.Parts {
			f.Parts[i].Answer.Data.Release()
		}
	}
}

// parse verifies and describes the batches of a response. It omits a truncated batch at the end,
// but the first batch must be complete. If the first batch begins below asked, the local log end
// offset, parse also determines where its records end.
func parse(empty []seglog.Batch, records []byte, sentFetch int64) (batches []seglog.Batch, used int, err error) {
	batches = empty
	for rest := records; len(rest) > 0 && len(batches) < bound.Of("fetcher.batches", batchesMax, 2, 8); {
		header, bytes, after, err := batch.Next(rest)
		if errors.Is(err, batch.ErrPartial) && len(batches) > 0 {
			mark.Hit("fetcher.partial-batch")
			break
		}
		if err == nil {
			err = batch.CheckCRC(bytes)
		}
		if err != nil {
			return nil, 0, fmt.Errorf("at byte %d of %d: %w", used, len(records), err)
		}
		b, err := seglog.ReadBatch(&header, bytes)
		if err == nil && b.BaseOffset < sentFetch {
			mark.Hit("fetcher.batch-overlaps-log")
			b.RecordsEnd, err = batch.FindRecordsEnd(header, bytes)
		}
		if err != nil {
			return nil, 0, err
		}
		batches = append(batches, b)
		used += len(bytes)
		rest = after
	}
	return batches, used, nil
}
