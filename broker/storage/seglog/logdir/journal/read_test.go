package journal

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// The write of a process's first commit is lost, while the unused blocks of the previous process still exist.
func TestLostFirstCommitAfterARestart(t *testing.T) {
	fsys := memfs.New()
	var names []string
	add := func(generation uint64, change func(block []byte)) {
		block := make([]byte, 4*PageBytes)
		Blank(block, 0, generation)
		change(block)
		names = append(names, fmt.Sprintf("%s%04d", FilePrefix, len(names)+1))
		if err := vfs.ReplaceFile(fsys, "/", names[len(names)-1], block); err != nil {
			t.Fatal(err)
		}
	}
	read := func() *Replay {
		r, err := Read(fsys, "", names, MarksHead{}, 1)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for generation := range uint64(nextBlocks) {
		add(generation+1, func([]byte) {})
	}
	before := read()
	if before.All {
		t.Fatal("blank blocks make all partitions doubtful")
	}
	add(before.Generation+1, func(block []byte) {
		var second Builder
		second.Begin(block[PageBytes:], before.Generation+1, 2, PageBytes)
		second.List(kafka.TopicPartition{})
		second.Finish()
	})
	if !read().All {
		t.Error("the loss makes no partition doubtful")
	}
}
