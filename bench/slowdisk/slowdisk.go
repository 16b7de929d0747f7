// Package slowdisk provides an ext4 file system on a disk with limited write bandwidth and a fixed
// latency per cache flush, like a cloud volume. The limits apply below the file system, and
// therefore to buffered, direct and synchronous writes of any program. Reads are not limited.
//
// The disk is a loop device. Its backing file is a FUSE mount, which a child process serves from
// memory. That needs Linux and root, but neither a device-mapper target nor a cgroup controller.
package slowdisk

import "time"

// The disk's properties.
const (
	BytesPerSecond = 125e6
	SyncLatency    = time.Millisecond

	sizeBytes = 4 << 30
	// burst is how much unused bandwidth later writes may use. The loop device sends one request at a
	// time, so without it a flush would also cost bandwidth.
	burst = 10 * time.Millisecond
)

// ServeArgument is the only argument of the child process. A program that calls Open must call Serve
// when it is started with it.
const ServeArgument = "serve-slow-disk"

// Disk is a mounted file system.
type Disk struct {
	Dir string // the mount point
	PID int    // the process that serves the disk

	undo []func() error // in the order of creation
}

// bandwidth is a token bucket.
type bandwidth struct{ busyUntil time.Time }

// delay returns how long a write of n bytes takes if it starts now.
func (b *bandwidth) delay(now time.Time, n int) time.Duration {
	if earliest := now.Add(-burst); b.busyUntil.Before(earliest) {
		b.busyUntil = earliest
	}
	b.busyUntil = b.busyUntil.Add(time.Duration(n) * time.Second / BytesPerSecond)
	return max(0, b.busyUntil.Sub(now))
}
