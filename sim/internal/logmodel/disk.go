package logmodel

import (
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/sim/internal/trial"
)

// fault is a kind of injected fault.
type fault string

const (
	noFault   fault = ""
	kill      fault = "kill"
	powerLoss fault = "power loss"
	ioError   fault = "I/O error"
	diskFull  fault = "full disk"
	noFiles   fault = "descriptor shortage"
)

// call is a kind of file system call.
type call string

const (
	callOpen    call = "open"
	callList    call = "list"
	callRead    call = "read"
	callCreate  call = "create"
	callWrite   call = "write"
	callDirect  call = "direct write" // to a segment, or in the middle of one to the journal
	callChange  call = "change"       // a truncation, a rename or a removal
	callReserve call = "reserve"
	callSync    call = "sync"
	callSyncDir call = "syncdir"
)

func (c call) mutates() bool { return c != callOpen && c != callList && c != callRead }

func (c call) needsDescriptor() bool {
	return c == callOpen || c == callList || c == callCreate || c == callSyncDir
}

// affects reports whether a fault that starts at the call c makes a difference.
func (f fault) affects(c call) bool {
	switch f {
	case kill, powerLoss:
		return c.mutates()
	case diskFull:
		return c == callWrite || c == callDirect || c == callReserve
	case noFiles:
		return c.needsDescriptor()
	}
	return f == ioError
}

var (
	errInjected = errors.New("injected I/O error")
	errDead     = errors.New("the process has died")
	errMisuse   = errors.New("invalid call")
)

// site identifies a fault at a call stack.
type site struct {
	fault fault
	call  call
	stack [6]uintptr
}

// injection describes a fault that was injected.
type injection struct {
	fault fault
	call  call
	name  string
}

// disk is the file system of one process. It injects at most one fault for each call of arm.
type disk struct {
	*memfs.FS
	clock clock.Clock
	slow  bool
	wake  func()
	// isOffline reports whether the log directory of a file is offline.
	isOffline func(name string) bool
	open      atomic.Int64 // files and locks
	dead      atomic.Bool  // image is set

	mu       sync.Mutex
	rand     *rand.Rand
	hits     map[site]int // shared by all disks of a run
	armed    fault
	injected injection  // the latest
	until    clock.Mono // the end of a shortage of space or descriptors, or 0
	image    *memfs.FS  // the contents after a crash
	tails    []string   // the segments that have a tail, or had one when their directory went offline or at the crash
	misuse   string     // the first call that has broken a rule of direct writes or reservations
}

func (d *disk) arm(f fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.until == 0 && d.injected.fault != ioError {
		d.armed = f
	}
}

// state returns the latest fault, and the image if the process has crashed.
func (d *disk) state() (injection, *memfs.FS) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.injected, d.image
}

// forget clears the latest fault if it is still x, and reports whether it was.
func (d *disk) forget(x injection) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.injected != x || d.until != 0 {
		return false
	}
	d.injected = injection{}
	return true
}

// crash ends the process, unless it has crashed already. All later calls fail.
func (d *disk) crash(f fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crashLocked(f)
}

func (d *disk) crashLocked(f fault) {
	if d.image == nil {
		d.image, d.injected = d.imageAfter(f), injection{fault: f}
		d.dead.Store(true)
		d.wake()
	}
}

// imageOf returns what a crash would leave now, and the segments with a tail. The process continues.
func (d *disk) imageOf(f fault) (image *memfs.FS, tails []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.imageAfter(f), slices.Clone(d.tails)
}

// imageAfter is imageOf with the lock held.
func (d *disk) imageAfter(f fault) (image *memfs.FS) {
	switch {
	case f != powerLoss:
		image = d.Clone()
	case d.rand.IntN(2) == 0:
		image = d.CrashClone(rand.New(trial.NothingSurvives{}))
	default:
		image = d.CrashClone(d.rand)
	}
	image.SetCapacity(math.MaxInt64)
	return image
}

// relieve ends a shortage whose time is over, and reports whether a shortage continues.
func (d *disk) relieve() bool {
	now := d.clock.Mono()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.until != 0 && now >= d.until {
		d.until = 0
		d.SetCapacity(math.MaxInt64)
	}
	return d.until != 0
}

// before delays a call, and returns the error with which it fails.
func (d *disk) before(c call, name string) error {
	d.relieve()
	if pause := d.latency(c); pause > 0 {
		d.clock.Sleep(pause, nil)
	}
	now := d.clock.Mono()
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.image == nil && d.armed.affects(c) && d.chooses(c) {
		if err := d.inject(injection{d.armed, c, name}, now); err != nil {
			return err
		}
	}
	switch {
	case d.image != nil:
		return errDead
	case d.until != 0 && d.injected.fault == noFiles && c.needsDescriptor():
		return vfs.ErrNoFiles
	}
	return nil
}

func (d *disk) latency(c call) time.Duration {
	if !d.slow || c != callSync && c != callSyncDir && c != callDirect {
		return 0
	}
	return time.Duration(d.draw(2000)) * time.Microsecond
}

// chooses decides whether the armed fault hits the current call. Each hit makes further hits at the same
// call stack less likely, except at direct writes, whose outcome depends on the pages that they have written.
func (d *disk) chooses(c call) bool {
	s := site{fault: d.armed, call: c}
	runtime.Callers(4, s.stack[:])
	if d.rand.IntN(6<<min(4*d.hits[s], 12)) > 0 {
		return false
	}
	if c != callDirect {
		d.hits[s]++
	}
	return true
}

func (d *disk) inject(x injection, now clock.Mono) error {
	d.armed = noFault
	switch x.fault {
	case kill, powerLoss:
		d.crashLocked(x.fault)
	case diskFull:
		u, _ := d.Usage("/") // memfs never fails
		d.SetCapacity(u.Total - u.Free + int64(d.rand.IntN(2))*4096)
		fallthrough
	case noFiles:
		d.until = now.Add(time.Duration(1+d.rand.IntN(400)) * time.Millisecond)
	}
	if d.injected = x; x.fault == ioError {
		return errInjected
	}
	return nil
}

func (x injection) String() string { return fmt.Sprintf("%s at %s %s", x.fault, x.call, x.name) }

// mayBeIgnored reports whether the broker may continue silently after an I/O error. That is true for
// reads of the files that are only hints, and of segments, which a search may read again without the index.
// A partition also works without a reservation.
func (x injection) mayBeIgnored() bool {
	if x.call == callReserve {
		return true
	}
	for _, suffix := range []string{".log", "moldau.corrupt", ".index", ".timeindex", ".snapshot", "offset-checkpoint"} {
		if strings.HasSuffix(x.name, suffix) {
			return !x.call.mutates()
		}
	}
	return false
}

func (d *disk) openFile(c call, name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	if err := d.before(c, name); err != nil {
		return nil, err
	}
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	return &file{File: f, raw: f.(memfs.Supervised), d: d}, nil
}

// run makes a call unless a fault prevents it.
func (d *disk) run(c call, name string, f func(string) error) error {
	if err := d.before(c, name); err != nil {
		return err
	}
	return f(name)
}

func (d *disk) Create(name string) (vfs.File, error) {
	return d.openFile(callCreate, name, d.FS.Create)
}
func (d *disk) Open(name string) (vfs.File, error) { return d.openFile(callOpen, name, d.FS.Open) }
func (d *disk) OpenRead(name string) (vfs.File, error) {
	return d.openFile(callOpen, name, d.FS.OpenRead)
}
func (d *disk) Remove(name string) error    { return d.run(callChange, name, d.FS.Remove) }
func (d *disk) RemoveAll(name string) error { return d.run(callChange, name, d.FS.RemoveAll) }
func (d *disk) MkdirAll(name string) error  { return d.run(callChange, name, d.FS.MkdirAll) }
func (d *disk) SyncDir(name string) error   { return d.run(callSyncDir, name, d.FS.SyncDir) }

func (d *disk) Rename(from, to string) error {
	return d.run(callChange, from, func(string) error { return d.FS.Rename(from, to) })
}

func (d *disk) List(name string) ([]vfs.Info, error) {
	if err := d.before(callList, name); err != nil {
		return nil, err
	}
	return d.FS.List(name)
}

func (d *disk) Lock(name string) (io.Closer, error) {
	held, err := d.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	return handle{held, d}, nil
}

// handle is a lock or a direct file, which counts as open until Close.
type handle struct {
	io.Closer
	d *disk
}

func (h handle) Close() error {
	h.d.open.Add(-1)
	return h.Closer.Close()
}

// draw returns a random number below n.
func (d *disk) draw(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rand.IntN(n)
}
