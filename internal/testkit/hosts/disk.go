package hosts

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// FileSystem is the type of a file system.
type FileSystem string

// The supported file systems.
const (
	Ext4 FileSystem = "ext4"
	XFS  FileSystem = "xfs"
	// Btrfs copies on write, so even an overwrite needs free space.
	Btrfs FileSystem = "btrfs"
)

const (
	// diskBytes is the size of a disk. Only the blocks that were written take memory.
	diskBytes = 1 << 30
	// unmountTimeout is how long killed programs may take to release a file system.
	unmountTimeout = 2 * time.Minute
	// ballastName is the file with which Fill takes the free space.
	ballastName = "ballast"
)

// Disk is a real file system on a simulated disk with a volatile write cache.
//
// The disk is a loop device on a file that the test's process serves from memory with FUSE. The loop driver turns a
// cache flush into an fsync of that file. It does not support FUA, so a synchronous write flushes the whole cache. A
// program that relies on this side effect is not detected.
//
// Only the disk's host sees the file system. The test's process must never open a file on it, not even through /proc.
// If the process were killed during that I/O, it would wait for itself indefinitely.
type Disk struct {
	// Dir is the mount point.
	Dir string

	host       *Host
	fileSystem FileSystem
	file       string
	device     *device
	mounted    bool
}

// RequireDisks skips the test if it cannot create disks with the file system. Call it before Run.
func RequireDisks(t *testing.T, fileSystem FileSystem) {
	t.Helper()
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		peer.LeaveOut(t, "test disks", "they need Linux and root")
	}
	for _, name := range []string{"/dev/fuse", "/dev/loop-control"} {
		file, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			peer.LeaveOut(t, "test disks", "they need FUSE and loop devices: "+err.Error())
		}
		check(t, file.Close())
	}
	requirePrograms(t, "mount", "fallocate", "fsfreeze", "mkfs."+string(fileSystem))
}

// AddDisk creates a disk and mounts it. It exists until the test ends.
func (h *Host) AddDisk(fileSystem FileSystem) *Disk {
	t := h.t
	t.Helper()
	dir := t.TempDir()
	d := &Disk{Dir: filepath.Join(dir, "mount"), host: h, fileSystem: fileSystem, file: filepath.Join(dir, "device")}
	check(t, os.Mkdir(d.Dir, 0o700))
	check(t, os.WriteFile(d.file, nil, 0o600))
	d.serve()
	switch fileSystem {
	case XFS:
		h.Run("mkfs.xfs", "-q", "-K", "-s", fmt.Sprint("size=", sectorBytes), d.file)
	case Btrfs:
		h.Run("mkfs.btrfs", "-q", "-K", d.file)
	default:
		// No blocks are reserved for root, and no background thread initializes the inode tables.
		h.Run("mkfs.ext4", "-q", "-F", "-b", fmt.Sprint(pageBytes), "-N", "16384", "-m", "0", "-e", "remount-ro",
			"-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=1", d.file)
	}
	d.device.update(d.device.medium.flush)
	d.mount()
	return d
}

// serve mounts the device on its file.
func (d *Disk) serve() {
	t := d.host.t
	t.Helper()
	data, err := syscall.Mmap(-1, 0, diskBytes, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON)
	check(t, err)
	d.device = newDevice(data)
	// os.OpenFile would register the file with Go's poller, which fails before the mount.
	fd, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	check(t, err)
	connection := os.NewFile(uintptr(fd), "/dev/fuse")
	options := fmt.Sprintf("fd=3,rootmode=%o,user_id=0,group_id=0,max_read=%d", syscall.S_IFREG, transferBytesMax)
	mount := d.host.Command("mount", "--no-mtab", "--internal-only", "-t", "fuse", "-o", options, "disk", d.file)
	mount.ExtraFiles = []*os.File{connection}
	_, err = output(mount)
	check(t, err)

	served := make(chan error, 1)
	go func() { served <- errors.Join(serveFUSE(connection, d.device), connection.Close()) }()
	// The context ends before the cleanup functions run. They wait for programs that a blocked disk would keep alive.
	context.AfterFunc(t.Context(), d.drain)
	t.Cleanup(func() {
		d.unmount()
		d.host.Run("umount", "--no-mtab", d.file)
		check(t, <-served)
		check(t, syscall.Munmap(data))
	})
}

func (d *Disk) drain() {
	d.device.update(func() { d.device.power = draining })
}

func (d *Disk) mount() {
	d.host.t.Helper()
	// The kernel removes the loop device with the mount.
	d.host.Run("mount", "--no-mtab", "-t", string(d.fileSystem), "-o", "loop", d.file, d.Dir)
	d.mounted = true
}

// unmount returns when the loop device is gone, and with it everything that the kernel has cached.
func (d *Disk) unmount() {
	t := d.host.t
	t.Helper()
	if d.mounted {
		wait.For(t, unmountTimeout, func() error {
			_, err := output(d.host.Command("umount", "--no-mtab", d.Dir))
			return err
		})
		d.mounted = false
	}
	if !d.waitFor(unmountTimeout, func() bool { return d.device.openFiles == 0 }) {
		t.Fatalf("the loop device of %s is still in use", d.file)
	}
}

func (d *Disk) waitFor(timeout time.Duration, done func() bool) bool {
	d.device.mu.Lock()
	defer d.device.mu.Unlock()
	return d.device.waitFor(timeout, done)
}

// SetFlushLatency makes each cache flush take this long. A lower value also completes the flush in progress.
func (d *Disk) SetFlushLatency(latency time.Duration) {
	d.device.update(func() { d.device.flushLatency = latency })
}

// Freeze blocks all writes to the file system, as a snapshot does, until thaw is called or the test ends.
func (d *Disk) Freeze() (thaw func()) {
	d.host.Run("fsfreeze", "--freeze", d.Dir)
	thawCommand := slices.Concat(d.host.Wrap(), []string{"fsfreeze", "--unfreeze", d.Dir})
	var once sync.Once
	unfreeze := func() error {
		var err error
		once.Do(func() { _, err = output(exec.Command(thawCommand[0], thawCommand[1:]...)) })
		return err
	}
	// The context ends before the cleanup functions, which wait for programs that a frozen write keeps alive.
	context.AfterFunc(d.host.t.Context(), func() { _ = unfreeze() }) // the unmount fails if it does
	return func() { check(d.host.t, unfreeze()) }
}

// LieAboutFlushes makes each later flush take effect only with the next flush, so that synced data can be lost.
func (d *Disk) LieAboutFlushes() {
	d.device.update(func() { d.device.medium.lying = true })
}

// Operations returns the number of writes and flushes so far.
func (d *Disk) Operations() (count int) {
	d.device.update(func() { count = d.device.operations })
	return count
}

// CutPowerAt makes the power fail during a later operation. With a count of 1, that is the next one of its kind.
func (d *Disk) CutPowerAt(operation Operation, count int) {
	d.device.update(func() {
		d.device.trigger = operation
		d.device.countdown = count
	})
}

// AwaitPowerCut reports whether the power fails within the timeout.
func (d *Disk) AwaitPowerCut(timeout time.Duration) bool {
	return d.waitFor(timeout, func() bool { return d.device.power == powerOff })
}

// CutPower makes the power fail now. The programs that use the disk block until RestorePower.
func (d *Disk) CutPower() {
	d.device.update(func() { d.device.power = powerOff })
}

// RestorePower mounts the file system again after a power cut, and returns the number of cached bytes that were lost.
// The caller must first send SIGKILL to all programs that use the disk. They cannot exit before this call.
func (d *Disk) RestorePower(survival Survival, random *rand.Rand) (lostBytes int) {
	d.host.t.Helper()
	d.drain()
	d.unmount()
	d.device.update(func() {
		lostBytes = d.device.medium.loseCache(survival, random)
		d.device.trigger = ""
		d.device.power = powerOn
	})
	d.mount()
	return lostBytes
}

// Fill takes all free space except for approximately freeBytes, as another program would.
func (d *Disk) Fill(freeBytes int) {
	d.host.t.Helper()
	ballast := filepath.Join(d.Dir, ballastName)
	// An allocation fails if a program has taken some of the space since it was measured. btrfs then allocates
	// nothing, so smaller allocations follow.
	const script = `touch "$1" || exit
		most=$3
		while [ $most -ge 4096 ]; do
			size=$(($(stat -f -c '%a * %S' "$1") - $2))
			[ $size -gt 0 ] || exit 0
			[ $size -le $most ] || size=$most
			fallocate --offset $(stat -c %s "$1") --length $size "$1" || most=$((size / 2))
		done
		exit 1`
	arguments := []string{"LC_ALL=C", "sh", "-c", script, "fill", ballast, fmt.Sprint(freeBytes), fmt.Sprint(diskBytes)}
	_, err := output(d.host.Command("env", arguments...))
	if err != nil && !strings.Contains(err.Error(), "No space left on device") {
		d.host.t.Fatal(err)
	}
}

// Free releases the space that Fill has taken.
func (d *Disk) Free() {
	d.host.t.Helper()
	d.host.Run("rm", "-f", filepath.Join(d.Dir, ballastName))
}
