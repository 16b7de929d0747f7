package plant

import "time"

// transactions returns the bugs in the transaction coordinator and related components.
func transactions() []Plant {
	const txn = "broker/coordinator/txn/"
	by := []string{"transactions", "anomalies", "liveness", "log-order"}
	return append([]Plant{
		{
			Name: "commit-told-too-soon", Scenario: "transactions", By: by,
			About: "a commit is acknowledged before the decision is replicated",
			Edits: []Edit{{txn + "end.go", "Machine.handleEnd", "m.replyCommitted(req, x.ended(r))\nif r.Commit {", "m.reply(req, x.ended(r))\nif r.Commit {"}},
		},
		{
			Name: "markers-sent-too-soon", Scenario: "transactions", By: append(by, "beliefs"),
			About: "markers are sent before the decision is replicated, so a new coordinator may decide differently",
			Edits: []Edit{{"broker/partition/coord/runtime.go", "Runtime.apply", "for i := range out.Sends {\nr.sends = append(r.sends, waitingSend{after: r.end, send: out.Sends[i]})\n}", "for _, send := range out.Sends {\nr.cfg.Send(send)\n}"}},
		},
		{
			Name: "timeout-keeps-the-epoch", Scenario: "transactions", By: by,
			About: "a transaction times out and is aborted, but its producer can continue it",
			Edits: []Edit{{txn + "init.go", "Machine.fence", "x.epoch = min(x.epoch, m.cfg.EpochLast) + 1", "x.epoch = min(x.epoch, m.cfg.EpochLast)"}},
		},
		{
			Name: "timeout-comes-early", Scenario: "transactions",
			About: "a transaction times out after nine tenths of its timeout",
			Edits: []Edit{{txn + "partitions.go", "Machine.add", "millis(int64(x.timeout))", "millis(int64(x.timeout) * 9 / 10)"}},
		},
		{
			Name: "next-producer-has-the-same-epoch", Scenario: "transactions", By: append(by, "idempotence"),
			About: "a producer that takes over a transactional ID gets its predecessor's epoch",
			Edits: []Edit{{txn + "init.go", "Machine.handleInit", "default:\nx.epoch++", "default:\nx.epoch = max(x.epoch, 0)"}},
		},
		{
			Name: "older-epochs-add-partitions", Scenario: "queues",
			About: "a fenced producer writes into its successor's transaction",
			Edits: []Edit{{txn + "partitions.go", "Machine.find", "case x.epoch != p.Epoch:", "case x.epoch < p.Epoch:"}},
		},
		{
			Name: "markers-are-not-repeated", Scenario: "transactions", By: by,
			About: "a marker that a partition rejected is not retried",
			Edits: []Edit{{txn + "markers.go", "Machine.Answered", "if !confirmed(codes, p) {", "if !confirmed(codes, p) && x.pause < 0 {"}},
		},
		{
			Name: "no-leader-no-marker", Scenario: "transactions", By: by,
			About: "a partition that has no leader when a transaction ends gets no marker",
			Edits: []Edit{{txn + "markers.go", "Machine.sendMarkers", "later = append(later, p)", ""}},
		},
		{
			Name: "ends-with-the-first-marker", Scenario: "transactions", By: by,
			About: "a transaction counts as complete when one broker has written its markers",
			Edits: []Edit{{txn + "markers.go", "Machine.advanceMarkers", "case x.marking > 0:", "case x.marking > 1:"}},
		},
		{
			Name: "decision-forgotten-on-load", Scenario: "transactions", By: by,
			About: "a new coordinator does not write its predecessor's pending markers",
			Edits: []Edit{{txn + "machine.go", "Machine.arm", "x.unmarked, x.resendAt = slices.Clone(x.partitions), t.Mono", "x.unmarked, x.resendAt = nil, t.Mono"}},
		},
		{
			Name: "timeout-forgotten-on-load", Scenario: "transactions", By: by,
			About: "a new coordinator does not time out open transactions",
			Edits: []Edit{{txn + "machine.go", "Machine.arm", "x.timeoutAt = t.Mono.Add(millis(left))", "x.timeoutAt = t.Mono.Add(1000 * millis(left+1000))"}},
		},
		{
			Name: "partitions-not-written-down", Scenario: "transactions", By: by,
			About: "the coordinator's log has only the first partitions of a transaction",
			Edits: []Edit{{txn + "partitions.go", "Machine.add", "m.become(x, Ongoing)", "if x.state != Ongoing {\nm.become(x, Ongoing)\n}"}},
		},
		{
			Name: "next-id-forgotten", Scenario: "transactions", By: append(by, "idempotence"),
			About: "a producer that exhausted its epochs receives a different ID than the coordinator uses",
			Edits: []Edit{{txn + "end.go", "Machine.complete", "x.producerID, x.epoch, x.nextID = x.nextID, 0, none", "x.epoch, x.nextID = 0, none"}},
		},
	}, around(by)...)
}

// around returns the transaction bugs in partitions, groups and reads.
func around(by []string) []Plant {
	const group, seglog, logdir, shard = "broker/coordinator/group/", "broker/storage/seglog/", "broker/storage/seglog/logdir/", "broker/partition/shard/"
	return []Plant{
		{
			Name: "no-admission", Scenario: "transactions", By: by,
			About: "a leader accepts a transaction's first batch without verification by the coordinator (KAFKA-14402)",
			Edits: []Edit{{shard + "admission.go", "Shard.admit", "case !h.machine.Begins(b):", "case !h.machine.Begins(b), s.now.Mono > 0:"}},
		},
		{
			Name: "epoch-of-a-marker-ignored", Scenario: "transactions", By: by,
			About: "a marker does not end its transaction's epoch, so late batches start a new transaction",
			Edits: []Edit{{seglog + "transactions.go", "ProducerTable.end", "p.setEpoch(b.ProducerEpoch)", ""}},
		},
		{
			Name: "marker-cut-off-for-good", Scenario: "transactions", By: append(by, "beliefs"),
			About: "after a marker is truncated, the same marker is rejected as stale",
			Edits: []Edit{{seglog + "producers.go", "ProducerTable.truncate", "p := *x.before", "p := *x.before\np.epoch++"}},
		},
		{
			Name: "open-transactions-are-read", Scenario: "transactions", By: by,
			About: "read_committed consumers receive records of open transactions",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.lastStable", "return min(max(first, r.log.LogStart(), r.logStart()), r.hw)", "return max(min(max(first, r.log.LogStart(), r.logStart()), r.hw), r.hw)"}},
		},
		{
			Name: "aborts-not-listed", Scenario: "transactions", By: by,
			About: "the list of aborted transactions stops at the first one that started after the fetched range",
			Edits: []Edit{{logdir + "aborted.go", "abortedIn", "if t.LastStableOffset >= upTo {", "if t.LastStableOffset >= from {"}},
		},
		{
			Name: "aborts-not-synced", Scenario: "transactions", By: by,
			About: "a power loss destroys the list of aborted transactions, and recovery does not rebuild it",
			Edits: []Edit{{logdir + "marks.go", "Dir.syncAborts", "range s.aborts {", "range s.aborts[:0] {"}},
		},
		{
			Name: "aborted-records-compact", Scenario: "transactions", By: by,
			About: "compaction removes the latest committed record of a key in favor of an aborted record",
			Edits: []Edit{{seglog + "compact/index.go", "Index.Batch", "} else if !x.txns.data(&h) {", "} else if !x.txns.data(&h) || len(b) > 0 {"}},
		},
		{
			Name: "markers-are-compacted", Scenario: "transactions", By: append(by, "beliefs"),
			About: "compaction removes a marker before the records that it committed",
			Edits: []Edit{{seglog + "compact/transactions.go", "transactions.marker", "empty = !t.committed[h.ProducerID]", "empty = true"}},
		},
		{
			Name: "offsets-count-before-the-end", Scenario: "transactions", By: append(by, "groups", "registers", "beliefs"),
			About: "transactional offsets take effect immediately, regardless of the outcome",
			Edits: []Edit{{group + "commit.go", "Machine.storeCommit", "case m.txn != nil:", "case m.txn != nil && expires < -1:"}},
		},
		{
			Name: "unstable-offsets-are-told", Scenario: "group-protocols",
			About: "a partition's new owner receives an offset that an open transaction is about to change (KIP-447)",
			Edits: []Edit{{group + "transactions.go", "group.stable", "if g == nil {\nreturn true\n}", "if g == nil || len(g.openTxns) > 0 {\nreturn true\n}"}},
		},
		{
			Name: "stale-offsets-are-stable", Scenario: "non-member-commits", By: []string{"groups"}, Duration: time.Minute,
			About: "a replaced group coordinator returns its stale offsets as stable",
			Edits: []Edit{{"broker/request/api/09_offset_fetch.go", "Handler.offsetFetch", "= r.RequireStable &&", "= r.Version < 0 &&"}},
		},
		{
			Name: "aborted-offsets-count", Scenario: "transactions", By: append(by, "groups", "registers"),
			About: "the offsets of an aborted transaction take effect",
			Edits: []Edit{{group + "transactions.go", "Machine.completeTxn", "if commit {", "if commit || len(offsets) > 0 {"}},
		},
		{
			Name: "open-offsets-lost-on-load", Scenario: "transactions", By: append(by, "groups", "registers"),
			About: "a new group coordinator loses the offsets of open transactions",
			Edits: []Edit{{group + "transactions.go", "Machine.ReplayIn", "m.addTxnOffset(g, txn.ID, string(k.topic), k.partition, c)", "_, _ = g, c"}},
		},
		{
			Name: "strangers-commit-in-transactions", Scenario: "group-protocols",
			About: "a member that was removed from its group commits offsets in its transaction",
			Edits: []Edit{{group + "internal/classic/lifecycle.go", "Group.CheckCommit", "mb, code := g.check(c.MemberID, c.InstanceID)", "if c.Transactional {\nreturn nil, kafka.ErrNone\n}\nmb, code := g.check(c.MemberID, c.InstanceID)"}},
		},
	}
}
