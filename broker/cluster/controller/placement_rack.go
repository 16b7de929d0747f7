package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// rack is the placement state of one rack for one topic. Brokers without a rack form one rack.
type rack struct {
	name    string
	brokers []*metaimage.Broker
	taken   int // the first taken brokers have one more replica of the topic than the rest
	each    int // replicas of every partition
	more    int // partitions that still need one extra replica here
}

func rackOf(b *metaimage.Broker) string {
	if b.Rack == nil {
		return ""
	}
	return *b.Rack
}

// inRacks groups brokers by rack.
func inRacks(brokers []*metaimage.Broker) (racks []*rack) {
	for _, b := range brokers {
		i := slices.IndexFunc(racks, func(r *rack) bool { return r.name == rackOf(b) })
		if i < 0 {
			i, racks = len(racks), append(racks, &rack{name: rackOf(b)})
		}
		racks[i].brokers = append(racks[i].brokers, b)
	}
	return racks
}

// share computes how many replicas each rack gets. Every rack gets the same number per partition,
// limited by its number of brokers. The remaining replicas are distributed so that the brokers'
// totals are as even as possible.
func (p *placer) share(partitions, factor int) {
	level, left := 0, factor
	for _, r := range p.racks {
		r.each, r.more, r.taken = 0, 0, 0
	}
	for {
		open := 0
		for _, r := range p.racks {
			if len(r.brokers) > level {
				open++
			}
		}
		if open == 0 || open > left {
			break
		}
		level, left = level+1, left-open
	}
	for _, r := range p.racks {
		r.each = min(level, len(r.brokers))
	}
	for range partitions * left {
		var best *rack
		least, ties := 0, 0
		for _, r := range p.racks {
			if len(r.brokers) <= level || r.more == partitions {
				continue
			}
			has := (partitions*r.each + r.more) / len(r.brokers) // replicas of the broker with the fewest
			switch {
			case best == nil || has < least:
				best, least, ties = r, has, 1
			case has == least:
				if ties++; p.rng.below(ties) == 0 {
					best = r
				}
			}
		}
		best.more++
	}
}

// take adds to a partition the n brokers of the rack that have the fewest replicas of the topic.
func (r *rack) take(chosen []*metaimage.Broker, n int, p *placer) []*metaimage.Broker {
	free := len(r.brokers) // the brokers after this index were just chosen
	for got := range n {
		if r.taken == len(r.brokers) {
			r.taken, free = 0, len(r.brokers)-got
		}
		best, ties := r.taken, 0
		for i := r.taken; i < free; i++ {
			switch placed, least := p.placed[r.brokers[i].BrokerID], p.placed[r.brokers[best].BrokerID]; {
			case placed < least:
				best, ties = i, 1
			case placed == least:
				if ties++; p.rng.below(ties) == 0 {
					best = i
				}
			}
		}
		r.brokers[r.taken], r.brokers[best] = r.brokers[best], r.brokers[r.taken]
		chosen = append(chosen, r.brokers[r.taken])
		r.taken++
	}
	return chosen
}
