package controller

import (
	"math"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// lead puts the preferred leader of each partition first. The brokers' numbers of leaders differ by
// at most one, as far as their replicas allow.
func (p *placer) lead(all [][]*metaimage.Broker) {
	led := map[int32]int{}
	for _, replicas := range all {
		best := 0
		for i, b := range replicas {
			c := replicas[best]
			if n, least := led[b.BrokerID], led[c.BrokerID]; n < least || n == least && p.led[b.BrokerID] < p.led[c.BrokerID] {
				best = i
			}
		}
		replicas[0], replicas[best] = replicas[best], replicas[0]
		led[replicas[0].BrokerID]++
	}
	for moved := true; moved; {
		moved = false
		for _, r := range p.racks {
			for _, b := range r.brokers {
				for p.fewest(led)+2 <= led[b.BrokerID] && handOver(all, led, b.BrokerID) {
					moved = true
				}
			}
		}
	}
}

// fewest returns the smallest number of partitions that any broker leads.
func (p *placer) fewest(led map[int32]int) int {
	least := math.MaxInt
	for _, r := range p.racks {
		for _, b := range r.brokers {
			least = min(least, led[b.BrokerID])
		}
	}
	return least
}

// handOver moves one leadership from a broker to a broker that leads at least two fewer partitions.
// It may use a chain of brokers, each of which passes one leadership to another replica of that
// partition. It reports whether it found such a chain.
func handOver(all [][]*metaimage.Broker, led map[int32]int, from int32) bool {
	ledBy := map[int32][]int{}
	for i, replicas := range all {
		ledBy[replicas[0].BrokerID] = append(ledBy[replicas[0].BrokerID], i)
	}
	gets := map[int32]int{from: -1} // the partition that each broker would receive
	for queue := []int32{from}; len(queue) > 0; queue = queue[1:] {
		for _, i := range ledBy[queue[0]] {
			for _, b := range all[i][1:] {
				if _, found := gets[b.BrokerID]; found {
					continue
				}
				gets[b.BrokerID] = i
				if led[b.BrokerID]+2 <= led[from] {
					led[from]--
					led[b.BrokerID]++
					handOn(all, gets, b.BrokerID)
					return true
				}
				queue = append(queue, b.BrokerID)
			}
		}
	}
	return false
}

// handOn applies the chain that handOver found, working backward from the receiving broker.
func handOn(all [][]*metaimage.Broker, gets map[int32]int, to int32) {
	for gets[to] >= 0 {
		replicas := all[gets[to]]
		i := slices.IndexFunc(replicas, func(b *metaimage.Broker) bool { return b.BrokerID == to })
		to = replicas[0].BrokerID
		replicas[0], replicas[i] = replicas[i], replicas[0]
	}
}
