package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/linearizability/history"
)

// lane is a host.
type lane struct {
	Name string `json:"name"`
	Role string `json:"role"`
}

// The roles of the hosts that have a process.
const (
	nodeRole    = "node"
	serviceRole = "service"
)

// roleOf returns the role of a client that performs an operation, and a rank. The role with the
// highest rank describes the client. The rank is 0 for the simulator's own inspections.
func roleOf(op *history.Op) (role string, rank int) {
	switch {
	case slices.Contains([]history.Kind{
		history.KindScan, history.KindRaftLog, history.KindMetadataImage, history.KindPartitionState, history.KindDurableEnd,
	}, op.Kind):
		return "inspection", 0
	case op.Group != nil:
		return "group member", 4
	case op.Produce != nil || op.Kind == history.KindProduce:
		return "producer", 3
	case op.Read != nil && op.Read.Final:
		return "final reads", 2
	case op.Kind == history.KindFetch || op.Kind == history.KindPoll:
		return "consumer", 2
	}
	return "client", 1
}

// shownOps returns the operations of clients, and the inspections that belong to a violation.
func (r *Run) shownOps() (ops []*history.Op) {
	involved := r.involved()
	for i := range r.Ops {
		if _, rank := roleOf(&r.Ops[i]); rank > 0 || involved[r.Ops[i].ID] {
			ops = append(ops, &r.Ops[i])
		}
	}
	return ops
}

// involved returns the IDs of the operations that the first verdict names.
func (r *Run) involved() map[int64]bool {
	ids := map[int64]bool{}
	for _, v := range r.Verdicts[:min(len(r.Verdicts), 1)] {
		for _, id := range v.Ops {
			ids[id] = true
		}
	}
	return ids
}

// lanes returns the nodes, the services, the scenario's clients and the other clients.
func (r *Run) lanes() (lanes []lane) {
	roles, ranks := map[string]string{}, map[string]int{}
	for _, op := range r.shownOps() {
		if role, rank := roleOf(op); rank >= ranks[op.Client] {
			roles[op.Client], ranks[op.Client] = role, rank
		}
	}
	for _, c := range r.changes() {
		roles[c.Host] = serviceRole
		if _, err := strconv.Atoi(strings.TrimPrefix(c.Host, "n")); err == nil {
			roles[c.Host] = nodeRole
		}
	}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		lanes = append(lanes, lane{name, roles[name]})
	}
	group := func(l lane) int {
		return slices.Index([]bool{l.Role == nodeRole, l.Role == serviceRole, slices.Contains(r.Record.Clients, l.Name), true}, true)
	}
	slices.SortStableFunc(lanes, func(a, b lane) int { return cmp.Compare(group(a), group(b)) })
	return lanes
}

// partition holds the leaders and the offsets of a partition, in the order of time.
type partition struct {
	Name    string   `json:"name"`
	Leaders []leader `json:"leaders"`
	// Involved is true if an operation of the first violation names the partition.
	Involved bool `json:"involved"`
	// Watermarks has the high watermarks of the leaders. Acked has the end offsets of the
	// appends that were acknowledged with acks=all. A point is a time and an offset.
	Watermarks [][2]int64 `json:"watermarks"`
	Acked      [][2]int64 `json:"acked"`
}

// leader is the start of a leader epoch.
type leader struct {
	At    int64  `json:"at"`
	Host  string `json:"host"`
	Epoch int32  `json:"epoch"`
}

// controllerName is the name under which the metadata log is shown. Its leader is the active
// controller.
const controllerName = "controller"

// partitions returns the metadata log and the partitions that had a leader, with internal topics
// last.
func (r *Run) partitions() (all []*partition) {
	byName := map[string]*partition{}
	for _, e := range r.Events {
		if e.Lead == nil {
			continue
		}
		name := fmt.Sprintf("%s/%d", e.Lead.Topic, e.Partition)
		if p := byName[name]; p != nil && e.Kind == history.EventWatermark {
			p.Watermarks = append(p.Watermarks, [2]int64{e.At, e.Lead.HighWatermark})
		}
		if e.Kind != history.EventLeads {
			continue
		}
		if e.Lead.Topic == kafka.MetadataTopicName {
			name = controllerName
		}
		if byName[name] == nil {
			byName[name] = &partition{Name: name}
			all = append(all, byName[name])
		}
		byName[name].Leaders = append(byName[name].Leaders, leader{e.At, hostOf(e.Node), e.Lead.Epoch})
	}
	ops, involved := r.shownOps(), r.involved()
	slices.SortStableFunc(ops, func(a, b *history.Op) int { return cmp.Compare(endOf(a), endOf(b)) })
	for _, op := range ops {
		p := byName[r.partitionOf(op)]
		if p != nil && involved[op.ID] {
			p.Involved = true
		}
		if p != nil && op.OK() && op.Produce != nil && op.Produce.Acks == -1 && op.Produce.BaseOffset >= 0 {
			p.Acked = appendChange(p.Acked, op.Return, op.Produce.BaseOffset+int64(len(op.Produce.Records)))
		}
	}
	group := func(p *partition) int {
		return slices.Index([]bool{p.Name == controllerName, !strings.HasPrefix(p.Name, "__"), true}, true)
	}
	slices.SortFunc(all, func(a, b *partition) int { return cmp.Or(cmp.Compare(group(a), group(b)), cmp.Compare(a.Name, b.Name)) })
	return all
}

// appendChange appends a point unless the offset is unchanged.
func appendChange(points [][2]int64, at, offset int64) [][2]int64 {
	if len(points) > 0 && points[len(points)-1][1] == offset {
		return points
	}
	return append(points, [2]int64{at, offset})
}
