package logdir

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestRecoveryOfTransactionalLogs runs random sequences of operations on three logs that share a
// journal: a plain log, a compacted log and a log with durability `os`. All of them have transactions.
// It loses power during and after the operations and during recovery, and it continues with the
// recovered logs.
func TestRecoveryOfTransactionalLogs(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			s := newSharedSequence(t, seed)
			for range 60 {
				s.step()
			}
		})
	}
}

// sharedSequence drives the logs of one log directory through operations and crashes, and compares
// each log with a txnModel.
type sharedSequence struct {
	*sequence
	logs []txnModel // indexed like world.logs
}

// The keys of the logs of a sharedSequence.
const (
	plainLog = iota
	compactedLog
	cachedLog
)

func newSharedSequence(t *testing.T, seed uint64) *sharedSequence {
	s := &sharedSequence{sequence: newSequence(t, seed), logs: make([]txnModel, 3)}
	s.w.create(1, syncOptions())
	s.w.create(1, cachedOptions())
	return s
}

// models returns a snapshot of the expected states.
func (s *sharedSequence) models() []txnModel {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	models := slices.Clone(s.logs)
	for i, l := range s.w.logs {
		m := &models[i]
		m.start, m.end, m.durable, m.batches = l.log.LogStart(), l.log.Next(), l.durable, slices.Clone(m.batches)
	}
	return models
}

// step performs one operation and checks the power losses during and after it. It may continue
// from one of them.
func (s *sharedSequence) step() {
	before := s.models()
	l := s.w.logs[s.rng.IntN(len(s.logs))]
	var name string
	during := s.powerLosses(func() { name = s.operate(l) })
	after := s.models()
	s.trace = append(s.trace, fmt.Sprintf("%s: %s: [%d, %d), high watermark %d", l.topic, name, l.log.LogStart(), l.log.Next(), after[l.key].committed))
	for _, clone := range during {
		s.check("during the operation", clone.Clone(), before, after)
	}
	s.check("after the operation", s.fs.CrashClone(s.rng), after, after)
	switch k := s.rng.IntN(20); {
	case k < 2:
		if k == 1 {
			if err := s.w.d.Close(true, 1); err != nil {
				s.t.Fatal(err)
			}
		}
		s.resume([]string{"kill", "clean shutdown"}[k], s.fs.Clone(), after, after)
		if got, want := s.w.logs[cachedLog].log.Next(), after[cachedLog].end; got < want {
			s.fail("at startup", nil, fmt.Errorf("the log with durability os ends at %d without a power loss, want %d", got, want))
		}
	case k == 2 && len(during) > 0:
		s.resume("power loss during the operation", during[0], before, after)
	case k < 5:
		s.resume("power loss", s.fs.CrashClone(s.rng), after, after)
	}
}

// operate performs a random operation on l, waits until it is acknowledged, and returns its name.
func (s *sharedSequence) operate(l *testLog) string {
	w, m := s.w, &s.logs[l.key]
	live := slices.DeleteFunc(slices.Clone(m.batches), func(b txnBatch) bool { return b.BaseOffset < l.log.LogStart() })
	var some txnBatch
	if len(live) > 0 {
		some = live[s.rng.IntN(len(live))]
	}
	switch k := s.rng.IntN(30); {
	case k < 4 && len(live) > 0:
		start := []int64{some.LastOffset() + 1, l.log.Next()}[k%2]
		w.settle() // with durability `os`, the epochs and producers of unsynced records may be lost
		s.commit(l, start)
		l.setStart(start)
		return "delete records"
	case k >= 4 && k < 7 && len(live) > 0 && some.BaseOffset >= m.committed:
		if some.BaseOffset == l.log.LogStart() {
			m.restartedAt = some.BaseOffset
		}
		l.truncate(some.BaseOffset)
		m.truncate(some.BaseOffset)
		return "truncate"
	case k == 7:
		m.restartedAt = l.log.Next() + 1
		l.restartAt(m.restartedAt)
		s.commit(l, m.restartedAt)
		return "restart the log"
	case k >= 8 && k < 12:
		l.rollAndDelete()
		return "roll and delete segments"
	case k >= 12 && k < 15:
		w.checkpoint(k == 12)
		w.drain()
		return fmt.Sprintf("checkpoint (recycle %t)", k == 12)
	case k == 15:
		w.clk.Advance(markDelay)
		w.drain()
		return "advance the clock"
	case k >= 16 && k < 22 && l.key == compactedLog:
		s.compact(l)
		return "compact"
	}
	return s.appendToAll()
}

// commit raises the high watermark of l.
func (s *sharedSequence) commit(l *testLog, offset int64) {
	m := &s.logs[l.key]
	m.committed = max(m.committed, offset)
	l.p.SetHighWatermark(m.committed)
	l.log.Producers().HighWatermark(m.committed)
}

// compact commits all records of l and cleans its closed segments. The markers that an earlier
// compaction has left without records expire.
func (s *sharedSequence) compact(l *testLog) {
	s.w.clk.Advance(time.Duration(cleanConfig().DeleteRetention) * time.Millisecond)
	s.w.drain()
	s.commit(l, l.log.Next())
	s.logs[l.key].cleaned = l.log.Next()
	if _, err := l.clean(l.log.Next()); err != nil {
		s.fail("compaction", nil, err)
	}
	s.w.drain()
	viewOf(s.t, l.p) // the append lane has then sent its completions
	s.w.mu.Lock()
	defer s.w.mu.Unlock()
	for _, d := range l.exchanges {
		l.log.Exchanged(*d.Last, d.UpTo)
	}
	l.exchanges = nil
}

// appendToAll appends a few batches to each log in one turn, and waits until they are acknowledged.
func (s *sharedSequence) appendToAll() string {
	var orders []Order
	name := "append"
	for _, l := range s.w.logs {
		l.epoch += int32(s.rng.IntN(2))
		for range s.rng.IntN(3) {
			b := s.nextBatch(l)
			op := l.log.Append(s.w.clk.Wall(), b.Batch, l.epoch, buffer.Own(b.data))
			b.BaseOffset, b.LeaderEpoch, b.data = op.Append.FirstOffset, l.epoch, slices.Clone(b.data)
			s.logs[l.key].batches = append(s.logs[l.key].batches, b)
			orders = append(orders, Order{P: l.p, Op: op})
			name += fmt.Sprintf(" (%s offset %d producer %d marker %d)", l.topic, b.BaseOffset, b.ProducerID, b.Marker)
		}
	}
	s.w.d.Submit(orders)
	s.w.settleWritten()
	s.w.logs[plainLog].awaitDurable()
	s.w.logs[compactedLog].awaitDurable()
	return name
}

// nextBatch returns a record of an idempotent producer, or a record or marker of one of two
// transactional producers.
func (s *sharedSequence) nextBatch(l *testLog) txnBatch {
	m, id := &s.logs[l.key], int64(s.rng.IntN(3))
	by := &batch.Producer{ID: id}
	for _, b := range m.batches {
		if b.ProducerID == id && !b.Control {
			by.BaseSequence++
		}
	}
	key, marker := fmt.Sprint("k", s.rng.IntN(3)), seglog.NoMarker
	record := batch.NewRecord{Timestamp: s.w.clk.Wall(), Key: []byte(key), Value: []byte(strings.Repeat("v", 20+s.rng.IntN(400)))}
	if last := m.lastOf(id, l.log.Next()); last != nil && last.Control && last.BaseOffset >= m.committed {
		// A transaction starts only after the producer's previous marker is committed.
		if last.BaseOffset >= l.written {
			return s.nextBatch(l)
		}
		s.commit(l, last.BaseOffset+1)
	} else if last != nil && last.Transactional && !last.Control && s.rng.IntN(3) > 0 {
		by.BaseSequence, key, marker = -1, "", seglog.MarkerAbort
		record.Key, record.Value = []byte{0, 0, 0, 0}, []byte{0, 0, 0, 0, 0, 1}
		if s.rng.IntN(2) == 0 {
			record.Key[3], marker = 1, seglog.MarkerCommit
		}
	}
	builder := batch.NewBuilder(batch.BuilderOptions{Producer: by, Transactional: id > 0, Control: marker != seglog.NoMarker})
	err := builder.Append(record)
	data, buildErr := builder.Build(nil)
	h, parseErr := batch.ParseHeader(data)
	info, readErr := seglog.ReadBatch(&h, data)
	if err := cmp.Or(err, buildErr, parseErr, readErr); err != nil {
		s.t.Fatal(err)
	}
	return txnBatch{Batch: info, key: key, data: data}
}

// resume replaces the running log directory with the log directory that it recovers from fsys.
func (s *sharedSequence) resume(name string, fsys *memfs.FS, before, after []txnModel) {
	w := s.w
	_ = w.d.Close(false, 0)
	s.fs, w.fs, w.cfg.FS = fsys, fsys, fsys
	s.trace = append(s.trace, name)
	for _, clone := range s.powerLosses(w.open) {
		s.check("during recovery", clone, before, after)
	}
	for _, r := range w.d.Recovered() {
		l := w.logs[slices.IndexFunc(w.logs, func(l *testLog) bool { return l.id == r.ID })]
		st := r.State
		l.adopt(w.d)
		m, err := verifyRecovered(l.p, &st, before[l.key], after[l.key])
		if err != nil {
			s.fail(l.topic+" at startup", &st, err)
		}
		s.logs[l.key] = m
		s.trace = append(s.trace, fmt.Sprintf("%s: recovered [%d, %d)", l.topic, st.LogStart, st.End))
	}
}

// check recovers fsys and compares the logs with their states before and after an operation.
func (s *sharedSequence) check(when string, fsys *memfs.FS, before, after []txnModel) {
	cfg := s.w.cfg
	cfg.FS, cfg.lazyJournal = fsys, true
	d, err := Open(cfg)
	if err != nil {
		s.fail(when, nil, err)
	}
	defer func() { _ = d.Close(false, 0) }()
	for i, l := range s.w.logs {
		p, st, err := d.Adopt(l.id, l.opt)
		if err == nil {
			_, err = verifyRecovered(p, &st, before[i], after[i])
		}
		if err != nil {
			s.fail(l.topic+" "+when, &st, err)
		}
	}
}
