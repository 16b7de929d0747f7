package fetcher

import "github.com/moldau/moldau/internal/simhook/bound"

// allotment is the memory for the responses of one leader. It only changes how much is fetched at a time.
type allotment struct {
	answerBytes int32 // of the records in one response
	// The following sizes apply to each log directory.
	windowBytes int32
	pinnedBytes int64
}

const (
	// allotmentFloor is the smallest size in an allotment. It holds a batch of the default maximum size.
	allotmentFloor = 1 << 20
	// Half of a leader's memory is for the outstanding responses, and half for those that wait for the disks.
	allotmentHalves = 2
)

// Memory limits the responses of all leaders. The zero value sets no limit.
type Memory struct {
	Bytes int64
	// Directories is the number of log directories.
	Directories int
	// AnswerSet and WindowSet exempt Config.AnswerBytes and Config.WindowBytes from the limit.
	AnswerSet, WindowSet bool
}

// allot returns the allotment of each of a number of leaders.
func (c *Config) allot(leaders int) allotment {
	a := allotment{answerBytes: c.AnswerBytes, windowBytes: c.WindowBytes}
	a.pinnedBytes = bound.Of[int64]("fetcher.pinned-bytes", pinnedBytesMax, 512, 16384)
	if c.Memory.Bytes == 0 {
		return a
	}
	half := c.Memory.Bytes / int64(max(leaders, 1)) / allotmentHalves
	perDirectory := max(half/int64(max(c.Memory.Directories, 1)), allotmentFloor)
	a.pinnedBytes = min(a.pinnedBytes, perDirectory)
	if !c.Memory.AnswerSet {
		a.answerBytes = int32(min(int64(a.answerBytes), max(half/fetchesMax, allotmentFloor)))
	}
	if !c.Memory.WindowSet {
		a.windowBytes = int32(min(int64(a.windowBytes), perDirectory))
	}
	return a
}

// allotment returns the current allotment of each leader.
func (f *Fetcher) allotment() allotment { return f.cfg.allot(int(f.leaders.Load())) }
