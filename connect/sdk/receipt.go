package sdk

import "context"

// Verifier is an optional interface for sink tasks that can detect that their destination has lost
// confirmed writes, as it does in a restore or in a failover to a replica that lags.
type Verifier interface {
	// Verify compares the receipts of the task's partitions with the destination, and updates them. The
	// worker calls it after each batch, periodically, and from Task.VerifyWrites.
	// It should need at most one cheap request unless a receipt is due.
	//
	// Verify must report only evidence that a restart, a clean failover, an expiry or a user's delete
	// cannot cause. Task.VerifyWrites returns a retriable error. After any other error, such as a missing
	// privilege, the worker logs a warning and continues.
	Verify(ctx context.Context, receipts []Receipt) error
}

// Receipt is the evidence of the last confirmed write for a partition. The worker stores it with the
// partition's committed offset.
type Receipt struct {
	From TopicPartition
	// Text is defined by the sink, and is empty at first. It may come from another task, or from an
	// earlier configuration. It should be shorter than 3000 bytes.
	Text string
	// Written means that the task has received or flushed records of the partition since the last call.
	// Verify then checks Text, and replaces it.
	Written bool
	// Due means that Text must be checked even if that is expensive.
	Due bool
	// Loss is set by Verify if the destination contradicts Text. It names the destination and the
	// evidence, as in "the file a.txt is shorter than after the sink's last write".
	Loss string
	// Fatal makes a Loss fail the task. Set it if a newer record would prevent a replay.
	Fatal bool
}

// VerifyWrites makes the worker call the task's Verifier, unless it has just done so. With all, the call
// always takes place, and all receipts are due. A sink whose writes can hide a restore calls VerifyWrites
// from Put or Flush before each attempt to write, and handles the error like an error of that write.
func (t *Task) VerifyWrites(ctx context.Context, all bool) error {
	if t.Verify == nil {
		return nil
	}
	return t.Verify(ctx, all)
}
