package logdir

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// The crash clone tests run a workload on memfs. Before every mutating call (write, sync, rename,
// truncate, unlink, directory sync and so on), they record the guarantees given so far and take
// crash clones. Each clone is recovered and checked against its guarantees while the workload
// continues.

// debugCrashes makes a failed check print the contents of the clone.
const debugCrashes = false

// guarantee is the state that one partition's replica may rely on at a given moment.
type guarantee struct {
	topic   string
	id      kafka.TopicPartition
	durable int64
	start   int64
	since   int64                  // producers that wrote from this offset must be known
	from    int64                  // the last requested log start offset, or an earlier one
	cached  bool                   // durability is os
	quiet   bool                   // all submitted operations are durable and completed
	history []batchAt              // the log as submitted
	gone    bool                   // its deletion has started
	begun   []seglog.ProducerEntry // producers that must be known although the log restarted
}

// point is a crash: the surviving data and the guarantees given before it.
type point struct {
	nth        int
	rng        *rand.Rand // for its recovery
	fs         *memfs.FS
	guarantees []guarantee
	clean      int64 // broker epoch of a completed clean shutdown; -1 for none
	running    bool  // Open had returned and Close had not started
	call       memfs.Call
	killed     bool      // the process died, but the page cache survived
	before     *memfs.FS // a copy, if requested
}

// crasher takes the clones and checks them on its own goroutines.
type crasher struct {
	mu         sync.Mutex
	rng        *rand.Rand
	seed       uint64
	draws      int // clones per call, each with a different random outcome
	guarantees func() []guarantee
	clean      int64
	running    bool
	taken      int
	ops        map[memfs.Op]int // calls before which clones were taken
	problems   []string         // problems of the first failing clone
	doubtful   int              // doubtful replicas
	shorter    int              // logs that lost unsynced records
	// versions holds all batches ever submitted, by partition and offset.
	versions    map[kafka.TopicPartition]map[int64][][]byte
	leaveOut    func(durable.Promise) bool
	full, tails bool              // see workload
	inside      func(nth int) int // maximum number of crashes within one recovery

	points   chan *point
	checkers sync.WaitGroup
}

// begin starts the checkers.
func (c *crasher) begin() {
	c.points = make(chan *point, crashPointsMax)
	for range runtime.GOMAXPROCS(0) {
		c.checkers.Add(1)
		go func() {
			defer c.checkers.Done()
			for pt := range c.points {
				if c.failed() {
					continue
				}
				if problems := c.check(pt); len(problems) > 0 {
					c.report(pt, problems)
				}
			}
		}()
	}
}

// crashPointsMax is the number of unchecked clones at which the workload waits.
const crashPointsMax = 64

func (c *crasher) failed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.problems) > 0
}

func (c *crasher) report(pt *point, problems []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.problems) == 0 {
		c.problems = append([]string{fmt.Sprintf("crash %d:", pt.nth)}, problems...)
	}
}

// end waits for the checkers.
func (c *crasher) end() {
	close(c.points)
	c.checkers.Wait()
}

func (c *crasher) hook(fsys *memfs.FS) func(memfs.Call) error {
	return func(call memfs.Call) error {
		if call.Op != memfs.OpLock {
			c.crash(fsys, call, c.draws)
		}
		if call.Op == memfs.OpWrite && c.tails {
			c.kill(fsys, call)
		}
		if call.Op == memfs.OpCreate && strings.HasPrefix(call.Name, testRoot+"/moldau.") && c.noSpaceNow() {
			return vfs.ErrNoSpace
		}
		return nil
	}
}

// noSpaceNow reports whether this call should find the disk full. Startup and clean shutdown always
// find space.
func (c *crasher) noSpaceNow() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.full && c.running && c.rng.IntN(8) > 0
}

// crash takes clones and passes them to the checkers. It holds no lock while it waits.
func (c *crasher) crash(fsys *memfs.FS, call memfs.Call, draws int) {
	for _, pt := range c.take(fsys.CrashClone, call, draws) {
		c.points <- pt
	}
}

// kill is like crash for a kill that interrupts a write at a random page.
func (c *crasher) kill(fsys *memfs.FS, call memfs.Call) {
	within := func(rng *rand.Rand) *memfs.FS { return fsys.CloneWithin(call, rng.IntN(call.Pages()+1)) }
	for _, pt := range c.take(within, call, 1) {
		pt.killed = true
		c.points <- pt
	}
}

func (c *crasher) take(clone func(*rand.Rand) *memfs.FS, call memfs.Call, draws int) (points []*point) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.problems) > 0 {
		return nil
	}
	c.ops[call.Op]++
	guarantees := c.guarantees() // before the clone, because more may be guaranteed concurrently
	for range draws {
		c.taken++
		points = append(points, &point{
			nth: c.taken, rng: rand.New(rand.NewPCG(c.seed, uint64(c.taken))),
			fs: clone(c.rng), guarantees: guarantees, clean: c.clean, running: c.running, call: call,
		})
	}
	for i, after := range c.guarantees()[:len(guarantees)] { // log start offsets may also have been requested concurrently
		guarantees[i].from = max(guarantees[i].from, after.from)
	}
	return points
}

// set updates the phase that the crasher records.
func (c *crasher) set(clean int64, running bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clean, c.running = clean, running
}

// guarantees returns the guarantees given so far.
func (w *world) guarantees() []guarantee {
	w.mu.Lock()
	defer w.mu.Unlock()
	var list []guarantee
	for _, l := range w.logs {
		list = append(list, guarantee{
			topic: l.topic, id: l.id, durable: l.durable, start: l.startDone, gone: l.deleted, since: l.since,
			begun: l.begun, from: l.from, cached: l.opt.Durability == kafka.DurabilityOS,
			quiet: l.busy == 0 && l.durable == l.ordered, history: slices.Clone(l.history),
		})
	}
	return list
}

// check recovers a clone and returns its problems.
func (c *crasher) check(pt *point) (problems []string) {
	add := func(format string, args ...any) {
		problems = append(problems, fmt.Sprintf("at %s %s: ", pt.call.Op, pt.call.Name)+fmt.Sprintf(format, args...))
	}
	if debugCrashes {
		pt.before = pt.fs.Clone()
	}
	inside := insideCrashes{rng: pt.rng}
	if !pt.killed { // a power loss after a kill may lose more
		inside.most = c.inside(pt.nth)
	}
	pt.fs.OnCall(func(memfs.Call) error {
		inside.take(pt.fs)
		return nil
	})
	first := c.open(pt, add)
	pt.fs.OnCall(nil)
	inside.stop()
	if first == nil {
		return problems
	}
	if inside.most > 0 {
		c.checkInside(inside.clones, first.Recovered(), truncatedTopics(first), add)
		c.checkInside([]*memfs.FS{pt.fs.CrashClone(pt.rng)}, first.Recovered(), nil, add)
	}
	ends := map[kafka.TopicPartition]seglog.State{}
	for _, r := range first.Recovered() {
		if r.Err != nil {
			continue
		}
		ends[r.ID] = r.State
	}
	if err := first.Close(pt.rng.IntN(2) == 0, 99); err != nil {
		add("close: %v", err)
		return problems
	}
	// A second recovery finds the same state and loses nothing.
	d, err := Open(c.checkConfig(pt.fs))
	if err != nil {
		add("second recovery: %v", err)
		return problems
	}
	for _, r := range d.Recovered() {
		before, ok := ends[r.ID]
		if !ok {
			continue
		}
		if r.Err != nil || r.State.End != before.End || r.State.LogStart != before.LogStart && r.Err == nil {
			add("%s: second recovery ends at %d (start %d), the first at %d (start %d)", r.Topic, r.State.End, r.State.LogStart, before.End, before.LogStart)
		}
		if got, had := standing(r.State), standing(before); got != had {
			add("%s: second recovery found %s, the first %s", r.Topic, got, had)
		}
	}
	if err := d.Close(false, 0); err != nil {
		add("close: %v", err)
	}
	return problems
}

// insideCrashes holds clones of a running recovery, sampled uniformly from its calls.
type insideCrashes struct {
	mu     sync.Mutex
	rng    *rand.Rand
	most   int
	calls  int
	clones []*memfs.FS
	ended  bool
}

// stop ends the sampling. A call of a background goroutine may still be in progress.
func (x *insideCrashes) stop() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.ended = true
}

func (x *insideCrashes) take(fsys *memfs.FS) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ended {
		return
	}
	x.calls++
	if len(x.clones) < x.most {
		x.clones = append(x.clones, fsys.CrashClone(x.rng))
	} else if k := x.rng.IntN(x.calls); k < x.most {
		x.clones[k] = fsys.CrashClone(x.rng)
	}
}

// truncatedTopics returns the topics whose logs the recovery of a clone truncated.
func truncatedTopics(d *Dir) map[string]bool {
	events := d.cfg.Events.(*recorder)
	events.mu.Lock()
	defer events.mu.Unlock()
	topics := map[string]bool{}
	for _, e := range events.list {
		if cut, ok := e.(recovery.LogCut); ok {
			topics[cut.Topic] = true
		}
	}
	return topics
}

// checkInside recovers clones taken during or after a recovery. The log and the standing must
// equal those of the uninterrupted recovery.
//
// The exception is the removal of an unfinished batch from a topic in truncating. A power loss can
// keep the old length with zeros instead of the batch, which makes the replica doubtful (ADR 0098).
func (c *crasher) checkInside(clones []*memfs.FS, want []Recovered, truncating map[string]bool, add func(string, ...any)) {
	for _, fsys := range clones {
		d, err := Open(c.checkConfig(fsys))
		if err != nil {
			add("recovery after a crash in recovery: %v", err)
			continue
		}
		got := map[string]Recovered{}
		for _, r := range d.Recovered() {
			got[r.Topic] = r
		}
		for _, w := range want {
			g, torn := got[w.Topic], w.State.Evidence
			torn.Cut = true
			switch {
			case w.Err != nil:
			case g.Err != nil || g.State.End != w.State.End || g.State.LogStart != w.State.LogStart:
				add("%s: a crash in recovery leaves an end of %d (start %d), else %d (start %d)", w.Topic, g.State.End, g.State.LogStart, w.State.End, w.State.LogStart)
			case truncating[w.Topic] && g.State.Evidence == torn:
			case standing(g.State) != standing(w.State):
				add("%s: a crash in recovery makes it %s: %+v, else %s: %+v", w.Topic, standing(g.State), g.State.Evidence, standing(w.State), w.State.Evidence)
			}
		}
		if err := d.Close(false, 0); err != nil {
			add("close: %v", err)
		}
	}
}

func standing(st seglog.State) seglog.Standing {
	return seglog.Classify(kafka.DurabilitySync, st.Evidence)
}

func (c *crasher) checkConfig(fsys *memfs.FS) Config {
	return Config{
		leaveOut: c.leaveOut,
		FS:       fsys, Clock: manual.New(), Path: testRoot, Events: &recorder{}, lazyJournal: true,
		JournalBytes: 2 * journalBlockBytesMin, JournalBlockBytes: journalBlockBytesMin, RecoveryLanes: 2, DirectFilesMax: 1,
	}
}

// open recovers a clone and checks every partition.
func (c *crasher) open(pt *point, add func(string, ...any)) *Dir {
	d, err := Open(c.checkConfig(pt.fs))
	if err != nil {
		add("recovery: %v", err)
		return nil
	}
	if pt.clean >= 0 && d.PreviousBrokerEpoch() != pt.clean {
		add("broker epoch %d after a clean stop with %d", d.PreviousBrokerEpoch(), pt.clean)
	}
	found := map[kafka.TopicPartition]Recovered{}
	for _, r := range d.Recovered() {
		if r.Err != nil {
			c.checkUnidentified(pt, &r, add)
			continue
		}
		found[r.ID] = r
	}
	for i := range pt.guarantees {
		pr := &pt.guarantees[i]
		r, ok := found[pr.id]
		switch {
		case pr.gone:
		case !ok:
			add("%s is lost", pr.topic)
		default:
			c.checkPartition(d, pt, pr, &r, add)
		}
	}
	return d
}

// describe formats a partition's files in a clone, before recovery.
func (c *crasher) describe(pt *point, topic string, id kafka.TopicPartition) string {
	var b strings.Builder
	list, _ := pt.before.List(testRoot + "/" + topic + "-0")
	for _, i := range list {
		fmt.Fprintf(&b, "%s %d\n", i.Name, i.Size)
	}
	if m, err := vfs.ReadFile(pt.before, testRoot+"/"+journal.MarksFile, 1<<20); err == nil {
		h, entries, err := journal.DecodeMarks(m)
		fmt.Fprintf(&b, "marks %+v %v\n", h, err)
		if e := entries[id]; e != nil {
			fmt.Fprintf(&b, "entry S %d start %d as of %d resume %+v\n", e.Synced, e.Start, e.AsOf, e.Resume)
		}
		d := &Dir{cfg: c.checkConfig(pt.before)}
		var names []string
		root, _ := pt.before.List(testRoot)
		for _, i := range root {
			names = append(names, i.Name)
		}
		r, err := journal.Read(d.cfg.FS, d.cfg.Path, names, h, d.cfg.RecoveryLanes)
		fmt.Fprintf(&b, "journal sequence %d all %t %v\n", r.Sequence, r.All, err)
		for _, it := range r.Items[id] {
			fmt.Fprintf(&b, "  %d: kind %d segment %d position %d offsets %d-%d offset %d\n", it.Sequence, it.Kind, it.Segment, it.Position, it.First, it.Last, it.Offset)
		}
	}
	return b.String()
}

// checkUnidentified allows a partition directory without metadata only while it is being created.
func (c *crasher) checkUnidentified(pt *point, r *Recovered, add func(string, ...any)) {
	for i := range pt.guarantees {
		if pt.guarantees[i].topic == r.Topic && !pt.guarantees[i].gone {
			add("%s: %v", r.Topic, r.Err)
		}
	}
}

func (c *crasher) checkPartition(d *Dir, pt *point, pr *guarantee, r *Recovered, add func(string, ...any)) {
	st := r.State
	verdict := standing(st)
	switch {
	case verdict == seglog.Damaged:
		add("%s is damaged: %+v", pr.topic, st.Evidence)
		if debugCrashes {
			add("%s", c.describe(pt, pr.topic, pr.id))
		}
	case st.LogStart > pr.from:
		add("%s begins at %d, where %d is its start, and counts as %s", pr.topic, st.LogStart, pr.from, verdict)
	case verdict == seglog.Doubtful && pt.killed:
		add("%s is in doubt after a kill: %+v", pr.topic, st.Evidence)
	case verdict == seglog.Doubtful && !pr.quiet:
		c.mu.Lock()
		c.doubtful++
		c.mu.Unlock()
	case verdict == seglog.Doubtful:
		add("%s is in doubt though nothing was under way: %+v", pr.topic, st.Evidence)
	case pt.running && st.Evidence.Clean:
		add("%s: an unclean stop counts as clean", pr.topic)
	}
	if n := len(pr.history); pr.cached && n > 0 && st.End <= pr.history[n-1].last {
		c.mu.Lock()
		c.shorter++
		c.mu.Unlock()
	}
	if st.End < pr.durable {
		add("%s ends at %d, durable were %d: %+v", pr.topic, st.End, pr.durable, st.Evidence)
		if debugCrashes {
			add("%s", c.describe(pt, pr.topic, pr.id))
		}
	}
	if st.LogStart < pr.start {
		add("%s starts at %d, %d was guaranteed", pr.topic, st.LogStart, pr.start)
	}
	// On a full disk, deleted segments are removed before moldau.marks lists their producers.
	if err := pr.producersKnown(st.Producers); err != nil && !c.full {
		add("%s (from %d): %v", pr.topic, st.LogStart, err)
		if debugCrashes {
			add("%s", c.describe(pt, pr.topic, pr.id))
		}
	}
	p, _, err := d.Adopt(r.ID, pr.options())
	if err != nil {
		add("%s: %v", pr.topic, err)
		return
	}
	if err := verifyLog(p, min(st.LogStart, pr.from), min(st.End, pr.durable), pr.history); err != nil {
		add("%s: %v", pr.topic, err)
	}
	if err := c.walk(p, &st); err != nil {
		add("%s: %v", pr.topic, err)
	}
}

func (pr *guarantee) options() Options {
	if pr.cached {
		return cachedOptions()
	}
	return syncOptions()
}

// producersKnown checks that a retried durable batch would not be appended twice, even if its
// records are deleted.
func (pr *guarantee) producersKnown(entries []seglog.ProducerEntry) error {
	known := map[int64]int64{}
	for i := range entries {
		known[entries[i].ProducerID] = entries[i].LastOffset
	}
	for i := range pr.begun {
		e := &pr.begun[i]
		if last, ok := known[e.ProducerID]; !ok || last < e.LastOffset {
			return fmt.Errorf("producer %d wrote offset %d before the log restarted: got %d, %t", e.ProducerID, e.LastOffset, last, ok)
		}
	}
	for _, b := range pr.history {
		if b.first < pr.since || b.last >= pr.durable {
			continue
		}
		if last, ok := known[producerAt(b.first)]; !ok || last < b.last {
			return fmt.Errorf("producer %d wrote %d to %d: known is %d, %t", producerAt(b.first), b.first, b.last, last, ok)
		}
	}
	return nil
}

// walk reads the whole log. Batches must be complete, contiguous and previously submitted, and
// their epochs must never decrease.
func (c *crasher) walk(p *Partition, st *seglog.State) error {
	next, epoch := int64(-1), int32(-1)
	for from := st.LogStart; from < st.End; {
		e, err := p.Read(seglog.ReadPlan{From: from, UpTo: st.End, MaxBytes: 1 << 20, Start: seglog.Unknown(), End: seglog.Unknown()})
		if err != nil || e == nil {
			return fmt.Errorf("read at %d of %d: %v", from, st.End, err)
		}
		b := make([]byte, e.Len)
		_, err = e.File.ReadAt(b, e.Off)
		e.Release()
		if err != nil {
			return err
		}
		for len(b) > 0 {
			h, bytes, rest, err := batch.Next(b)
			if err == nil {
				err = batch.CheckCRC(bytes)
			}
			switch {
			case err != nil:
				return err
			case next >= 0 && h.BaseOffset != next:
				return fmt.Errorf("batch at %d, want %d", h.BaseOffset, next)
			case h.LeaderEpoch < epoch:
				return fmt.Errorf("batch at %d has epoch %d after %d", h.BaseOffset, h.LeaderEpoch, epoch)
			case !c.known(p.id, h.BaseOffset, bytes):
				return fmt.Errorf("batch at %d was never written", h.BaseOffset)
			}
			next, epoch, b = h.NextOffset(), h.LeaderEpoch, rest
		}
		from = next
	}
	if next >= 0 && next != st.End {
		return fmt.Errorf("batches end at %d, the log at %d", next, st.End)
	}
	return nil
}

func (c *crasher) known(id kafka.TopicPartition, offset int64, b []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.versions[id][offset], func(v []byte) bool { return bytes.Equal(v, b) })
}

// crashRun is one workload with its crashes.
type crashRun struct {
	rng *rand.Rand
	fs  *memfs.FS
	c   *crasher
	w   *world
}

// workload configures a run.
type workload struct {
	direct  int // Config.DirectFilesMax
	steps   int
	draws   int             // clones per call
	leave   durable.Promise // syncs to skip; PromiseCount for none
	kills   bool            // processes stop and restart, sometimes cleanly
	often   bool            // they stop every few steps
	partial bool            // few partitions per step
	cached  bool            // every other partition has durability os
	full    bool            // most new journal and marks files find no space
	tails   bool            // batches and segments span pages, and partitions have tails
}

func (wl workload) valueBytesMax() int {
	if wl.tails {
		return 3000
	}
	return 400
}

func newCrashRun(t testing.TB, seed uint64, wl workload) *crashRun {
	r := &crashRun{rng: rand.New(rand.NewPCG(seed, 1)), fs: memfs.New()}
	r.c = &crasher{
		rng: rand.New(rand.NewPCG(seed, 2)), seed: seed, draws: wl.draws, clean: -1,
		full: wl.full, ops: map[memfs.Op]int{}, inside: func(nth int) int { return insideOf(wl.leave, nth) },
		versions: map[kafka.TopicPartition]map[int64][][]byte{},
	}
	r.w = newWorld(t, r.fs, func(c *Config) {
		c.DirectFilesMax = wl.direct
		if wl.tails {
			withTails(c)
		}
		if wl.leave < durable.PromiseCount {
			c.leaveOut = func(p durable.Promise) bool { return p == wl.leave }
			r.c.leaveOut = c.leaveOut
		}
	})
	r.c.tails = wl.tails
	if wl.tails {
		r.w.segmentBytes = 40 << 10
	}
	r.w.onBatch = func(l *testLog, offset int64, data []byte) {
		r.c.mu.Lock()
		defer r.c.mu.Unlock()
		m := r.c.versions[l.id]
		if m == nil {
			m = map[int64][][]byte{}
			r.c.versions[l.id] = m
		}
		m[offset] = append(m[offset], data)
	}
	return r
}

// run executes the workload and returns the problems of the first clone that recovered incorrectly.
func (r *crashRun) run(wl workload) []string {
	r.c.begin()
	func() {
		defer r.c.end() // even if the workload fails
		r.work(wl)
	}()
	return r.c.problems
}

// work is the workload.
func (r *crashRun) work(wl workload) {
	w := r.w
	if err := r.fs.MkdirAll(testRoot); err != nil {
		w.t.Fatal(err)
	}
	if err := r.fs.SyncDir("/"); err != nil {
		w.t.Fatal(err)
	}
	r.c.guarantees = w.guarantees
	r.fs.OnCall(r.c.hook(r.fs))
	w.open()
	r.c.set(-1, true)
	w.create(3, syncOptions())
	if wl.cached {
		w.create(2, cachedOptions())
	}
	for step := range wl.steps {
		if w.d.Err() != nil {
			w.t.Fatal(w.d.Err())
		}
		r.step(wl)
		switch {
		case wl.often && step%5 == 4:
			r.restart(false)
		case wl.kills && step%20 == 19:
			r.restart(step%40 == 39)
		}
	}
	w.settle()
	r.c.set(-1, false)
	if err := w.d.Close(true, 5); err != nil {
		w.t.Fatal(err)
	}
	r.c.set(5, false)
	r.fs.OnCall(nil)
	r.c.crash(r.fs, memfs.Call{Op: "end"}, 3) // no operation is in flight
}

// step performs one random action.
func (r *crashRun) step(wl workload) {
	w := r.w
	if wl.full {
		defer w.tick()()
	}
	live := slices.DeleteFunc(slices.Clone(w.logs), func(l *testLog) bool { return l.deleted })
	l := live[r.rng.IntN(len(live))]
	k, settles := r.rng.IntN(20), 2 // one in this many turns is awaited
	if wl.cached && r.rng.IntN(4) > 0 {
		k, settles = 0, 20 // logs grow by several unsynced segments
	}
	switch {
	case k < 12:
		var orders []Order
		for _, l := range live {
			if !wl.partial || r.rng.IntN(3) == 0 {
				orders = append(orders, l.appendOrder(1+r.rng.IntN(3), 20+r.rng.IntN(wl.valueBytesMax())))
			}
		}
		w.d.Submit(orders)
		for _, l := range live {
			l.awaitWritten()
		}
		if r.rng.IntN(settles) == 0 {
			w.settle()
		}
	case k < 14:
		if end := l.log.Next(); end > l.log.LogStart() && len(l.history) > 0 {
			w.settle()
			l.truncate(l.history[max(0, len(l.history)-1-r.rng.IntN(12))].first)
		}
	case k < 15:
		w.settle()
		l.moveStart(r.rng)
	case k < 16:
		w.settle()
		if r.rng.IntN(3) == 0 {
			l.restartAt(l.log.Next() + int64(r.rng.IntN(5)))
		}
	case k < 17 && len(w.logs) < 6:
		w.create(1, syncOptions())
	case k < 18 && len(live) > 2 && r.rng.IntN(3) == 0:
		w.settle()
		l.deleteAndMaybeAgain(r.rng)
	default:
		w.clk.Advance(time.Duration(r.rng.IntN(600)) * time.Millisecond)
		w.drain()
	}
}

// restart stops the process, either cleanly or by a kill that preserves the page cache, and
// recovers.
func (r *crashRun) restart(clean bool) {
	w := r.w
	if clean {
		w.settle()
		r.c.set(-1, false)
		if err := w.d.Close(true, 3); err != nil {
			w.t.Fatal(err)
		}
		r.c.set(3, false)
		r.c.crash(r.fs, memfs.Call{Op: "closed"}, 1)
		r.c.set(-1, false)
	} else {
		dead := r.fs
		if r.rng.IntN(2) == 0 {
			r.fs = r.dieInTurn()
		} else {
			w.settleWritten()
			w.freeze(true)
			dead.OnCall(nil)
			r.fs = dead.Clone()
		}
		dead.OnCall(func(memfs.Call) error { return errors.New("the process is dead") })
		_ = w.d.Close(false, 0) // stops the goroutines of the dead process
		w.freeze(false)
		w.fs, w.cfg.FS = r.fs, r.fs
		r.fs.OnCall(r.c.hook(r.fs))
		r.c.set(-1, false)
	}
	d, err := Open(w.cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	w.d = d
	r.c.set(-1, true)
	for _, l := range w.logs {
		if !l.deleted {
			l.adopt(d)
		}
	}
}

// changing lists the calls before which a clone is taken. A workload that never makes one of them
// does not test it.
var changing = []memfs.Op{
	memfs.OpCreate, memfs.OpWrite, memfs.OpTruncate, memfs.OpSync, memfs.OpRemove, memfs.OpRemoveAll,
	memfs.OpRename, memfs.OpMkdirAll, memfs.OpSyncDir,
}

// dieInTurn appends to all logs and kills the process before one of the turn's calls, at the latest
// before its first sync. The written data is then only in the page cache.
func (r *crashRun) dieInTurn() *memfs.FS {
	w := r.w
	left := make(chan *memfs.FS, 1)
	dead := false
	calls := r.rng.IntN(2 * len(w.logs))
	var mu sync.Mutex
	fsys := r.fs
	fsys.OnCall(func(call memfs.Call) error {
		mu.Lock()
		defer mu.Unlock()
		calls--
		if !dead && (calls < 0 || call.Op == memfs.OpSync) {
			dead = true
			w.freeze(true)
			left <- fsys.Clone()
		}
		if dead {
			return errors.New("the process is dead")
		}
		return nil
	})
	var orders []Order
	for _, l := range w.logs {
		if !l.deleted {
			orders = append(orders, l.appendOrder(1+r.rng.IntN(3), 20+r.rng.IntN(400)))
		}
	}
	w.d.Submit(orders)
	return <-left
}

func TestCrashClones(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers from thousands of crashes")
	}
	const seeds = uint64(4)
	seen, doubtful := map[memfs.Op]int{}, 0
	for _, direct := range []int{-1, 1, 100} {
		for seed := range seeds {
			wl := workload{direct: direct, steps: crashSteps, draws: 2, leave: durable.PromiseCount, kills: seed%2 == 1, often: seed%4 == 3, partial: seed%2 == 0}
			t.Run(fmt.Sprintf("direct %d/seed %d", direct, seed), func(t *testing.T) {
				r := newCrashRun(t, seed, wl)
				for _, problem := range r.run(wl) {
					t.Error(problem)
				}
				for op, n := range r.c.ops {
					seen[op] += n
				}
				doubtful += r.c.doubtful
				t.Logf("%d crashes, %d replicas in doubt", r.c.taken, r.c.doubtful)
			})
		}
	}
	for _, op := range changing {
		if seen[op] == 0 {
			t.Errorf("no crash before a call of kind %s", op)
		}
	}
	if doubtful == 0 {
		t.Error("no crash leaves a replica in doubt")
	}
	t.Logf("calls: %v; %d replicas in doubt", seen, doubtful)
}

// TestCrashClonesWithTails also kills the process within each write. That never makes a replica doubtful,
// with direct writes or without them.
func TestCrashClonesWithTails(t *testing.T) {
	for seed := range uint64(3) {
		wl := workload{steps: crashSteps, draws: 1, leave: durable.PromiseCount, kills: seed > 0, partial: seed == 1, tails: true}
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			r := newCrashRun(t, 70+seed, wl)
			r.fs.SetDirect(seed < 2)
			for _, problem := range r.run(wl) {
				t.Error(problem)
			}
			if reserved := r.c.ops[memfs.OpReserve]; (reserved > 2) != (seed < 2) {
				t.Errorf("%d reservations", reserved)
			}
			t.Logf("%d crashes, %d replicas in doubt", r.c.taken, r.c.doubtful)
		})
	}
}

// TestCrashClonesOfCachedLogs runs logs with durability `os` alongside other logs. Synced data must
// survive and only a suffix may be lost: no log may begin above its log start offset or have a
// hole, whichever segments reached the disk. An unclean shutdown must be reported, which makes each
// of these logs damaged.
func TestCrashClonesOfCachedLogs(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers from thousands of crashes")
	}
	shorter := 0
	for _, direct := range []int{-1, 100} {
		for seed := range uint64(2) {
			wl := workload{direct: direct, steps: crashSteps, draws: 1, leave: durable.PromiseCount, kills: seed == 1, partial: seed == 0, cached: true}
			t.Run(fmt.Sprintf("direct %d/seed %d", direct, seed), func(t *testing.T) {
				r := newCrashRun(t, 50+seed, wl)
				for _, problem := range r.run(wl) {
					t.Error(problem)
				}
				shorter += r.c.shorter
				t.Logf("%d crashes, %d logs lost an end", r.c.taken, r.c.shorter)
			})
		}
	}
	if shorter == 0 {
		t.Error("no crash takes anything of a log")
	}
}

// TestCrashClonesOnAFullDisk checks that operations waiting for journal space give no guarantee and
// break no earlier guarantee.
func TestCrashClonesOnAFullDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("recovers from thousands of crashes")
	}
	for seed := range uint64(2) {
		wl := workload{direct: -1, steps: 2 * crashSteps, draws: 1, leave: durable.PromiseCount, kills: seed%2 == 1, partial: seed == 0, full: true}
		t.Run(fmt.Sprintf("seed %d", seed), func(t *testing.T) {
			r := newCrashRun(t, 90+seed, wl)
			for _, problem := range r.run(wl) {
				t.Error(problem)
			}
			t.Logf("%d crashes", r.c.taken)
		})
	}
}

// crashSteps is the length of a workload.
const crashSteps = 40
