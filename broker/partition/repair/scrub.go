package repair

import (
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/rate"
	"github.com/moldau/moldau/internal/simhook/yield"
)

const (
	// firstScrubMax is the longest delay of the first pass after the broker starts.
	firstScrubMax = 10 * time.Minute
	// settingsPoll is the longest time until the scrubber notices a new interval.
	settingsPoll = 10 * time.Second
	// segmentCostBytes is charged for each segment, so that many small logs do not escape the rate limit.
	segmentCostBytes = 16 << 10
)

// errDisabled ends a pass after the scrubber has been turned off.
var errDisabled = errors.New("the scrubber is disabled")

// scrubLoop starts a pass over all replicas once per interval.
func (s *Service) scrubLoop() {
	last, first := s.cfg.Clock.Mono(), true
	for wait := time.Duration(0); s.cfg.Clock.Sleep(wait, s.cfg.Stop) && !s.stopped(); {
		interval, now := s.cfg.Settings().Interval, s.cfg.Clock.Mono()
		if first {
			interval = min(interval, firstScrubMax)
		}
		if wait = min(interval-now.Sub(last), settingsPoll); interval == 0 {
			wait = settingsPoll
		} else if wait <= 0 {
			last, first, wait = now, false, 0
			s.scrubAll()
		}
	}
}

// scrubAll scrubs every replica once. The first replica depends on the time, so that frequent restarts
// do not keep the scrubber from reaching the last.
func (s *Service) scrubAll() {
	handles, began, before := s.cfg.Manager.InOrder(), s.cfg.Clock.Mono(), s.scrubbed.Load()
	first := int(uint64(s.cfg.Clock.Wall()) % uint64(max(len(handles), 1)))
	pace := &pacer{s: s}
	for _, h := range slices.Concat(handles[first:], handles[:first]) {
		if s.scrubReplica(h, pace); pace.err != nil {
			return
		}
	}
	s.passes.Add(1)
	s.cfg.Events.Emit(Scrubbed{Replicas: len(handles), Bytes: s.scrubbed.Load() - before, TookMs: s.cfg.Clock.Mono().Sub(began).Milliseconds()})
}

// scrubReplica scrubs the segments that the replica has now. It takes a new view for each segment,
// because a scan takes long enough for the log to change.
func (s *Service) scrubReplica(h *shard.Handle, pace *pacer) {
	defer yield.Begin(yield.Scrub, h.ID.Topic, h.ID.Partition).End()
	for next, end := int64(0), int64(-1); (end < 0 || next < end) && pace.wait(segmentCostBytes) == nil; {
		p := h.Partition()
		v, err := p.View()
		if err != nil {
			return // the replica is deleted, or its log directory is offline
		}
		if end < 0 {
			end = v.End
		}
		i := slices.IndexFunc(v.Segments, func(segment seglog.Segment) bool { return segment.Base > next })
		if i < 0 {
			i = len(v.Segments)
		}
		i = max(i-1, 0)
		err = v.Scrub(i, pace.read)
		if err != nil && pace.err == nil && !errors.Is(err, logdir.ErrChanged) && !errors.Is(err, logdir.ErrClosed) && p.Dir().Err() == nil {
			s.cfg.Events.Emit(shard.ReadFailed{Topic: h.Topic, Partition: h.ID.Partition, Err: err})
		}
		if next = v.SegmentEnd(i); i == len(v.Segments)-1 {
			return
		}
	}
}

// pacer limits the scrubber's rate.
type pacer struct {
	s       *Service
	limiter rate.Limiter
	err     error // why the pass must end
}

// read accounts for bytes that have been verified.
func (p *pacer) read(bytes int) error {
	p.s.scrubbed.Add(uint64(bytes))
	return p.wait(bytes)
}

func (p *pacer) wait(bytes int) error {
	cfg := &p.s.cfg
	p.limiter.Wait(cfg.Clock, cfg.Stop, int64(bytes), func() float64 { return float64(cfg.Settings().BytesPerSecond) })
	switch {
	case p.s.stopped():
		p.err = errStopped
	case cfg.Settings().Interval == 0:
		p.err = errDisabled
	}
	return p.err
}
