package batch

import "github.com/moldau/moldau/broker/kafka"

// Decompresses reports whether Validate decompresses the records of raw, or compresses them. If it
// does neither, it needs no Codecs.
func (p *Policy) Decompresses(raw []byte, nowMs int64) bool {
	if len(raw) < HeaderSize {
		return false
	}
	v := validation{policy: *p, header: readHeader(raw), now: nowMs}
	return v.rewrites() || v.header.Codec() != CodecNone && !v.trusts()
}

// rewrites reports whether the topic stores the batch with another codec.
func (v *validation) rewrites() bool {
	return v.policy.Recompress && v.policy.Target.Codec != v.header.Codec()
}

// trusts reports whether the header of a compressed batch is accepted without reading the records.
//
// The header determines the offsets and the time index, so its timestamps must be plausible. Some
// clients leave the maximum timestamp unset and rely on the broker to compute it. A batch whose header
// has a timestamp out of range is also read, so that the error names the records.
func (v *validation) trusts() bool {
	h, p := &v.header, &v.policy
	switch {
	case !p.TrustCompressed, h.Codec() == CodecNone:
		return false
	case p.Compacted, p.Inspector != nil, v.rewrites(), p.MaxRecordBytes > 0 && p.MaxRecordBytes < DefaultMaxDecompressed:
		return false // these rules need the records
	case h.TimestampType() != CreateTime, h.BaseTimestamp < 0, h.MaxTimestamp < h.BaseTimestamp:
		return false
	}
	return v.timely(h.BaseTimestamp, false) && v.timely(h.MaxTimestamp, false)
}

// acceptHeader takes the place of scan for a trusted batch. It limits the record count to what the
// largest valid batch can hold, because each record consumes an offset.
func (v *validation) acceptHeader() *Error {
	const recordLenMin = 7
	if v.header.Count > DefaultMaxDecompressed/recordLenMin {
		return reject(kafka.ErrInvalidRecord, "record batch with %d records", v.header.Count)
	}
	v.maxTimestamp = v.header.MaxTimestamp
	return nil
}
