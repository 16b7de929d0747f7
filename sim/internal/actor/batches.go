package actor

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/records"
)

// Limits of generated records.
const (
	keys        = 23    // distinct keys per client
	TimesBackMs = 5_000 // maximum age of a client's timestamps
)

// hash returns the 64-bit FNV-1a hash of b.
func hash(b []byte) uint64 {
	h := fnv.New64a()
	h.Write(b)
	return h.Sum64()
}

// AppendValue appends a value of the given size. It consists of the number and bytes derived from
// it, some of which are compressible.
func AppendValue(b []byte, number uint64, size int) []byte {
	start := len(b)
	b = append(b, 'v')
	b = strconv.AppendUint(b, number, 10)
	b = append(b, ':')
	state := number*0x9e3779b97f4a7c15 + 1
	for len(b)-start < size {
		state ^= state << 13
		state ^= state >> 7
		state ^= state << 17
		run := int(state>>60) + 1
		for range min(run, size-(len(b)-start)) {
			b = append(b, 'a'+byte(state>>32)%26)
		}
	}
	return b
}

// tombstoneHeader is the key of the header that identifies a tombstone.
const tombstoneHeader = "deletes"

// identity returns the hash of a record's value, which identifies the record. A tombstone has no
// value and is identified by its header.
func identity(r *records.Record) uint64 {
	if isTombstone(r) {
		return hash(r.Headers[0].Value)
	}
	return hash(r.Value)
}

func isTombstone(r *records.Record) bool {
	return r.Value == nil && len(r.Headers) == 1 && r.Headers[0].Key == tombstoneHeader
}

// headersOf returns the headers for a record whose value has hash h. Half of all records have a
// header.
func headersOf(value []byte, h uint64) []kmsg.Header {
	if h%2 == 0 {
		return []kmsg.Header{{Key: "of", Value: value[:min(len(value), int(h%16))]}}
	}
	return nil
}

// keyOf returns the key of a record that was read. If the headers differ from those that were sent,
// keyOf appends them, so the checkers see a wrong key.
func keyOf(r *records.Record, valueHash uint64) string {
	same := func(a, b kmsg.Header) bool { return a.Key == b.Key && bytes.Equal(a.Value, b.Value) }
	if isTombstone(r) || slices.EqualFunc(r.Headers, headersOf(r.Value, valueHash), same) {
		return string(r.Key)
	}
	return fmt.Sprintf("%s, headers %q", r.Key, r.Headers)
}

// BatchMaker creates batches of unique records. It is not safe for concurrent use.
type BatchMaker struct {
	env    *Env
	writer records.Writer
	keyed  bool // every record has a key
	keys   int  // number of distinct keys
	last   int  // the latest key
	// tombstones is the inverse probability that a record is a tombstone, or 0 for none. Half of
	// the tombstones delete the latest key.
	tombstones int
	spreadMs   int64  // see TopicSpec.TimeSpread
	bytes      []byte // keys and values of the batch
}

// Suit configures the maker for a topic.
func (m *BatchMaker) Suit(s *TopicSpec) {
	m.keyed, m.keys, m.tombstones = s.Compacted, cmp.Or(s.Keys, keys), s.Tombstones
	m.spreadMs = s.TimeSpread.Milliseconds()
}

func NewBatchMaker(env *Env) *BatchMaker {
	m := &BatchMaker{env: env, keys: keys}
	m.writer.Framed = env.Rand.IntN(2) == 0
	return m
}

// Fill creates a batch of n records with values of up to valueBytes. b provides the codec and the
// producer fields.
func (m *BatchMaker) Fill(n, valueBytes int, b records.Batch) ([]byte, []history.Record, error) {
	b.LeaderEpoch = history.Unknown
	sent := make([]history.Record, n)
	now := m.env.Clock.Wall()
	if m.spreadMs > 0 && m.env.Rand.IntN(8) == 0 {
		now += m.env.Rand.Int64N(2*m.spreadMs) - m.spreadMs
	}
	m.bytes = m.bytes[:0]
	for i := range sent {
		number := m.env.Recorder.NewValue()
		at := len(m.bytes)
		m.bytes = AppendValue(m.bytes, number, m.env.Rand.IntN(valueBytes+1))
		one := records.Record{TimestampMs: now, Value: m.bytes[at:]}
		if m.env.Rand.IntN(8) == 0 {
			one.TimestampMs -= m.env.Rand.Int64N(TimesBackMs)
		}
		deletes := m.tombstones > 0 && m.env.Rand.IntN(m.tombstones) == 0
		k := m.env.Rand.IntN(m.keys + 1)
		if deletes && m.env.Rand.IntN(2) == 0 {
			k = m.last
		}
		if m.last = k; k > 0 || m.keyed {
			at := len(m.bytes)
			m.bytes = m.appendKey(m.bytes, k)
			one.Key = m.bytes[at:]
		}
		if deletes {
			one.Headers, one.Value = []kmsg.Header{{Key: tombstoneHeader, Value: one.Value}}, nil
		} else {
			one.Headers = headersOf(one.Value, hash(one.Value))
		}
		b.Records = append(b.Records, one)
		sent[i] = history.Record{
			Offset: history.Unknown, Epoch: history.Unknown, Key: string(one.Key), Value: identity(&one), TimestampMs: one.TimestampMs,
			ProducerID: b.ProducerID, ProducerEpoch: b.ProducerEpoch, Sequence: history.Unknown, Deletes: one.Value == nil,
		}
		if b.ProducerID >= 0 {
			sent[i].Sequence = records.Sequence(b.BaseSequence, int32(i))
		}
	}
	raw, err := m.writer.Write(&b)
	return raw, sent, err
}

// unusualKeys are the first keys of a compacted topic. They equal the keys of transaction markers, or
// differ only in their length or in their last byte.
var unusualKeys = [...]string{
	"\x00\x00\x00\x00", "\x00\x00\x00\x01", "\x00", "a key that is longer than a hash: 0", "a key that is longer than a hash: 1",
}

// appendKey appends the key with the number k.
func (m *BatchMaker) appendKey(b []byte, k int) []byte {
	if m.keyed && k < len(unusualKeys) {
		return append(b, unusualKeys[k]...)
	}
	return strconv.AppendInt(append(b, 'k'), int64(k), 10)
}

// errCorrupt indicates a received batch that no client can have written.
var errCorrupt = errors.New("received a corrupt batch")

// continues returns errCorrupt unless the records have consecutive offsets from position and
// nondecreasing epochs. No checksum covers those fields.
func continues(got []history.Record, position int64) error {
	epoch := int32(0)
	for i := range got {
		if got[i].Offset != position+int64(i) || got[i].Epoch < epoch {
			return fmt.Errorf("%w: offset %d of epoch %d where offset %d of epoch %d or later is next",
				errCorrupt, got[i].Offset, got[i].Epoch, position+int64(i), epoch)
		}
		epoch = got[i].Epoch
	}
	return nil
}

// BatchReader decodes fetched batches. The zero value is ready to use. It is not safe for concurrent use.
type BatchReader struct {
	reader   records.Reader
	Metadata bool // the records are from the metadata log
	// Aborted holds the aborted transactions of a fetch response. Each extends from its first
	// offset to its marker. The reader skips their records.
	Aborted []kmsg.FetchResponseTopicPartitionAbortedTransaction
	ended   []int64 // producers whose current transaction is aborted
}

// Read returns the records in raw. As clients do, it skips the records of the first batch that
// precede position, and an incomplete last batch. next is the offset after the last batch, or 0 if
// there is none. Any error wraps errCorrupt.
func (r *BatchReader) Read(raw []byte, position int64) (out []history.Record, next int64, err error) {
	r.ended = r.ended[:0]
	for first := true; len(raw) > 0; first = false {
		b, rest, err := records.Next(raw)
		if errors.Is(err, records.ErrPartial) {
			return out, next, nil
		}
		if err == nil {
			err = b.Check()
		}
		if err != nil {
			return nil, 0, fmt.Errorf("%w: %w", errCorrupt, err)
		}
		from := int64(0)
		if first && b.LastOffset() >= position {
			from = position
		}
		left, err := r.isAborted(b)
		if err == nil && !left {
			out, err = r.take(out, b, from)
		}
		if err != nil {
			return nil, 0, err
		}
		raw, next = rest, b.LastOffset()+1
	}
	return out, next, nil
}

// isAborted reports whether a batch belongs to an aborted transaction, using the algorithm of
// Kafka's clients.
func (r *BatchReader) isAborted(b *records.Batch) (bool, error) {
	r.Aborted = slices.DeleteFunc(r.Aborted, func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		begun := a.FirstOffset <= b.LastOffset()
		if begun {
			r.ended = append(r.ended, a.ProducerID)
		}
		return begun
	})
	i := slices.Index(r.ended, b.ProducerID)
	if i < 0 || !b.Transactional {
		return false, nil
	}
	if b.Control {
		if err := r.reader.Read(b); err != nil {
			return false, fmt.Errorf("%w: %w", errCorrupt, err)
		}
		if !b.Commits() {
			r.ended = slices.Delete(r.ended, i, i+1)
		}
	}
	return true, nil
}

// take appends the records of one batch, starting at offset from.
func (r *BatchReader) take(out []history.Record, b *records.Batch, from int64) ([]history.Record, error) {
	if b.Control {
		return out, nil
	}
	if err := r.reader.Read(b); err != nil {
		return nil, fmt.Errorf("%w: %w", errCorrupt, err)
	}
	for i := range b.Records {
		one := &b.Records[i]
		if b.BaseOffset+int64(one.Delta) < from {
			continue
		}
		got := history.Record{
			Offset: b.BaseOffset + int64(one.Delta), Epoch: b.LeaderEpoch, Key: string(one.Key), Value: identity(one), TimestampMs: one.TimestampMs,
			ProducerID: b.ProducerID, ProducerEpoch: b.ProducerEpoch, Sequence: history.Unknown, Deletes: isTombstone(one),
		}
		if b.ProducerID >= 0 && b.BaseSequence >= 0 {
			got.Sequence = records.Sequence(b.BaseSequence, one.Delta)
		}
		if r.Metadata {
			got.ProducerID = idsLeft(one.Value)
		} else {
			got.Key = keyOf(one, got.Value)
		}
		out = append(out, got)
	}
	return out, nil
}
