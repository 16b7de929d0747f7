package logdir

import (
	"errors"

	"github.com/moldau/moldau/broker/storage/seglog"
)

// segmentError identifies the segment in which corrupt bytes were found.
type segmentError struct {
	base int64
	err  error
}

func (e *segmentError) Error() string { return e.err.Error() }
func (e *segmentError) Unwrap() error { return e.err }

// inSegment annotates an ErrCorrupt with its segment.
func inSegment(s *segment, err error) error {
	if errors.Is(err, ErrCorrupt) {
		return &segmentError{s.base, err}
	}
	return err
}

// Verify checks the batches that plan allows, including their records, as Read and the client
// together would. It blocks on disk I/O. It returns the same errors as Read, and an ErrCorrupt can
// be passed to Isolate.
func (p *Partition) Verify(plan seglog.ReadPlan) error {
	e, err := p.Read(plan)
	if err != nil || e == nil {
		return err
	}
	defer e.Release()
	r := e.s.reader(p.d.files, e.File, e.Off+e.Len)
	if err = r.Check(e.Off, plan.Epochs); err == nil || !e.Valid() { // truncated concurrently
		return nil
	}
	return p.wrapRead(inSegment(e.s, err))
}
