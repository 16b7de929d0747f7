package state

import (
	"math"
	"slices"
)

// EpochStart is the first offset of a leader epoch in the log of a topic partition.
type EpochStart struct {
	Epoch  int32
	Offset int64
}

const (
	// EpochsKept is the number of leader epochs that a state lists.
	EpochsKept = 16
	// AllEpochs is the EpochsBelow of a reset beyond the end of the log. It skips records that do not exist yet.
	AllEpochs = math.MaxInt32
	// epochBytes is the encoded size of an EpochStart.
	epochBytes = 12
)

// EpochsBefore returns the newest epochs of a log that start below an offset.
func EpochsBefore(log []EpochStart, offset int64) []EpochStart {
	n := len(log)
	for n > 0 && log[n-1].Offset >= offset {
		n--
	}
	return slices.Clip(log[max(0, n-EpochsKept):n])
}

func appendEpochs(b []byte, epochs []EpochStart) []byte {
	for _, e := range epochs {
		b = be.AppendUint32(b, uint32(e.Epoch))
		b = be.AppendUint64(b, uint64(e.Offset))
	}
	return b
}

// decodeEpochs returns nil for a malformed list, which leaves the epochs unknown.
func decodeEpochs(b []byte) (epochs []EpochStart) {
	if len(b)%epochBytes != 0 || len(b) > EpochsKept*epochBytes {
		return nil
	}
	for entry := range slices.Chunk(b, epochBytes) {
		e := EpochStart{Epoch: int32(be.Uint32(entry)), Offset: int64(be.Uint64(entry[4:]))}
		if e.Epoch < 0 || e.Offset < 0 {
			return nil
		}
		epochs = append(epochs, e)
	}
	return epochs
}
