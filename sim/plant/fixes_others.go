package plant

// otherFixes returns the seventh set of bugs. It also has bugs of NATS, BookKeeper, RocksDB and etcd, each
// in the code that has the same job here.
func otherFixes() []Plant {
	return []Plant{
		{
			Name: "nats-7594", Scenario: "storage-engine",
			About: "after a pause, the periodic job takes a tail for idle and drops its unwritten bytes",
			Edits: []Edit{{tailPath + "writer.go", "Writer.maintain", "isSlow, old := t.age(now)", `isSlow, old := t.age(now)
		t.mu.RLock()
		overdue := old && t.unwritten > 0 && t.written < t.end && now.Sub(t.firstUnwritten().since) >= keepFor
		t.mu.RUnlock()
		if overdue {
			t.io.Lock()
			t.advance(t.extent().end)
			t.io.Unlock()
			isSlow = true
		}
`}},
		},
		{
			// The tail's readers get copies of the chunks, so only the write is affected.
			Name: "nats-7295", Scenario: "storage-engine",
			About: "the chunks of a tail return to their pool while a write still uses them",
			Edits: []Edit{
				{tailPath + "flush.go", "Tail.writeDirect", "if err := writePieces(t.direct, t.pieces(from, to), from); err != nil {", `pieces, now := t.pieces(from, to), t.w.cfg.Clock.Mono()
	t.mu.Lock()
	for _, c := range t.chunks[len(t.chunks)-t.unwritten:] {
		if c.limit() <= to && c.slab != nil {
			freed := &chunk{memory: c.memory, slab: c.slab}
			c.memory, c.slab = append([]byte(nil), c.memory...), nil
			t.pool().put(now, freed)
		}
	}
	t.mu.Unlock()
	if err := writePieces(t.direct, pieces, from); err != nil {`},
				{tailPath + "arena.go", "pool.take", "c.owner.evict(c, now)", "c.owner.evict(c, now)\nif c.slab == nil {\nreturn p.take(fsys, now)\n}\n"},
				{tailPath + "arena.go", "pool.put", "c.owner = nil", "c.owner = nil\nif c.slab == nil {\ncontinue\n}\n"},
			},
		},
		{
			Name: "bookkeeper-4740", Scenario: "storage-engine",
			About: "a periodic checkpoint moves the journal's mark back into a part that was recycled",
			Edits: []Edit{{logdirPath + "background.go", "import", `"github.com/moldau/moldau/clock"`, "\"errors\"\n\"github.com/moldau/moldau/clock\""}, {logdirPath + "background.go", "background.tick", "if err := b.checkpoint(wants); err != nil {\nreturn err\n}", `older := b.marks.Head
		if err := b.checkpoint(wants); err != nil {
			return err
		}
		if wants&wantMarks != 0 && b.marks.Head.Sequence > older.Sequence && !b.noSpace && !b.d.failed() {
			b.marks.Head.Sequence = older.Sequence
			if err := b.writeMarks(); err != nil && !errors.Is(err, vfs.ErrNoSpace) {
				return err
			}
		}
`}},
		},
		{
			Name: "redpanda-7955", Scenario: "tiered-transactions",
			About: "a tiered read loses its aborted transactions if the object's index is evicted during the load",
			Edits: []Edit{{tierDir + "remote/loads.go", "Reader.load", "now := r.clock.Mono()", `r.cfg.Catalog.mu.Lock()
	if r.cfg.Catalog.entries[b.object] == nil && err == nil {
		b.aborted = nil
	}
	r.cfg.Catalog.mu.Unlock()
	now := r.clock.Mono()`}},
		},
		{
			Name: "redpanda-26052", Scenario: "tiered",
			About: "uploads are stuck if the log start offset has passed the end of the tier and lies inside a segment",
			Edits: []Edit{{tierDir + "upload.go", "job.upload", "q := shard.Query{Handle: j.p.h, Kind: shard.QueryProducers}", `if root := j.state.Root; root.Start > root.End && len(j.state.Segments) > 0 && j.state.Segments[0].Base < next {
		return fmt.Errorf("offset %d is below the log start offset %d", j.state.Segments[0].Base, next)
	}
	q := shard.Query{Handle: j.p.h, Kind: shard.QueryProducers}`}},
		},
		{
			Name: "rocksdb-6997", Scenario: "unclean-allowed",
			About: "a backup keeps the records of a diverged log, because their offsets exist in the new log too",
			Edits: []Edit{{"broker/remote/backup/catalog/log.go", "onLog", "e.To <= logEnd && epochs.EpochOf(e.To-1) == e.Epoch", "e.To <= logEnd"}},
		},
		{
			Name: "kafka-20090", Scenario: "queues",
			About: "an abort after a timeout in the last epoch counts as a retry, and the producer gets the epoch that is reserved for fencing",
			Edits: []Edit{{"broker/coordinator/txn/end.go", "Machine.handleEnd", "x.epoch > m.cfg.EpochLast:", "x.epoch < 0:"}},
		},
		{
			Name: "kafka-19954", Scenario: "queues",
			About: "a share partition that was loaded inside a batch treats the rest of that batch as new once its start offset has moved",
			Edits: []Edit{
				{"broker/coordinator/share/window/window.go", "Window", "version uint64", "version uint64\nloaded int64"},
				{"broker/coordinator/share/window/window.go", "New", "&Window{start: s.Start}", "&Window{start: s.Start, loaded: s.Start}"},
				{"broker/coordinator/share/window/acquire.go", "Window.Acquire", "w.admit(d, f, rules, now)", `if b := f.Batches[0]; d.Exact && b.First < w.loaded && w.loaded < w.start && w.start <= b.Last && len(w.runs) > 0 {
		w.loaded = -1
		w.update(Range{w.start, min(b.Last, w.end()-1)}, func(r *run) { r.status = status{} })
	}
	w.admit(d, f, rules, now)`},
			},
		},
		{
			Name: "kafka-19546", Scenario: "group-protocols",
			About: "a group is downgraded without a rebalance, although the static member that returns has another subscription",
			Edits: []Edit{{
				"broker/coordinator/group/internal/consumer/classic_members.go", "Group.join",
				"g.downgradeAfterReplacement(u.replaces)", "if resubscribed {\nu.replaces = nil\n}\ng.downgradeAfterReplacement(u.replaces)",
			}},
		},
		{
			Name: "kafka-19522", Scenario: "controller-decisions",
			About: "the last known leader is elected although it is fenced",
			Edits: []Edit{{"broker/cluster/controller/elect.go", "change.electAny", "clean := len(c.isr)+len(c.elr) > 0", `clean := len(c.isr)+len(c.elr) > 0
	if !clean && c.policy.durability == kafka.DurabilityOS && len(c.lastKnown) > 0 && !c.live(c.lastKnown[0]) && !c.dirOffline(c.lastKnown[0]) {
		c.leadUnclean(c.lastKnown[0])
		return
	}
`}},
		},
		{
			Name: "kafka-6937", Scenario: "cluster",
			About: "the replication throttle applies to followers that are in sync",
			Edits: []Edit{{"broker/policy/quota/replication.go", "Replication.Holds", "p != nil && !p.InISR(follower)", "p != nil"}},
		},
		{
			Name: "etcd-13766", Scenario: "cluster",
			About: "a metadata snapshot gets the offset at which it is written, which can be ahead of its contents",
			Edits: []Edit{
				{"broker/cluster/raftmeta/checkpoint.go", "imageSnapshot", "timestamp int64", "timestamp int64\nlive func() *metaimage.Image"},
				{"broker/cluster/raftmeta/checkpoint.go", "imageSnapshot.write", "buf := AppendSnapshotPrefix(nil, s.id())", `id := s.id()
	if s.live != nil {
		if now := s.live(); now.Offset() > s.img.Offset() && now.Epoch() == id.Epoch && !now.InTransaction() {
			id.EndOffset = now.Offset() + 1
		}
	}
	buf := AppendSnapshotPrefix(nil, id)`},
				{"broker/cluster/raftmeta/fsm.go", "FSM.Snapshot", "timestamp: f.timestamp}", "timestamp: f.timestamp, live: f.cfg.Holder.Load}"},
			},
		},
	}
}
