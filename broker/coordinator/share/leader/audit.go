package leader

import (
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the Service's bookkeeping. Only the simulator runs the audits.

// audit checks that the sessions, the connections and the share partitions refer to each other. The
// caller holds s.mu.
func (s *Service) audit() {
	entries, bound := 0, 0
	for key, ss := range s.sessions { //det:ok only checks
		entries += len(ss.entries)
		invariant.Expect(ss.member == key && !ss.closed.Load() && ss.epoch > 0, "share sessions: a session is closed or has no epoch")
		invariant.Expect(slices.Contains(s.byConn[ss.conn], ss), "share sessions: a session will outlive its connection")
		invariant.Expect(len(ss.byID) == len(ss.entries), "share sessions: the index of the partitions has a wrong size")
		for _, e := range ss.entries {
			invariant.Expect(ss.byID[e.id] == e, "share sessions: a partition is missing from the index")
		}
		for id, p := range ss.used { //det:ok only checks
			invariant.Expect(s.partitions[state.Key{Group: key.group, TopicPartition: id}] == p, "share sessions: a session uses an unloaded partition")
			invariant.Expect(slices.Contains(p.sessions, ss), "share sessions: a partition will not wake its session")
		}
	}
	for _, list := range s.byConn { //det:ok only checks
		invariant.Expect(len(list) > 0, "share sessions: a connection without sessions is kept")
		bound += len(list)
	}
	invariant.Expect(entries == s.entries && bound == len(s.sessions), "share sessions: a count is wrong")
	for key, p := range s.partitions { //det:ok only checks
		invariant.Expect(p.key == key && !p.dropped, "share sessions: a dropped partition is kept")
		for i, ss := range p.sessions {
			invariant.Expect(s.sessions[ss.member] == ss && ss.used[key.TopicPartition] == p && slices.Index(p.sessions, ss) == i, "share sessions: a partition has a wrong session")
		}
	}
}

// auditWindow checks the locks and the stored version. The caller holds p.mu.
func (p *partition) auditWindow() {
	members := make([]string, len(p.sessions))
	for i, ss := range p.sessions {
		members[i] = ss.member.id
	}
	p.window.AuditOwners(members)
	invariant.Expect(p.stored <= p.window.Version() && !p.dropped, "share partition: the window is behind the stored state")
}

// auditIdle checks that a partition that is unloaded while idle has nothing left to store. The caller
// holds p.mu.
func (p *partition) auditIdle(needed bool) {
	if needed || p.dropped {
		return
	}
	invariant.Expect(len(p.sessions) == 0, "share partition: unloaded while it has sessions")
	if p.window != nil {
		locked, _, archiving := p.window.Held()
		invariant.Expect(locked+archiving == 0 && p.window.Version() == p.stored, "share partition: unloaded with unfinished work")
	}
}

// auditAttempt checks that each operation has a result, which another broker could have received.
func auditAttempt(ops []state.Op, indexes []int, results []state.Result) {
	var done []state.Op
	var got []state.Result
	for _, i := range indexes {
		done, got = append(done, ops[i]), append(got, results[i])
	}
	state.AuditWire(done, got)
}

// auditResults checks the results of a fetch against its limits.
func (f *fetch) auditResults(results []Fetched) {
	records, bytes := f.MaxRecords, int64(f.MaxBytes)
	for _, r := range results {
		invariant.Expect((r.Extent != nil) == (len(r.Acquired) > 0), "share fetch: records and locks do not match")
		if r.Extent == nil {
			continue
		}
		first := records == f.MaxRecords
		invariant.Expect(r.Code == kafka.ErrNone && records > 0 && bytes > 0, "share fetch: a partition has records after an error or a limit")
		for _, a := range r.Acquired {
			records -= a.Last + 1 - a.First
		}
		bytes -= r.Extent.Len
		invariant.Expect((records >= 0 || !f.Exact) && (bytes >= 0 || first), "share fetch: the response exceeds a limit")
	}
}
