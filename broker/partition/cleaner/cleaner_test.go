package cleaner

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// journal is an event sink that records the kind and the topic of each event.
type journal struct {
	t    *testing.T
	mu   sync.Mutex
	seen []string
}

func (s *harness) journal() *journal {
	j := &journal{t: s.t}
	s.cleaner.cfg.Events = j
	return j
}

func (j *journal) Emit(ev event.Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.seen = append(j.seen, ev.Kind()+" "+ev.Attrs()[0].Value.String())
}

// want checks the events since the previous check.
func (j *journal) want(want ...string) {
	j.t.Helper()
	j.mu.Lock()
	defer j.mu.Unlock()
	if !slices.Equal(j.seen, want) {
		j.t.Fatalf("events %q, want %q", j.seen, want)
	}
	j.seen = nil
}

// segment appends records of equal size with the given one-letter keys and rolls the segment.
func (l *testLog) segment(keys string) {
	for _, key := range keys {
		l.put(string(key), 100)
	}
	l.s.dir.Submit([]logdir.Order{{P: l.p, Op: l.log.Roll(l.s.clk.Wall())}})
}

// TestCleaningOrder checks that a log is cleaned only above min.cleanable.dirty.ratio or after
// max.compaction.lag.ms. Overdue logs come first, followed by the dirtiest logs.
func TestCleaningOrder(t *testing.T) {
	s := newHarness(t, 4)
	for _, l := range s.logs {
		l.segment("abcd")
	}
	s.round()
	j := s.journal()
	for i, keys := range []string{"abcd", "abcdab", "abcdabcdabcd", "a"} {
		s.logs[i].segment(keys)
	}
	s.logs[3].config.LagMax = 1000
	s.clk.Advance(3 * time.Second)
	s.round()
	j.want("log-cleaned t3", "log-cleaned t2", "log-cleaned t1")
	if got := s.cleaner.Stats(); got.MaxDirty != 0.75 || got.MaxOverdue != 2000 || got.LastRun != s.clk.Mono() {
		t.Errorf("before the cleaning: %+v", got)
	}
	s.round()
	j.want()
	if got := s.cleaner.Stats(); got.MaxDirty != 0.5 || got.MaxOverdue != 0 {
		t.Errorf("after the cleaning: %+v", got)
	}
}

// TestCleaningStatistics checks that the counters accumulate. The first cleaning reads its segment
// twice, once for the keys and once for the copy.
func TestCleaningStatistics(t *testing.T) {
	s := newHarness(t, 1)
	l, kept := s.logs[0], int64(0)
	for i := range uint64(2) {
		l.segment("aaaa")
		before := l.bytes()
		s.round()
		got, after := s.cleaner.Stats(), l.bytes()
		kept += after
		if got.Logs != i+1 || got.BytesKept != uint64(kept) || got.Recopied != float64(after)/float64(before) || got.KeysUsed <= 0 || i == 0 && got.BytesRead != 2*uint64(before) {
			t.Errorf("after %d bytes were compacted to %d: %+v", before, after, got)
		}
	}
}

// failWrites makes the creation of cleaned segments fail with err after the given time. It returns a
// pointer to the number of failures.
func (s *harness) failWrites(err error, took time.Duration) *int {
	failures := new(0)
	s.fsys.OnCall(func(c memfs.Call) error {
		if c.Op != memfs.OpCreate || !strings.HasSuffix(c.Name, seglog.CleanedSuffix) {
			return nil
		}
		*failures++
		s.clk.Advance(took)
		return err
	})
	return failures
}

// TestFullDiskIsRetried checks that the cleaner reports a full disk once and retries automatically.
// It waits for log.cleaner.backoff.ms, or for ten times the duration of the failed attempt.
func TestFullDiskIsRetried(t *testing.T) {
	for _, c := range []struct{ backoff, took, want time.Duration }{
		{15 * time.Second, time.Second, 15 * time.Second},
		{15 * time.Second, 2 * time.Second, 20 * time.Second},
		{0, 0, backoffMin},
	} {
		t.Run(fmt.Sprint(c.want), func(t *testing.T) {
			s := newHarness(t, 1)
			j, l := s.journal(), s.logs[0]
			s.set.Backoff = c.backoff
			l.segment("aaab")
			size, failures := l.bytes(), s.failWrites(vfs.ErrNoSpace, c.took)
			for attempt := 1; attempt <= 2; attempt++ {
				s.round()
				s.clk.Advance(c.want - 1)
				if s.round(); *failures != attempt {
					t.Fatalf("%d attempts, want %d", *failures, attempt)
				}
				s.clk.Advance(1)
			}
			j.want("log-cleaning-waits t0")
			if got := s.cleaner.Stats(); got.Uncleanable != 1 || got.UncleanableBytes != size || l.bytes() != size {
				t.Errorf("with a full disk, the log has %d of %d bytes: %+v", l.bytes(), size, got)
			}
			s.fsys.OnCall(nil)
			s.rounds()
			j.want("log-cleaned t0")
			if got := s.cleaner.Stats(); got.Uncleanable != 0 || got.UncleanableBytes != 0 || l.bytes() >= size {
				t.Errorf("with free space, the log has %d of %d bytes: %+v", l.bytes(), size, got)
			}
		})
	}
}

// The reported pause must cover every later one, because an operator waits for it.
func TestLongerPauseIsReported(t *testing.T) {
	s := newHarness(t, 1)
	j := s.journal()
	s.logs[0].segment("aaab")
	for _, took := range []time.Duration{2 * time.Second, 4 * time.Second, 3 * time.Second} {
		s.failWrites(vfs.ErrNoSpace, took)
		s.round()
		s.clk.Advance(time.Minute)
	}
	j.want("log-cleaning-waits t0", "log-cleaning-waits t0")
}

// A log is not corrupt because one call of its disk has failed.
func TestDiskErrorIsRetried(t *testing.T) {
	s := newHarness(t, 1)
	j := s.journal()
	s.set.Backoff = time.Second
	s.logs[0].segment("aaab")
	s.failWrites(errors.New("input/output error"), 0)
	for range 2 {
		s.round()
		s.clk.Advance(time.Second)
	}
	j.want("log-cleaning-failed t0")
	s.fsys.OnCall(nil)
	s.rounds()
	j.want("log-cleaned t0")
}

// TestCorruptLogIsSkipped checks that a corrupt log is left unchanged and is not tried again, while
// the other logs are cleaned. The log stops counting as uncleanable when it leaves the broker.
func TestCorruptLogIsSkipped(t *testing.T) {
	s := newHarness(t, 2)
	j, corrupt := s.journal(), s.logs[0]
	corrupt.segment("aaab")
	size := corrupt.bytes()
	s.damage("t0", size-2)
	s.logs[1].segment("aaab")
	s.round()
	j.want("log-cleaning-failed t0", "log-cleaned t1")
	s.clk.Advance(time.Hour)
	s.round()
	j.want()
	if got := s.cleaner.Stats(); got.Uncleanable != 1 || got.UncleanableBytes != size || corrupt.bytes() != size {
		t.Errorf("the log has %d of %d bytes: %+v", corrupt.bytes(), size, got)
	}
	logs := s.cleaner.cfg.Logs
	s.cleaner.cfg.Logs = func() []Log { return logs()[1:] }
	if s.round(); s.cleaner.Stats().Uncleanable != 0 || len(s.cleaner.logs) != 1 {
		t.Errorf("without the log, the cleaner tracks %d logs: %+v", len(s.cleaner.logs), s.cleaner.Stats())
	}
}

// A log that could not be cleaned is cleaned again after its unreadable records are deleted.
func TestCleaningResumesAfterDeleteRecords(t *testing.T) {
	s := newHarness(t, 1)
	j, l := s.journal(), s.logs[0]
	l.segment("aaab")
	s.damage("t0", l.bytes()-2)
	s.round()
	j.want("log-cleaning-failed t0")
	l.segment("aaab")
	l.log.SetLogStart(4)
	s.dir.Submit([]logdir.Order{{P: l.p, Op: seglog.Op{Kind: seglog.OpLogStart, Offset: 4}}, {P: l.p, Op: l.log.Delete([]int64{0})}})
	s.rounds()
	j.want("log-cleaned t0")
	if n := s.cleaner.Stats().Uncleanable; n != 0 {
		t.Errorf("%d logs are uncleanable", n)
	}
}

// A follower replaces a corrupt log with its leader's, which has the same start offset.
func TestCleaningResumesAfterARestartOfTheLog(t *testing.T) {
	s := newHarness(t, 1)
	j, l := s.journal(), s.logs[0]
	l.segment("aaab")
	s.damage("t0", l.bytes()-2)
	s.round()
	j.want("log-cleaning-failed t0")
	l.put("a", 100) // completes the roll
	l.written.Store(0)
	l.submit(l.log.RestartAt(s.clk.Wall(), 0, nil))
	l.segment("aaab")
	s.rounds()
	j.want("log-cleaned t0")
}

// damage overwrites one byte in the first segment of a topic.
func (s *harness) damage(topic string, at int64) {
	f, err := s.fsys.Open("/data/" + topic + "-0/00000000000000000000.log")
	if err == nil {
		_, err = f.WriteAt([]byte{'!'}, at)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestSkewedClockSuspendsCleaning(t *testing.T) {
	s := newHarness(t, 1)
	j, skewed := s.journal(), true
	s.cleaner.cfg.Wall = func() (int64, bool) { return s.clk.Wall(), skewed }
	s.logs[0].segment("aaab")
	s.round()
	j.want()
	skewed = false
	s.round()
	j.want("log-cleaned t0")
}

// TestStopLeavesTheLogUnchanged checks that a cleaning that is interrupted by a shutdown is not a
// failure.
func TestStopLeavesTheLogUnchanged(t *testing.T) {
	s := newHarness(t, 1)
	j, l := s.journal(), s.logs[0]
	l.segment("aaab")
	size := l.bytes()
	s.cleaner.cfg.Appended = func() uint64 { // called when the cleaning starts
		s.cleaner.end()
		return 0
	}
	s.round()
	if j.want(); l.bytes() != size {
		t.Errorf("the log has %d of %d bytes", l.bytes(), size)
	}
}

// TestScanInterval checks that an idle cleaner scans the logs once per log.cleaner.backoff.ms, and
// that it does not scan without threads.
func TestScanInterval(t *testing.T) {
	for _, c := range []struct {
		threads           int
		backoff, interval time.Duration
	}{{1, 15 * time.Second, 15 * time.Second}, {1, 0, backoffMin}, {0, time.Second, time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			clk, scans := manual.New(), make(chan struct{}, 100)
			cleaner := Start(Config{
				Clock: clk, Events: quiet{}, Appended: func() uint64 { return 0 }, Wall: func() (int64, bool) { return 0, false },
				Settings: func() Settings { return Settings{Threads: c.threads, Backoff: c.backoff} },
				Logs:     func() []Log { scans <- struct{}{}; return nil },
			})
			for i, d := range []time.Duration{0, c.interval - 1, 1} {
				clk.Advance(d)
				if synctest.Wait(); len(scans) != c.threads*(1+i/2) || cleaner.Ended() {
					t.Errorf("%+v, step %d: %d scans, ended: %t", c, i, len(scans), cleaner.Ended())
				}
			}
			if cleaner.Close(); !cleaner.Ended() {
				t.Error("the cleaner runs after Close")
			}
		})
	}
}
