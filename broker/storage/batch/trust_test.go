package batch

import (
	"bytes"
	"errors"
	"math"
	"testing"
)

// withRecords returns a batch of one record whose records section is replaced by data.
func withRecords(t *testing.T, codec Codec, data []byte, change func(*Header)) []byte {
	t.Helper()
	b := NewBuilder(BuilderOptions{})
	if err := b.Append(NewRecord{Timestamp: verdictNow, Key: []byte("k")}); err != nil {
		t.Fatal(err)
	}
	raw := append(bytes.Clone(build(t, b, nil)[:HeaderSize]), data...)
	h := readHeader(raw)
	h.Length, h.Attributes = int32(len(raw)-LogOverhead), Attributes(codec)
	if change != nil {
		change(&h)
	}
	h.put(raw)
	resum(raw)
	return raw
}

// The records of these batches are garbage, so a batch is accepted only if it is not read.
func TestTrustCompressed(t *testing.T) {
	for name, c := range map[string]struct {
		policy         func(*Policy)
		header         func(*Header)
		read, rejected bool
	}{
		"trusted":                {},
		"same target codec":      {policy: func(p *Policy) { p.Recompress, p.Target.Codec = true, CodecZstd }},
		"append time":            {policy: func(p *Policy) { p.TimestampType = LogAppendTime }},
		"default":                {policy: func(p *Policy) { p.TrustCompressed = false }, read: true},
		"compacted":              {policy: func(p *Policy) { p.Compacted = true }, read: true},
		"other target codec":     {policy: func(p *Policy) { p.Recompress = true }, read: true},
		"record size limit":      {policy: func(p *Policy) { p.MaxRecordBytes = 1 << 20 }, read: true},
		"no maximum timestamp":   {header: func(h *Header) { h.MaxTimestamp = NoTimestamp }, read: true},
		"maximum before base":    {header: func(h *Header) { h.MaxTimestamp = 0 }, read: true},
		"future timestamp":       {header: func(h *Header) { h.MaxTimestamp += 1002 }, read: true},
		"old timestamp":          {header: func(h *Header) { h.BaseTimestamp -= 1001 }, read: true},
		"claims the append time": {header: func(h *Header) { h.Attributes |= attrLogAppendTime }, read: true},
		"uncompressed":           {header: func(h *Header) { h.Attributes = 0 }, rejected: true},
		"offset gap":             {header: func(h *Header) { h.LastOffsetDelta = 5 }, rejected: true},
		"impossible count":       {header: func(h *Header) { h.Count, h.LastOffsetDelta = math.MaxInt32, math.MaxInt32-1 }, rejected: true},
		"too large":              {policy: func(p *Policy) { p.MaxSegmentBytes = HeaderSize }, rejected: true},
	} {
		p := kafkaPolicy()
		p.TrustCompressed, p.BeforeMaxMs, p.AfterMaxMs = true, 1000, 1000
		if c.policy != nil {
			c.policy(&p)
		}
		raw := withRecords(t, CodecZstd, []byte("garbage"), c.header)
		var codecs *Codecs
		if got := p.Decompresses(raw, verdictNow+1); got != c.read {
			t.Errorf("%s: Decompresses returns %v", name, got)
		} else if got {
			codecs = NewCodecs(Limits{})
		}
		info, err := Validate(codecs, raw, p, verdictNow+1)
		want := int64(verdictNow)
		if p.TimestampType == LogAppendTime {
			want++
		}
		if (err != nil) != (c.read || c.rejected) || err == nil && (info.Header.MaxTimestamp != want || CheckCRC(raw) != nil) {
			t.Errorf("%s: %+v, %v", name, info, err)
		}
	}
}

func TestTrustedBatchNeedsItsChecksum(t *testing.T) {
	p := kafkaPolicy()
	p.TrustCompressed = true
	raw := withRecords(t, CodecZstd, []byte("garbage"), nil)
	raw[len(raw)-1]++
	if _, err := Validate(nil, raw, p, verdictNow); !errors.Is(err, ErrCorrupt) {
		t.Error(err)
	}
}
