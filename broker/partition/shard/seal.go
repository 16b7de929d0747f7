package shard

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// seal encrypts a batch that is about to be appended, if the cluster encrypts new data. Every
// append of a leader passes through it. After an error the batch must not be appended.
func (h *Handle) seal(b *seglog.Batch, data *buffer.Slice) (err error) {
	keys := h.Dir().Keys()
	if !keys.Active() || len(data.Bytes) == 0 {
		return nil
	}
	if header, err := batch.ParseHeader(data.Bytes); err != nil || !seal.Exposed(&header) {
		return err
	}
	*data, err = keys.SealSlice(*data, h.ID)
	b.Size = int64(len(data.Bytes))
	return err
}

// Seal encrypts the part's batch if the cluster encrypts new data. The shard does so too, but
// calling Seal first keeps that work off the shard's goroutine.
func (part *ProducePart) Seal() {
	if part.Mirror != nil {
		part.sealErr = part.sealCopies()
		return
	}
	part.sealErr = part.Handle.seal(&part.Batch, &part.Data)
}

// explainSealing reports the cause if a part was rejected because it could not be encrypted. The
// state machine rejects such a part as late, so that it remembers the producer.
func (part *ProducePart) explainSealing() {
	if part.sealErr != nil && part.Code == kafka.ErrNotLeaderOrFollower {
		part.Code, part.Message = kafka.ErrKafkaStorageError, part.sealErr.Error()
	}
}

// Unseal decrypts a result of Read for a client; see logdir.Partition.Unseal. It records any
// corruption that it finds. It returns an error only if the extent has become empty.
func (h *Handle) Unseal(ext *logdir.Extent, plan seglog.ReadPlan) error {
	err := h.Partition().Unseal(ext)
	if err == nil || ext.Len > 0 { // the client's next fetch starts at the batch that failed
		return nil
	}
	if errors.Is(err, logdir.ErrCorrupt) {
		plan.Start, plan.End = seglog.Unknown(), seglog.Unknown()
		if failed := h.Checked(func() error { return h.Partition().Verify(plan) }); errors.Is(failed, logdir.ErrCorrupt) {
			return failed
		}
		return fmt.Errorf("%w: %w", ErrRepairing, err) // the next read ends before the corrupt bytes, if there still are any
	} else if !errors.Is(err, logdir.ErrOutOfRange) {
		h.shard.events.Emit(ReadFailed{Topic: h.Topic, Partition: h.ID.Partition, Err: err})
	}
	return err
}
