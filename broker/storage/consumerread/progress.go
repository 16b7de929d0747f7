package consumerread

// Progress is how far a read came before it needed a batch that was not available. A read from the same
// offset continues there, so it needs only one part of the log at a time. The zero value starts a new read.
type Progress struct {
	// SkippedTo is the offset up to which all batches are skipped, or 0. It must not exceed the upper bound.
	SkippedTo int64
	// Epoch is the leader epoch of the batch before SkippedTo.
	Epoch int32
	// Back is the distance from the fetch offset at which the backward search for the last record continues.
	Back int64
}
