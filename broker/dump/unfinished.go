package dump

import (
	"hash/crc32"
	"path"
	"slices"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// checksummedFrom is the position in a batch at which the bytes that its checksum covers begin.
const checksummedFrom = 21

// isUnfinished reports whether the partial batch at the end of a segment is one that a running or killed
// node has not written completely. Recovery completes or removes such a batch (ADR 0098). expected is
// the batch's base offset, if it is known.
func (d *file) isUnfinished(at, expected int64) bool {
	if d.size%vfs.PageBytes != 0 || !d.isActiveSegment() {
		return false
	}
	if d.size-at < batch.HeaderSize {
		return true
	}
	h, err := d.headerAt(at)
	if err != nil || !seglog.Follows(expected, h.BaseOffset, h.LastOffset()) {
		return false
	}
	// No checksum covers the length. If a prefix matches, the batch is complete and its length is corrupt.
	table := crc32.MakeTable(crc32.Castagnoli)
	var crc uint32
	var chunk []byte
	for at += checksummedFrom; at < d.size; at += int64(len(chunk)) {
		chunk, err = d.readAt(chunk, at, int(min(scanChunkLen, d.size-at)))
		if err != nil {
			return false
		}
		for i := range chunk {
			crc = crc32.Update(crc, table, chunk[i:i+1])
			if crc == h.CRC {
				return false
			}
		}
	}
	return true
}

// isActiveSegment reports whether the file is the last segment of a log whose node has not shut down cleanly.
func (d *file) isActiveSegment() bool {
	dir := path.Dir(d.path)
	_, err := d.fs.Stat(path.Join(path.Dir(dir), ".kafka_cleanshutdown"))
	if err == nil || path.Ext(d.path) != ".log" {
		return false
	}
	files, err := d.fs.List(dir)
	return err == nil && !slices.ContainsFunc(files, func(f vfs.Info) bool { return path.Ext(f.Name) == ".log" && f.Name > d.name })
}
