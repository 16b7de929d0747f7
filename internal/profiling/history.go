package profiling

import (
	"math"
	"slices"
)

const (
	historyMs = 60 * 60 * 1000
	// historyBytesMax and windowsMax limit the history of one kind of profile. The garbage collector
	// doubles the memory that it needs.
	historyBytesMax = 1280 << 10
	windowsMax      = 720
	// windowStacksMax limits a stored window, and resultStacksMax limits the sum of several windows.
	windowStacksMax = 1500
	resultStacksMax = 6000
)

// window is the profile of a time range. It is immutable.
type window struct {
	fromMs, toMs int64
	packed       []byte
}

// history holds the windows of the last hour, oldest first.
type history struct {
	windows []window
	bytes   int
}

// add appends a window, and restores the limits.
func (h *history) add(fromMs, toMs int64, s stacks) {
	h.replace(len(h.windows), len(h.windows), newWindow(fromMs, toMs, s))
	for h.windows[0].toMs < toMs-historyMs {
		h.replace(0, 1)
	}
	for len(h.windows) > 1 && (h.bytes > historyBytesMax || len(h.windows) > windowsMax) {
		i := h.leastSignificantPair(toMs)
		h.replace(i, i+2, newWindow(h.windows[i].fromMs, h.windows[i+1].toMs, sum(h.windows[i:i+2])))
	}
}

func newWindow(fromMs, toMs int64, s stacks) window {
	s.fold(windowStacksMax)
	return window{fromMs, toMs, s.pack()}
}

func (h *history) replace(from, to int, with ...window) {
	for _, w := range h.windows[from:to] {
		h.bytes -= len(w.packed)
	}
	for _, w := range with {
		h.bytes += len(w.packed)
	}
	h.windows = slices.Replace(h.windows, from, to, with...)
}

// leastSignificantPair returns the first of the two adjacent windows to merge. The length of a window
// then grows with the square root of its age.
func (h *history) leastSignificantPair(nowMs int64) (first int) {
	least := math.Inf(1)
	for i := range len(h.windows) - 1 {
		length := float64(h.windows[i+1].toMs - h.windows[i].fromMs)
		if loss := length * length / float64(max(nowMs-h.windows[i+1].toMs, 1)); loss < least {
			first, least = i, loss
		}
	}
	return first
}

// overlapping returns the windows that overlap a time range.
func (h *history) overlapping(fromMs, toMs int64) []window {
	return slices.DeleteFunc(slices.Clone(h.windows), func(w window) bool { return w.toMs <= fromMs || w.fromMs >= toMs })
}

// sum returns at most resultStacksMax stacks.
func sum(windows []window) stacks {
	s := stacks{}
	for _, w := range windows {
		s.unpack(w.packed)
		s.fold(2 * resultStacksMax)
	}
	s.fold(resultStacksMax)
	return s
}
