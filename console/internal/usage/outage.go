package usage

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/moldau/moldau/console/watch"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// outage holds what the brokers that are down cannot report themselves. It is immutable.
type outage struct {
	known                    bool
	offline, underReplicated int
	missed                   map[int32]int64 // as in History
}

func (o outage) worst(other outage) outage {
	missed := map[int32]int64{}
	maps.Copy(missed, o.missed)
	maps.Copy(missed, other.missed) // the later counts are higher
	return outage{
		o.known || other.known, max(o.offline, other.offline), max(o.underReplicated, other.underReplicated), missed,
	}
}

func (h *History) outageOf(p *watch.Picture) outage {
	if p.Stale {
		return outage{}
	}
	o := outage{known: true}
	for _, t := range p.Topics { //det:ok sums
		o.offline += t.Offline
		o.underReplicated += t.UnderReplicated
	}
	for _, n := range p.Down() {
		missed, known := h.missed[n.ID]
		if known {
			if o.missed == nil {
				o.missed = map[int32]int64{}
			}
			o.missed[n.ID] = missed
		}
	}
	return o
}

// countMissed adds the records that were written since the previous snapshot. The lag of a broker that has been down
// since the console started stays unknown.
func (h *History) countMissed(p *watch.Picture) {
	before := h.missed
	h.missed = map[int32]int64{}
	for _, n := range p.Nodes {
		missed, known := before[n.ID]
		if n.Down == "" {
			h.missed[n.ID] = 0
		} else if known {
			h.missed[n.ID] = missed + writtenTo(n.ID, h.picture, p)
		}
	}
}

// writtenTo returns the records that a broker's partitions have received between two snapshots.
func writtenTo(broker int32, before, after *watch.Picture) (records int64) {
	if before == nil {
		return 0
	}
	for name, t := range after.Topics { //det:ok a sum
		old := before.Topics[name]
		for i, part := range t.Partitions {
			if !slices.Contains(part.Replicas, broker) {
				continue
			}
			from := part.Start
			if old != nil && old.ID == t.ID && i < len(old.Partitions) {
				from = old.Partitions[i].End
			}
			records += max(part.End-from, 0)
		}
	}
	return records
}

// followMembers hides the processes of removed nodes, and explains the state of those whose nodes are down.
func (h *History) followMembers(now int64, p *watch.Picture, reports []healthapi.Node) {
	members := map[int32]watch.Node{}
	for _, n := range p.Nodes {
		members[n.ID] = n
		isNew := h.processes[BrokerID(n.ID)] == nil
		if isNew && n.Down != "" && len(reports) > 0 { // it has been down since the console started
			h.processes[BrokerID(n.ID)] = &tracked{Process: brokerProcess(n.ID, Down), usageAt: now}
		}
	}
	for _, t := range h.processes { //det:ok entries are independent
		if t.Node == nil || t.State != Down {
			continue
		}
		n, isMember := members[*t.Node]
		hasReported := slices.ContainsFunc(reports, func(r healthapi.Node) bool { return r.ID == *t.Node })
		t.removed = len(members) > 0 && !isMember && !hasReported
		if n.Down == "" || hasReported {
			continue
		}
		t.usageAt = now // a dead node stays until it is removed
		t.Reason = fmt.Sprintf("node %d on %s %s", n.ID, n.Host, n.Down)
		if t.Kind != BrokerKind {
			t.State = Unreachable
		}
	}
}

func brokerProcess(id int32, state string) Process {
	return Process{ID: BrokerID(id), Kind: BrokerKind, Name: fmt.Sprint("Broker ", id), Node: &id, State: state}
}

// partitionChart returns the chart of the under-replicated and the offline partitions.
func (p plotter) partitionChart() Chart {
	under, offline := Line{Name: "Under-replicated", Tone: "warn"}, Line{Name: "Offline", Tone: "bad"}
	for _, f := range p.frames {
		value := func(count int) float32 {
			if !f.outage.known {
				return float32(math.NaN())
			}
			return float32(count)
		}
		under.Values = append(under.Values, value(f.outage.underReplicated))
		offline.Values = append(offline.Values, value(f.outage.offline))
	}
	return Chart{"partitions", "Unhealthy partitions", "count", []Line{under, offline}}
}

// lagLines returns the replication lag of each broker, including those that are down.
func (p plotter) lagLines() []Line {
	return p.eachOf(func(process Process) Line {
		l := plotter{frames: p.frames, processes: []Process{process}}.sum(process.Name, lagRecords)
		for i, f := range p.frames {
			missed, isDown := f.outage.missed[*process.Node]
			if isDown {
				l.Values[i] = float32(missed)
			}
		}
		return l
	})
}
