package batch

import (
	"encoding/binary"
	"math"
)

// ClaimedSize returns the size that the batch at the start of b declares, or math.MaxInt64 if b is
// too short to contain the length.
func ClaimedSize(b []byte) int64 {
	if len(b) < LogOverhead {
		return math.MaxInt64
	}
	return int64(int32(binary.BigEndian.Uint32(b[8:]))) + LogOverhead
}
