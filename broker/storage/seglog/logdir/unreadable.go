package logdir

import (
	"fmt"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// unreadablePosition is a position in a segment that could not be read while it was being sent.
// Such a failure closes the connection, which also loses the other partitions' data in the same
// response, and a bad disk may take seconds to fail. Reads of that position are therefore rejected
// until a backoff has passed.
type unreadablePosition struct {
	segment, position int64
	cuts              int64 // the partition's truncation count; a truncation invalidates the position
	err               error
	until             clock.Mono
	pause             time.Duration
}

const (
	unreadPauseMin = time.Second
	unreadPauseMax = 5 * time.Minute
	// unreadMax is the maximum number of unreadable positions per partition. The oldest are
	// dropped.
	unreadMax = 64
)

// Unread records that the file could not be read at position while the extent was being sent.
func (e *Extent) Unread(position int64, err error) {
	if e.memory != nil || !e.Valid() {
		return // not in a segment, or truncated concurrently
	}
	p := e.s.p
	now := p.d.cfg.Clock.Mono()
	for {
		old := p.unread.Load()
		var list []unreadablePosition
		if old != nil {
			list = slices.Clone(*old)
		}
		unreadable := unreadablePosition{segment: e.s.base, position: position, cuts: e.cuts, err: err, pause: unreadPauseMin}
		if i := slices.IndexFunc(list, unreadable.is); i >= 0 {
			was := list[i]
			if now < was.until { // several clients hit the same failure
				return
			}
			if now < was.until.Add(unreadPauseMax) {
				unreadable.pause = retry.Between(unreadPauseMin, unreadPauseMax).Next(was.pause)
			}
			list = slices.Delete(list, i, i+1)
		}
		unreadable.until = now.Add(unreadable.pause)
		list = append(list, unreadable)
		list = list[max(0, len(list)-unreadMax):]
		if p.unread.CompareAndSwap(old, &list) {
			return
		}
	}
}

func (u unreadablePosition) is(other unreadablePosition) bool {
	return u.segment == other.segment && u.position == other.position && u.cuts == other.cuts
}

// unreadIn returns the earlier error if e includes a position that is in backoff.
func (p *Partition) unreadIn(e *Extent) error {
	list := p.unread.Load()
	if list == nil {
		return nil
	}
	now := p.d.cfg.Clock.Mono()
	for _, u := range *list {
		if u.segment == e.s.base && u.position >= e.Off && u.position < e.Off+e.Len && u.cuts == p.cuts.Load() && now < u.until {
			return fmt.Errorf("%s, position %d: %w", e.File.Name(), u.position, u.err)
		}
	}
	return nil
}
