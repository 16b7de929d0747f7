package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// replicas checks that at the end, after a period without faults or traffic, every replica holds
// the same complete log. An election that loses records loses them on all replicas. Only corruption
// affects a single replica.
func (c *logOrder) replicas() {
	scans := map[int32][]*history.Op{}
	for _, op := range c.p.scans {
		if op.Read.Final {
			scans[op.Node] = append(scans[op.Node], op)
			if c.differs(op) {
				return
			}
		}
	}
	reported := false
	for _, event := range c.events {
		if event.Kind == history.EventReplica && event.Topic == c.p.key.Topic && event.Partition == c.p.key.Partition {
			reported = true
			c.checkComplete(event.Node, scans[event.Node])
		}
	}
	if !reported && len(c.p.final.records) > 0 && c.declared(history.EventReplica) && !c.during(history.EventDamage, c.p.key, 0, c.h.End) {
		c.broken("%s: the history does not list its final replicas", c.p)
	}
}

// differs compares part of a replica's log with the records that the leader returned. No checksum
// covers the leader epoch.
func (c *logOrder) differs(op *history.Op) bool {
	for i := range op.Read.Records {
		record := &op.Read.Records[i]
		there, by := c.p.final.at(record.Offset)
		switch {
		case there == nil && record.Offset >= c.p.final.end && !c.excused(c.p, c.damage(), 0, c.h.End):
			c.violation("replica-differs", []*history.Op{op}, "%s offset %d: the final log of node %d has value %x, but the leader's log ended at %d", c.p, record.Offset, op.Node, record.Value, c.p.final.end)
			return true
		case there == nil:
		case there.Value != record.Value && !c.excused(c.p, c.damage(), 0, c.h.End):
			c.violation("replica-differs", []*history.Op{op, by}, "%s offset %d: the final log of node %d has value %x, but the leader returned %x", c.p, record.Offset, op.Node, record.Value, there.Value)
			return true
		case there.Value == record.Value && there.Epoch != record.Epoch && min(there.Epoch, record.Epoch) >= 0 && !c.maybeCorrupt(c.p.key, op) && !c.maybeCorrupt(c.p.key, by):
			c.violation("replica-differs", []*history.Op{op, by}, "%s offset %d: the final log of node %d has leader epoch %d, but the leader returned %d", c.p, record.Offset, op.Node, record.Epoch, there.Epoch)
			return true
		}
	}
	return false
}

// checkComplete checks that a replica has every record that the leader returned. A prefix may
// be missing, because retention continues after the final reads, and a former leader may have
// started a deletion that its successor never learned of. Each replica compacts independently.
func (c *logOrder) checkComplete(node int32, scans []*history.Op) {
	f := &c.p.final
	switch {
	case len(f.records) == 0:
		return
	case !c.scanned():
		c.broken("%s: no replica was scanned", c.p)
		return
	}
	has := make([]bool, len(f.records))
	for _, op := range scans {
		for _, record := range op.Read.Records {
			if i, there := f.index(record.Offset); there {
				has[i] = true
			}
		}
	}
	retention, first, missing := &retention{run: c.run, p: c.p}, 0, 0
	begun := false
	for i := range f.records {
		a := c.appends[f.records[i].Value]
		begun = begun || has[i]
		s := locatedRecord{f.records[i].Offset, a}
		if has[i] || a == nil || !begun && (retention.deleted(s, c.h.End) || retention.expired(s, c.h.End)) {
			continue
		}
		if c.compacted(c.p, a, s.offset, c.h.End) && c.newer(a, s.offset) {
			continue
		}
		if missing++; missing == 1 {
			first = i
		}
	}
	if missing > 0 {
		c.violation("replica-lacks", []*history.Op{f.from[first]}, "%s: the replica on node %d is missing %d of %d records at the end, starting at offset %d",
			c.p, node, missing, len(has), f.records[first].Offset)
	}
}

// scanned reports whether the history has any replica scans.
func (x *index) scanned() bool {
	return slices.ContainsFunc(x.parts, func(p *partition) bool { return len(p.scans) > 0 })
}
