package leader

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

const (
	// deadLetterProperty is the topic property that allows share groups to write to a topic.
	deadLetterProperty = "errors.deadletterqueue.group.enable"
	// copyProperty is the group property that decides whether dead letters contain their records.
	copyProperty = "errors.deadletterqueue.copy.record.enable"
	// deadLetterBytes is the size of a read of the original records.
	deadLetterBytes = 1 << 20
	// deadLetterRetryMax is the longest pause between two attempts to write dead letters.
	deadLetterRetryMax = 5 * time.Second
)

// forward starts writing dead letters, unless a write is in progress. The letters must be stored
// as Archiving, so that a record in the dead-letter topic is not delivered again. The caller holds
// p.mu and runs on the partition's goroutine.
func (p *partition) forward(letters []window.DeadLetter) {
	if len(letters) == 0 || p.forwarding || p.dropped {
		return
	}
	waiting := p.window.DeadLetters()
	letters = slices.DeleteFunc(letters, func(l window.DeadLetter) bool { // an earlier goroutine may have written them since
		return !slices.ContainsFunc(waiting, func(w window.DeadLetter) bool { return w.First <= l.First && l.Last <= w.Last })
	})
	p.forwarding = true
	p.s.wg.Go(func() {
		failed := false
		for pause := retryMin; len(letters) > 0 && p.needed(); {
			set := p.s.settingsOf(p.key.Group)
			last, written, err := p.forwardSome(set, letters)
			if err != nil {
				if pause >= retryMax { // earlier failures are usually leader changes
					failed = true
					p.s.cfg.Events.Emit(DeadLetterFailed{p.place(), p.deadLetterName(set), err})
				}
				p.s.cfg.Clock.Sleep(pause, p.s.cfg.Stop)
				pause = retry.Between(retryMin, deadLetterRetryMax).Next(pause)
				continue
			}
			letters = p.forwarded(set, letters, last, written)
		}
		if failed && len(letters) == 0 {
			p.s.cfg.Events.Emit(DeadLetterFailed{place: p.place()})
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.forwarding = false
		p.flushLocked() // its completion starts the letters that have arrived since
	})
}

// forwarded archives the letters up to the offset last and returns the remaining letters.
func (p *partition) forwarded(set *settings, letters []window.DeadLetter, last, written int64) []window.DeadLetter {
	p.change(set, func(w *window.Window, _ window.Now) {
		p.totals.DeadLettered += written
		for len(letters) > 0 && letters[0].First <= last {
			w.Archived(window.Range{First: letters[0].First, Last: min(last, letters[0].Last)})
			if letters[0].First = last + 1; letters[0].Last <= last {
				letters = letters[1:]
			}
		}
	})
	signal(p.kick)
	return letters
}

// forwardSome writes one batch to the dead-letter topic. It returns the offset up to which the
// letters are complete, and the number of records in the batch.
func (p *partition) forwardSome(set *settings, letters []window.DeadLetter) (last, written int64, err error) {
	if !set.rules.DeadLetters {
		return letters[len(letters)-1].Last, 0, nil
	}
	topic, limit, err := p.deadLetterTopic(set)
	if err != nil {
		return 0, 0, err
	}
	copies, err := p.copyRule(set)
	if err != nil {
		return 0, 0, err
	}
	b := letterBatch{p: p, letters: letters, copies: copies, limit: limit, fillTo: limit}
	var options batch.BuilderOptions
	for {
		b.builder, b.now, b.last, b.full = batch.NewBuilder(options), p.s.cfg.Clock.Wall(), 0, false
		if err := b.fill(); err != nil || b.builder.Count() == 0 {
			return b.last, 0, err
		}
		written = int64(b.builder.Count())
		raw, err := b.builder.Build(batch.NewCodecs(batch.Limits{}))
		if err != nil {
			return 0, 0, err
		}
		err = kafka.ErrMessageTooLarge
		if len(raw) <= limit || copies != copyAll {
			err = p.s.produce(topic, p.key.Partition%int32(topic.NumPartitions()), raw)
		}
		// The topic's leader can have lower limits than this broker, and also limits a batch to a segment.
		isTooLarge := errors.Is(err, kafka.ErrMessageTooLarge) || errors.Is(err, kafka.ErrRecordListTooLarge)
		switch {
		case isTooLarge && written > 1:
			b.fillTo = len(raw) / 2
		case isTooLarge && copies == copyAll && options.Compression.Codec == batch.CodecNone:
			// The record's producer may have compressed it too.
			options.Compression = batch.Compression{Codec: batch.CodecZstd, Level: 9}
		case isTooLarge && copies == copyAll:
			return 0, 0, fmt.Errorf("%w: a copy has %d bytes: raise the topic's max.message.bytes and "+
				"segment.bytes, or set %s=false on the group", err, len(raw), copyProperty)
		case isTooLarge && len(raw) <= b.limit:
			b.limit = len(raw) - 1
		default:
			return b.last, written, err
		}
	}
}

// produce appends a batch to a partition and waits for all in-sync replicas.
func (s *Service) produce(topic *metaimage.Topic, partition int32, raw []byte) error {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = 12, -1, int32(coordinatorTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: raw}}}}
	leader := topic.Partition(partition).Leader
	if leader == metaimage.NoLeader {
		return kafka.ErrLeaderNotAvailable
	}
	resp, _ := receive(s, s.send(leader, req)).(*kmsg.ProduceResponse)
	if resp == nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return fmt.Errorf("broker %d did not respond", leader)
	}
	switch r := &resp.Topics[0].Partitions[0]; {
	case r.ErrorCode == 0:
		return nil
	case r.ErrorMessage != nil:
		return fmt.Errorf("%w: %s", kafka.ErrorCode(r.ErrorCode), *r.ErrorMessage)
	default:
		return kafka.ErrorCode(r.ErrorCode)
	}
}

// letterBatch builds a batch for the dead-letter topic.
type letterBatch struct {
	p       *partition
	letters []window.DeadLetter
	copies  copyRule
	limit   int // the size of a batch with one copy
	fillTo  int // the size of a batch with several letters
	now     int64

	builder *batch.Builder
	last    int64 // the batch covers the letters up to this offset
	full    bool
	err     error
}

// fill adds the first letters. It reads the log even if the records are not copied, because
// transaction markers and compacted offsets have no dead letters.
func (b *letterBatch) fill() error {
	from := b.letters[0].First
	ext, err := b.p.readAt(from)
	if errors.Is(err, kafka.ErrOffsetOutOfRange) {
		return b.fillDeleted()
	}
	if ext == nil {
		return cmp.Or(err, fmt.Errorf("offset %d cannot be read yet", from))
	}
	defer ext.Release()
	r := b.p.newReader(ext)
	defer r.close()
	for position := int64(0); position < ext.Len && !b.full && b.last < b.letters[len(b.letters)-1].Last || position == 0; {
		h, err := r.header(position)
		if err != nil {
			return err
		}
		if l := b.letterFrom(h.BaseOffset); l != nil && l.First <= h.LastOffset() && !h.IsControl() {
			if err := r.records(b.p.s.cfg.Host, position, h, b.add); errors.Is(err, errMalformed) {
				b.addUnread(h.BaseOffset, h.LastOffset())
			} else if err != nil {
				return err
			}
		}
		if position += int64(h.Size()); !b.full {
			b.last = h.LastOffset()
		}
	}
	if !ext.Valid() {
		return logdir.ErrOutOfRange
	}
	return b.err
}

// fillDeleted adds letters without a copy for records that retention has deleted.
func (b *letterBatch) fillDeleted() error {
	st, ok := b.p.replica.Status()
	if !ok {
		return kafka.ErrNotLeaderOrFollower
	}
	l := &b.letters[0]
	if b.last = l.Last; l.First < st.LogStart {
		b.last = min(l.Last, st.LogStart-1)
	}
	b.addUnread(l.First, b.last)
	return b.err
}

// unread is the timestamp of a record that could not be read.
const unread = math.MinInt64

// addUnread adds the letters for the offsets first to last without a copy of their records.
func (b *letterBatch) addUnread(first, last int64) {
	for _, l := range b.letters {
		for offset := max(first, l.First); offset <= min(last, l.Last) && !b.full; offset++ {
			b.add(&batch.Record{Offset: offset, Timestamp: unread})
		}
	}
}

// letterFrom returns the first letter that ends at or after an offset, or nil.
func (b *letterBatch) letterFrom(offset int64) *window.DeadLetter {
	i, _ := slices.BinarySearchFunc(b.letters, offset, func(l window.DeadLetter, offset int64) int { return cmp.Compare(l.Last, offset) })
	if i == len(b.letters) {
		return nil
	}
	return &b.letters[i]
}

// add adds the dead letter of a record, if it has one.
func (b *letterBatch) add(r *batch.Record) {
	l := b.letterFrom(r.Offset)
	if b.full || l == nil || l.First > r.Offset {
		return
	}
	letter := batch.NewRecord{Timestamp: b.now, Headers: b.context(l, r.Offset)}
	if b.copies != copyNone {
		letter = b.withCopy(letter, r)
	}
	if isBare := letter.Key == nil && letter.Value == nil && len(letter.Headers) == contextHeaders; isBare {
		letter.Headers = append(letter.Headers, letterHeader(shareapi.DeadLetterTopicID, b.p.key.Topic.String()))
		if r.Timestamp != unread {
			stamp := strconv.FormatInt(r.Timestamp, 10)
			letter.Headers = append(letter.Headers, letterHeader(shareapi.DeadLetterTimestamp, stamp))
		}
	}
	if b.builder.Count() > 0 && b.builder.SizeWith(letter) > b.fillTo {
		b.full, b.last = true, r.Offset-1
		return
	}
	b.err = cmp.Or(b.err, b.builder.Append(letter))
}

// withCopy returns a letter with the content of its record, or with a note if the rule omits it.
func (b *letterBatch) withCopy(letter batch.NewRecord, r *batch.Record) batch.NewRecord {
	whole := batch.NewRecord{Timestamp: b.now, Key: r.Key, Value: r.Value}
	for it := r.Headers(); ; {
		h, ok := it.Next()
		if !ok {
			break
		}
		if !bytes.HasPrefix(h.Key, []byte(headerPrefix)) {
			whole.Headers = append(whole.Headers, h)
		}
	}
	whole.Headers = append(whole.Headers, letter.Headers...)
	if b.copies == copyAll || batch.HeaderSize+batch.RecordSize(0, whole) <= b.limit {
		return whole
	}
	message := &letter.Headers[contextHeaders-1]
	message.Value = append(message.Value, " The record was too large to copy."...)
	return letter
}

// A dead letter has contextHeaders headers whose names start with headerPrefix (KIP-1191).
const (
	headerPrefix   = "__dlq.errors."
	contextHeaders = 6
)

func letterHeader(name, value string) batch.RecordHeader {
	return batch.RecordHeader{Key: []byte(headerPrefix + name), Value: []byte(value)}
}

func (b *letterBatch) context(l *window.DeadLetter, offset int64) (headers []batch.RecordHeader) {
	message := "Offset delivery count exceeded the threshold."
	if l.Rejected {
		message = "Offset rejected by client."
	}
	for _, h := range [contextHeaders][2]string{
		{"topic", b.p.topic}, {"partition", strconv.Itoa(int(b.p.key.Partition))}, {"offset", strconv.FormatInt(offset, 10)},
		{"group", b.p.key.Group}, {"delivery.count", strconv.Itoa(int(l.Count))}, {"message", message},
	} {
		headers = append(headers, letterHeader(h[0], h[1]))
	}
	return headers
}

// readAt returns the batches from an offset, or nil if there are none.
func (p *partition) readAt(offset int64) (*logdir.Extent, error) {
	m := &shard.Fetch{Wait: shard.NewFetchWait(), Parts: []shard.FetchPart{{Handle: p.replica, Ask: p.ask(offset, deadLetterBytes, false)}}}
	m.Wait.Arm(1, 0)
	m.Send()
	for !m.Wait.Answered() {
		life.Receive(p.s.cfg.Life, m.Wait.Wake())
	}
	switch a := &m.Parts[0].Answer; {
	case a.Code != kafka.ErrNone:
		return nil, a.Code
	case a.Remote != nil:
		return p.s.cfg.Tier.Reader().ReadWithin(a.Remote, a.Plan, p.s.cfg.Tier.Settings().FetchWait)
	case a.Available == 0:
		return nil, nil
	default:
		return p.replica.Read(a.Plan)
	}
}
