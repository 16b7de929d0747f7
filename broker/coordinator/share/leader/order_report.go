package leader

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// stallsMax is the number of share partitions that Stalls returns, because each adds series to the metrics.
const stallsMax = 100

// Order describes what blocks the keys of a share partition. It returns nil unless the partition is
// loaded and ordered. The result has keys, which only a client that may read the topic may see.
func (s *Service) Order(key state.Key) *shareapi.Order {
	s.mu.Lock()
	p := s.partitions[key]
	s.mu.Unlock()
	if p == nil {
		return nil
	}
	return p.order()
}

func (p *partition) order() *shareapi.Order {
	set, now := p.s.settingsOf(p.key.Group), p.s.now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.window == nil || !set.Ordered {
		return nil
	}
	return p.window.Order(&set.rules, now)
}

// Stall is an ordered share partition that admits no new records.
type Stall struct {
	Group, Topic string
	Partition    int32
	// Offset is the record that blocks the partition.
	Offset    int64
	StalledMs int64
}

// Stalls returns the ordered share partitions that have been at a limit for the longest time.
func (s *Service) Stalls() (list []Stall) {
	var partitions []*partition
	s.mu.Lock()
	for _, p := range s.partitions { //det:ok sorted below
		partitions = append(partitions, p)
	}
	s.mu.Unlock()
	slices.SortFunc(partitions, func(a, b *partition) int { return a.key.Compare(b.key) })
	for _, p := range partitions {
		if o := p.order(); o != nil && o.Limit != "" && len(o.Blockers) > 0 {
			list = append(list, Stall{p.key.Group, p.topic, p.key.Partition, o.Blockers[0].Offset, o.StalledMs})
		}
	}
	slices.SortStableFunc(list, func(a, b Stall) int { return cmp.Compare(b.StalledMs, a.StalledMs) })
	return list[:min(len(list), stallsMax)]
}
