package proc

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// sectorBytes is the unit of /proc/diskstats on every device.
const sectorBytes = 512

// Written returns the number of bytes that all processes have written to the block device that holds
// dir. It returns 0 if the file system has no single device, like overlayfs and btrfs.
func (f FS) Written(dir string) (int64, error) {
	var info unix.Stat_t
	if err := unix.Stat(dir, &info); err != nil {
		return 0, fmt.Errorf("find the device of %s: %w", dir, err)
	}
	data, err := os.ReadFile(filepath.Join(f.Dir, "diskstats"))
	if err != nil {
		return 0, fmt.Errorf("read the disk statistics: %w", err)
	}
	device := fmt.Sprint(unix.Major(uint64(info.Dev)), unix.Minor(uint64(info.Dev)))
	for line := range strings.Lines(string(data)) {
		fields := strings.Fields(line)
		if len(fields) < 10 || fields[0]+" "+fields[1] != device {
			continue
		}
		sectors, err := parse(fields[9])
		if err != nil {
			return 0, fmt.Errorf("statistics of %s: %w", fields[2], err)
		}
		return int64(sectors[0]) * sectorBytes, nil
	}
	return 0, nil
}
