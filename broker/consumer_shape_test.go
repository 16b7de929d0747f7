package broker_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
	"github.com/moldau/moldau/internal/simhook/tune"
)

const copySource = "cluster/topic/generation"

// createMirrorTopic creates a topic that accepts batches of any shape.
func (c *client) createMirrorTopic(topic string, configs ...string) {
	c.t.Helper()
	c.createTopic(topic, 1, append(configs, "retention.ms=-1", mirrorapi.StateConfig+"=starting", mirrorapi.SourceConfig+"="+copySource)...)
	c.setConfigs(kmsg.ConfigResourceTypeTopic, topic, mirrorapi.StateConfig+"=following")
}

// appendCopies appends batches as a mirror does, and raises the log start offset to start.
func (c *client) appendCopies(topic string, start int64, batches ...[]byte) {
	c.t.Helper()
	op := mirrorapi.Request{Op: mirrorapi.OpAppend, Offset: start, State: mirrorapi.Following, Source: copySource}
	req := produceRequest(-1, topic, kafka.UUID{}, 0, slices.Concat(batches...))
	req.Version = 11
	req.Topics[0].Partitions[0].UnknownTags.Set(mirrorapi.Tag, op.Encode())
	var code kafka.ErrorCode
	c.eventually("the mirror topic's leader", func() bool {
		code = kafka.ErrorCode(c.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
		return code != kafka.ErrStaleControllerEpoch && code != kafka.ErrNotLeaderOrFollower
	})
	if code != kafka.ErrNone {
		c.t.Fatalf("append to %s: %s", topic, code)
	}
}

// logBuilder encodes consecutive batches.
type logBuilder struct {
	t       *testing.T
	next    int64
	batches [][]byte
}

func (l *logBuilder) add(raw []byte) {
	batch.SetBaseOffset(raw, l.next)
	h, err := batch.ParseHeader(raw)
	if err != nil {
		l.t.Fatal(err)
	}
	l.batches = append(l.batches, raw)
	l.next = h.NextOffset()
}

// empty adds a batch without records that covers n offsets.
func (l *logBuilder) empty(n int64) {
	raw := make([]byte, batch.HeaderSize)
	batch.PutEmpty(raw, 0, n-1, 0)
	l.add(raw)
}

// data adds a batch with the records whose bits are set in kept, followed by removed offsets.
func (l *logBuilder) data(o batch.BuilderOptions, kept uint, removed int64) {
	var list []batch.NewRecord
	for rest := kept; rest > 0; rest >>= 1 {
		list = append(list, oneRecord(time.Now().UnixMilli()))
	}
	raw := encoded(l.t, o, list...)
	h, _ := batch.ParseHeader(raw)
	codecs := batch.NewCodecs(batch.Limits{})
	body, err := codecs.Body(h, raw)
	var chosen batch.Selection
	if err == nil {
		err = chosen.Choose(h, body, func(r *batch.Record) bool { return kept>>r.Offset&1 == 1 })
	}
	if err == nil {
		raw, err = codecs.AppendSelected(nil, h, body, &chosen, -1)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	batch.Extend(raw, h.LastOffset()+removed)
	l.add(raw)
}

func (l *logBuilder) marker(producer int64, kind batch.ControlType) {
	o := batch.BuilderOptions{Producer: &batch.Producer{ID: producer, BaseSequence: batch.NoSequence}}
	raw, err := batch.EncodeControl(o, time.Now().UnixMilli(), batch.Control{Type: kind, EndTxn: &batch.EndTxnMarker{}})
	if err != nil {
		l.t.Fatal(err)
	}
	l.add(raw)
}

// emptyLast removes the records of the last batch, as the cleaner does with a producer's last batch.
func (l *logBuilder) emptyLast() {
	last := &l.batches[len(l.batches)-1]
	h, _ := batch.ParseHeader(*last)
	*last = batch.AppendEmptied(nil, h)
}

// randomLog returns a log with all kinds of batches that compaction, imports, mirrors, restores and
// repairs write. A transaction may be open at its end.
func randomLog(t *testing.T, seed uint64) *logBuilder {
	draw := rand.New(rand.NewPCG(seed, 0))
	span := func() int64 { return []int64{1, 2, 5, 1000}[draw.IntN(4)] }
	l := &logBuilder{t: t}
	for range 3 + draw.IntN(12) {
		o := batch.BuilderOptions{Compression: batch.Compression{Codec: []batch.Codec{batch.CodecNone, batch.CodecSnappy}[draw.IntN(2)]}}
		producer := draw.Int64N(2)
		switch draw.IntN(8) {
		case 0:
			l.data(o, 7, 0)
		case 1:
			l.data(o, 1+draw.UintN(15), span()-1)
		case 2, 3:
			for range 1 + draw.IntN(9) {
				l.empty(span())
			}
		case 4:
			o.Producer = &batch.Producer{ID: 10}
			l.data(o, 3, 0)
			l.emptyLast()
		case 5:
			l.marker(11, batch.ControlAbort)
			l.emptyLast()
		default:
			o.Producer = &batch.Producer{ID: producer}
			o.Transactional = true
			l.data(o, 1+draw.UintN(15), span()-1)
			for range draw.IntN(3) {
				l.empty(span())
			}
			if draw.IntN(6) > 0 {
				l.marker(producer, []batch.ControlType{batch.ControlAbort, batch.ControlCommit}[draw.IntN(2)])
			}
		}
	}
	if seed%4 == 1 { // nested aborted transactions
		for producer := range int64(2) {
			l.data(batch.BuilderOptions{Producer: &batch.Producer{ID: producer}, Transactional: true}, 1, 0)
		}
		l.marker(1, batch.ControlAbort)
		l.marker(0, batch.ControlAbort)
	}
	l.data(batch.BuilderOptions{Compression: batch.Compression{Codec: batch.CodecSnappy}}, 3, 1)
	for range draw.IntN(3) * 4 {
		l.empty(span())
	}
	return l
}

// Every response to a consumer has the shape that package consumerread describes, whatever the log
// holds. The node restarts in the middle of each log, which starts a new leader epoch and leaves
// segments that it knows nothing about.
func TestConsumerResponsesHaveKafkasShape(t *testing.T) {
	logs := uint64(40)
	if testing.Short() {
		logs = 10
	}
	for i, storage := range []string{"local", "encrypted", "tiered"} {
		t.Run(storage, func(t *testing.T) {
			w := newTierCluster(t)
			if storage == "encrypted" {
				w.giveKeys(1)
			}
			w.restart()
			built := make([]*logBuilder, logs)
			for seed := range logs {
				topic := fmt.Sprint("seed-", seed)
				configs := []string{fmt.Sprint("internal.segment.bytes=", []int{300, 1000, 100_000}[seed%3])}
				if storage == "tiered" {
					configs = []string{"internal.segment.bytes=300", "remote.storage.enable=true", "local.retention.bytes=0"}
				}
				w.createMirrorTopic(topic, configs...)
				built[seed] = randomLog(t, uint64(i)<<32|seed)
				for _, b := range built[seed].batches[:len(built[seed].batches)/2] {
					w.appendCopies(topic, 0, b)
				}
			}
			w.restart()
			for seed, l := range built {
				for _, b := range l.batches[len(l.batches)/2:] {
					w.appendCopies(fmt.Sprint("seed-", seed), 0, b)
				}
			}
			if storage == "tiered" {
				w.eventually("tiered records in most logs", func() bool { // an open transaction prevents uploads
					tiered := uint64(0)
					for seed := range logs {
						if w.lookUpIn(fmt.Sprint("seed-", seed), 0, replica.TimestampEarliestLocal).Offset > 0 {
							tiered++
						}
					}
					return tiered > logs/2
				})
			}
			for seed, l := range built {
				topic := fmt.Sprint("seed-", seed)
				w.wantConsumerShapes(topic)
				if seed%3 == 0 && storage != "tiered" { // deleted records
					w.appendCopies(topic, l.next*int64(1+seed%4)/5)
					w.wantConsumerShapes(topic)
				}
			}
			if storage == "tiered" && len(w.bucket.dataReads()) == 0 {
				t.Error("nothing was read from the object store")
			}
		})
	}
}

// One fetch passes a million removed offsets in an extended batch, and another million in empty batches
// of many segments, although its size limit has room for only one batch.
func TestOneFetchSkipsAMillionOffsets(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New())
	defer n.stop()
	c := n.client()
	c.createMirrorTopic("t", "internal.segment.bytes=70000")
	l := logBuilder{t: t}
	l.data(batch.BuilderOptions{}, 1, 1_000_000)
	for range 10_000 {
		l.empty(100)
	}
	want := l.next
	l.data(batch.BuilderOptions{}, 1, 0)
	for some := range slices.Chunk(l.batches, 1000) {
		c.appendCopies("t", 0, some...)
	}
	p := c.fetchAll(consumerFetch{topic: "t", offset: 1, maxBytes: 1}.request()).Topics[0].Partitions[0]
	got := values(t, p.RecordBatches)
	if !slices.Equal(got, []string{fmt.Sprint(want, "=v")}) {
		t.Errorf("got %q and %s, want the record at offset %d", got, kafka.ErrorCode(p.ErrorCode), want)
	}
}

// Empty batches between small batches must not end the response. A compacted topic with transactions
// has one after most markers.
func TestEmptyBatchesDoNotShortenResponses(t *testing.T) {
	t.Parallel()
	n := startNode(t, memfs.New(), shareProperties()...)
	defer n.stop()
	c := n.client()
	c.createMirrorTopic("t")
	c.configureGroup("g", "share.auto.offset.reset=earliest")
	l := logBuilder{t: t}
	for range 50 {
		l.empty(1)
		l.empty(2)
		l.data(batch.BuilderOptions{}, 1, 0)
	}
	c.appendCopies("t", 0, l.batches...)
	m := c.joinShare("g", "a", "t")
	req := m.fetchRequest()
	req.MinBytes = 1
	for consumer, raw := range map[string][]byte{ //det:ok the cases are independent
		"consumer":       c.fetch("t", 0, 0).RecordBatches,
		"share consumer": m.roundTrip(req).(*kmsg.ShareFetchResponse).Topics[0].Partitions[0].Records,
	} {
		got, err := decodeBatches(raw)
		if err != nil || len(got) != 50 || len(values(t, raw)) != 50 {
			t.Errorf("a %s got %d batches, want the 50 with records: %v", consumer, len(got), err)
		}
	}
}

// A consumer never gets only empty batches because the next record's object is not available.
func TestSkippingWaitsForTheObjectStore(t *testing.T) {
	w := newTierWorld(t)
	w.createMirrorTopic("t", "internal.segment.bytes=130", "remote.storage.enable=true", "local.retention.bytes=0")
	l := logBuilder{t: t}
	l.empty(5)
	l.empty(5)
	for range 3 {
		l.data(batch.BuilderOptions{}, 1, 0)
	}
	for _, b := range l.batches {
		w.appendCopies("t", 0, b)
	}
	w.awaitOffset(replica.TimestampEarliestLocal, 12)
	w.bucket.inject(func(op simstore.Op, name string) simstore.Fault {
		if strings.HasSuffix(name, "-10.data") {
			return simstore.Fault{Err: simstore.ErrUnavailable}
		}
		return simstore.Fault{}
	})
	code := w.fetchFailure(0)
	if code != kafka.ErrKafkaStorageError {
		t.Errorf("got %s, want KAFKA_STORAGE_ERROR", code)
	}
	w.bucket.inject(nil)
	w.eventually("the first record", func() bool {
		return slices.Equal(values(t, w.fetch("t", 0, 0).RecordBatches), []string{"10=v"})
	})
}

// Skipping stops at corrupt bytes, also if they look like an empty batch. A repair may bring their records back.
func TestSkippingStopsAtCorruption(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n := startNode(t, fsys)
	defer n.stop()
	c := n.client()
	c.createMirrorTopic("t")
	l := logBuilder{t: t}
	l.empty(5)
	l.data(batch.BuilderOptions{}, 1, 0)
	l.data(batch.BuilderOptions{}, 1, 0)
	c.appendCopies("t", 0, l.batches...)
	overwriteFirstSegment(t, fsys, 2*batch.HeaderSize-1, []byte{0}) // the record count of the second batch
	c.eventually("the hole", func() bool {
		p := c.fetch("t", 0, 0)
		h, _, _, err := batch.Next(p.RecordBatches)
		if err == nil && h.BaseOffset != 5 {
			t.Fatalf("the response starts with %s", h.String())
		}
		return kafka.ErrorCode(p.ErrorCode) == kafka.ErrCorruptMessage
	})
}

func overwriteFirstSegment(t *testing.T, fsys *memfs.FS, position int, b []byte) {
	f, err := fsys.Open("data/t-0/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, err = f.WriteAt(b, int64(position))
	if err != nil {
		t.Fatal(err)
	}
}

// The transaction index lists an abort whose marker has been emptied. A client that received this entry
// with the producer's next transaction would discard the committed records.
func TestAbortWithoutItsMarkerIsNotListed(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n := startNode(t, fsys)
	defer n.stop()
	c := n.client()
	c.createMirrorTopic("t")
	l := logBuilder{t: t}
	for _, end := range []batch.ControlType{batch.ControlAbort, batch.ControlCommit} {
		l.data(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, 1, 1)
		l.marker(1, end)
	}
	c.appendCopies("t", 0, l.batches...)
	f := consumerFetch{topic: "t", offset: 2, maxBytes: 1 << 20, committed: true}
	if listed := c.fetchLoaded(f).AbortedTransactions; len(listed) != 1 {
		t.Fatalf("the marker comes with the aborted transactions %v", listed)
	}
	marker := l.batches[1]
	marker[batch.HeaderSize-1] = 0 // the record count
	batch.Reframe(marker, batch.CodecNone)
	overwriteFirstSegment(t, fsys, len(l.batches[0]), marker)
	p := c.fetchLoaded(f)
	if got := values(t, p.RecordBatches); got[0] != "3=v" || len(p.AbortedTransactions) > 0 {
		t.Errorf("got %q with the aborted transactions %v", got, p.AbortedTransactions)
	}
}

// As in Kafka, fetch.min.bytes does not apply below the active segment.
func TestMinBytesDoesNotDelayABacklog(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		w := newCluster(t)
		defer w.stopAll()
		w.tuning = tune.Params{SegmentBytesMax: 1000}
		n := w.begin(1, shareProperties(config.Property{Name: "log.retention.ms", Value: "-1"})...)
		n.awaitReady()
		c := n.queue()
		large := strings.Repeat("x", 600)
		const wait = 10 * time.Second
		req := consumerFetch{topic: "t", maxBytes: 1 << 20}.request()
		req.MinBytes = 1 << 20
		req.MaxWaitMillis = int32(wait.Milliseconds())
		wantWait := func(what string, req kmsg.Request, want bool) {
			t.Helper()
			began := time.Now()
			c.roundTrip(req)
			if took := time.Since(began); (took >= wait) != want {
				t.Errorf("%s took %s", what, took)
			}
		}
		c.enqueue(records(t, batch.CodecNone, large))
		wantWait("a fetch in the active segment", req, true)

		written := make(chan struct{})
		producer := n.client()
		time.AfterFunc(time.Second, func() {
			defer close(written)
			producer.produce("t", 0, -1, records(t, batch.CodecNone, large))
		})
		wantWait("a fetch whose segment is closed while it waits", req, false)
		<-written
		wantWait("a fetch in a closed segment", req, false)
		share := c.joinShare("g", "a", "t").fetchRequest()
		share.MinBytes = req.MinBytes
		wantWait("a share fetch in a closed segment", share, false)
	})
}
