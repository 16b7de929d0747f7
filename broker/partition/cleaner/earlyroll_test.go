package cleaner

import (
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/compact"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
)

// harness is a log directory with compacted logs, and a cleaner that runs one round on request.
type harness struct {
	t       *testing.T
	clk     *manual.Clock
	fsys    *memfs.FS
	dir     *logdir.Dir
	logs    []*testLog
	cleaner *Cleaner
	set     Settings
	done    chan struct{} // signaled for each disk completion
}

// testLog is one log with its replica side.
type testLog struct {
	s       *harness
	p       *logdir.Partition
	log     *seglog.Log
	config  compact.Config
	rolls   int
	written atomic.Int64
	// unreplicated keeps the high watermark from advancing.
	unreplicated bool
}

type quiet struct{}

func (quiet) Emit(event.Event) {}

// DiskDone implements logdir.Sink.
func (s *harness) DiskDone(list []logdir.Completion) {
	for _, c := range list {
		if c.Done.Kind == seglog.Written {
			s.logs[c.Key].written.Store(c.Done.UpTo)
		}
	}
	s.done <- struct{}{}
}

func newHarness(t *testing.T, logs int) *harness {
	s := &harness{t: t, clk: manual.New(), done: make(chan struct{}, 1<<16)}
	fsys := memfs.New()
	if err := fsys.MkdirAll("/data"); err != nil {
		t.Fatal(err)
	}
	dir, err := logdir.Open(logdir.Config{FS: fsys, Clock: s.clk, Path: "/data", Events: quiet{}})
	if err != nil {
		t.Fatal(err)
	}
	s.fsys, s.dir = fsys, dir
	t.Cleanup(func() { _ = dir.Close(false, 0) })
	for i := range logs {
		l := &testLog{s: s, log: seglog.NewLog(seglog.DefaultConfig(), logdir.EmptyState(s.clk.Wall()))}
		l.config = compact.Config{
			On: true, DirtyRatio: 0.5, LagMax: math.MaxInt64, DeleteRetention: 1000, SegmentBytes: 1 << 30, IndexBytes: 10 << 20, IndexInterval: 4096,
		}
		parts, err := dir.Create([]logdir.Spec{{
			Topic: fmt.Sprint("t", i), ID: kafka.TopicPartition{Topic: kafka.UUID{15: byte(i + 1)}}, Options: logdir.Options{Durability: kafka.DurabilityOS},
		}})
		if err != nil {
			t.Fatal(err)
		}
		l.p, s.logs = parts[0], append(s.logs, l)
		l.p.Bind(s, uint64(i))
	}
	s.set = Settings{Threads: 1, KeysBytes: 1 << 20, KeysFill: 0.9, BufferBytes: 1 << 19, BytesPerSecond: math.MaxFloat64}
	s.cleaner = &Cleaner{stop: make(chan struct{}), logs: make(map[*logdir.Partition]*logState), cfg: Config{
		Clock: s.clk, Events: quiet{}, Appended: func() uint64 { return 0 }, Settings: func() Settings { return s.set },
		Wall: func() (int64, bool) { return s.clk.Wall(), false },
		Logs: func() (list []Log) {
			for _, l := range s.logs {
				list = append(list, Log{Partition: l.p, Config: &l.config, Roll: func() { l.rolls++ }})
			}
			return list
		},
	}}
	return s
}

// submit submits an operation and waits for it to complete.
func (l *testLog) submit(op seglog.Op) {
	l.s.dir.Submit([]logdir.Order{{P: l.p, Op: op}})
	for l.written.Load() < l.log.Next() {
		<-l.s.done
	}
	l.log.Written(l.log.Next())
	if !l.unreplicated {
		l.p.SetHighWatermark(l.log.Next())
	}
}

// put appends a record with a value of the given size. Size 0 is a tombstone.
func (l *testLog) put(key string, bytes int) {
	l.s.t.Helper()
	r := batch.NewRecord{Timestamp: l.s.clk.Wall(), Key: []byte(key)}
	if bytes > 0 {
		r.Value = []byte(strings.Repeat("v", bytes))
	}
	b := batch.NewBuilder(batch.BuilderOptions{})
	if err := b.Append(r); err != nil {
		l.s.t.Fatal(err)
	}
	raw, err := b.Build(nil)
	if err != nil {
		l.s.t.Fatal(err)
	}
	h, err := batch.ParseHeader(raw)
	if err != nil {
		l.s.t.Fatal(err)
	}
	l.submit(l.log.Append(l.s.clk.Wall(), seglog.BatchOf(&h), 1, buffer.Own(raw)))
}

// round runs one cleaner round and performs the requested rolls.
func (s *harness) round() {
	s.cleaner.round(&s.set)
	for _, l := range s.logs {
		if l.rolls > 0 {
			l.rolls = 0
			s.dir.Submit([]logdir.Order{{P: l.p, Op: l.log.Roll(s.clk.Wall())}})
		}
	}
}

// bytes returns the size of the log.
func (l *testLog) bytes() (n int64) {
	views, err := l.s.dir.CleanViews([]*logdir.Partition{l.p})
	if err != nil {
		l.s.t.Fatal(err)
	}
	for i := range views[0].Segments {
		n += views[0].Segments[i].Size
	}
	return n
}

// TestSmallLogsShrink mixes a few large, frequently updated records with many small records that
// are not updated. The large records must trigger the early cleaning, even while another log is due
// in every round.
func TestSmallLogsShrink(t *testing.T) {
	s := newHarness(t, 2)
	small, busy := s.logs[0], s.logs[1]
	for i := range 1000 {
		small.put(fmt.Sprint("once", i), 1)
	}
	for range 30 {
		small.put("often", 50_000)
	}
	busy.config.DirtyRatio = 0
	for range 3 {
		busy.put("k", 100)
		s.dir.Submit([]logdir.Order{{P: busy.p, Op: busy.log.Roll(s.clk.Wall())}})
		busy.put("k", 100)
		s.round()
	}
	if n := small.bytes(); n > 200_000 {
		t.Errorf("%d bytes are left", n)
	}
	if n := s.cleaner.Stats().Logs; n < 4 {
		t.Errorf("%d logs were cleaned: the other one was not due in each round", n)
	}
}

// TestSmallLogsShrinkAfterAFullDisk checks that the cleaner repeats a roll request that failed
// because the disk was full.
func TestSmallLogsShrinkAfterAFullDisk(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	for range 30 {
		l.put("often", 50_000)
	}
	s.cleaner.round(&s.set)
	if l.rolls != 1 {
		t.Fatalf("the segment was to be closed %d times", l.rolls)
	}
	l.rolls = 0 // the disk is full
	for range 2 {
		s.round()
	}
	if n := l.bytes(); n > 100_000 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestTombstonesGoUnaided checks that an idle log of only tombstones is rolled when they are old,
// cleaned, and cleaned again once their delete horizon has passed. The last tombstone stays, as in
// Kafka's active segment, unless max.compaction.lag.ms is set.
func TestTombstonesGoUnaided(t *testing.T) {
	t.Run("by default", func(t *testing.T) { tombstonesGo(t, math.MaxInt64, 1) })
	t.Run("with a maximum lag", func(t *testing.T) { tombstonesGo(t, math.MaxInt32, 0) })
}

func tombstonesGo(t *testing.T, lagMax, wantLeft int64) {
	s := newHarness(t, 1)
	l := s.logs[0]
	l.config.LagMax = lagMax
	name := strings.Repeat("k", 1000)
	for i := range 1500 {
		l.put(fmt.Sprint(name, i), 0)
	}
	full := l.bytes()
	for range 3 {
		s.round()
	}
	if n := l.bytes(); n != full || len(l.log.Segments()) != 1 {
		t.Errorf("young tombstones: %d of %d bytes are left in %d segments", n, full, len(l.log.Segments()))
	}
	s.clk.JumpWall(1001e6)
	for range 3 {
		s.round()
	}
	if n := l.bytes(); n < full/2 {
		t.Errorf("before their horizon: %d of %d bytes are left", n, full)
	}
	s.clk.JumpWall(1001e6)
	s.round()
	if n := l.bytes(); n/int64(len(name)) != wantLeft {
		t.Errorf("after their horizon: %d of %d bytes are left, want %d tombstones", n, full, wantLeft)
	}
	j := s.journal()
	s.clk.JumpWall(1001e6)
	s.rounds()
	j.want() // the last tombstone causes no further cleaning
}

// rounds runs enough rounds to scan, roll and clean a segment.
func (s *harness) rounds() {
	for range 3 {
		s.round()
	}
}

// TestSmallLogsShrinkWithoutGrowing supersedes all large records with a few bytes. The segment is
// rescanned after a delay, and not again until something is appended.
func TestSmallLogsShrinkWithoutGrowing(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	for i := range 30 {
		l.put(fmt.Sprint(i), 50_000)
	}
	s.rounds()
	read := s.cleaner.logs[l.p].active.at
	s.clk.Advance(time.Hour)
	s.rounds()
	if s.cleaner.logs[l.p].active.at != read {
		t.Error("the segment was read again, though nothing was appended")
	}
	l.put("one more", 1)
	s.rounds()
	for i := range 30 {
		l.put(fmt.Sprint(i), 1)
	}
	s.rounds()
	if len(l.log.Segments()) != 1 {
		t.Error("the segment was rescanned immediately")
	}
	s.clk.Advance(2 * time.Second)
	s.rounds()
	if n := l.bytes(); n > 10_000 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestSmallLogsShrinkOnceReplicated covers superseding records that were above the high watermark
// when the segment was scanned, with no appends afterwards.
func TestSmallLogsShrinkOnceReplicated(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	l.put("often", 50_000)
	l.unreplicated = true
	for range 30 {
		l.put("often", 50_000)
	}
	s.rounds()
	l.p.SetHighWatermark(l.log.Next())
	s.clk.Advance(2 * time.Second)
	s.rounds()
	if n := l.bytes(); n > 100_000 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestOldTombstonesGoFromALargerLog rolls a segment for its old tombstones in a log that is far
// below its dirty ratio. The deleted records are removed immediately, and the tombstones once their
// delete horizon has passed.
func TestOldTombstonesGoFromALargerLog(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	name := strings.Repeat("k", 10_000)
	for i := range 500 {
		l.put(fmt.Sprint(name, i), 1)
	}
	l.rolls++
	s.rounds()
	each := l.bytes() / 500
	for i := range 150 {
		l.put(fmt.Sprint(name, i), 0)
	}
	for _, want := range []int64{650, 500, 351, 351} { // the last tombstone stays
		s.rounds()
		if n := (l.bytes() + each/2) / each; n != want {
			t.Fatalf("%d records are left, not %d", n, want)
		}
		s.clk.JumpWall(1001e6)
	}
	if n := s.cleaner.Stats().Logs; n != 3 {
		t.Errorf("the log was cleaned %d times, not 3", n)
	}
}

// TestSmallLogsShrinkWhenTheClosedSegmentIsGone covers retention or truncation that removes an
// early-rolled segment before it is cleaned. The cleaner must not wait for it indefinitely.
func TestSmallLogsShrinkWhenTheClosedSegmentIsGone(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	l.config.DirtyRatio = 1
	for range 30 {
		l.put("often", 50_000)
	}
	s.cleaner.logs[l.p] = &logState{tail: 7}
	s.rounds()
	if n := l.bytes(); n > 100_000 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestMaxLagWithoutAppends checks that max.compaction.lag.ms also holds for the last records of a
// topic.
func TestMaxLagWithoutAppends(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	l.config.LagMax, l.config.DirtyRatio = 60_000, 1
	l.put("k", 50_000)
	l.put("k", 1)
	s.clk.JumpWall(time.Minute)
	s.rounds()
	if len(l.log.Segments()) != 1 {
		t.Error("the segment was closed before its time")
	}
	s.clk.JumpWall(time.Millisecond)
	s.rounds()
	if n := l.bytes(); n > 1000 {
		t.Errorf("%d bytes are left", n)
	}
	s.clk.JumpWall(-time.Hour) // a mirror writes old records
	l.put("k", 1)
	s.clk.JumpWall(time.Hour)
	if s.cleaner.round(&s.set); l.rolls > 0 {
		t.Error("two segments were closed within one lag")
	}
}

// TestMaxLagAfterAnEarlyCleaning covers a segment that was cleaned on its own and starts with an
// empty batch, which has no timestamp. The records that it supersedes in earlier segments must
// still be removed in time.
func TestMaxLagAfterAnEarlyCleaning(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	l.put("k", 500_000)
	l.rolls++
	s.rounds()
	l.config.LagMax, l.config.DirtyRatio = 60_000, 1
	for range 30 {
		l.put("often", 50_000)
	}
	l.put("k", 1)
	s.rounds()
	s.clk.JumpWall(61 * time.Second)
	s.rounds()
	if n := l.bytes(); n > 100_000 {
		t.Errorf("%d bytes are left", n)
	}
}

// TestPausesIfTheLogChanged checks that a round does not request another round if its only log
// changed while it was being cleaned.
func TestPausesIfTheLogChanged(t *testing.T) {
	s := newHarness(t, 1)
	l := s.logs[0]
	fill := func() {
		for range 3 {
			l.put("k", 100)
		}
		s.dir.Submit([]logdir.Order{{P: l.p, Op: l.log.Roll(s.clk.Wall())}})
		l.put("k", 100)
	}
	fill()
	if !s.cleaner.round(&s.set) {
		t.Fatal("the first round cleaned nothing")
	}
	fill()
	truncated := false
	s.cleaner.cfg.Appended = func() uint64 { // called after the view is taken
		if !truncated {
			truncated = true
			s.dir.Submit([]logdir.Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpTruncate, Offset: l.log.Next() - 1}}})
			l.bytes() // waits for the append lane
		}
		return 0
	}
	again := s.cleaner.round(&s.set)
	if stats := s.cleaner.Stats(); !truncated || stats.Logs != 1 || s.cleaner.logs[l.p].failed != nil {
		t.Fatalf("the truncation did not interrupt the cleaning: %+v, %v", stats, s.cleaner.logs[l.p].failed)
	}
	if again {
		t.Error("the next round starts without a pause")
	}
}

func TestOverdueRollAfterTheClockMovesBack(t *testing.T) {
	const lag, now, jump = 1000, 10_000, 3_600_000
	x := &candidate{
		log: Log{Config: &compact.Config{LagMax: lag}}, state: &logState{},
		view: &logdir.CleanView{Segments: []seglog.Segment{{Size: 1}}},
	}
	for i, step := range []struct {
		now  int64
		roll bool
	}{{now + jump, true}, {now, true}, {now + lag - 1, false}, {now + lag, true}} {
		x.active().Base++
		if got := x.overdue(step.now); got != step.roll {
			t.Errorf("step %d: roll is %t, want %t", i, got, step.roll)
		}
	}
}

// An idle log keeps the tombstones that another replica has not compacted. It is cleaned again only when
// that replica has advanced.
func TestSweepFollowsTheOtherReplicas(t *testing.T) {
	const tombstones = 1500
	s := newHarness(t, 1)
	l, cleaned := s.logs[0], int64(0)
	s.cleaner.cfg.CleanedByPeers = func([]kafka.TopicPartition) []int64 { return []int64{cleaned} }
	for i := range tombstones {
		l.put(fmt.Sprint(strings.Repeat("k", 1000), i), 0)
	}
	full := l.bytes()
	for range 2 {
		s.clk.JumpWall(1001e6)
		s.rounds()
	}
	j := s.journal()
	for _, offset := range []int64{tombstones / 3, tombstones - 10, tombstones} {
		s.rounds()
		j.want()
		if got, want := l.bytes(), full*(tombstones-cleaned)/tombstones; got < want-full/1000 || got > want+full/50 {
			t.Fatalf("the others are cleaned up to offset %d, and %d bytes are left, want about %d", cleaned, got, want)
		}
		cleaned = offset
		s.round()
		j.want("log-cleaned t0")
	}
	if n := l.bytes(); n > 2000 { // the last tombstone stays
		t.Errorf("%d of %d bytes are left", n, full)
	}
}

// A pass that gets no response from another broker must not leave its tombstones to the next dirty segment.
func TestHeldTombstoneGoesFromAnIdleLog(t *testing.T) {
	s := newHarness(t, 1)
	l, cleaned := s.logs[0], int64(0)
	s.cleaner.cfg.CleanedByPeers = func([]kafka.TopicPartition) []int64 { return []int64{cleaned} }
	l.put("a", 1)
	l.put(strings.Repeat("k", 1000), 0)
	l.segment("b")
	s.round()
	s.clk.JumpWall(1001e6)
	l.segment(strings.Repeat("c", 20))
	s.rounds()
	held := l.bytes()
	cleaned = math.MaxInt64
	if s.round(); held < 1000 || l.bytes() > held-1000 {
		t.Errorf("the log has %d bytes before the response, and %d after it", held, l.bytes())
	}
}

// A follower can copy a record before the leader's cleaning, and its tombstone with the delete horizon after it.
// If one pass removed both, an upload or a new replica could get only the record.
func TestTombstoneOutlivesThePassThatRemovesItsRecord(t *testing.T) {
	s := newHarness(t, 1)
	s.cleaner.cfg.CleanedByPeers = func([]kafka.TopicPartition) []int64 { return []int64{math.MaxInt64} }
	s.logs[0].segment("ab")
	all := s.cleaner.candidates(s.clk.Wall())
	if s.cleaner.askPeers(all, s.clk.Wall()); all[0].keepFrom != 1 {
		t.Errorf("the first pass may remove tombstones below offset %d", all[0].keepFrom)
	}
}
