// Package headroom makes garbage collections rare in a process that has little live memory.
package headroom

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// goHeapMin is the smallest heap at which Go collects garbage when GOGC is 100. It scales with GOGC.
const goHeapMin = 4 << 20

// Keep adjusts GOGC after each collection, so that the next collection starts when the heap
// has doubled and has also grown by headroom bytes. A memory limit still applies.
func Keep(headroom uint64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	debug.SetGCPercent(gcPercent(live[0].Value.Uint64(), headroom))
	runtime.AddCleanup(new(*byte), Keep, headroom) // the next collection frees the object
}

func gcPercent(live, headroom uint64) int {
	return int(max(100, 100*headroom/max(live, goHeapMin)))
}
