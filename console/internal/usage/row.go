package usage

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// measure is an index of row.values.
type measure int

const phases = len(healthapi.Phases{})

// The measures before firstLevel are rates per second. The others are levels, of which a merged row keeps the maximum.
const (
	cpuSeconds measure = iota
	bytesIn
	bytesOut
	recordsIn
	recordsOut
	requests
	requestMs
	produces
	fetches
	crossRackNetwork
	crossRackStore
	storeRequests
	produceMs // one for each phase
	fetchMs   = produceMs + measure(phases)

	firstLevel  = fetchMs + measure(phases)
	memoryBytes = firstLevel
	lagRecords  = firstLevel + 1
	syncMs      = firstLevel + 2
	produceP99  = firstLevel + 3
	measures    = firstLevel + 4
)

// busiestMax is the number of topics, and of clients, that a row retains.
const busiestMax = 8

// row holds the measures of one process in one frame. It is immutable.
type row struct {
	values [measures]float32
	broker *brokerRow // nil for a service
}

type brokerRow struct {
	disk            string // the log directory that syncMs describes
	topics, clients []Load
}

// Load is the traffic of a topic or a client, per second.
type Load struct {
	*healthapi.Party
	BytesIn  float32 `json:"bytesIn"`
	BytesOut float32 `json:"bytesOut"`
	Requests float32 `json:"requests"`
	// A topic's replication to other racks, by its path.
	CrossRackNetwork float32 `json:"crossRackNetwork,omitempty"`
	CrossRackStore   float32 `json:"crossRackStore,omitempty"`
}

// requestWeightBytes is the weight of a request relative to a byte. A flood can consist of tiny requests.
const requestWeightBytes = 1000

func (l Load) weight() float32 { return l.BytesIn + l.BytesOut + requestWeightBytes*l.Requests }

func totals(u *healthapi.Usage) (t [firstLevel]float64) {
	t[cpuSeconds], t[requests], t[requestMs] = u.CPUSeconds, float64(u.Requests), u.RequestMs
	t[bytesIn], t[bytesOut], t[recordsIn], t[recordsOut] = float64(u.BytesIn), float64(u.BytesOut), float64(u.RecordsIn), float64(u.RecordsOut)
	if b := u.Broker; b != nil {
		t[produces], t[fetches] = float64(b.Produce.Count), float64(b.Fetch.Count)
		t[crossRackNetwork] = float64(b.CrossRack.Network)
		t[crossRackStore] = float64(b.CrossRack.Store)
		t[storeRequests] = float64(b.StoreRequests)
		copy(t[produceMs:], b.Produce.Ms[:])
		copy(t[fetchMs:], b.Fetch.Ms[:])
	}
	return t
}

// bounded limits a reported value to what is not negative and can be added up.
func bounded(value float64) float32 { return float32(min(max(value, 0), 1e30)) }

// newRow returns the measures between two reports of one run of a process.
func newRow(before, after *healthapi.Usage) *row {
	r, seconds := &row{}, float64(after.UptimeMs-before.UptimeMs)/1000
	earlier := totals(before)
	for m, total := range totals(after) {
		r.values[m] = bounded((total - earlier[m]) / seconds) // the total falls when a topic is deleted
	}
	r.values[memoryBytes], r.values[lagRecords] = bounded(after.MemoryBytes), bounded(after.LagRecords)
	old, b := before.Broker, after.Broker
	if old == nil || b == nil {
		return r
	}
	r.broker = &brokerRow{topics: busiest(old.Topics, b.Topics, seconds), clients: busiest(old.Clients, b.Clients, seconds)}
	times := b.ProduceTimes.Since(&old.ProduceTimes)
	r.values[produceP99] = float32(times.Quantile(0.99)) / float32(time.Millisecond)
	for _, disk := range b.Disks {
		ms := disk.RunningMs
		if i := slices.IndexFunc(old.Disks, func(d healthapi.DiskUsage) bool { return d.Path == disk.Path }); i >= 0 && disk.Syncs > old.Disks[i].Syncs {
			ms = max(ms, (disk.SyncMs-old.Disks[i].SyncMs)/float64(disk.Syncs-old.Disks[i].Syncs))
		}
		if float32(ms) >= r.values[syncMs] {
			r.values[syncMs], r.broker.disk = float32(ms), disk.Path
		}
	}
	return r
}

// busiest returns the largest rates between two lists of totals.
func busiest(before, after []healthapi.Traffic, seconds float64) []Load {
	earlier := make(map[healthapi.Party]healthapi.Traffic, len(before))
	for _, t := range before {
		earlier[t.Party] = t
	}
	var loads []Load
	for _, t := range after {
		old, known := earlier[t.Party]
		if !known && len(before) == healthapi.TrafficMax { // its totals may be old
			continue
		}
		if t.BytesIn < old.BytesIn || t.BytesOut < old.BytesOut || t.Requests < old.Requests || t.CrossRack.Network < old.CrossRack.Network || t.CrossRack.Store < old.CrossRack.Store {
			old = healthapi.Traffic{}
		}
		rate := func(total, earlier uint64) float32 { return float32(float64(total-earlier) / seconds) }
		if t != old {
			loads = append(loads, Load{
				new(t.Party), rate(t.BytesIn, old.BytesIn), rate(t.BytesOut, old.BytesOut), rate(t.Requests, old.Requests),
				rate(t.CrossRack.Network, old.CrossRack.Network), rate(t.CrossRack.Store, old.CrossRack.Store),
			})
		}
	}
	return heaviest(loads, busiestMax)
}

func heaviest(loads []Load, limit int) []Load {
	slices.SortStableFunc(loads, func(a, b Load) int { return cmp.Compare(b.weight(), a.weight()) })
	return append([]Load{}, loads[:min(len(loads), limit)]...)
}

// loadSum adds up loads by topic or client.
type loadSum struct {
	loads   []Load
	indexes map[healthapi.Party]int
}

func (s *loadSum) add(loads []Load, share float32) {
	if s.indexes == nil {
		s.indexes = map[healthapi.Party]int{}
	}
	for _, l := range loads {
		i, known := s.indexes[*l.Party]
		if !known {
			i = len(s.loads)
			s.indexes[*l.Party], s.loads = i, append(s.loads, Load{Party: l.Party})
		}
		s.loads[i].BytesIn += share * l.BytesIn
		s.loads[i].BytesOut += share * l.BytesOut
		s.loads[i].Requests += share * l.Requests
		s.loads[i].CrossRackNetwork += share * l.CrossRackNetwork
		s.loads[i].CrossRackStore += share * l.CrossRackStore
	}
}

// mergeRows returns the average of two rows, of which a has the given share. Either may be nil.
func mergeRows(a, b *row, share float32) *row {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	r := &row{values: mergeValues(a, b, share)}
	if a.broker != nil && b.broker != nil {
		var topics, clients loadSum
		topics.add(a.broker.topics, share)
		topics.add(b.broker.topics, 1-share)
		clients.add(a.broker.clients, share)
		clients.add(b.broker.clients, 1-share)
		r.broker = &brokerRow{disk: a.broker.disk, topics: heaviest(topics.loads, busiestMax), clients: heaviest(clients.loads, busiestMax)}
		if b.values[syncMs] > a.values[syncMs] {
			r.broker.disk = b.broker.disk
		}
	}
	return r
}

func mergeValues(a, b *row, share float32) (values [measures]float32) {
	for m := range measures {
		values[m] = max(a.values[m], b.values[m])
		if m < firstLevel {
			values[m] = share*a.values[m] + (1-share)*b.values[m]
		}
	}
	return values
}
