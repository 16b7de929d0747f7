// Package memlimit derives Go's soft memory limit from the memory limit of the process's cgroup.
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
)

const (
	// percent is Go's share of the limit. The rest is for the binary, sockets and the page cache.
	percent = 90
	// unlimited is less than the number with which cgroup v1 reports that there is no limit.
	unlimited = 1 << 62
)

// Apply sets the soft memory limit, unless GOMEMLIMIT is set or the cgroup has no limit.
func Apply() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	if limit := cgroupLimit(os.DirFS("/")); limit < unlimited {
		debug.SetMemoryLimit(limit / 100 * percent)
	}
}

// cgroupLimit returns the lowest memory limit of the process's cgroup and its ancestors, in bytes.
// A container may see its own cgroup at the mount point, although /proc shows the host's path.
func cgroupLimit(root fs.FS) int64 {
	limit := int64(math.MaxInt64)
	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // only Linux has this file
	for line := range strings.Lines(string(groups)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		mount, file := "sys/fs/cgroup", "memory.max"
		if slices.Contains(strings.Split(controllers, ","), "memory") {
			mount, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for group = path.Join("/", group); ; group = path.Dir(group) {
			text, _ := fs.ReadFile(root, path.Join(mount, group, file)) // a missing file sets no limit
			if n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil && n > 0 {
				limit = min(limit, n)
			}
			if group == "/" {
				break
			}
		}
	}
	return limit
}
