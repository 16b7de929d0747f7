package logmodel

import (
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/broker/storage/tail"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	blockBytes = 64 << 10
	// interval is the period of the checkpoints and of the background syncs, and the delay of file deletions.
	interval = 300 * time.Millisecond
	// completionTimeout is the time within which each operation must complete.
	completionTimeout = 10 * time.Second
)

// settings are the random parameters of an episode.
type settings struct {
	paths      []string
	logs       int
	faultEvery int
	slow       bool
	dir        logdir.Config
	// A process has tailBytes of memory for tails, in chunks of chunkBytes.
	tailBytes, chunkBytes int64
	// The sizes from which those of values and segments are drawn.
	valueBytes   []int
	segmentBytes []int64
}

func drawSettings(r *rand.Rand) settings {
	s := settings{
		paths: []string{"/a", "/b"}[:oneOf(r, 1, 1, 2)], logs: oneOf(r, 1, 2, 2, 3, 6), faultEvery: oneOf(r, 1, 2, 4), slow: r.IntN(2) == 0,
		dir: logdir.Config{
			JournalBlockBytes: blockBytes, JournalBytes: oneOf[int64](r, 2, 3, 6) * blockBytes, InlineBytesMax: oneOf(r, 0, 0, 600),
			DirectFilesMax: oneOf(r, -1, -1, 0, 1), SyncLanes: oneOf(r, 0, 1, 2), RecoveryLanes: oneOf(r, 0, 1), HandlesMax: oneOf(r, 0, 1, 3),
			MarksInterval: oneOf(r, interval, 3*interval), CheckpointInterval: interval, BackgroundSyncInterval: interval,
		},
		valueBytes: []int{0, 0, 0, 20, 20, 100, 100, 700}, segmentBytes: []int64{500, 1500, 4000, 20000},
	}
	if r.IntN(4) > 0 {
		s.drawTails(r)
	}
	return s
}

// process is the storage engine from one start to its end.
type process struct {
	disk    *disk
	config  logdir.Config // with the memory for tails that dirs share
	dirs    []*logdir.Dir
	woken   chan struct{}
	buffers atomic.Int64 // that the engine has not released
	// short is set from a shortage of space or descriptors until the background work has had time to catch up.
	short bool

	mu          sync.Mutex
	completions []logdir.Completion
	events      []event.Event
}

// crash describes how the previous processes ended since the last complete recovery.
type crash struct {
	power, clean bool
}

func (p *process) wake() {
	select {
	case p.woken <- struct{}{}:
	default:
	}
}

// DiskDone implements logdir.Sink. A process that has crashed acknowledges nothing.
func (p *process) DiskDone(list []logdir.Completion) {
	if _, image := p.disk.state(); image == nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.completions = append(p.completions, list...)
		p.wake()
	}
}

// Emit implements event.Sink.
func (p *process) Emit(x event.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.events = append(p.events, x)
}

// emitted returns the events of type T so far.
func emitted[T event.Event](p *process) (list []T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, x := range p.events {
		if t, ok := x.(T); ok {
			list = append(list, t)
		}
	}
	return list
}

// TakeBack implements buffer.Home. It overwrites the bytes, so that any later use is noticed.
func (p *process) TakeBack(b []byte) {
	clear(b)
	p.buffers.Add(-1)
}

// start starts a process on an image.
func (e *episode) start(image *memfs.FS) {
	e.clock.Sleep(time.Millisecond, nil) // the names of deleted directories include the time
	p := &process{woken: make(chan struct{}, 1), config: e.settings.dir}
	p.config.Tails = tail.NewArena(e.settings.tailBytes, e.settings.chunkBytes)
	p.disk = &disk{FS: image, clock: e.clock, slow: e.settings.slow, wake: p.wake, isOffline: p.isOffline, rand: rand.New(rand.NewPCG(e.rand.Uint64(), 0)), hits: e.hits}
	image.SetDirect(p.disk.draw(8) > 0)
	image.Supervise(func() bool { return !p.disk.dead.Load() })
	e.process = p
	for _, l := range e.logs {
		l.part = nil
	}
}

func (e *episode) openDirs() {
	reserved := e.reservedSegments()
	for i, path := range e.settings.paths {
		cfg, p := e.config, e.process
		cfg.FS, cfg.Path, cfg.ID, cfg.Clock, cfg.Events = p.disk, path, kafka.UUID{1, byte(i)}, e.clock, p
		cfg.OnOffline, cfg.OnCorrupt = func(error) { p.wake() }, func() {}
		dir, err := logdir.Open(cfg)
		e.must(err)
		p.mu.Lock()
		p.dirs = append(p.dirs, dir)
		p.mu.Unlock()
	}
	e.checkAlive()
	e.checkReleased(reserved)
}

// offline returns the error of a log directory that is offline.
func (p *process) offline() (err error) {
	for _, dir := range p.dirs {
		err = errors.Join(err, dir.Err())
	}
	return err
}

// isOffline implements disk.isOffline. Any goroutine may call it.
func (p *process) isOffline(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.dirs, func(d *logdir.Dir) bool { return strings.HasPrefix(name, d.Path()) && d.Err() != nil })
}

// checkAlive ends the step if the process has crashed or a log directory is offline.
func (e *episode) checkAlive() {
	e.checkUse()
	injected, image := e.disk.state()
	e.noteShortage(injected)
	if image != nil {
		e.must(errDead)
	}
	e.must(e.offline())
}

// noteShortage records that a fault may keep the index entries of the existing segments from being written.
func (e *episode) noteShortage(injected injection) {
	e.short = e.short || injected.fault == diskFull || injected.fault == noFiles
	for _, l := range e.logs {
		if e.short {
			l.indexedFrom = l.end() + 1
		}
	}
}

// await applies completions until a condition holds.
func (e *episode) await(what string, holds func() bool) {
	for deadline := e.clock.Mono().Add(completionTimeout); ; {
		e.applyCompletions()
		if e.checkAlive(); holds() {
			return
		}
		e.require(e.clock.Mono() < deadline, "no progress while waiting for %s", what)
		e.disk.relieve()
		e.clock.Sleep(interval, e.woken)
	}
}

func (e *episode) applyCompletions() {
	e.mu.Lock()
	list := e.completions
	e.completions = nil
	e.mu.Unlock()
	for _, c := range list {
		if i := slices.IndexFunc(e.logs, func(l *log) bool { return l.key == c.Key && l.part != nil }); i >= 0 {
			e.complete(e.logs[i], c.Done)
		}
	}
}

func (e *episode) submit(l *log, ops ...seglog.Op) {
	var orders []logdir.Order
	for _, op := range ops {
		orders = append(orders, logdir.Order{P: l.part, Op: op})
	}
	e.dirs[l.dir].Submit(orders)
}

// end ends an interrupted process, and checks that it has handled its fault as documented.
func (e *episode) end(x interruption) (*memfs.FS, crash) {
	e.disk.arm(noFault)
	injected, image := e.disk.state()
	e.note("%v: %v", injected, x.err)
	e.checkUse()
	e.checkOnlineIfFull()
	e.noteShortage(injected)
	switch {
	case image != nil:
	case injected.fault == ioError:
		e.checkReported(injected, x.err)
	case e.closing() && e.offline() != nil:
		e.require(injected.fault == noFiles && mentions(e.offline(), vfs.ErrNoFiles), "a shutdown takes a log directory offline: %v", e.offline())
	default:
		e.require(e.short && errors.Is(x.err, vfs.ErrNoSpace), "a call fails without a fault: %v", x.err)
		e.require(e.offline() == nil, "a %s takes a log directory offline: %v", injected.fault, e.offline())
	}
	return e.stop(oneOf(e.rand, kill, kill, powerLoss))
}

// closing reports whether the process was shutting down, when it cannot wait for descriptors.
func (e *episode) closing() bool {
	return slices.ContainsFunc(e.dirs, func(d *logdir.Dir) bool {
		_, err := d.CleanViews(nil)
		return errors.Is(err, logdir.ErrClosed)
	})
}

// checkReported checks that an I/O error has failed a call or has taken its log directory offline. A
// failed sync of a log's file and a failed direct write must always take the log directory offline.
func (e *episode) checkReported(injected injection, err error) {
	open := len(e.dirs) == len(e.settings.paths)
	mustFail := open && injected.call == callSync && !strings.HasSuffix(injected.name, seglog.CleanedSuffix) && !strings.HasSuffix(injected.name, "offset-checkpoint.tmp")
	mustFail = mustFail || open && injected.call == callDirect
	if injected.mayBeIgnored() || err != nil && !mustFail {
		return
	}
	if _, err := e.disk.Stat(injected.name); errors.Is(err, fs.ErrNotExist) && injected.call == callSync && strings.HasSuffix(injected.name, seglog.LogSuffix) {
		return // the segment was removed during the sync
	}
	for i := 0; i < 10 && len(emitted[logdir.DirectoryOffline](e.process)) == 0; i++ {
		e.clock.Sleep(interval, e.woken)
	}
	e.require(e.offline() != nil || !mustFail && e.closing(), "the log directory stays online after an %v", injected)
	e.require(e.offline() == nil || len(emitted[logdir.DirectoryOffline](e.process)) > 0, "no event reports that a log directory is offline")
}

// stop crashes the process and returns its disk. The engine must then release all files and buffers.
func (e *episode) stop(f fault) (*memfs.FS, crash) {
	e.disk.crash(f)
	e.applyCompletions()
	e.abandon()
	injected, image := e.disk.state()
	e.note("the process ends with a %s", injected.fault)
	for _, l := range e.logs {
		l.interrupt(e.disk.tailNames())
	}
	return image, crash{power: injected.fault == powerLoss}
}

// abandon stops the goroutines of the process.
func (e *episode) abandon() {
	e.disk.crash(kill)
	for _, dir := range e.dirs {
		_ = dir.Close(false, 0) // the disk fails all calls
	}
}

// shutDown stops the process cleanly and returns its disk.
func (e *episode) shutDown() (*memfs.FS, crash) {
	e.note("clean shutdown")
	for _, dir := range e.dirs {
		e.must(dir.Close(true, brokerEpoch))
	}
	e.checkAlive()
	if injected, _ := e.disk.state(); injected.fault == ioError {
		e.require(injected.mayBeIgnored(), "a clean shutdown succeeds after an %v", injected)
	}
	e.applyCompletions()
	e.require(e.disk.open.Load() == 0, "%d files are open after a clean shutdown", e.disk.open.Load())
	e.require(e.buffers.Load() == 0, "%d buffers are not released after a clean shutdown", e.buffers.Load())
	e.require(e.tailMemory() == 0, "%d bytes for tails are not released after a clean shutdown", e.tailMemory())
	for _, l := range e.logs {
		l.durable, l.marked, l.hwSaved, l.cleanedSaved = l.end(), l.end(), l.hw, l.cleaned
		e.checkKafkaFiles(l)
	}
	image, c := e.stop(oneOf(e.rand, kill, powerLoss))
	c.clean = true
	return image, c
}

// reboot crashes or shuts down the process between two steps.
func (e *episode) reboot(*log) {
	if e.rand.IntN(3) == 0 {
		e.recoverFrom(e.shutDown())
		return
	}
	e.checkAlive()
	e.recoverFrom(e.stop(oneOf(e.rand, kill, powerLoss)))
}
