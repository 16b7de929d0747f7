package logdir

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
)

// cleanRun writes a log with a few keys, cleans it during further writes, and takes a crash clone
// before each mutating call. Each clone must recover to the log before or after an exchange, with
// the newest record of every key.
type cleanRun struct {
	leave  durable.Promise
	rng    *rand.Rand
	mu     sync.Mutex
	clones []*memfs.FS
	calls  []string
}

// problem runs the workload and describes the first clone that is missing data.
func (r *cleanRun) problem(t testing.TB) string {
	fsys := memfs.New()
	leaveOut := func(p durable.Promise) bool { return p == r.leave }
	w := newWorld(t, fsys, func(c *Config) { c.leaveOut = leaveOut; c.DirectFilesMax = []int{1, -1}[r.rng.IntN(2)] })
	if err := fsys.MkdirAll(testRoot); err != nil {
		t.Fatal(err)
	}
	if err := fsys.SyncDir("/"); err != nil {
		t.Fatal(err)
	}
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	newest := map[string]int64{}
	put := func() {
		k := fmt.Sprintf("k%d", r.rng.IntN(12))
		newest[k] = l.log.Next()
		l.put(k, strings.Repeat("v", 50+r.rng.IntN(300)))
	}
	for range 60 {
		put()
	}
	l.awaitDurable()
	w.checkpoint(true)
	fsys.OnCall(func(call memfs.Call) error {
		if call.Op != memfs.OpLock {
			r.mu.Lock()
			r.clones, r.calls = append(r.clones, fsys.CrashClone(r.rng)), append(r.calls, fmt.Sprint(call.Op, " ", call.Name))
			r.mu.Unlock()
		}
		return nil
	})
	end := l.log.Next()
	if _, err := l.clean(end); err != nil {
		t.Fatal(err)
	}
	if _, err := l.clean(end); err != nil { // merges the segments that the first cleaning shrank
		t.Fatal(err)
	}
	fsys.OnCall(nil)
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	r.clones, r.calls = append(r.clones, fsys.CrashClone(r.rng)), append(r.calls, "the end")
	for i, clone := range r.clones {
		if problem := r.recovered(t, clone, l, end, newest); problem != "" {
			return r.calls[i] + ": " + problem
		}
	}
	return ""
}

func (r *cleanRun) recovered(t testing.TB, fsys *memfs.FS, l *testLog, end int64, newest map[string]int64) string {
	c := &crasher{leaveOut: func(p durable.Promise) bool { return p == r.leave }}
	d, err := Open(c.checkConfig(fsys))
	if err != nil {
		return err.Error()
	}
	defer func() {
		if err := d.Close(false, 0); err != nil {
			t.Error(err)
		}
	}()
	p, st, err := d.Adopt(l.id, l.opt)
	if err != nil {
		return err.Error()
	}
	if st.End != end || st.LogStart != 0 || standing(st) != seglog.Intact {
		return fmt.Sprintf("the log reaches from %d to %d of %d: %+v", st.LogStart, st.End, end, st.Evidence)
	}
	var problem string
	func() {
		defer func() { // records fails the test if the log is incomplete
			if recover() != nil {
				problem = "the log cannot be read"
			}
		}()
		list := records(panics{t}, p, end)
		for k, offset := range newest {
			if !slices.Contains(list, fmt.Sprintf("%d %s=v", offset, k)) {
				problem = fmt.Sprintf("the newest record of %s, at %d, is gone", k, offset)
			}
		}
		list2, _ := d.cfg.FS.List(p.path())
		for _, i := range list2 {
			if strings.HasSuffix(i.Name, seglog.SwapSuffix) || strings.HasSuffix(i.Name, seglog.CleanedSuffix) {
				problem = i.Name + " is left"
			}
		}
	}()
	return problem
}

// panics is a testing.TB whose fatal errors panic.
type panics struct{ testing.TB }

func (p panics) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
func (p panics) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }

// TestCrashesWhileCleaning interrupts a segment exchange at every step.
func TestCrashesWhileCleaning(t *testing.T) {
	for seed := range uint64(6) {
		r := &cleanRun{leave: durable.PromiseCount, rng: rand.New(rand.NewPCG(seed, 3))}
		if problem := r.problem(t); problem != "" {
			t.Errorf("seed %d: %s", seed, problem)
		}
		t.Logf("%d crashes", len(r.clones))
	}
}
