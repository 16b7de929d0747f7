// Package witness proves that a block of a log directory's journal was removed or shortened.
//
// After a crash, the journal can be the only copy of acknowledged records. The loss of an older block leaves
// a gap in the sequence numbers, but nothing in the journal shows the loss of its newest blocks. Each block
// therefore has a witness: an empty file whose name holds the number and the size of the block.
//
// Two rules make a witness reliable:
//   - It is durable before the first commit to its block, so no loss of a commit goes unnoticed.
//   - It exists only while its block is durable, so no crash looks like a loss.
package witness

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// prefix differs from that of the blocks, so that a pattern for the blocks does not match their witnesses.
const prefix = "moldau.witness-"

// name returns the name of the witness of a block. Releases that do not know witnesses remove them because
// of the suffix, before they remove the blocks.
func name(block string, size int64) string {
	return fmt.Sprintf("%s%s-%d%s", prefix, strings.TrimPrefix(path.Base(block), journal.FilePrefix), size, durable.TmpSuffix)
}

// Is reports whether an entry of a log directory is a witness.
func Is(entry string) bool { return strings.HasPrefix(entry, prefix) }

// Create durably creates the witness of a block, whose own entry must be durable.
func Create(disk *durable.Files, block string, size int64) error {
	dir := path.Dir(block)
	f, err := disk.Reserve.Create(dir + "/" + name(block, size))
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return disk.SyncDir(dir, durable.PromiseBlockEntry)
}

// RemoveBlocks removes blocks of one log directory, after it has durably removed their witnesses.
func RemoveBlocks(disk *durable.Files, blocks ...string) error {
	if len(blocks) == 0 {
		return nil
	}
	witnesses := make([]string, len(blocks))
	for i, block := range blocks {
		info, err := disk.FS.Stat(block)
		if err != nil {
			return err
		}
		witnesses[i] = name(block, info.Size)
	}
	if err := Remove(disk, path.Dir(blocks[0]), witnesses); err != nil {
		return err
	}
	var err error
	for _, block := range blocks {
		err = cmp.Or(err, disk.FS.Remove(block))
	}
	return err
}

// Remove durably removes witnesses from a log directory. It also syncs the directory if they do not exist,
// because a killed process may have removed them without a sync.
func Remove(disk *durable.Files, dir string, witnesses []string) error {
	if len(witnesses) == 0 {
		return nil
	}
	var err error
	for _, entry := range witnesses {
		err = errors.Join(err, durable.IgnoreMissing(disk.FS.Remove(dir+"/"+entry)))
	}
	if err != nil {
		return err
	}
	return disk.SyncDir(dir, durable.PromiseBlockEntry)
}

// OfLostBlocks returns the witnesses among the entries of a log directory whose blocks are missing or have
// another size.
func OfLostBlocks(entries []vfs.Info) []string {
	intact := map[string]bool{}
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name, journal.FilePrefix) {
			intact[name(entry.Name, entry.Size)] = true
		}
	}
	var witnesses []string
	for _, entry := range entries {
		if Is(entry.Name) && !intact[entry.Name] {
			witnesses = append(witnesses, entry.Name)
		}
	}
	return witnesses
}

// Block returns the name of the block that a witness stands for.
func Block(witness string) string {
	number, _, _ := strings.Cut(strings.TrimPrefix(witness, prefix), "-")
	return journal.FilePrefix + number
}
