package matrix

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A history has one plain producer, two idempotent producers and three transactional producers.
const (
	plainProducer      = 0
	firstTransactional = 3
	producers          = 6
)

const (
	// segmentMs is the topic's segment.ms. A batch that skips this time starts a segment.
	segmentMs = 3_600_000
	// segmentBytes is the topic's segment.bytes, and the smallest that Kafka allows.
	segmentBytes = 1 << 20
	// ballastBytes is the size of a value that keeps the log cleaner from merging its segment with a similar one.
	ballastBytes = segmentBytes * 6 / 10
	// probeKey is the key of ballast and of probes. Each compaction keeps only one small record of it.
	probeKey = "probe"
	// disorderMs is the most by which a timestamp precedes the time of the history.
	disorderMs = 50
)

// ending is what happens to a log after its last compaction.
type ending int

const (
	plainEnding ending = iota
	tieredEnding
	movedEnding
	movedTieredEnding
	gapEnding
)

// history is everything that a seed determines.
type history struct {
	seed             uint64
	encrypted        bool
	expireTombstones bool
	steps            []step
	log              model // the result of the steps
	reads            []read
}

func (h *history) topic() string { return fmt.Sprint("seed-", h.seed) }

// generator builds a history. Each of its methods adds steps and applies them to the model.
type generator struct {
	*history
	rng     *rand.Rand
	nowMs   int64
	keys    int     // the number of keys that ordinary records share
	writers []int   // the producers that this history uses
	times   []int64 // the timestamp of one record of each batch
	moved   bool    // the partition has moved since its last compaction
}

// generate returns a history with up to three rounds of writes that end with a compaction, and a tail in the
// active segment. Only a compaction's result is predictable, so the log cleaner is off during the rounds.
func generate(seed uint64) *history {
	g := &generator{history: &history{seed: seed}, rng: rand.New(rand.NewPCG(seed, 0))}
	// The main features take turns, so that the first seeds cover them all. The periods have no common divisor.
	g.encrypted = seed%5 == 4
	ending := []ending{plainEnding, tieredEnding, gapEnding, movedEnding, plainEnding, movedTieredEnding, plainEnding}[(seed+6)%7]
	g.writers = [][]int{{0, 1, 2, 3, 4, 5}, {1, 2}, {3, 4, 5}, {0}, {0, 3}, {0, 1, 2}}[(seed+5)%6]
	g.expireTombstones = ending == gapEnding || g.chance(30)
	g.keys = pick(g, 3, 20, 200)
	for producer := plainProducer + 1; producer < producers; producer++ {
		if slices.Contains(g.writers, producer) {
			g.replace(producer)
		}
	}
	rounds := pick(g, 1, 1, 2, 3)
	if seed%11 == 7 && ending != gapEnding {
		rounds = 0
	}
	for range rounds {
		g.add(setCompaction{on: false})
		g.round()
		g.compact()
	}
	if rounds == 0 {
		g.uncompacted()
	}
	if ending == gapEnding {
		g.trailingGap()
	} else {
		g.tail(ending)
	}
	g.reads = []read{g.read(fromStart), g.read(fromOffset), g.read(fromTime)}
	return g.history
}

func pick[T any](g *generator, choices ...T) T { return choices[g.rng.IntN(len(choices))] }

func (g *generator) chance(percent int) bool { return g.rng.IntN(100) < percent }

func (g *generator) add(s step) { g.steps = append(g.steps, s) }

// round adds the writes that precede a compaction.
func (g *generator) round() {
	for range 5 + g.rng.IntN(30) {
		switch n := g.rng.IntN(100); {
		case n < 10:
			g.churn()
		case n < 18:
			g.table()
		case n < 26:
			g.roll()
		case n < 29:
			g.move()
		default:
			g.ordinary()
		}
	}
}

// uncompacted adds several segments that are never compacted. It ends like a compaction, with a new segment.
func (g *generator) uncompacted() {
	for range 1 + g.rng.IntN(4) {
		for range 5 + g.rng.IntN(15) {
			g.ordinary()
		}
		g.roll()
	}
	g.endTransactions()
	g.roll()
}

// tail adds the steps after the last compaction. They can leave transactions open.
func (g *generator) tail(e ending) {
	active := g.log.end - 1
	tiered := e == tieredEnding || e == movedTieredEnding
	moves := e == movedEnding || e == movedTieredEnding
	// A compacted topic cannot be tiered. A new replica rolls its segments elsewhere, so it could compact the tail.
	if tiered || moves {
		g.add(setCompaction{on: false})
	}
	if tiered {
		g.add(tier{localStart: active})
	}
	for range pick(g, 0, 3, 20) {
		g.ordinary()
	}
	if moves {
		g.move()
	}
	if g.chance(60) {
		g.endTransactions()
	}
}

// trailingGap ends the stable part of the log with expired tombstones, so that no record follows a gap.
func (g *generator) trailingGap() {
	const (
		blocker = firstTransactional     // its transaction delays the compaction until all tombstones are written
		opener  = firstTransactional + 1 // its transaction starts the active segment, and stays open
	)
	g.replace(blocker)
	g.replace(opener)
	g.produce(blocker, record{key: "blocker", value: []byte("x")})
	for i := range 2 {
		padding := []kmsg.Header{{Key: "padding", Value: make([]byte, ballastBytes)}}
		g.produceWith(kgo.NoCompression(), plainProducer, record{key: fmt.Sprint("large-", i), headers: padding})
	}
	probe := g.probe()
	g.produce(plainProducer, record{key: "last", value: []byte("x")})
	tombstones := make([]record, pick(g, 1, 10, 200, 1000))
	for i := range tombstones {
		tombstones[i].key = fmt.Sprint("key-", i)
	}
	g.produce(plainProducer, tombstones...)
	last := g.log.end - 1
	g.skipSegmentTime()
	g.produce(opener, record{key: "open", value: []byte("x")})
	g.endTransaction(blocker)
	g.log.compact()
	g.add(awaitRemoval{offset: probe})
	g.log.expireTombstones()
	g.add(cleanAgain{})
	g.add(awaitRemoval{offset: last})
}

// ordinary adds a step that starts no segment.
func (g *generator) ordinary() {
	producer := pick(g, g.writers...)
	switch n := g.rng.IntN(100); {
	case n < 3:
		g.deleteRecords()
	case n < 13 && producer != plainProducer:
		g.replace(producer)
	case n < 50 && g.log.inTransaction(producer):
		g.endTransaction(producer)
	default:
		batch := make([]record, pick(g, 1, 1, 2, 5, 20))
		for i := range batch {
			batch[i] = g.ordinaryRecord(g.log.end + int64(i))
		}
		g.produce(producer, batch...)
	}
}

func (g *generator) ordinaryRecord(offset int64) record {
	r := record{key: fmt.Sprint("key-", g.rng.IntN(g.keys))}
	if g.chance(10) {
		r.key = fmt.Sprint("unique-", offset)
	}
	if g.chance(85) {
		r.value = make([]byte, pick(g, 1, 10, 100, 1000))
		for i := range r.value {
			r.value[i] = 'a' + byte(g.rng.IntN(16))
		}
	}
	for i := range pick(g, 0, 0, 1, 2) {
		r.headers = append(r.headers, kmsg.Header{Key: fmt.Sprint("h", i), Value: fmt.Append(nil, offset)})
	}
	return r
}

// churn updates a few keys many times, which compaction turns into a long gap.
func (g *generator) churn() {
	producer := pick(g, g.writers...)
	for range 1 + g.rng.IntN(8) {
		batch := make([]record, pick(g, 10, 100, 500))
		for i := range batch {
			batch[i] = record{key: fmt.Sprint("hot-", i%3), value: []byte("x")}
		}
		g.produce(producer, batch...)
	}
}

// table writes the same rows to several large segments. Compaction empties all but the last.
func (g *generator) table() {
	producer := pick(g, g.writers...)
	for range 2 + g.rng.IntN(2) {
		g.skipSegmentTime()
		g.ballast()
		batch := make([]record, 10)
		for i := range batch {
			batch[i] = record{key: fmt.Sprint("row-", i), value: fmt.Append(nil, g.log.end)}
		}
		g.produce(producer, batch...)
	}
}

func (g *generator) ballast() {
	g.produceWith(kgo.NoCompression(), plainProducer, record{key: probeKey, value: make([]byte, ballastBytes)})
}

func (g *generator) produce(producer int, batch ...record) {
	codec := kgo.NoCompression()
	if g.chance(50) {
		codec = pick(g, kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression())
	}
	g.produceWith(codec, producer, batch...)
}

func (g *generator) produceWith(codec kgo.CompressionCodec, producer int, batch ...record) {
	for i := range batch {
		g.nowMs += g.rng.Int64N(10)
		batch[i].timeMs = g.nowMs - g.rng.Int64N(disorderMs)
		batch[i].producer = producer
		if producer >= firstTransactional {
			batch[i].outcome = ongoing
		}
	}
	begins := producer >= firstTransactional && !g.log.inTransaction(producer)
	g.log.append(batch)
	g.times = append(g.times, pick(g, batch...).timeMs)
	g.add(produce{producer: producer, beginsTransaction: begins, codec: codec, records: batch})
}

func (g *generator) skipSegmentTime() { g.nowMs += segmentMs + 2*disorderMs }

// roll starts a segment with one record.
func (g *generator) roll() {
	g.skipSegmentTime()
	g.produce(plainProducer, record{key: "roll", value: []byte("x")})
}

// replace starts a new instance of a producer, which aborts the transaction of the previous instance.
func (g *generator) replace(producer int) {
	if g.log.inTransaction(producer) {
		g.log.endTransaction(producer, aborted)
	}
	g.add(startProducer{producer: producer, logEnd: g.log.end})
}

func (g *generator) endTransaction(producer int) {
	result := pick(g, committed, aborted)
	g.log.endTransaction(producer, result)
	g.add(endTransaction{producer: producer, commit: result == committed, logEnd: g.log.end})
}

func (g *generator) endTransactions() {
	for _, producer := range g.writers {
		if g.log.inTransaction(producer) {
			g.endTransaction(producer)
		}
	}
}

func (g *generator) move() {
	g.moved = true
	g.add(move{})
}

// deleteRecords deletes up to half of the stable offsets.
func (g *generator) deleteRecords() {
	offset := g.log.start + g.rng.Int64N((g.log.stable()-g.log.start)/2+1)
	g.log.deleteBefore(offset)
	g.add(deleteRecords{before: offset})
}

// compact compacts the whole log. A tombstone expires in the pass after the one that first sees it.
func (g *generator) compact() {
	g.endTransactions()
	// A copied segment can start with an empty batch. That has no timestamp, so only its size rolls the segment.
	if g.moved {
		g.ballast()
		g.ballast()
		g.moved = false
	}
	g.cleanerPass()
	if g.expireTombstones {
		g.log.expireTombstones()
		g.cleanerPass()
	}
}

// probe adds an obsolete record and returns its offset. Its removal shows that the cleaner has passed its segment.
func (g *generator) probe() int64 {
	offset := g.log.end
	g.produce(plainProducer, record{key: probeKey, value: []byte("obsolete")}, record{key: probeKey, value: []byte("newest")})
	return offset
}

func (g *generator) cleanerPass() {
	probe := g.probe()
	g.log.compact()
	g.roll()
	g.add(setCompaction{on: true})
	g.add(awaitRemoval{offset: probe})
}

func (g *generator) read(from origin) read {
	r := read{from: from, isolation: pick(g, readCommitted, readCommitted, readUncommitted)}
	r.fetchBytes = pick(g, 1, 200, 1000, 4000, 64<<10, 1<<20)
	stable := g.log.stable()
	switch from {
	case fromOffset:
		r.position = g.log.start + g.rng.Int64N(stable-g.log.start+1)
	case fromTime:
		// Clients differ in what they do if no record is that new, so such a time is replaced by the earliest.
		r.position = pick(g, g.times...)
		if g.log.offsetAt(r.position) >= stable {
			r.position = -disorderMs
		}
	}
	return r
}
