package plant

// fifthFixes returns a fifth set of bugs that Apache Kafka and Redpanda have fixed. Like the other
// sets, they were chosen without regard to the scenarios and checkers.
func fifthFixes() []Plant {
	return []Plant{
		{
			// Many transactional IDs expire together and their tombstones exceed max.message.bytes. The append
			// fails, so the coordinator reloads at every check and the IDs never expire.
			Name: "kafka-13099", Scenario: "id-expiry",
			About: "the tombstones of all expired transactional IDs are written as one batch, regardless of its size",
			Edits: []Edit{{"broker/txn/machine.go", "for n := 0; n < bound.Of(\"txn.wakes\", wakesPerTickMax, 1, 2) && len(m.sweeping) > 0 && m.hasRoom(); n++ {", "for len(m.sweeping) > 0 {"}},
		},
		{
			// The wall clock moves back between two transactions. The state change stays pending, so the
			// transactional ID returns CONCURRENT_TRANSACTIONS until the coordinator reloads.
			Name: "kafka-8803", Scenario: "transactions", Conditions: "faults=none,clock-jump:1s",
			About: "a transaction with an earlier start time than its predecessor blocks its transactional ID",
			Edits: []Edit{
				{"broker/txn/transaction.go", "\ttimeoutAt clock.Mono\n", "\ttimeoutAt clock.Mono\n\tpending bool\n"},
				{"broker/txn/partitions.go", "\tall := slices.Concat(x.partitions, list)\n", `	if x.pending || x.state != Ongoing && x.startMs > m.now.Wall {
		x.pending = true
		return kafka.ErrConcurrentTransactions
	}
	all := slices.Concat(x.partitions, list)
`},
				{"broker/txn/init.go", "\ttimeout := r.TransactionTimeoutMillis\n", `	if x != nil && x.pending {
		m.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))
		return
	}
	timeout := r.TransactionTimeoutMillis
`},
				{"broker/txn/end.go", "\tcode, again := m.checkEnd(x, r)\n", `	if x != nil && x.pending {
		m.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))
		return
	}
	code, again := m.checkEnd(x, r)
`},
			},
		},
		{
			// A producer pauses until its transactional ID has expired and then ends its transaction. Without
			// INVALID_PRODUCER_ID_MAPPING, the client cannot determine that it must initialize again.
			Name: "redpanda-84f42dba", Scenario: "id-expiry",
			About: "EndTxn for an expired transactional ID returns UNKNOWN_SERVER_ERROR",
			Edits: []Edit{{"broker/txn/end.go", "code := kafka.ErrInvalidProducerIDMapping", "code := kafka.ErrUnknownServerError"}},
		},
		{
			// A commit marker is repeated after the partition has expired the producer, or reaches a partition
			// that the producer added but never wrote to. The transaction never completes.
			Name: "redpanda-ff95615c", Scenario: "id-expiry",
			About: "a partition rejects the commit marker of an unknown producer",
			Edits: []Edit{{"broker/seglog/producers.go", "\t\treturn Check{Unknown: true}\n", `		if b.Marker == MarkerCommit {
			return Check{Verdict: InvalidTxn}
		}
		return Check{Unknown: true}
`}},
		},
		{
			// DeleteRecords moves the start of a compact,delete log into its active segment. The log is not
			// compacted again until the broker restarts.
			Name: "kafka-9133", Scenario: "compaction",
			About: "the cleaner abandons a log whose start offset is above the base offset of the active segment",
			Edits: []Edit{{"broker/cleaner/cleaner.go", "Cleaned: v.Cleaned}, now)\n", `Cleaned: v.Cleaned}, now)
	if k.failed == nil && x.plan.From > x.active().Base {
		k.failed, k.again, k.failedStart = errors.New("the first dirty offset is in the active segment"), 0, 1<<62
		c.cfg.Events.Emit(CleaningFailed{Topic: l.Partition.Topic(), Partition: l.Partition.ID().Partition, Err: k.failed})
	}
`}},
		},
		{
			// All records of a segment are superseded, and an empty batch remains to preserve a producer's
			// state. The cleaner takes the last offset from the retained records, so it fails and abandons the
			// log.
			Name: "kafka-7385", Scenario: "storage-engine",
			About: "the cleaner fails if it retains a producer's empty batch and no records",
			Edits: []Edit{{"broker/seglog/logdir/clean.go", "\tb, aborted := f.Take(end)\n", `	b, aborted := f.Take(end)
	retained, last := false, int64(-1)
	for h, _, rest, err := batch.Next(b); err == nil; h, _, rest, err = batch.Next(rest) {
		retained = retained || h.HasProducer()
		if h.Count > 0 {
			last = h.LastOffset()
		}
	}
	if retained && last < 0 {
		return fmt.Errorf("offset %d is outside the cleaned segment", last)
	}
`}},
		},
		{
			// A compacted topic allows larger batches than the broker's default. After one such batch, the log
			// is never compacted again.
			Name: "kafka-4019", Scenario: "compaction",
			About: "the cleaner's buffer grows only to the default message.max.bytes instead of the topic's limit",
			Edits: []Edit{
				{"broker/seglog/logdir/clean.go", "\t\t\tif err := show(h, b); err != nil {\n", `			if len(b) > max(c.j.Buffer, 1048588) {
				return fmt.Errorf("a batch of %d bytes does not fit into the buffer", len(b))
			}
			if err := show(h, b); err != nil {
`},
			},
		},
		{
			// A batch has several records with the same key. The key map compares only the base offsets of
			// batches, so the key reverts to an older value.
			Name: "redpanda-c711b945", Scenario: "storage-engine",
			About: "compaction keeps the first record of a key within a batch instead of the last",
			Edits: []Edit{
				{"broker/seglog/compact/index.go", "!x.Keys.put(r.hi, r.lo, r.offset) {", "x.Keys.newest(r.hi, r.lo) < h.BaseOffset && !x.Keys.put(r.hi, r.lo, r.offset) {"},
				{"broker/seglog/compact/filter.go", "r.Key == nil || r.Offset < newest {", "r.Key == nil || newest >= 0 && r.Offset != newest {"},
			},
		},
		{
			// The leader changes while a response with a diverging epoch is in flight. The replica truncates
			// records that are valid under the new leader, or goes offline if it knows that they are committed.
			Name: "kafka-13207", Scenario: "late-divergence",
			About: "a replica truncates its log for a fetch response from a leader that it no longer follows",
			Edits: []Edit{{"broker/replica/follower.go", "\t\tmark.Hit(\"replica.stale-fetch-response\")\n", `		mark.Hit("replica.stale-fetch-response")
		idle := !r.offline && !r.full && !r.truncating && r.log.Outstanding() == 0
		if idle && a.Ask.Leader != r.role.Leader && a.Code == kafka.ErrNone && a.Diverging.Epoch >= 0 {
			r.diverged(now, a.Diverging, ready)
		}
`}},
		},
		{
			// A follower has expired a producer, or never received the producer's earlier batches. It rejects
			// the next batch on every fetch and stays out of the ISR.
			Name: "kafka-6003", Scenario: "id-expiry",
			About: "a follower rejects a batch from an unknown producer unless its sequence number is 0",
			Edits: []Edit{
				{"broker/seglog/follower.go", "\tnext, epoch := l.next, l.EpochBefore(l.next)\n", "\tnext, epoch := l.next, l.EpochBefore(l.next)\n\tseen := map[int64]bool{}\n"},
				{"broker/seglog/follower.go", "\t\tb := &batches[i]\n", `		b := &batches[i]
		if b.BaseSequence > 0 && !seen[b.ProducerID] && l.producers.Check(b, false).Unknown {
			return fmt.Errorf("append at %d: unknown producer %d starts at sequence %d", next, b.ProducerID, b.BaseSequence)
		}
		seen[b.ProducerID] = true
`},
			},
		},
		{
			// Under continuous writes, the leader appends between any two fetches. A healthy follower is
			// removed from the ISR, and the high watermark does not wait for it to rejoin.
			Name: "kafka-4485", Scenario: "cluster",
			About: "a follower counts as caught up only if it reaches the leader's current log end offset",
			Edits: []Edit{
				{"broker/replica/leader.go", "\t\tf.caughtUp = max(f.caughtUp, f.targetAt)\n", ""},
				{"broker/replica/leader.go", `			if r.aboutToJoin(now, f) {
				end = min(end, f.durable)
			}
`, ""},
			},
		},
		{
			// A follower copies a compacted log in which few bytes span more than 2^31 offsets. It appends them
			// to one segment and crashes when an offset does not fit into the index.
			Name: "kafka-4451", Scenario: "compaction",
			About: "a segment is not rolled when its relative offsets overflow",
			Edits: []Edit{{"broker/seglog/segment.go", "if last-s.Base > math.MaxInt32 {", "if false && last-s.Base > math.MaxInt32 {"}},
		},
		{
			// A commit has oversized metadata for some of its partitions. OffsetFetch with require_stable
			// returns UNSTABLE_OFFSET_COMMIT for those partitions until they are committed again.
			Name: "kafka-16371", Scenario: "group-protocols",
			About: "an offset that is rejected for the size of its metadata stays pending",
			Edits: []Edit{
				{"broker/group/directory.go", "\topenTxns []txnOffsets\n", "\topenTxns []txnOffsets\n\tpending []txnOffset\n"},
				{"broker/group/commit.go", "\t\t\tcase resp.Topics[i].Partitions[j].ErrorCode != 0:\n", `			case m.txn == nil && resp.Topics[i].Partitions[j].ErrorCode == int16(kafka.ErrOffsetMetadataTooLarge):
				g.pending = append(g.pending, txnOffset{topic: strings.Clone(names[i]), partition: p.Partition})
			case resp.Topics[i].Partitions[j].ErrorCode != 0:
`},
				{"broker/group/transactions.go", "partition int32, nth uint64) {\n", "partition int32, nth uint64) {\n\tg.pending = slices.DeleteFunc(g.pending, func(o txnOffset) bool { return nth == newest && o.topic == topic && o.partition == partition })\n"},
				{"broker/group/transactions.go", `	if g == nil {
		return true
	}
`, `	if g == nil {
		return true
	}
	if slices.ContainsFunc(g.pending, func(o txnOffset) bool { return o.topic == topic && o.partition == partition }) {
		return false
	}
`},
			},
		},
		{
			// A static member restarts with longer timeouts. The coordinator applies the old timeouts, so it
			// removes the member or ends the join phase too early.
			Name: "kafka-14009", Scenario: "group-protocols",
			About: "a member that rejoins keeps its previous session and rebalance timeouts",
			Edits: []Edit{{"broker/group/internal/classic/join.go", "\tg.countSupport(mb, -1)\n\tmb.update(r)\n", "\tg.countSupport(mb, -1)\n\tmb.protocols = protocolsOf(r.Protocols)\n"}},
		},
		{
			// A producer commits offsets while the group waits for its assignment. Clients do not expect this
			// error from TxnOffsetCommit, and the Java producer treats it as fatal.
			Name: "redpanda-a666c9b4", Scenario: "group-lifecycles",
			About: "a transactional offset commit fails with REBALANCE_IN_PROGRESS during the sync phase",
			Edits: []Edit{{"broker/group/internal/classic/lifecycle.go", "\tif c.Epoch < 0 && (g.state == Empty", `	if c.Transactional && g.state == CompletingRebalance {
		return nil, kafka.ErrRebalanceInProgress
	}
	if c.Epoch < 0 && (g.state == Empty`}},
		},
	}
}
