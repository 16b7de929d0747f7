// Package resident lowers the resident memory of a process after its startup.
//
// The initializers of all linked packages touch pages throughout the binary, and the kernel maps their
// neighbors too. Most of these pages are never used again, but they count as the process's memory.
package resident

import (
	"os"
	"runtime/debug"
)

// Release returns the unused part of the heap to the operating system, and unmaps the unmodified pages
// of the binary on Linux. It runs a garbage collection, so call it once, after startup.
func Release() {
	debug.FreeOSMemory()
	unmapBinary()
}

// Trim unmaps the unmodified pages of the binary if the operator has set GOMEMLIMIT. The kernel maps a
// page again when the process uses it. Call Trim once, after startup. It has an effect only on Linux.
func Trim() {
	if limit := os.Getenv("GOMEMLIMIT"); limit != "" && limit != "off" {
		unmapBinary()
	}
}
