package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
)

// TestRecoveryOfEmptiedLogs runs random sequences of operations that often delete all records of a
// log. It loses power during and after the operations and during recovery, and it continues with the
// recovered log.
func TestRecoveryOfEmptiedLogs(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers many times")
	}
	for seed := range uint64(24) {
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			s := newSequence(t, seed)
			for range 40 {
				s.step()
			}
		})
	}
}

// TestEarlierDeletedSegmentIsRestored loses power after all records were deleted. The first deleted
// segment reappears, but the last deleted segment and the empty segment have no files.
func TestEarlierDeletedSegmentIsRestored(t *testing.T) {
	s := newSequence(t, 0)
	w, l := s.w, s.l
	l.append(1, 100)
	l.roll()
	l.epoch = 5
	l.append(1, 100)
	w.settle()
	l.setStart(l.log.Next())
	w.checkpoint(true)
	clone := s.fs.Clone()
	s.removeFiles(clone, l.logFiles(clone)[1:])
	s.check("after the power loss", clone, s.model(), s.model())
}

// TestDeletedSegmentWithRepeatedJournalEntries recovers the last epoch and the producers of a deleted
// segment from the journal. An earlier recovery has committed the segment's first batches again.
func TestDeletedSegmentWithRepeatedJournalEntries(t *testing.T) {
	s := newSequence(t, 2)
	w, l := s.w, s.l
	l.append(1, 100)
	w.settle()
	w.checkpoint(false)
	l.restartAt(4)
	s.resume("kill", s.fs.Clone(), s.model(), s.model())
	w.drain()
	l.append(2, 100)
	w.settle()
	s.resume("kill", s.fs.Clone(), s.model(), s.model())
	w.drain()
	l.append(2, 100)
	w.settle()
	l.setStart(l.log.Next())
	clone := s.fs.Clone()
	s.removeFiles(clone, l.logFiles(clone))
	s.check("after the power loss", clone, s.model(), s.model())
}

// TestInterruptedRestartDropsTheOldEpochs kills the process when the restart of a log has removed the
// segments but has not replaced the leader epoch file. The new log must not inherit the old epoch, and
// must keep batches with a lower epoch.
func TestInterruptedRestartDropsTheOldEpochs(t *testing.T) {
	for _, offset := range []int64{0, 10} {
		t.Run(fmt.Sprintf("offset %d", offset), func(t *testing.T) {
			s := newSequence(t, 0)
			w, l := s.w, s.l
			l.epoch = 7
			l.append(1, 100)
			w.settle()
			old := l.log.Epochs().Entries()
			l.restartAt(offset)
			clone := s.fs.Clone()
			files := durable.Files{FS: clone}
			if err := files.ReplaceEpochs(l.p.path(), old); err != nil {
				t.Fatal(err)
			}
			s.resume("kill", clone, s.model(), s.model())
			if got := l.log.EpochBefore(offset); got != -1 {
				t.Errorf("the last epoch is %d, want -1", got)
			}
			l.epoch = 6
			l.append(1, 100)
			w.settle()
			s.check("after the append", s.fs.Clone(), s.model(), s.model())
		})
	}
}

// logModel is the expected state of a log.
type logModel struct {
	start, end int64
	batches    []batchAt // all batches since the log last restarted, including deleted batches
}

// epochOf returns the leader epoch of the batch at offset, or -1 if there is no such batch.
func (m logModel) epochOf(offset int64) int32 {
	for _, b := range m.batches {
		if h, err := batch.ParseHeader(b.data); err == nil && b.first <= offset && offset <= b.last {
			return h.LeaderEpoch
		}
	}
	return -1
}

// sequence drives one log through operations and crashes, and compares it with a logModel.
type sequence struct {
	t     *testing.T
	rng   *rand.Rand
	fs    *memfs.FS
	w     *world
	l     *testLog
	trace []string

	restartedAt int64 // offset of the last requested restart
}

// newSequence creates an empty log. seed modulo 3 selects whether appends are synced directly (0), use
// the journal once it has a block (1), or always use the journal (2).
func newSequence(t *testing.T, seed uint64) *sequence {
	s := &sequence{t: t, rng: rand.New(rand.NewPCG(seed, 3)), fs: memfs.New()}
	s.w = newWorld(t, s.fs, func(c *Config) {
		if c.DirectFilesMax = 100; seed%3 > 0 {
			c.DirectFilesMax, c.lazyJournal = -1, seed%3 == 1
		}
	})
	s.l = s.w.openWith(0, 0, 0)
	t.Cleanup(func() { _ = s.w.d.Close(false, 0) })
	if err := s.fs.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	s.w.drain()
	return s
}

func (s *sequence) model() logModel {
	return logModel{start: s.l.log.LogStart(), end: s.l.log.Next(), batches: slices.Clone(s.l.history)}
}

// step performs one operation and checks the power losses during and after it. It may continue
// from one of them.
func (s *sequence) step() {
	before := s.model()
	var name string
	during := s.powerLosses(func() { name = s.operate() })
	after := s.model()
	if len(after.batches) == 0 {
		s.restartedAt = after.end
	}
	s.trace = append(s.trace, fmt.Sprintf("%s: [%d, %d) in epoch %d", name, after.start, after.end, after.epochOf(after.end-1)))
	for _, clone := range during {
		s.check("during the operation", clone.Clone(), before, after)
	}
	s.check("after the operation", s.fs.CrashClone(s.rng), after, after)
	switch k := s.rng.IntN(12); {
	case k == 0:
		s.resume("kill", s.fs.Clone(), after, after)
	case k == 1:
		if err := s.w.d.Close(true, 1); err != nil {
			s.t.Fatal(err)
		}
		s.resume("clean shutdown", s.fs.Clone(), after, after)
	case k == 2 && len(during) > 0:
		s.resume("power loss during the operation", during[0], before, after)
	case k < 5:
		s.resume("power loss", s.fs.CrashClone(s.rng), after, after)
	}
}

// powerLosses runs do and returns a sample of the states that a power loss during it may leave.
func (s *sequence) powerLosses(do func()) []*memfs.FS {
	fsys := s.fs
	sample := insideCrashes{rng: rand.New(rand.NewPCG(s.rng.Uint64(), 0)), most: 2}
	fsys.OnCall(func(memfs.Call) error {
		sample.take(fsys)
		return nil
	})
	do()
	fsys.OnCall(nil)
	sample.mu.Lock()
	defer sample.mu.Unlock()
	return slices.Clone(sample.clones)
}

// operate performs a random operation, waits until it is acknowledged, and returns its name.
func (s *sequence) operate() string {
	w, l := s.w, s.l
	live := slices.DeleteFunc(slices.Clone(l.history), func(b batchAt) bool { return b.first < l.log.LogStart() })
	switch k := s.rng.IntN(20); {
	case k < 4 && len(live) > 0:
		l.setStart(l.log.Next())
		return "delete all records"
	case k < 5 && len(live) > 0:
		l.setStart(live[s.rng.IntN(len(live))].last + 1)
		return "delete records"
	case k < 6 && len(live) > 0:
		l.truncate(live[s.rng.IntN(len(live))].first)
		return "truncate"
	case k == 6 && s.rng.IntN(2) == 0:
		l.restartAt(l.log.Next() + int64(s.rng.IntN(2)))
		return "restart the log"
	case k >= 7 && k < 11:
		l.rollAndDelete()
		return "roll and delete segments"
	case k >= 11 && k < 14:
		w.checkpoint(k == 11)
		w.drain()
		return fmt.Sprintf("checkpoint (recycle %t)", k == 11)
	}
	l.epoch += int32(s.rng.IntN(2))
	l.append(1+s.rng.IntN(2), 20+s.rng.IntN(500))
	w.settle()
	return "append"
}

// rollAndDelete closes the active segment and deletes the segments below the log start offset.
func (l *testLog) rollAndDelete() {
	if segments := l.log.Segments(); segments[len(segments)-1].Size > 0 {
		l.roll()
		l.setStart(l.log.LogStart())
		l.log.Written(l.log.Next())
	}
	if bases := l.log.BelowStart().Bases; len(bases) > 0 {
		l.w.d.Submit([]Order{{P: l.p, Op: l.log.Delete(bases)}})
		l.setStart(l.log.LogStart())
	}
	l.w.drain()
}

// setStart submits a log start offset and waits until it is durable.
func (l *testLog) setStart(offset int64) {
	w := l.w
	l.log.SetLogStart(offset)
	w.mu.Lock()
	l.startDone = -1
	w.mu.Unlock()
	w.d.Submit([]Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: offset}}})
	w.await(func() bool { return l.startDone >= offset || l.failed != nil })
}

// removeFiles removes files from the partition directory in fsys.
func (s *sequence) removeFiles(fsys *memfs.FS, names []string) {
	for _, name := range names {
		if err := fsys.Remove(s.l.p.path() + "/" + name); err != nil {
			s.t.Fatal(err)
		}
	}
}

// resume replaces the running log directory with the log directory that it recovers from fsys.
func (s *sequence) resume(name string, fsys *memfs.FS, before, after logModel) {
	w, l := s.w, s.l
	_ = w.d.Close(false, 0)
	s.fs, w.fs, w.cfg.FS = fsys, fsys, fsys
	s.trace = append(s.trace, name)
	during := s.powerLosses(w.open)
	for _, clone := range during {
		s.check("during recovery", clone.Clone(), before, after)
	}
	if len(during) > 0 && s.rng.IntN(4) == 0 {
		s.resume("power loss during recovery", during[0], before, after)
		return
	}
	st := w.d.Recovered()[0].State
	l.history = matching(&st, before, after).batches
	l.adopt(w.d)
	if err := cmp.Or(s.verify(l.p, &st, before, after), l.p.SetStanding(seglog.Intact)); err != nil {
		s.fail("at startup", &st, err)
	}
}

// check recovers fsys and compares the log with the states before and after an operation.
func (s *sequence) check(when string, fsys *memfs.FS, before, after logModel) {
	cfg := s.w.cfg
	cfg.FS, cfg.lazyJournal = fsys, true
	d, err := Open(cfg)
	if err != nil {
		s.fail(when, nil, err)
	}
	defer func() { _ = d.Close(false, 0) }()
	p, st, err := d.Adopt(s.l.id, s.l.opt)
	if err == nil {
		err = s.verify(p, &st, before, after)
	}
	if err != nil {
		s.fail(when, &st, err)
	}
}

func (s *sequence) fail(when string, st *seglog.State, err error) {
	if st != nil {
		st.Producers = nil
	}
	s.t.Fatalf("%s: %v\nrecovered %+v\n%s", when, err, st, strings.Join(s.trace, "\n"))
}

// matching returns the model that has the batches of a recovered log. An interrupted truncation or
// restart may leave the old batches.
func matching(st *seglog.State, before, after logModel) logModel {
	if len(after.batches) < len(before.batches) && st.Evidence.LastEpoch >= 0 && (st.End != after.end || len(after.batches) == 0) {
		return before
	}
	return after
}

// verify checks that a recovered log is in the state before an operation, in the state
// after it, or in between.
func (s *sequence) verify(p *Partition, st *seglog.State, before, after logModel) error {
	m := matching(st, before, after)
	switch {
	case standing(*st) == seglog.Damaged:
		return errors.New("the log is damaged")
	case st.LogStart != before.start && st.LogStart != after.start:
		return fmt.Errorf("the log starts at %d, want %d or %d", st.LogStart, before.start, after.start)
	case st.End < min(before.end, after.end) || st.End > max(before.end, after.end):
		return fmt.Errorf("the log ends at %d, want %d to %d", st.End, before.end, after.end)
	case st.Evidence.LastEpoch < 0 && st.LogStart == st.End && st.End == s.restartedAt:
		// A later recovery may complete an interrupted restart.
	case st.Evidence.LastEpoch != m.epochOf(st.End-1):
		return fmt.Errorf("the last epoch is %d, want %d", st.Evidence.LastEpoch, m.epochOf(st.End-1))
	}
	epochs := seglog.NewEpochCache(st.Epochs)
	for offset := st.LogStart; offset < st.End; offset++ {
		if got, want := epochs.EpochOf(offset), m.epochOf(offset); got != want {
			return fmt.Errorf("offset %d has epoch %d, want %d", offset, got, want)
		}
	}
	known := guarantee{history: m.batches, since: s.l.since, durable: st.End}
	return cmp.Or(known.producersKnown(st.Producers), verifyLog(p, st.LogStart, st.End, m.batches))
}
