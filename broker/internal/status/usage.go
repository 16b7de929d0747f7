package status

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/api"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Usage returns the counters for the console's charts. Unlike a snapshot, it does not involve the shards.
func Usage(clients *server.Server, stats *api.Stats, dirs []Dir, image func() *metaimage.Image, now clock.Mono) healthapi.Usage {
	b := &healthapi.BrokerUsage{Clients: clients.Clients()}
	u := healthapi.Usage{Broker: b}
	count := func(t *api.TopicStats) (traffic healthapi.Traffic) {
		traffic.BytesIn, traffic.BytesOut, traffic.Requests = t.BytesIn.Load(), t.BytesOut.Load(), t.ProduceRequests.Load()+t.Fetches.Load()
		traffic.CrossRack = healthapi.CrossRack{Network: t.CrossRackNetworkBytes.Load(), Store: t.CrossRackStoreBytes.Load()}
		b.CrossRack.Network += traffic.CrossRack.Network
		b.CrossRack.Store += traffic.CrossRack.Store
		u.BytesIn += traffic.BytesIn
		u.BytesOut += traffic.BytesOut
		u.RecordsIn += t.MessagesIn.Load()
		return traffic
	}
	stats.Topics(image, func(name string, t *api.TopicStats) {
		if traffic := count(t); traffic.BytesIn+traffic.BytesOut > 0 {
			traffic.Name = name
			b.Topics = append(b.Topics, traffic)
		}
	})
	count(stats.Others())
	slices.SortFunc(b.Topics, func(x, y healthapi.Traffic) int {
		return cmp.Or(cmp.Compare(y.BytesIn+y.BytesOut, x.BytesIn+x.BytesOut), cmp.Compare(x.Name, y.Name))
	})
	b.Topics = b.Topics[:min(len(b.Topics), healthapi.TrafficMax)]
	addLatencies(b, clients.Stats(), now)
	for _, dir := range dirs {
		if dir.Open != nil {
			syncs, total := dir.Open.SyncTimes()
			b.Disks = append(b.Disks, healthapi.DiskUsage{Path: dir.Path, Syncs: syncs, SyncMs: millis(total), RunningMs: float64(dir.Open.Stats().OldestSyncMs)})
		}
	}
	return u
}

func addLatencies(b *healthapi.BrokerUsage, stats server.Stats, now clock.Mono) {
	for i := range stats.Requests {
		r := &stats.Requests[i]
		latency := healthapi.Latency{Count: r.Times[server.Total].Total()}
		for phase := range latency.Ms {
			latency.Ms[phase] = millis(time.Duration(r.Times[int(server.RequestQueue)+phase].Nanos))
		}
		switch {
		case r.Key == int16(kmsg.Produce):
			b.Produce, b.ProduceTimes = latency, r.Times[server.Total]
		case r.Key == int16(kmsg.Fetch) && !r.Follower:
			b.Fetch = latency
		}
	}
	for _, r := range stats.Slow {
		slow := healthapi.SlowRequest{Request: slowName(r), Client: r.Client, AgoMs: now.Sub(r.Ended).Milliseconds()}
		for phase := range slow.Ms {
			slow.Ms[phase] = millis(r.Times[int(server.RequestQueue)+phase])
		}
		b.Slow = append(b.Slow, slow)
	}
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// configChangesMax limits the changes that ConfigChanges retains.
const configChangesMax = 20

// ConfigChanges finds changes of dynamic configurations. It works only on request, so that a cluster
// without a console pays nothing. The zero value is ready for use.
type ConfigChanges struct {
	mu      sync.Mutex
	image   *metaimage.Image
	changes []healthapi.ConfigChange
}

// Update compares an image with that of the previous call, and returns the latest changes.
func (c *ConfigChanges) Update(image *metaimage.Image) []healthapi.ConfigChange {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := cmp.Or(c.image, image)
	if image.Offset() < before.Offset() { // a concurrent call had a newer image
		return slices.Clone(c.changes)
	}
	if !image.SameConfigs(before) {
		c.compare(before, image, image.Offset())
		c.compare(image, before, image.Offset())
	}
	c.image = image
	return slices.Clone(c.changes)
}

// compare adds the resources for which a has a value that b does not have. The creation or deletion of a
// topic is no change.
func (c *ConfigChanges) compare(a, b *metaimage.Image, offset int64) {
	for key, value := range a.Configs() {
		if other, ok := b.Config(key.Resource, key.Key); value.Derived || ok && other.Value == value.Value {
			continue
		}
		change := healthapi.ConfigChange{Offset: offset}
		switch key.Resource.Type {
		case metaimage.ResourceBroker:
		case metaimage.ResourceTopic:
			if b.TopicByName(key.Resource.Name) == nil {
				continue
			}
			change.Topic = key.Resource.Name
		default:
			continue
		}
		if !slices.Contains(c.changes, change) {
			c.changes = append(c.changes[max(len(c.changes)+1-configChangesMax, 0):], change)
		}
	}
}
