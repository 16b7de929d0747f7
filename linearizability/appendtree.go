package linearizability

import (
	"slices"
	"sort"

	"github.com/moldau/moldau/linearizability/history"
)

// appendTree answers questions about the history.Log of a partition.
type appendTree struct {
	log      *history.Log
	branches []*branch
}

// branch is a history.Branch with a link to the batch before it, which is nil at the root.
type branch struct {
	epoch   int32
	parent  *batch
	batches []batch
}

// batch is a batch of a branch. It stands for the log that ends with it.
type batch struct {
	history.Batch
	branch *branch
	total  int64 // the size of that log in bytes, if nothing were deleted
}

// newAppendTree links the branches of a log. overhead is the size that a later encryption adds to a batch.
func newAppendTree(log *history.Log, overhead int64) *appendTree {
	t := &appendTree{log: log}
	for _, recorded := range log.Branches {
		b := &branch{epoch: recorded.Epoch, parent: t.before(recorded.Parent, recorded.Batches[0].Base)}
		total := b.parent.size()
		for _, one := range recorded.Batches {
			total += one.Bytes
			if !one.Encrypted {
				total += overhead
			}
			b.batches = append(b.batches, batch{one, b, total})
		}
		t.branches = append(t.branches, b)
	}
	return t
}

// before returns the batch that precedes an offset in the branch with the given index, or nil. A leader
// without batches has restarted its log at that offset, and continues the latest branch that has it.
func (t *appendTree) before(index int, offset int64) *batch {
	if index != history.Unknown {
		return t.branches[index].at(offset - 1)
	}
	var latest *batch
	for _, b := range t.covering(offset-1, never) {
		if latest == nil || b.branch.epoch >= latest.branch.epoch {
			latest = b
		}
	}
	return latest
}

// at returns the branch's own batch that contains an offset, or nil.
func (b *branch) at(offset int64) *batch {
	i := sort.Search(len(b.batches), func(i int) bool { return b.batches[i].End > offset })
	if i == len(b.batches) || b.batches[i].Base > offset {
		return nil
	}
	return &b.batches[i]
}

// at returns the batch that contains an offset in the log that ends with b, or nil. b may be nil.
func (b *batch) at(offset int64) *batch {
	for b != nil && offset < b.branch.batches[0].Base {
		b = b.branch.parent
	}
	if b == nil || offset >= b.End {
		return nil
	}
	return b.branch.at(offset)
}

// size returns b.total. b may be nil.
func (b *batch) size() int64 {
	if b == nil {
		return 0
	}
	return b.total
}

// covering returns the batches that contain an offset and were appended by the given time.
func (t *appendTree) covering(offset, by int64) (list []*batch) {
	for _, b := range t.branches {
		one := b.at(offset)
		if one != nil && one.At <= by {
			list = append(list, one)
		}
	}
	return list
}

// tips returns the last batch that each branch had at the given time.
func (t *appendTree) tips(at int64) (list []*batch) {
	for _, b := range t.branches {
		n := sort.Search(len(b.batches), func(i int) bool { return b.batches[i].At > at })
		if n > 0 {
			list = append(list, &b.batches[n-1])
		}
	}
	return list
}

// end returns the highest log end offset that any leader has had by the given time.
func (t *appendTree) end(by int64) (end int64) {
	for _, tip := range t.tips(by) {
		end = max(end, tip.End)
	}
	return end
}

// bytesAfter returns the largest size that the batches after an offset have had in any leader's log by
// the given time, if none of them was compacted.
func (t *appendTree) bytesAfter(offset, by int64) (bytes int64) {
	for _, tip := range t.tips(by) {
		if tip.End > offset {
			bytes = max(bytes, tip.total-tip.at(offset).size())
		}
	}
	return bytes
}

// stable returns the last stable offset that follows from a high watermark that was exposed at the given time.
func (t *appendTree) stable(highWatermark, at int64) int64 {
	stable := highWatermark
	for _, b := range t.covering(highWatermark-1, at) {
		stable = min(stable, b.Stable)
	}
	return stable
}

// removed reports whether a batch is missing from the log of a later leader that was elected by the given time.
// An emptied log continues at its start offset, which may be in the middle of the batch.
func (t *appendTree) removed(b *batch, by int64) bool {
	for _, leader := range t.log.Leaders {
		if leader.Epoch > b.branch.epoch && leader.At <= by && (leader.End < b.End || t.before(leader.Branch, leader.End).at(b.End-1) != b) {
			return true
		}
	}
	return false
}

// forksWhileOpen reports whether two leaders have continued a log while the record at an offset was not stable.
func (t *appendTree) forksWhileOpen(offset int64) bool {
	return slices.ContainsFunc(t.branches, func(b *branch) bool {
		last := b.parent
		return last != nil && last.Stable <= offset && offset < last.End && len(t.covering(last.End, never)) > 1
	})
}

// uploaded returns the end of the records that were uploaded by the given time.
func (t *appendTree) uploaded(by int64) (end int64) {
	for _, upload := range t.log.Uploads {
		if upload.At <= by {
			end = max(end, upload.End)
		}
	}
	return end
}
