package batch

import "encoding/binary"

// MayBeHeader is a quick test for a search through corrupt data. It returns false if ParseHeader
// would reject the magic. REQUIRES: len(b) >= HeaderSize.
func MayBeHeader(b []byte) bool { return b[magicAt] == magicV2 }

// Unchanged reports whether the batch is as its leader appended it: compaction has neither removed
// records, nor added offsets, nor set a delete horizon.
func (h *Header) Unchanged() bool {
	_, cleaned := h.DeleteHorizon()
	return int64(h.Count) == int64(h.LastOffsetDelta)+1 && !cleaned
}

// SharesChecksum reports whether a corrupt copy of a batch has the checksum of the valid batch h,
// either in its checksum field or computed from its contents. REQUIRES: len(corrupt) == h.Size().
func (h *Header) SharesChecksum(corrupt []byte) bool {
	return binary.BigEndian.Uint32(corrupt[crcAt:]) == h.CRC || checksum(corrupt) == h.CRC
}
