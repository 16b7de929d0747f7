package records

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// liveEvery is the interval at which a live tail polls the end offsets.
const liveEvery = 250 * time.Millisecond

// lookEvery is the number of polls between two updates of the partitions and of Progress.Withheld.
const lookEvery = 8

var errTruncated = errors.New("the log ends before messages that the tail has shown, so the broker has lost them")

// tail is a running live tail.
type tail struct {
	*search
	// read has the next offset of each partition in To, in the order of the partitions. See position.go.
	read []Range
	// earlier holds the high watermarks at the previous update of Withheld.
	earlier map[int32]listed
	// reportedPosition is the last Progress.Position.
	reportedPosition string
}

// live reads new records as they are produced. Its fetches do not wait for records. A broker
// handles the requests of a connection in order, so each idle partition would block all other
// partitions and the searches of other users.
//
// A partition that is unavailable keeps its position, so a later poll continues there.
func (s *search) live(ctx context.Context) {
	t := tail{search: s, read: slices.Clone(s.q.Ranges)}
	for i := range t.read {
		if t.read[i].To == unknown {
			t.read[i].To = -s.clock.Wall()
		}
	}
	t.reportPosition()
	for poll := 0; !s.finished() && s.clock.Sleep(liveEvery, ctx.Done()); poll++ {
		look := poll%lookEvery == 0
		if t.refresh(ctx, look) {
			t.poll(ctx)
			if look && s.Committed {
				t.countWithheld(ctx)
			}
		}
		t.reportPosition()
	}
}

// refresh looks up the partitions if that is due, or if one of them was unavailable. It reports whether the
// cluster has responded.
func (t *tail) refresh(ctx context.Context, due bool) bool {
	if !due && t.unreadPartitions() == nil {
		return true
	}
	err := t.open(ctx)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.fail(err)
	}
	if err != nil {
		for _, part := range t.read {
			t.giveUp(ctx, part.Partition, err)
		}
		return false
	}
	for _, partition := range t.partitions() {
		if t.q.NewPartitions && (len(t.read) == 0 || partition > t.read[len(t.read)-1].Partition) {
			t.read = append(t.read, Range{Partition: partition})
		}
	}
	return true
}

// poll reports the records that have arrived since the previous call.
func (t *tail) poll(ctx context.Context) {
	ends := t.listOffsets(ctx, t.read, latest, t.Committed)
	t.Reader.mu.Lock()
	hadTrouble := len(t.unread) > 0
	clear(t.unread)
	t.Reader.mu.Unlock()
	if hadTrouble || t.progress.Looked == 0 {
		t.locate(ctx, ends)
	}
	fresh := make([]Range, len(t.read))
	for i, part := range t.read {
		end := ends[part.Partition]
		fresh[i] = Range{part.Partition, part.To, part.To}
		switch {
		case end.err != nil:
			t.giveUp(ctx, part.Partition, end.err)
		case end.offset < part.To:
			t.giveUp(ctx, part.Partition, errTruncated)
		case part.To >= 0:
			fresh[i].To = end.offset
		}
	}
	for i, end := range t.merge(ctx, fresh) {
		t.read[i].To = end
	}
}

// locate moves the positions that are unknown or deleted to the first offset that the tail can read. It records
// its failures in ends.
func (t *tail) locate(ctx context.Context, ends map[int32]listed) {
	behind := slices.DeleteFunc(slices.Clone(t.read), func(part Range) bool {
		return ends[part.Partition].err != nil || ends[part.Partition].offset <= part.To
	})
	starts := t.listOffsets(ctx, behind, earliest, false)
	for i, part := range t.read {
		start, ok := starts[part.Partition]
		if ok && part.To < 0 {
			start = t.listOffsets(ctx, []Range{part}, -part.To, false)[part.Partition]
		}
		switch {
		case !ok:
		case start.err != nil:
			ends[part.Partition] = start
		case part.To < 0:
			t.read[i].To = ends[part.Partition].offset
			if start.offset != unknown {
				t.read[i].To = min(start.offset, t.read[i].To)
			}
		case start.offset > part.To:
			t.mu.Lock()
			t.progress.Deleted += start.offset - part.To
			t.mu.Unlock()
			t.read[i].To = start.offset
		}
	}
}

// reportPosition reports the progress, with the position if it has changed. It follows all records before it.
func (t *tail) reportPosition() {
	position, now := t.position(t.read), t.clock.Mono()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.done {
		return
	}
	if position != t.reportedPosition {
		t.progress.Position = position
	}
	t.reportedPosition = position
	t.pass(nil, now)
	t.progress.Position = ""
}

// countWithheld counts the offsets that were written some time ago but are still not stable. Short
// transactions therefore do not count.
func (t *tail) countWithheld(ctx context.Context) {
	earlier := t.earlier
	t.earlier = t.listOffsets(ctx, t.read, latest, false)
	if earlier == nil {
		return
	}
	var n int64
	for _, part := range t.read {
		if part.To >= 0 && !t.isUnread(part.Partition) {
			n += max(earlier[part.Partition].offset-part.To, 0)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.Withheld = n
}
