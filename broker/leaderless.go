package broker

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// leaderlessWindow is how long a broker that has started to serve watches for the fencing of others, beyond
// one session timeout.
const leaderlessWindow = 10 * time.Second

// watchLeaderless reports the leaderless partitions when this broker enters service. A new controller can
// unfence it before it fences the brokers that are down, so their fencing soon afterwards causes another report.
func (b *Broker) watchLeaderless(old, img *metaimage.Image) {
	self := b.cfg.Settings.NodeID
	switch {
	case isFenced(img, self):
	case isFenced(old, self):
		b.leaderlessUntil = b.cfg.Clock.Mono().Add(b.cfg.Settings.BrokerSession + leaderlessWindow)
		b.reportLeaderless(img)
	case b.cfg.Clock.Mono() < b.leaderlessUntil && fencesBroker(old, img):
		b.reportLeaderless(img)
	}
}

func isFenced(img *metaimage.Image, id int32) bool {
	broker := img.Broker(id)
	return broker == nil || broker.Fenced
}

// fencesBroker reports whether a broker is fenced in img, but not in old.
func fencesBroker(old, img *metaimage.Image) bool {
	for id, broker := range img.Brokers() {
		if broker.Fenced && !isFenced(old, id) {
			return true
		}
	}
	return false
}

// reportLeaderless emits events for the leaderless partitions with a replica on this node, grouped
// by the brokers that they wait for.
func (b *Broker) reportLeaderless(img *metaimage.Image) {
	for _, t := range img.Topics() {
		var events []PartitionsWithoutLeader
		for index, p := range t.Partitions() {
			if p.Leader != metaimage.NoLeader || !p.HasReplica(b.cfg.Settings.NodeID) {
				continue
			}
			offline := slices.DeleteFunc(slices.Clone(p.ELR), func(id int32) bool { return img.Broker(id).Available() })
			if len(p.ELR) > 0 && len(offline) == 0 {
				continue // a leader is about to be elected
			}
			var restarted []int32
			if len(p.ELR) == 0 {
				restarted = slices.DeleteFunc(slices.Clone(p.LastKnownELR), func(id int32) bool {
					o := img.Broker(id)
					return o == nil || o.Online(p.DirectoryOf(id))
				})
			}
			i := slices.IndexFunc(events, func(e PartitionsWithoutLeader) bool {
				return slices.Equal(e.Away, offline) && slices.Equal(e.Anew, restarted)
			})
			if i < 0 {
				i = len(events)
				events = append(events, PartitionsWithoutLeader{Topic: t.Name, Away: offline, Anew: restarted})
			}
			events[i].Partitions = append(events[i].Partitions, index)
		}
		for _, e := range events {
			b.cfg.Events.Emit(e)
		}
	}
}
