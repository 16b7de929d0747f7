package tier

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

const (
	// nearlyFullPercent is the usage from which a disk keeps no closed segments that are uploaded.
	nearlyFullPercent = 80
	// rateWindow is the time over which the rate of appends is averaged.
	rateWindow = 5 * time.Minute
	// timeLeftMax is the forecast for a disk that receives hardly any appends.
	timeLeftMax = 365 * 24 * time.Hour
)

// DiskStats describes the free space of a log directory.
type DiskStats struct {
	Dir        *logdir.Dir
	NearlyFull bool
	// TimeLeft is the time until the recent rate of appends fills the disk, if nothing is removed.
	TimeLeft time.Duration
}

// appendSample is a reading of the bytes that were appended to a log directory.
type appendSample struct {
	at    clock.Mono
	bytes uint64
}

// diskLoop measures the log directories, and frees space in those that are nearly full.
func (s *Service) diskLoop() {
	samples := make([][]appendSample, len(s.cfg.Dirs))
	for more := true; more; more = s.cfg.Clock.Sleep(4*s.tuning.Interval, s.stop) {
		var all []DiskStats
		for i, d := range s.cfg.Dirs {
			if d.Err() != nil {
				continue
			}
			total, free, err := d.Usage()
			if err != nil || total <= 0 {
				continue
			}
			now := s.cfg.Clock.Mono()
			samples[i] = slices.DeleteFunc(samples[i], func(x appendSample) bool { return now.Sub(x.at) > rateWindow })
			samples[i] = append(samples[i], appendSample{now, d.AppendedBytes()})
			all = append(all, DiskStats{Dir: d, NearlyFull: float64(total-free)*100 >= float64(total)*nearlyFullPercent, TimeLeft: timeLeft(free, samples[i])})
		}
		s.disks.Store(&all)
		if !slices.ContainsFunc(all, func(d DiskStats) bool { return d.NearlyFull }) {
			continue
		}
		for _, h := range s.cfg.Manager().InOrder() {
			if h.Settings().Tiered && s.nearlyFull(h.Dir()) {
				s.freeSpace(h)
			}
		}
	}
}

func timeLeft(free int64, samples []appendSample) time.Duration {
	first, last := samples[0], samples[len(samples)-1]
	if last.bytes == first.bytes {
		return timeLeftMax
	}
	return time.Duration(min(float64(free)/float64(last.bytes-first.bytes)*float64(last.at.Sub(first.at)), float64(timeLeftMax)))
}

func (s *Service) nearlyFull(d *logdir.Dir) bool {
	all := s.disks.Load()
	return all != nil && slices.ContainsFunc(*all, func(x DiskStats) bool { return x.Dir == d && x.NearlyFull })
}
