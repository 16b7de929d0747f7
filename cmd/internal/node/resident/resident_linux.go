package resident

import (
	"fmt"
	"os"
	"strings"
	"syscall"
)

// unmapBinary ignores errors, because the process works without the saving.
func unmapBinary() {
	binary, _ := os.Readlink("/proc/self/exe")
	smaps, _ := os.ReadFile("/proc/self/smaps")
	for _, m := range cleanMappings(string(smaps), binary) {
		_, _, _ = syscall.Syscall(syscall.SYS_MADVISE, m.start, m.end-m.start, syscall.MADV_DONTNEED)
	}
}

type mapping struct{ start, end uintptr }

// cleanMappings returns the read-only mappings of a file that equal its contents. A mapping with
// anonymous pages has been changed by relocations or by a debugger, and would lose those changes.
func cleanMappings(smaps, path string) (clean []mapping) {
	var current mapping
	candidate := false
	for line := range strings.Lines(smaps) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 2:
		case !strings.HasSuffix(fields[0], ":"):
			_, err := fmt.Sscanf(fields[0], "%x-%x", &current.start, &current.end)
			candidate = err == nil && !strings.Contains(fields[1], "w") && path != "" && strings.HasSuffix(line, " "+path+"\n")
		case candidate && fields[0] == "Anonymous:" && fields[1] == "0":
			clean = append(clean, current)
		}
	}
	return clean
}
