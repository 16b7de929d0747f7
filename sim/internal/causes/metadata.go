package causes

import (
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// This file has the causes that are in the metadata.

// saw reports whether a condition holds for some metadata that a node had between two times.
func (c *checker) saw(node int32, from, to time.Duration, holds func(*metaimage.Image) bool) bool {
	return c.hadView(node, from, to, func(v view) bool { return holds(v.image) })
}

// hadView is like saw for the views of a node that is ready.
func (c *checker) hadView(node int32, from, to time.Duration, holds func(view) bool) bool {
	views := c.views[node]
	for i := sort.Search(len(views), func(i int) bool { return views[i].at > to }) - 1; i >= 0; i-- {
		if views[i].image != nil && holds(views[i]) {
			return true
		}
		if views[i].at < from {
			break
		}
	}
	return false
}

// anySaw is like saw for any node.
func (c *checker) anySaw(from, to time.Duration, holds func(*metaimage.Image) bool) bool {
	for node := range c.views { //det:ok the result is a disjunction
		if c.saw(node, from, to, holds) {
			return true
		}
	}
	return false
}

// newestAt returns the newest metadata that any node has had up to a time.
func (e *evidence) newestAt(at time.Duration) *metaimage.Image {
	return e.newest[sort.Search(len(e.newest), func(i int) bool { return e.newest[i].at > at })-1].image
}

// horizon returns the time of the oldest metadata on which the node may have acted. A stalled node
// applies its metadata late.
func (f *failure) horizon() time.Duration { return f.horizonOf(f.node, f.sent) }

func (c *checker) horizonOf(node int32, at time.Duration) time.Duration {
	from := at - settle
	for moved := true; moved; {
		moved = false
		for _, e := range slices.Backward(c.effects[stalled]) {
			if e.node == node && e.from-settle < from && from <= e.to {
				from, moved = e.from-settle, true
			}
		}
	}
	return from
}

// sees reports whether a condition holds for some metadata on which the response may be based. The
// metadata of a node that is not ready is unknown.
func (f *failure) sees(holds func(*metaimage.Image) bool) bool {
	if f.saw(f.node, f.sent, f.at, holds) {
		return true
	}
	from := f.horizon()
	if f.is(forwarded...) {
		return f.anySaw(from, f.at+settle, holds) || peersFailed(f) && f.anySaw(from, f.at+lateMax, holds)
	}
	return f.saw(f.node, from, f.at, holds) || f.affected(f.node, from, down)
}

func (p part) topicIn(m *metaimage.Image) *metaimage.Topic {
	if p.id != (kafka.UUID{}) {
		return m.Topic(p.id)
	}
	return m.TopicByName(p.topic)
}

func (p part) in(m *metaimage.Image) *metaimage.Partition {
	if t := p.topicIn(m); t != nil {
		return t.Partition(p.index)
	}
	return nil
}

// seesPartition is like sees for a partition. It also holds if the partition is missing, or has changed
// during the request, because some states are not sampled. A node may still serve a state that the
// samples since the horizon have skipped.
func (f *failure) seesPartition(of part, holds func(*metaimage.Image, *metaimage.Partition) bool) bool {
	return f.sees(func(m *metaimage.Image) bool {
		p := of.in(m)
		return p == nil || holds(m, p)
	}) || f.advanced(of, f.sent, 1) || f.advanced(of, f.horizon(), 2)
}

// advanced reports whether the partition epoch differs by at least step between two consecutive samples
// of the node since a time.
func (f *failure) advanced(of part, from time.Duration, step int32) bool {
	var later *metaimage.Partition
	return f.saw(f.node, from, f.at, func(m *metaimage.Image) bool {
		p := of.in(m)
		changed := later != nil && p != nil && max(later.PartitionEpoch-p.PartitionEpoch, p.PartitionEpoch-later.PartitionEpoch) >= step
		later = p
		return changed
	})
}

// values returns the values that settings have had so far: on any broker, for the topic or for the group.
func (f *failure) values(names ...string) (list []string) {
	for _, p := range f.Properties {
		if slices.Contains(names, p.Name) {
			list = append(list, p.Value)
		}
	}
	var seen *metaimage.Image
	f.saw(f.node, 0, f.at, func(m *metaimage.Image) bool {
		if seen != nil && m.SameConfigs(seen) {
			return false
		}
		seen = m
		for key, v := range m.Configs() {
			if slices.Contains(names, key.Key) && (key.Type == metaimage.ResourceBroker || key.Name == f.topic || key.Name == f.group) {
				list = append(list, v.Value)
			}
		}
		return false
	})
	return list
}

// least returns the least of a default and the values of numeric settings.
func (f *failure) least(least int64, names ...string) int64 {
	for _, value := range f.values(names...) {
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && n >= 0 {
			least = min(least, n)
		}
	}
	return least
}

// configured returns the cause that one of the settings does not have its default.
func configured(names ...string) cause {
	return func(f *failure) bool { return len(f.values(names...)) > 0 }
}

// disabled returns the cause that a setting is false.
func disabled(name string) cause {
	return func(f *failure) bool { return slices.Contains(f.values(name), "false") }
}

// limited returns the cause that one of the settings has a finite value.
func limited(names ...string) cause {
	return func(f *failure) bool { return f.least(math.MaxInt64, names...) < math.MaxInt64 }
}

// featureOff returns the cause that a feature has the level 0.
func featureOff(name string) cause {
	return func(f *failure) bool { return f.sees(func(m *metaimage.Image) bool { return m.Feature(name) == 0 }) }
}

// absent holds if the topic or the partition does not exist, or if the topic was created again.
func absent(f *failure) bool {
	var id kafka.UUID
	return f.sees(func(m *metaimage.Image) bool {
		t := f.topicIn(m)
		if t == nil || f.index != noIndex && t.Partition(f.index) == nil || id != (kafka.UUID{}) && id != t.ID {
			return true
		}
		id = t.ID
		return false
	})
}

func exists(f *failure) bool {
	return f.sees(func(m *metaimage.Image) bool { return m.TopicByName(f.topic) != nil })
}

// enoughPartitions holds if the topic already has the requested number of partitions.
func enoughPartitions(f *failure) bool {
	return f.sees(func(m *metaimage.Image) bool {
		t := f.topicIn(m)
		return t != nil && int64(t.NumPartitions()) >= f.number("Count")
	})
}

// brokerFenced holds if some broker is not available for new replicas.
func brokerFenced(f *failure) bool {
	return f.sees(func(m *metaimage.Image) bool {
		for _, b := range m.Brokers() {
			if !b.Available() {
				return true
			}
		}
		return false
	}) || peersFailed(f)
}

// partitionIs returns the cause that the partition's metadata satisfies a condition.
func partitionIs(holds func(*metaimage.Partition) bool) cause {
	return func(f *failure) bool {
		return f.seesPartition(f.part, func(_ *metaimage.Image, p *metaimage.Partition) bool { return holds(p) })
	}
}

// leadsInLeaderRacks holds if the leader is in one of the racks that its topic prefers.
func leadsInLeaderRacks(f *failure) bool {
	return f.seesPartition(f.part, func(m *metaimage.Image, p *metaimage.Partition) bool { return f.inLeaderRacks(m, p.Leader) })
}

func (p part) inLeaderRacks(m *metaimage.Image, node int32) bool {
	racks, _ := m.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: p.topicIn(m).Name}, zones.LeaderRacksProperty)
	b := m.Broker(node)
	return b != nil && b.Rack != nil && slices.Contains(zones.ParseRacks(racks.Value), *b.Rack)
}

// preferredAvoided holds if the controller has avoided the preferred leader during the request.
func preferredAvoided(f *failure) bool {
	return f.sees(func(m *metaimage.Image) bool {
		p := f.in(m)
		return p != nil && slices.ContainsFunc(p.Replicas, func(node int32) bool {
			return (node == p.Replicas[0] || f.inLeaderRacks(m, node)) && f.avoided(node)
		})
	})
}

// avoided reports whether the controller's responses to a broker have marked it as avoided during the request.
func (f *failure) avoided(node int32) bool {
	since := f.latest("broker-avoided", node, f.at)
	return since > 0 && min(f.next("broker-avoidance-ended", node, since), f.next("end", node, since)) >= f.sent
}

func preferredDemoted(f *failure) bool {
	return f.seesPartition(f.part, func(m *metaimage.Image, p *metaimage.Partition) bool { return m.Broker(p.Replicas[0]).Demoted() })
}

func preferredLeads(p *metaimage.Partition) bool     { return p.Leader == p.Replicas[0] }
func preferredOutOfSync(p *metaimage.Partition) bool { return !p.InISR(p.Replicas[0]) }
func notMoving(p *metaimage.Partition) bool          { return !p.Reassigned() }

func leaderless(f *failure) bool {
	return f.seesPartition(f.part, func(m *metaimage.Image, p *metaimage.Partition) bool { return !m.Broker(p.Leader).Available() })
}

// notLeader holds if the node does not lead the partition, or has just started a leader epoch.
func notLeader(f *failure) bool {
	epoch := int32(-1)
	return absent(f) || f.seesPartition(f.part, func(_ *metaimage.Image, p *metaimage.Partition) bool {
		changed := epoch >= 0 && p.LeaderEpoch != epoch
		epoch = p.LeaderEpoch
		return p.Leader != f.node || changed || f.unplaced(p)
	})
}

// unplaced reports whether the node has no replica, or waits for the controller to store its log directory.
func (f *failure) unplaced(p *metaimage.Partition) bool {
	return p.DirectoryOf(f.node) == kafka.DirUnassigned
}

func notReplica(f *failure) bool {
	return absent(f) || f.seesPartition(f.part, func(_ *metaimage.Image, p *metaimage.Partition) bool { return f.unplaced(p) })
}

// deposed holds if the partition has a later leader epoch than this node's replica had, or was deleted.
// Only a fault explains a node that does not learn of an election in time.
func deposed(f *failure) bool {
	of := f.incarnation()
	earlier := of.in(f.newestAt(max(f.at-recovery, f.newest[0].at)))
	overdue := earlier != nil && earlier.LeaderEpoch > f.epochAt(f.node, of, f.sent)
	return f.deposedIn(of, f.exchange) && (!overdue || peersFailed(f))
}

func (c *checker) deposedIn(of part, x *exchange) bool {
	epoch := c.epochAt(x.node, of, x.sent)
	p := of.in(c.newestAt(x.at))
	return p == nil && epoch >= 0 || p != nil && p.LeaderEpoch > epoch
}

// epochOlder and epochNewer compare the leader epoch of the request with the node's.
func epochOlder(f *failure) bool {
	epoch := f.fetched().number("CurrentLeaderEpoch")
	return epoch != -1 && partitionIs(func(p *metaimage.Partition) bool { return epoch < int64(p.LeaderEpoch) })(f)
}

func epochNewer(f *failure) bool {
	epoch := f.fetched().number("CurrentLeaderEpoch")
	return partitionIs(func(p *metaimage.Partition) bool { return epoch > int64(p.LeaderEpoch) })(f)
}

// underMinISR holds if the ISR is smaller than min.insync.replicas.
func underMinISR(f *failure) bool {
	return f.seesPartition(f.part, func(m *metaimage.Image, p *metaimage.Partition) bool {
		need := min(f.minISR(m, p), len(p.Replicas))
		return len(p.ISR) < need || f.replicaWas(func(s state) bool { return int(s.ISR) < need })
	})
}

// minISR returns min.insync.replicas of the failure's topic in an image. The default is a majority of the
// replicas, or 1 for two replicas.
func (f *failure) minISR(m *metaimage.Image, p *metaimage.Partition) int {
	for _, of := range []metaimage.Resource{{Type: metaimage.ResourceTopic, Name: f.topicIn(m).Name}, {Type: metaimage.ResourceBroker}} {
		set, _ := m.Config(of, "min.insync.replicas")
		n, err := strconv.Atoi(set.Value)
		if err == nil {
			return n
		}
	}
	if len(p.Replicas) <= 2 {
		return 1
	}
	return len(p.Replicas)/2 + 1
}

// UnmutedAfter is the time in which a broker notices the end of a quota. It then handles the requests that
// have waited on a muted connection.
const UnmutedAfter = 11 * time.Second

// throttled holds if a quota for this client ID may still mute the connection. No scenario limits the
// user or the address of a checked client.
func throttled(f *failure) bool {
	otherClient := func(e metarecord.QuotaEntity) bool {
		return e.EntityType != "client-id" || e.EntityName != nil && *e.EntityName != f.conn.Client
	}
	return f.saw(f.node, max(f.conn.Dialed, f.sent-UnmutedAfter)-settle, f.at, func(m *metaimage.Image) bool {
		for quota := range m.Quotas() {
			if !slices.ContainsFunc(quota.Entity, otherClient) {
				return true
			}
		}
		return false
	})
}
