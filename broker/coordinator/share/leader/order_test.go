package leader

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/batch"
)

func ordered(more config.Map) config.Map {
	properties := config.Map{"moldau.share.order": "key"}
	maps.Copy(properties, more)
	return properties
}

// keyedBatch encodes one record of 200 bytes for each word. A word is KEY, KEY,HEADER=TEXT, or - for no key.
func (w *world) keyedBatch(opts batch.BuilderOptions, words string) []byte {
	b := batch.NewBuilder(opts)
	for word := range strings.FieldsSeq(words) {
		key, header, _ := strings.Cut(word, ",")
		r := batch.NewRecord{Timestamp: w.s.cfg.Clock.Wall(), Value: fmt.Appendf(nil, "%-200s", word)}
		if key != "-" {
			r.Key = []byte(key)
		}
		if name, text, ok := strings.Cut(header, "="); ok {
			r.Headers = []batch.RecordHeader{{Key: []byte(name), Value: []byte(text)}}
		}
		w.check(b.Append(r))
	}
	raw, err := b.Build(batch.NewCodecs(batch.Limits{}))
	w.check(err)
	return raw
}

func (w *world) produceKeys(words string) { w.append(w.keyedBatch(batch.BuilderOptions{}, words), nil) }

func after(list []Acks) func(*Fetch) { return func(f *Fetch) { f.Acks = list } }

func exactly(records int64) func(*Fetch) {
	return func(f *Fetch) { f.MaxRecords, f.Exact = records, true }
}

func TestOrderThroughFailures(t *testing.T) {
	run(t, ordered(config.Map{"moldau.share.redelivery.backoff.ms": "5000"}), func(w *world) {
		a, b := w.open("a"), w.open("b")
		w.produceKeys("x x y - -")
		w.produceKeys("x")
		w.wantFetch(a, "0-0#1 2-4#1")
		w.wantFetch(b, "")
		w.wantAck(a, acks(2, window.Accept, window.Accept, window.Accept), kafka.ErrNone)
		w.wantFetch(a, "", after(acks(0, window.Release)))
		w.pass(5 * time.Second)
		w.wantFetch(b, "0-0#2")
		w.wantFetch(a, "0-0#3", func(f *Fetch) { f.MaxWait = time.Minute }) // the lock expires
		w.elect(1)
		w.wantFetch(b, "0-0#3")
		w.wantFetch(b, "1-1#1", after(acks(0, window.Reject)))
		w.wantStoredStart(1)
		w.wantFetch(b, "5-5#1", after(acks(1, window.Accept)))
	})
}

func TestAcknowledgementWakesTheSuccessor(t *testing.T) {
	run(t, ordered(nil), func(w *world) {
		a, b := w.open("a"), w.open("b")
		w.produceKeys("x x")
		w.wantFetch(a, "0-0#1")
		got := make(chan string, 1)
		go func() { got <- w.fetch(b, func(f *Fetch) { f.MaxWait = time.Minute }) }()
		w.pass(time.Second)
		w.wantAck(a, acks(0, window.Accept), kafka.ErrNone)
		if w.pass(time.Millisecond); len(got) == 0 {
			t.Error("the waiting fetch did not return")
		}
		if acquired := <-got; acquired != "1-1#1" {
			t.Errorf("acquired %q", acquired)
		}
	})
}

func TestOrderByHeader(t *testing.T) {
	run(t, ordered(config.Map{"moldau.share.order.header": "h"}), func(w *world) {
		w.produceKeys("x,h=1 y,h=1 x,h=2 z z 2")
		w.wantFetch(w.open("a"), "0-0#1 2-3#1")
	})
}

func TestDelayedRecordBlocksItsKeyUntilItIsDeleted(t *testing.T) {
	run(t, ordered(config.Map{"moldau.share.delay.header": "at"}), func(w *world) {
		a := w.open("a")
		w.produceKeys("x,at=1h")
		w.produceKeys("x y")
		w.wantFetch(a, "2-2#1")
		w.wantFetch(a, "", after(acks(2, window.Accept)))
		w.deleteRecords(1)
		w.pass(2 * leadershipCheck)
		w.wantFetch(a, "1-1#1")
	})
}

func TestPendingDeadLetterBlocksItsKey(t *testing.T) {
	run(t, ordered(config.Map{"errors.deadletterqueue.topic.name": "dlq.g"}), func(w *world) {
		w.createTopic("dlq.g", 2)
		a := w.open("a")
		w.produceKeys("x x")
		w.wantFetch(a, "0-0#1")
		w.wantFetch(a, "", after(acks(0, window.Reject)))
		w.configure(metaimage.ResourceTopic, "dlq.g", config.Map{deadLetterProperty: "true"})
		w.wantFetch(a, "1-1#1", func(f *Fetch) { f.MaxWait = time.Minute })
	})
}

func TestAbortedRecordsBlockNothing(t *testing.T) {
	run(t, ordered(nil), func(w *world) {
		w.append(w.keyedBatch(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, "x x"), nil)
		w.append(w.keyedBatch(batch.BuilderOptions{Producer: &batch.Producer{ID: 2}, Transactional: true}, "x"), nil)
		w.endTransaction(1, batch.ControlAbort)
		w.endTransaction(2, batch.ControlCommit)
		w.produceKeys("x")
		a := w.open("a")
		w.wantFetch(a, "2-2#1")
		w.wantFetch(a, "5-5#1", after(acks(2, window.Accept)))
	})
}

// The order applies to a fetch that is already waiting. Existing locks block their keys.
func TestOrderEnabledUnderLoad(t *testing.T) {
	run(t, nil, func(w *world) {
		a, b := w.open("a"), w.open("b")
		w.produceKeys("x x")
		w.wantFetch(a, "0-1#1")
		got := make(chan string)
		go func() { got <- w.fetch(b, func(f *Fetch) { f.MaxWait = 10 * time.Second }) }()
		w.pass(time.Second)
		w.configure(metaimage.ResourceGroup, "g", ordered(nil))
		w.produceKeys("x y")
		if acquired := <-got; acquired != "3-3#1" {
			t.Errorf("acquired %q", acquired)
		}
		w.wantFetch(a, "", after(acks(0, window.Accept)))
		w.wantFetch(a, "2-2#1", after(acks(1, window.Accept)))
	})
}

func TestMalformedBatchIsDeliveredAlone(t *testing.T) {
	run(t, ordered(nil), func(w *world) {
		w.produceKeys("x")
		raw := w.keyedBatch(batch.BuilderOptions{}, "y z")
		raw[batch.HeaderSize] = 0xff // the length of the first record
		batch.Extend(raw, 1)
		w.append(raw, nil)
		w.produceKeys("u")
		a := w.open("a")
		w.wantFetch(a, "0-0#1")
		w.wantFetch(a, "")
		w.wantFetch(a, "1-2#1", after(acks(0, window.Accept)))
		w.wantFetch(a, "", after(acks(1, window.Reject)))
		w.wantFetch(a, "3-3#1", after(acks(2, window.Reject)))
	})
}

// A batch is decoded in several steps, and each may have to wait for memory.
func TestOrderedFetchWaitsForMemory(t *testing.T) {
	run(t, ordered(nil), func(w *world) {
		w.produceKeys("x y z")
		m := &memory{scarce: true}
		w.wantFetch(w.open("a"), "0-1#1", func(f *Fetch) { f.Memory, f.MaxBytes = m, 600 })
		if m.waits != 2 || m.held < 400 || m.held > 600 {
			t.Errorf("%d waits, and %d bytes are held", m.waits, m.held)
		}
	})
}

// sent returns the offsets of the records in a response, and its size.
func (w *world) sent(ss *Session, change func(*Fetch)) (offsets string, bytes int) {
	r := &Fetch{MaxWait: time.Second, MinBytes: 1, MaxBytes: 1 << 20, Memory: &memory{}}
	r.Allowed = func(string) bool { return true }
	change(r)
	ext := w.s.Fetch(ss, r)[0].Extent
	defer ext.Release()
	var list []int64
	for rest := ext.Unsealed(); len(rest) > 0; {
		h, raw, next, err := batch.Next(rest)
		w.check(err)
		w.check(batch.CheckCRC(raw))
		w.check(w.Body(h, raw, func(body []byte) error {
			var all batch.Selection
			return all.Choose(h, body, func(r *batch.Record) bool {
				list = append(list, r.Offset)
				return true
			})
		}))
		rest = next
	}
	return fmt.Sprint(list), int(ext.Len)
}

func TestResponsesContainOnlyAcquiredRecords(t *testing.T) {
	var keys []string
	for i := range 1000 {
		keys = append(keys, fmt.Sprint(i))
	}
	for _, properties := range []config.Map{nil, ordered(nil)} {
		for _, codec := range []batch.Codec{batch.CodecNone, batch.CodecZstd} {
			run(t, properties, func(w *world) {
				opts := batch.BuilderOptions{Compression: batch.Compression{Codec: codec}}
				w.append(w.keyedBatch(opts, strings.Join(keys, " ")), nil)
				a := w.open("a")
				for offset := range 3 {
					if got, bytes := w.sent(a, exactly(1)); got != fmt.Sprint([]int{offset}) || bytes > 300 {
						t.Errorf("%v, codec %v: sent %.40s in %d bytes", properties, codec, got, bytes)
					}
				}
			})
		}
	}
}

// Only the first fetch from a large batch needs the memory for that batch.
func TestFewRecordsComeFromTheCache(t *testing.T) {
	run(t, config.Map{"moldau.share.delay.header": "at"}, func(w *world) {
		w.produceKeys("x x,at=1h " + strings.Repeat("x ", 100))
		a, m := w.open("a"), &memory{scarce: true, held: 1000}
		w.wantFetch(a, "0-0#1", exactly(1))
		if w.wantFetch(a, "2-3#1", exactly(2), func(f *Fetch) { f.Memory = m }); m.waits != 0 {
			t.Errorf("the fetch has waited for memory %d times", m.waits)
		}
	})
}

func TestUnorderedGroupGetsMostlyAcquiredBatchesUnchanged(t *testing.T) {
	run(t, nil, func(w *world) {
		for range 3 {
			w.produceKeys("a b c")
		}
		a := w.open("a")
		w.wantFetch(a, "0-8#1")
		release := []int8{window.Accept, window.Release, window.Release, window.Accept, window.Accept, window.Accept}
		w.wantAck(a, acks(0, append(release, window.Accept, window.Release, window.Accept)...), kafka.ErrNone)
		if got, _ := w.sent(a, exactly(10)); got != "[0 1 2 7]" {
			t.Errorf("sent %s", got)
		}
	})
}

func TestDecodedBatchesAreBounded(t *testing.T) {
	run(t, ordered(nil), func(w *world) {
		w.s.decoded.limit = 2000
		a := w.open("a")
		for i := range 10 {
			w.produceKeys("- -")
			w.wantFetch(a, fmt.Sprintf("%d-%d#1", 2*i, 2*i+1))
		}
		if cache := &w.s.decoded; len(cache.queue) != 2 || cache.bytes > cache.limit {
			t.Errorf("the cache has %d batches and %d bytes", len(cache.queue), cache.bytes)
		}
		w.pass(decodedLife)
		if w.wantFetch(a, ""); w.s.decoded.bytes != 0 {
			t.Errorf("the cache keeps %d bytes", w.s.decoded.bytes)
		}
	})
}
