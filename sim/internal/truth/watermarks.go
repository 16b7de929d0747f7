package truth

import "github.com/moldau/moldau/internal/simhook/probe"

// Watermark is the high watermark of a leader.
type Watermark struct {
	probe.Partition
	Node, Epoch int32
	Offset      int64
}

// Watermarks returns the high watermark of each partition's latest leader, if it has changed since the
// previous call.
func (l *Ledger) Watermarks() (changed []Watermark) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.partitions {
		for _, r := range p.replicas {
			if s := &r.state; s.Leading && s.LeaderEpoch >= p.sampled.Epoch && s.HighWatermark != p.sampled.Offset {
				p.sampled = Watermark{p.Partition, r.Node, s.LeaderEpoch, s.HighWatermark}
				changed = append(changed, p.sampled)
			}
		}
	}
	return changed
}
