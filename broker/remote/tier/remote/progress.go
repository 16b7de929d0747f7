package remote

import (
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/consumerread"
)

// progressMax is the maximum number of unfinished reads that a Reader remembers.
const progressMax = 4096

// NoteProgress records how far a consumer's read from an offset has come. Otherwise each fetch would need
// all blocks of the read again, and a full cache may never have them at the same time.
func (r *Reader) NoteProgress(root *metarecord.Root, offset int64, p consumerread.Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.progress) >= progressMax {
		clear(r.progress)
	}
	r.progress[position{idOf(root), offset}] = p
}

// Resume returns the progress with which a consumer's read from offset to upTo continues.
func (r *Reader) Resume(root *metarecord.Root, offset, upTo int64) consumerread.Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	p, noted := r.progress[position{idOf(root), offset}]
	if !noted || p.SkippedTo > min(upTo, root.End) {
		return consumerread.Progress{}
	}
	return p
}
