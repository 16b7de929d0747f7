package seglog

import (
	"fmt"

	"github.com/moldau/moldau/broker/storage/buffer"
)

// AppendFollower appends batches exactly as the leader wrote them. Their offsets must be contiguous
// from Next. Their leader epochs must never decrease or exceed epochMax, the epoch under which they
// were fetched (rule F2). As in Kafka, the batches become one operation on one segment. After an
// error the log is unchanged and the caller still owns data.
//
// REQUIRES: there is at least one batch; data holds exactly these batches; the number of batches
// plus Outstanding is at most OutstandingMax.
func (l *Log) AppendFollower(nowWall int64, epochMax int32, batches []Batch, data buffer.Slice) (Op, error) {
	data = l.joinCleaned(batches, data)
	if err := l.checkFollower(epochMax, batches, int64(len(data.Bytes))); err != nil {
		return Op{}, err
	}
	maxTimestamp := batches[0].MaxTimestamp
	for i := range batches {
		maxTimestamp = max(maxTimestamp, batches[i].MaxTimestamp)
	}
	op := l.open(nowWall, int64(len(data.Bytes)), batches[len(batches)-1].LastOffset(), maxTimestamp)
	for i := range batches {
		if i > 0 {
			u := l.undo.Push()
			u.first, u.segment, u.epochs, u.producer.id = l.next, *l.active(), l.epochs, -1
		}
		l.addBatch(&op.Append, &batches[i])
	}
	op.Append.Data = data
	return op, nil
}

// checkFollower validates the arguments of AppendFollower.
func (l *Log) checkFollower(epochMax int32, batches []Batch, size int64) error {
	next, epoch := l.next, l.EpochBefore(l.next)
	for i := range batches {
		b := &batches[i]
		switch {
		case !Follows(next, b.BaseOffset, b.LastOffset()):
			return fmt.Errorf("append at %d: batch %d has offsets %d to %d", next, i, b.BaseOffset, b.LastOffset())
		case b.LeaderEpoch < epoch:
			return fmt.Errorf("append at %d: leader epoch %d of batch %d is below %d", next, b.LeaderEpoch, i, epoch)
		case b.LeaderEpoch > epochMax:
			return fmt.Errorf("append at %d: leader epoch %d of batch %d is above %d", next, b.LeaderEpoch, i, epochMax)
		case b.Size <= 0 || b.Size > size:
			return fmt.Errorf("append at %d: batch %d of %d bytes, %d are left", next, i, b.Size, size)
		}
		next, epoch, size = b.LastOffset()+1, b.LeaderEpoch, size-b.Size
	}
	if size != 0 {
		return fmt.Errorf("append at %d: %d bytes after the last batch", next, size)
	}
	return nil
}
