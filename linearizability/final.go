package linearizability

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// finalLog is the content of a partition according to the final reads, which run when no operation
// is in flight. It resolves every append with an unknown outcome. It is the log of one node, because
// replicas compact independently.
type finalLog struct {
	complete bool  // the reads cover start to end without a gap
	start    int64 // log start offset
	end      int64 // high watermark
	holeAt   int64 // first offset not covered, if not whole
	records  []history.Record
	reads    []*history.Op // final reads, by position
	from     []*history.Op // the read that returned each record
}

func newFinalLog(p *partition) finalLog {
	var f finalLog
	f.start, f.end = history.Unknown, history.Unknown
	for _, op := range p.reads {
		if !op.Read.Final || op.Read.Committed {
			continue
		}
		if len(f.reads) > 0 && f.reads[0].Node != op.Node && op.Read.Position <= max(f.reads[0].Read.Position, op.Read.LogStart) {
			f.reads = nil // the reads have started again
		}
		f.reads = append(f.reads, op)
	}
	for _, op := range f.reads {
		f.start = max(f.start, op.Read.LogStart)
		f.end = max(f.end, op.Read.HighWatermark)
	}
	slices.SortStableFunc(f.reads, func(a, b *history.Op) int { return cmp.Compare(a.Read.Position, b.Read.Position) })
	type found struct {
		record history.Record
		op     *history.Op
	}
	var all []found
	for _, op := range f.reads {
		for _, record := range op.Read.Records {
			all = append(all, found{record, op})
		}
	}
	slices.SortStableFunc(all, func(a, b found) int { return cmp.Compare(a.record.Offset, b.record.Offset) })
	for _, one := range all {
		if n := len(f.records); n == 0 || f.records[n-1].Offset != one.record.Offset {
			f.records, f.from = append(f.records, one.record), append(f.from, one.op)
		}
	}
	if n := len(f.records); n > 0 {
		f.end = max(f.end, f.records[n-1].Offset+1)
		if f.start < 0 {
			f.start = f.records[0].Offset
		}
	}
	f.holeAt = f.start
	for _, op := range f.reads {
		if low, high := covered(op, p.topic.Sparse); low <= f.holeAt {
			f.holeAt = max(f.holeAt, high)
		}
	}
	f.complete = len(f.reads) > 0 && f.start >= 0 && f.holeAt >= f.end
	return f
}

// covered returns the range of offsets that a final read covers.
func covered(op *history.Op, sparse bool) (low, high int64) {
	low, n := op.Read.Position, len(op.Read.Records)
	switch {
	case n > 0:
		if low < 0 {
			low = op.Read.Records[0].Offset
		}
		return low, max(op.Read.Records[n-1].Offset+1, op.Read.Next)
	case op.Read.Next > 0:
		return low, op.Read.Next
	case sparse:
		return low, op.Read.HighWatermark
	}
	return low, low
}

// at returns the record at an offset and the read that found it.
func (f *finalLog) at(offset int64) (*history.Record, *history.Op) {
	i, there := f.index(offset)
	if !there {
		return nil, nil
	}
	return &f.records[i], f.from[i]
}

// index returns the position in records of the record at an offset.
func (f *finalLog) index(offset int64) (i int, there bool) {
	return slices.BinarySearchFunc(f.records, offset, func(r history.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
}
