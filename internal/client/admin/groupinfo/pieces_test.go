package groupinfo

import (
	"fmt"
	"testing"
)

func TestPiecesFollowTheSizeOfTheGroups(t *testing.T) {
	for offsets, want := range map[int]string{
		1:       "[8 16 32 64 64 16]",
		1000:    "[8 16 32 50 50 44]",
		100_000: "[8 1 1 1 1 1]",
	} {
		partitions := map[int32]bool{}
		for i := range int32(offsets) {
			partitions[i] = true
		}
		var pieces Pieces
		var sizes []int
		for piece := range pieces.Of(make([]string, 200)) {
			sizes = append(sizes, len(piece))
			Observe(&pieces, map[string]map[int32]bool{"t": partitions})
		}
		got := fmt.Sprint(sizes[:6])
		if got != want {
			t.Errorf("groups with %d offsets: got %s, want %s", offsets, got, want)
		}
	}
}
