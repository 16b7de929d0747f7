package linearizability

import (
	"testing"

	"github.com/moldau/moldau/linearizability/history"
)

func TestLeaderThatEndsWithinABatchHasRemovedIt(t *testing.T) {
	for end, want := range map[int64]bool{1: true, 2: false} {
		tree := newAppendTree(&history.Log{
			Branches: []history.Branch{{Parent: history.Unknown, Batches: []history.Batch{{End: 2}}}},
			Leaders:  []history.Leader{{Epoch: 1, Branch: history.Unknown, End: end}},
		}, 0)
		if got := tree.removed(tree.branches[0].at(1), never); got != want {
			t.Errorf("a leader ends at offset %d: removed is %t", end, got)
		}
	}
}
