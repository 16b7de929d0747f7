package simfs

import (
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// ErrIO is the error of a failing disk (EIO).
var ErrIO = errors.New("input/output error")

// capacityDefaultBytes is the default size of a disk.
const capacityDefaultBytes = 1 << 40

// Config configures a Disk.
type Config struct {
	// Node is the name in marks and in the atlas.
	Node     string
	Timebase simcore.Timebase
	// Streams are the random streams, which only this disk may use.
	Streams simcore.Streams
	// Marks, which may be nil, gets one counter per fault, named "disk.<fault>".
	Marks *simcore.Marks
	// Atlas may be nil, in which case no replica-destroying damage is injected.
	Atlas *Atlas
	// Clock provides modification times, which are zero if it is nil. It must not belong to an
	// incarnation.
	Clock clock.Clock
	// CapacityBytes is the size of the disk. Zero means 1 TiB.
	CapacityBytes int64
	// SyncLatency is the duration of a sync without faults.
	SyncLatency time.Duration
	// Direct states whether mounts support direct writes and reservations.
	Direct Availability
	// CreatesWait makes the creation of a file take as long as a sync, as on a file system that commits its journal.
	CreatesWait bool
	// CopyOnWrite makes overwrites need free space, and rules out direct writes.
	CopyOnWrite bool
}

// Availability states whether mounts have a feature.
type Availability uint8

const (
	// Sometimes is drawn for each mount, and three in four have the feature.
	Sometimes Availability = iota
	// Always gives the feature to every mount.
	Always
	// Never gives the feature to no mount.
	Never
)

// Shares holds a probability from 0 to 1 for each kind of fault.
type Shares [kinds]float64

// Faults configures random fault injection. Zero fields inject nothing.
type Faults struct {
	// Match selects files and directories by the names that the caller passed. A nil Match selects
	// all.
	Match func(name string) bool
	// Share is the fraction of calls that each fault affects.
	Share Shares
	// Latency applies to every read and write, and SyncLatency to every sync.
	Latency, SyncLatency time.Duration
	// SlowMax is the maximum duration of a Slow call.
	SlowMax time.Duration
}

// Disk is the storage of a node's host. Create it with New. All methods may be called concurrently
// from outside the simulated nodes.
type Disk struct {
	config Config
	base   simcore.Timebase
	crash  *rand.Rand // used under mu
	mount  *rand.Rand // used under mu
	cut    *rand.Rand // used under mu
	marks  diskMarks

	active atomic.Bool // some fault is enabled

	mu       sync.Mutex
	inner    *memfs.FS
	mounted  *FS
	left     int // files and locks left open by the last incarnation that exited normally
	faults   Faults
	draw     [kinds]*rand.Rand
	once     []*once
	hangs    []*hang
	lostDirs []string // cleaned paths
	gone     []string // cleaned paths of replaced directories, until Recovered
	ledger   ledger
	lands    func(name string) bool // selects the targets of the last injected misdirected write
}

// diskMarks are the counters.
type diskMarks struct {
	kind                [kinds]*simcore.Counter
	hang, full, lostDir *simcore.Counter
	replaced, kept      *simcore.Counter
	direct, noDirect    *simcore.Counter // mounts
}

// once is a one-shot fault that waits for a matching call.
type once struct {
	kind  Kind
	match func(name string) bool
	onto  func(name string) bool // where a misdirected write lands
}

// hang blocks matching calls.
type hang struct {
	match   func(name string) bool
	release chan struct{}
}

// New returns an empty disk without faults.
func New(config Config) *Disk {
	invariant.Check(config.Timebase != nil && config.CapacityBytes >= 0, "simulated disk without a timebase or of %d bytes", config.CapacityBytes)
	if config.CapacityBytes == 0 {
		config.CapacityBytes = capacityDefaultBytes
	}
	if config.CopyOnWrite {
		config.Direct = Never
	}
	d := &Disk{
		config: config, base: config.Timebase, inner: memfs.New(), ledger: ledger{},
		crash: config.Streams.Stream("disk.crash"), mount: config.Streams.Stream("disk.mount"), cut: config.Streams.Stream("disk.cut"),
	}
	for k := range kinds {
		d.draw[k] = config.Streams.Stream("disk." + k.String())
		d.marks.kind[k] = config.Marks.Counter("disk." + k.String())
	}
	d.marks.hang = config.Marks.Counter("disk.hang")
	d.marks.full = config.Marks.Counter("disk.full")
	d.marks.lostDir = config.Marks.Counter("disk.lostdir")
	d.marks.replaced = config.Marks.Counter("disk.replaced")
	d.marks.kept = config.Marks.Counter("disk.kept")
	d.marks.direct = config.Marks.Counter("disk.direct")
	d.marks.noDirect = config.Marks.Counter("disk.nodirect")
	d.inner.SetCapacity(config.CapacityBytes)
	if config.CopyOnWrite {
		d.inner.SetCopyOnWrite()
	}
	d.refresh()
	if config.Clock != nil {
		d.inner.SetClock(config.Clock)
	}
	if config.Atlas != nil {
		config.Atlas.add(d)
	}
	return d
}

// Mount returns an incarnation's view of the disk. When the fence crashes, the disk keeps the state
// that survives that kind of crash. A nil fence never crashes.
func (d *Disk) Mount(fence *simcore.Fence) *FS {
	d.mu.Lock()
	fsys := &FS{disk: d, fence: fence, inner: d.inner}
	d.mounted = fsys
	d.inner.Supervise(fence.Alive)
	d.inner.SetDirect(d.drawDirect())
	d.mu.Unlock()
	fence.OnCrash(func(how simcore.Ending) { d.crashed(fsys, how) })
	return fsys
}

// drawDirect decides whether a mount supports direct I/O. The caller holds mu.
func (d *Disk) drawDirect() bool {
	if d.config.Direct == Never || d.config.Direct == Sometimes && d.mount.IntN(4) == 0 {
		d.marks.noDirect.Add()
		return false
	}
	d.marks.direct.Add()
	return true
}

func (d *Disk) crashed(fsys *FS, how simcore.Ending) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mounted != fsys {
		return
	}
	d.mounted, d.left = nil, 0
	if how == simcore.Exit {
		d.left = int(fsys.open.Load())
	}
	if how == simcore.PowerLoss {
		d.inner = d.inner.CrashClone(d.crash)
		d.ledger.forgetUnsynced()
	} else {
		d.inner = d.inner.Clone()
	}
	files := map[uint64]bool{}
	d.inner.Files(func(_ string, id uint64, _ int64) { files[id] = true })
	d.ledger.keep(files)
}

// Peek returns the current contents, for checkers that read them without faults. The caller must
// not write to them.
func (d *Disk) Peek() *memfs.FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.inner
}

// LeftOpen returns the number of files and locks that the last incarnation left open when it exited
// normally. It returns 0 after any other exit.
func (d *Disk) LeftOpen() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.left
}

// SetFaults sets the random faults for future calls.
func (d *Disk) SetFaults(faults Faults) {
	for k, share := range faults.Share {
		invariant.Check(share >= 0 && share <= 1, "share %v of %v", share, Kind(k))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = faults
	d.refresh()
}

// Once injects a fault into the next applicable call on a name that match selects. A nil match
// selects all names. Once does not consult the atlas. cancel withdraws the fault if it has not been
// injected yet.
func (d *Disk) Once(kind Kind, match func(name string) bool) (cancel func()) {
	return d.OnceOnto(kind, match, nil)
}

// OnceOnto is like Once, but a misdirected write lands in a file that onto selects by absolute
// name. A nil onto selects all files.
func (d *Disk) OnceOnto(kind Kind, match, onto func(name string) bool) (cancel func()) {
	invariant.Check(kind >= 0 && kind < kinds, "fault of kind %d", kind)
	d.mu.Lock()
	defer d.mu.Unlock()
	waiting := &once{kind, match, onto}
	d.once = append(d.once, waiting)
	d.refresh()
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.once = slices.DeleteFunc(d.once, func(o *once) bool { return o == waiting })
		d.refresh()
	}
}

// Hang blocks all calls on names that match selects until release is called. The calls then
// continue normally. A nil match selects all names.
func (d *Disk) Hang(match func(name string) bool) (release func()) {
	h := &hang{match, make(chan struct{})}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hangs = append(d.hangs, h)
	d.refresh()
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if i := slices.Index(d.hangs, h); i >= 0 {
			d.hangs = slices.Delete(d.hangs, i, i+1)
			close(h.release)
			d.refresh()
		}
	}
}

// Fill leaves extraBytes free, in whole pages of 4 KiB. Beyond that, writes and file creations fail
// with vfs.ErrNoSpace.
func (d *Disk) Fill(extraBytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	usage, err := d.inner.Usage("/")
	invariant.Check(err == nil, "usage of a disk: %v", err)
	d.inner.SetCapacity(usage.Total - usage.Free + extraBytes)
	d.refresh()
}

// Relieve undoes Fill.
func (d *Disk) Relieve() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inner.SetCapacity(d.config.CapacityBytes)
	d.refresh()
}

// LoseDir fails every call below a directory with ErrIO, as if its disk were
// unplugged, until ReturnDir.
func (d *Disk) LoseDir(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lostDirs = append(d.lostDirs, clean(dir))
	d.refresh()
}

// ReturnDir undoes LoseDir. The contents are unchanged.
func (d *Disk) ReturnDir(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lostDirs = slices.DeleteFunc(d.lostDirs, func(lost string) bool { return lost == clean(dir) })
	d.refresh()
}

// Replace durably replaces a directory with an empty disk and undoes LoseDir for it. No incarnation
// may be mounted. The atlas lists the directory as Gone until Recovered.
func (d *Disk) Replace(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	at := clean(dir)
	err := errors.Join(d.inner.RemoveAll(at), d.inner.MkdirAll(at))
	for ; err == nil; at = path.Dir(at) {
		if err = d.inner.SyncDir(at); at == "/" { // the new, empty disk is durable
			break
		}
	}
	d.lostDirs = slices.DeleteFunc(d.lostDirs, func(lost string) bool { return lost == clean(dir) })
	if !slices.Contains(d.gone, clean(dir)) {
		d.gone = append(d.gone, clean(dir))
	}
	d.marks.replaced.Hit(d.config.Node + ":" + dir)
	d.refresh()
	return err
}

// Recovered records that a replaced directory has restored its data from the other replicas.
func (d *Disk) Recovered(dir string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.gone = slices.DeleteFunc(d.gone, func(gone string) bool { return gone == clean(dir) })
}

// Heal ends all faults: random faults, one-shot faults, hangs, lost directories and a full disk.
// Existing damage remains.
func (d *Disk) Heal() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults, d.once, d.lostDirs = Faults{}, nil, nil
	for _, h := range d.hangs {
		close(h.release)
	}
	d.hangs = nil
	d.inner.SetCapacity(d.config.CapacityBytes)
	d.refresh()
}

// refresh recomputes whether any fault is enabled. The caller holds mu.
func (d *Disk) refresh() {
	quiet := len(d.once) == 0 && len(d.hangs) == 0 && len(d.lostDirs) == 0 &&
		d.faults.Share == Shares{} && d.faults.Latency == 0 && max(d.faults.SyncLatency, d.config.SyncLatency) == 0
	d.active.Store(!quiet)
}

// clean returns the absolute form of a name.
func clean(name string) string { return path.Clean("/" + name) }

// below reports whether name is dir or is below it. Both must be clean.
func below(name, dir string) bool {
	return name == dir || dir == "/" || (strings.HasPrefix(name, dir) && name[len(dir)] == '/')
}
