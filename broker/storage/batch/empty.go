package batch

// PutEmpty writes a batch without records into the first HeaderSize bytes of b. The batch covers
// the offsets first to last of a compacted log, whose records were removed.
func PutEmpty(b []byte, first, last int64, leaderEpoch int32) {
	h := Header{
		BaseOffset: first, LastOffsetDelta: int32(last - first), LeaderEpoch: leaderEpoch,
		BaseTimestamp: NoTimestamp, MaxTimestamp: NoTimestamp,
		ProducerID: NoProducerID, ProducerEpoch: NoProducerEpoch, BaseSequence: NoSequence,
	}
	h.putWhole(b[:HeaderSize])
}

// putWhole writes the header of the complete batch b. It computes the length and the checksum from
// the records, which must already be in b.
func (h *Header) putWhole(b []byte) {
	h.Magic, h.Length = magicV2, int32(len(b)-LogOverhead)
	h.put(b)
	h.CRC = checksum(b)
	h.put(b)
}

// FindRecordsEnd is like RecordsEnd for the complete batch b, which may be compressed or sealed.
func FindRecordsEnd(h Header, b []byte) (int64, error) {
	if h.IsDense() { // the cleaner has not changed the batch, which may be malformed
		return h.NextOffset(), nil
	}
	if h.IsSealed() {
		_, end, err := SealedPrefix(h, b)
		return end, err
	}
	body, err := NewCodecs(Limits{}).Body(h, b)
	if err != nil {
		return 0, err
	}
	return RecordsEnd(h, body)
}
