package linearizability

import (
	"github.com/moldau/moldau/linearizability/history"
)

// checkQuorum checks that the records that controllers serve, the entries on their disks and the
// metadata images of all nodes are consistent with a single metadata log. No fault excuses a
// violation, because a majority of controllers keeps its disks in every run.
func checkQuorum(r *run) {
	given, held, made := map[int64]epochObservation{}, map[epochOffset]observation{}, map[int64]epochObservation{}
	for _, op := range r.ops {
		switch {
		case !op.OK():
		case op.Kind == history.KindMetadataLog:
			r.metadataServed(given, op)
		case op.Kind == history.KindRaftLog:
			r.raftEntries(held, op)
		case op.Kind == history.KindMetadataImage:
			r.imagesMatch(made, op)
		}
	}
	r.activeControllers()
	r.votes()
}

// votes checks that a voter casts one vote per term, regardless of process and disk faults.
func (r *run) votes() {
	type ballot struct {
		voter string
		term  int32
	}
	given := map[ballot]string{}
	for _, event := range r.events {
		if event.Kind != history.EventVoted {
			continue
		}
		b := ballot{event.Vote.Voter, event.Vote.Term}
		if before, there := given[b]; there && before != event.Vote.To {
			r.violation("two-votes", nil, "node %d voted for %s in term %d, in which it had already voted for %s", event.Node, event.Vote.To, b.term, before)
		}
		given[b] = event.Vote.To
	}
}

// metadataTopic is the topic that the active controller leads.
const metadataTopic = "__cluster_metadata"

// activeControllers checks that a controller becomes active at most once per term. A controller
// that restarts must not resume its term.
func (r *run) activeControllers() {
	held := map[int32]int32{}
	for _, event := range r.events {
		if event.Kind != history.EventLeads || event.Lead.Topic != metadataTopic {
			continue
		}
		term := event.Lead.Epoch
		if before, there := held[term]; there {
			r.violation("two-offices", nil, "node %d became the active controller in term %d, in which node %d had already been active", event.Node, term, before)
		}
		held[term] = event.Node
	}
}

// epochObservation is an observation with its epoch.
type epochObservation struct {
	observation
	epoch int32
}

// firstAt stores the first observation at each offset. It returns that observation and reports
// whether record differs from it.
func firstAt(seen map[int64]epochObservation, op *history.Op, record *history.Record) (first epochObservation, differs bool) {
	first, there := seen[record.Offset]
	if !there {
		seen[record.Offset] = epochObservation{observation{value: record.Value, offset: record.Offset, op: op}, record.Epoch}
		return first, false
	}
	return first, first.value != record.Value || first.epoch != record.Epoch
}

// metadataServed checks that a record that any controller served as committed never changes, on any
// controller.
func (r *run) metadataServed(given map[int64]epochObservation, op *history.Op) {
	for i := range op.Read.Records {
		record := &op.Read.Records[i]
		if before, differs := firstAt(given, op, record); differs {
			r.violation("metadata-replaced", []*history.Op{before.op, op}, "metadata offset %d: node %d served record %x of epoch %d as committed, but node %d served record %x of epoch %d",
				record.Offset, before.op.Node, before.value, before.epoch, op.Node, record.Value, record.Epoch)
			return
		}
	}
}

// raftEntries checks that an index and term identify the same entry on all disks at all times.
func (r *run) raftEntries(held map[epochOffset]observation, op *history.Op) {
	for _, entry := range op.Read.Records {
		key := epochOffset{entry.Epoch, entry.Offset}
		before, there := held[key]
		switch {
		case !there:
			held[key] = observation{value: entry.Value, offset: entry.Offset, op: op}
		case before.value != entry.Value:
			r.violation("two-entries", []*history.Op{before.op, op}, "raft entry %d of term %d is %x on node %d and %x on node %d",
				entry.Offset, entry.Epoch, before.value, before.op.Node, entry.Value, op.Node)
			return
		}
	}
}

// imagesMatch checks that all nodes have the same metadata image at an offset, whether they applied
// every record or loaded a snapshot.
func (r *run) imagesMatch(made map[int64]epochObservation, op *history.Op) {
	for i := range op.Read.Records {
		image := &op.Read.Records[i]
		if before, differs := firstAt(made, op, image); differs {
			r.violation("images-differ", []*history.Op{before.op, op}, "the metadata up to offset %d is %x of epoch %d on node %d and %x of epoch %d on node %d",
				image.Offset, before.value, before.epoch, before.op.Node, image.Value, image.Epoch, op.Node)
		}
	}
}
