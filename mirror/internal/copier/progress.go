package copier

import (
	"errors"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// progress is the state of a partition that outlives a change of its leaders.
type progress struct {
	generation           string
	sourceEnd, targetEnd int64 // -1 if unknown
	epoch                int32 // see cursor; it belongs to targetEnd
	err                  error // why the partition is not being copied
	// synced is the last time at which the source had nothing that the target does not have now. The
	// source ended at mark at the time marked, which becomes synced when the target reaches mark.
	synced, marked clock.Mono
	mark           int64
	// doubt describes tombstones that may have been missed, or records that only one cluster has.
	doubt string
	// checkedEnd is the offset after the last batch that was passed to checkReplaced.
	checkedEnd int64
}

var errStarting = errors.New("connecting")

func newProgress(generation string, now clock.Mono) *progress {
	return &progress{generation: generation, sourceEnd: -1, targetEnd: -1, epoch: -1, err: errStarting, synced: now, mark: -1}
}

// inherit continues from the status that the previous owner of the partition has reported.
func (p *progress) inherit(s *mirrorinfo.PartitionStatus) {
	p.sourceEnd, p.targetEnd, p.epoch = s.SourceEnd, s.TargetEnd, s.SourceEpoch
	p.synced = p.synced.Add(-time.Duration(s.Ms) * time.Millisecond)
}

// fetched records the source's high watermark at a time.
func (p *progress) fetched(now clock.Mono, sourceEnd int64) {
	switch p.sourceEnd = sourceEnd; {
	case p.targetEnd >= sourceEnd:
		p.synced, p.mark = now, -1
	case p.mark < 0:
		p.mark, p.marked = sourceEnd, now
	}
}

// appended records the target's committed end.
func (p *progress) appended(targetEnd int64, epoch int32) {
	if p.targetEnd, p.epoch = targetEnd, epoch; p.mark >= 0 && targetEnd >= p.mark {
		p.synced, p.mark = p.marked, -1
	}
}

func (p *progress) stopped() bool { return errors.As(p.err, new(stopError)) }

// fail records an error. A temporary error does not hide the reason for a stop.
func (p *progress) fail(err error) {
	if errors.As(err, new(stopError)) || !p.stopped() {
		p.err = err
	}
}

func (p *progress) status(partition int32, now clock.Mono) mirrorinfo.PartitionStatus {
	s := mirrorinfo.PartitionStatus{Partition: partition, SourceEnd: p.sourceEnd, TargetEnd: p.targetEnd, SourceEpoch: p.epoch}
	if p.targetEnd >= 0 {
		s.Records = max(p.sourceEnd-p.targetEnd, 0)
	}
	if s.State = mirrorinfo.Following; p.err != nil {
		s.State, s.Reason = mirrorinfo.Retrying, p.err.Error()
	}
	if p.stopped() {
		s.State = mirrorinfo.Stopped
	}
	if s.Records > 0 || p.err != nil {
		s.Ms = max(now.Sub(p.synced).Milliseconds(), 0)
	}
	return s
}
