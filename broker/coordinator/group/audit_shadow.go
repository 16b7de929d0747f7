package group

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// compactEvery is the number of steps with membership records between two loads of a compacted log.
const compactEvery = 4

// shadow is what another coordinator would load from the records that this coordinator has read and written.
type shadow struct {
	loaded *Machine // has replayed every record
	// latest holds the membership records that compaction keeps, by group and key.
	latest          map[string]map[string]numbered
	records, writes int
	// heartbeatGroups is set once the log has a record of a consumer, share or streams group.
	heartbeatGroups bool
	// torn holds the groups whose records came from a step of which a failover kept only some batches.
	torn map[string]bool
}

type numbered struct {
	coord.Record
	nth int
}

func newShadow(cfg Config) shadow {
	loaded, _ := New(cfg) // cfg is valid
	return shadow{loaded: loaded, latest: map[string]map[string]numbered{}, torn: map[string]bool{}}
}

// replay passes a record to the shadow. txn is nil outside a transaction.
func (s *shadow) replay(txn *coord.Producer, rec coord.Record) (known bool, err error) {
	membership := len(rec.Key) >= 2 && binary.BigEndian.Uint16(rec.Key) > keyOffset
	id := groupOfKey(rec.Key)
	if txn != nil && !membership && rec.Value != nil && len(rec.Key) >= 2 {
		k, keyErr := decodeOffsetKey(rec.Key[2:])
		c, valueErr := decodeOffsetValue(rec.Value)
		if err = cmp.Or(keyErr, valueErr); err == nil {
			if s.loaded.groups[id] == nil {
				s.loaded.create(id)
			}
			s.loaded.addTxnOffset(s.loaded.groups[id], txn.ID, string(k.topic), k.partition, c)
		}
		return true, err
	}
	if known, err = s.loaded.replay(rec); !membership || !known || err != nil {
		return known, err
	}
	s.heartbeatGroups = s.heartbeatGroups || binary.BigEndian.Uint16(rec.Key) > 2
	if s.records++; s.latest[id] == nil {
		s.latest[id] = map[string]numbered{}
	}
	if s.latest[id][string(rec.Key)] = (numbered{coord.Record{Key: bytes.Clone(rec.Key), Value: bytes.Clone(rec.Value)}, s.records}); rec.Value == nil {
		delete(s.latest[id], string(rec.Key))
	}
	return true, nil
}

// auditReplay passes a record of a load to the shadow.
func (m *Machine) auditReplay(txn *coord.Producer, rec coord.Record) {
	_, _ = m.auditor().replay(txn, rec) // the coordinator reports unreadable records
}

// auditLoaded checks the groups after a load, and notes the groups that a failover has torn.
func (m *Machine) auditLoaded() {
	a := m.auditor()
	m.step.Audit = nil
	for _, id := range slices.Sorted(maps.Keys(a.latest)) { //det:ok sorted
		m.auditLoadedGroup(id)
		want, _ := a.loaded.stored(id)
		got, _ := m.compacted(id).stored(id)
		a.torn[id] = !core.Alike(got, want) || len(a.latest[id]) > 0 && a.mixed(id)
	}
	m.auditShared()
}

func (m *Machine) auditLoadedGroup(id string) {
	m.auditGroup(id)
	if g, ok := m.step.Groups.Find(id).(core.LoadAuditor); ok {
		g.AuditLoad()
	}
}

// mixed reports whether the log has records of a group that do not belong to its current type.
func (s *shadow) mixed(id string) bool {
	types := map[string][]uint16{
		core.TypeClassic: {2}, core.TypeConsumer: {3, 4, 5, 6, 7, 8, 16}, core.TypeShare: {10, 11, 12, 13, 14, 15}, core.TypeStreams: {17, 19, 20, 21, 22, 23},
	}
	g := s.loaded.groups[id]
	for _, rec := range s.latest[id] { //det:ok any record decides
		if g == nil || !slices.Contains(types[g.Listing().Type], binary.BigEndian.Uint16(rec.Key)) {
			return true
		}
	}
	return false
}

// compacted returns a coordinator that has replayed the membership records of a group that compaction keeps.
func (m *Machine) compacted(id string) *Machine {
	fresh, _ := New(m.cfg) // cfg is valid
	byAge := func(a, b numbered) int { return cmp.Compare(a.nth, b.nth) }
	for _, rec := range slices.SortedFunc(maps.Values(m.audit.latest[id]), byAge) { //det:ok sorted
		_, _ = fresh.replay(rec.Record) // the shadow could read it
	}
	return fresh
}

func (m *Machine) stored(id string) (state []any, ok bool) {
	if g := m.groups[id]; g != nil {
		return g.Group.(core.AuditedGroup).Stored()
	}
	return nil, true
}

// auditRecords replays the records of a step, and requires that they reproduce the state of the groups.
func (m *Machine) auditRecords(ids []string, req *coord.Request) {
	a, out := m.audit, &m.step.Out
	var unchanged []any
	if len(out.Records) > 0 && req != nil && staysMember(req.Body) {
		unchanged, _ = a.loaded.stored(ids[0])
	}
	written, records := map[string]bool{}, a.records
	for _, rec := range out.Records {
		known, err := a.replay(out.Txn, rec)
		invariant.Check(known && err == nil, "a load cannot read the record %q of a group: %v", rec.Key, err)
		written[groupOfKey(rec.Key)] = true
	}
	if out.Marker != nil {
		a.loaded.completeTxn(out.Marker.ID, out.Marker.Commit)
	}
	if a.records > records {
		a.writes++
	}
	if len(written) == 0 && out.Marker == nil && a.steps%auditEvery != 1 {
		return
	}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Clone(ids), maps.Keys(written))))) { //det:ok sorted
		core.Want(id, "the set of offsets after a load", a.loaded.offsetsOf(id), m.offsetsOf(id))
		want, ok := m.stored(id)
		if !ok {
			continue
		}
		got, _ := a.loaded.stored(id)
		core.Want(id, "the state after a load", got, want)
		core.Require(id, unchanged == nil || !core.Alike(unchanged, got), "a heartbeat that changes nothing writes nothing")
		if written[id] && a.records > records && !a.torn[id] && (want == nil || a.writes%compactEvery == 0) {
			m.auditCompacted(id, want)
		}
	}
}

// staysMember reports whether req is a heartbeat of a member that neither joins nor leaves.
func staysMember(req kmsg.Request) bool {
	switch r := req.(type) {
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return r.MemberEpoch > 0
	case *kmsg.ShareGroupHeartbeatRequest:
		return r.MemberEpoch > 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		return r.MemberEpoch > 0
	}
	return false
}

// auditCompacted loads a group from a compacted log, and checks its state, its indexes and its timers.
func (m *Machine) auditCompacted(id string, want []any) {
	core.Require(id, !m.audit.mixed(id), "a deletion or a migration writes a tombstone for each record")
	fresh := m.compacted(id)
	got, _ := fresh.stored(id)
	core.Want(id, "the state after a load of the compacted log", got, want)
	if g := fresh.groups[id]; g != nil {
		fresh.step.Begin(m.step.Now, m.step.Cluster)
		fresh.classic.Config.MaxSize = 1 + m.audit.steps%4 // the next coordinator may have another group.max.size
		g.Loaded()
		fresh.auditLoadedGroup(id)
	}
}
