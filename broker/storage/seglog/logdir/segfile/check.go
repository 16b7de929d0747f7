package segfile

import (
	"errors"
	"fmt"
	"io"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Check reads every batch from the position at and verifies its checksum. A batch whose leader
// epoch is epochs or higher is corrupt. An epochs of 0 means that the caller does not know the
// epochs.
func (r *Reader) Check(at int64, epochs int32) error {
	var buf []byte
	for at < r.size {
		head, err := r.read(at) // the batch ends within the segment
		if err == nil {
			err = r.checkEpoch(at, &head, epochs)
		}
		if err != nil {
			return err
		}
		if cap(buf) < head.Size() {
			buf = make([]byte, head.Size())
		}
		buf = buf[:head.Size()]
		if n, err := r.f.ReadAt(buf, at); n < len(buf) && err != nil && !errors.Is(err, io.EOF) {
			return err
		} else if n < len(buf) {
			return nil // truncated concurrently
		}
		if err := batch.CheckCRC(buf); err != nil {
			return fmt.Errorf("%w: %s, position %d: %w", ErrCorrupt, r.f.Name(), at, err)
		}
		at += int64(head.Size())
	}
	return nil
}

// checkEpoch checks the leader epoch of a batch, which no checksum covers.
func (h *headers) checkEpoch(at int64, head *batch.Header, epochs int32) error {
	if epochs > 0 && head.LeaderEpoch >= epochs {
		return fmt.Errorf("%w: %s, position %d: batch has leader epoch %d, expected at most %d", ErrCorrupt, h.f.Name(), at, head.LeaderEpoch, epochs-1)
	}
	return nil
}
