package controller

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// placer assigns the replicas of new partitions to brokers, one topic at a time:
//
//   - No rack gets more replicas of a partition than necessary.
//   - Within that constraint, the brokers' numbers of the topic's replicas differ by at most one,
//     and so do their numbers of preferred leaders.
//   - Remaining choices are random among the brokers that have received the fewest replicas in this
//     request. The load of a failed broker then spreads over many others.
//   - Fenced brokers are used last.
type placer struct {
	rng      *rng
	racks    []*rack // of unfenced brokers
	unfenced int     // number of brokers in racks
	fenced   []*metaimage.Broker
	placed   map[int32]int // replicas per broker, over all topics
	led      map[int32]int // preferred leaders per broker, over all topics
}

// usableBrokers returns the registered brokers that may receive new replicas, sorted by id. It
// omits brokers in controlled shutdown and brokers whose directories are all cordoned. A stopped
// broker is fenced and is expected to return.
func usableBrokers(img *metaimage.Image) (unfenced, fenced []*metaimage.Broker) {
	for _, b := range img.Brokers() {
		switch {
		case len(b.LogDirs) > 0 && allIn(b.LogDirs, b.CordonedLogDirs), b.InControlledShutdown && !b.Fenced:
		case b.Fenced:
			fenced = append(fenced, b)
		default:
			unfenced = append(unfenced, b)
		}
	}
	return unfenced, fenced
}

func allIn(list, set []kafka.UUID) bool {
	for _, d := range list {
		if !slices.Contains(set, d) {
			return false
		}
	}
	return true
}

func newPlacer(img *metaimage.Image, r *rng) *placer {
	unfenced, fenced := usableBrokers(img)
	return placerOf(unfenced, fenced, r)
}

func placerOf(unfenced, fenced []*metaimage.Broker, r *rng) *placer {
	return &placer{rng: r, racks: inRacks(unfenced), unfenced: len(unfenced), fenced: fenced, placed: map[int32]int{}, led: map[int32]int{}}
}

// place chooses factor replicas for each new partition of a topic, with the preferred leader first.
// It requires at least factor brokers, one of them unfenced.
func (p *placer) place(partitions, factor int) [][]*metaimage.Broker {
	all := make([][]*metaimage.Broker, partitions)
	p.spread(all, min(factor, p.unfenced))
	p.lead(all)
	for i := range all {
		for len(all[i]) < factor {
			all[i] = append(all[i], p.lastResort(all[i]))
		}
		for _, b := range all[i] {
			p.placed[b.BrokerID]++
		}
		p.led[all[i][0].BrokerID]++
	}
	return all
}

// spread gives each partition factor replicas on unfenced brokers.
func (p *placer) spread(all [][]*metaimage.Broker, factor int) {
	p.share(len(all), factor)
	for i := range all {
		all[i] = make([]*metaimage.Broker, 0, factor)
		left := factor
		for _, r := range p.racks {
			left -= r.each
		}
		// The racks with the most extra replicas left go first, so that enough partitions remain
		// for them.
		p.shuffleRacks()
		slices.SortStableFunc(p.racks, func(a, b *rack) int { return b.more - a.more })
		for at, r := range p.racks {
			n := r.each
			if at < left {
				n++
				r.more--
			}
			all[i] = r.take(all[i], n, p)
		}
		for j := len(all[i]) - 1; j > 0; j-- {
			k := p.rng.below(j + 1)
			all[i][j], all[i][k] = all[i][k], all[i][j]
		}
	}
}

func (p *placer) shuffleRacks() {
	for i := len(p.racks) - 1; i > 0; i-- {
		j := p.rng.below(i + 1)
		p.racks[i], p.racks[j] = p.racks[j], p.racks[i]
	}
}

// lastResort chooses a fenced broker for one more replica. Among the racks with the fewest replicas
// of the partition, it returns the broker with the fewest replicas overall.
func (p *placer) lastResort(chosen []*metaimage.Broker) *metaimage.Broker {
	var best *metaimage.Broker
	var leastInRack, least int
	start := p.rng.below(len(p.fenced))
	for i := range p.fenced {
		b := p.fenced[(start+i)%len(p.fenced)]
		inRack, here := 0, false
		for _, c := range chosen {
			here = here || c == b
			if rackOf(c) == rackOf(b) {
				inRack++
			}
		}
		placed := p.placed[b.BrokerID]
		if !here && (best == nil || inRack < leastInRack || inRack == leastInRack && placed < least) {
			best, leastInRack, least = b, inRack, placed
		}
	}
	return best
}
