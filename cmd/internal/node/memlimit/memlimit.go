// Package memlimit divides the memory limit of a cgroup into soft memory limits for a node and its services.
//
// The Go runtime follows a container's CPU limit, but not its memory limit. Without a soft limit, the
// kernel can kill a process whose heap is mostly garbage.
package memlimit

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
)

const (
	// percent is Go's share of the limit. The rest is for the binary, sockets and the page cache.
	percent = 90
	// unlimited is less than the number with which cgroup v1 reports that there is no limit.
	unlimited = 1 << 62
	// None is the limit of a process without a limit.
	None = math.MaxInt64
	// followInterval is the time between two reads of the limit. systemd and Kubernetes can change it.
	followInterval = 10 * time.Second
)

// Apply gives the process the node's share of a budget until stop is called, unless GOMEMLIMIT is set.
func Apply(b Budget) (stop func()) {
	if os.Getenv("GOMEMLIMIT") != "" {
		return func() {}
	}
	return Follow(b.Node)
}

// Follow sets the soft memory limit to a share of the cgroup's limit, and updates it until stop is called.
func Follow(share func(limit int64) int64) (stop func()) {
	limit := Read()
	debug.SetMemoryLimit(share(limit))
	stopped := make(chan struct{})
	go func() {
		for c := sysclock.New(); c.Sleep(followInterval, stopped); {
			if now := Read(); now != limit {
				limit = now
				debug.SetMemoryLimit(share(limit))
			}
		}
	}()
	return func() { close(stopped) }
}

// Read returns the memory limit of the process's cgroup in bytes, or None.
func Read() int64 {
	if limit := cgroupLimit(os.DirFS("/")); limit < unlimited {
		return limit
	}
	return None
}

// cgroupLimit returns the lowest memory limit of the process's cgroup and its ancestors, in bytes.
// A container may see its own cgroup at the mount point, although /proc shows the host's path.
func cgroupLimit(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has this file
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, files := "sys/fs/cgroup", []string{"memory.max", "memory.high"} // the kernel throttles a cgroup above memory.high
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			mount, files = "sys/fs/cgroup/memory", []string{"memory.limit_in_bytes"}
		} else if controllers != "" {
			continue
		}
		for group = path.Join("/", group); ; group = path.Dir(group) {
			for _, file := range files {
				text, _ := fs.ReadFile(root, path.Join(mount, group, file)) // a missing file sets no limit
				if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 {
					limit = min(limit, n)
				}
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
