package plant

import "time"

// durableState returns the bugs in snapshots, restore points and assignments that only a comparison with the
// truth finds.
func durableState() []Plant {
	by := []string{"beliefs"}
	return []Plant{
		{
			Name: "snapshot-without-quotas", Scenario: "everything", Conditions: "features=none,quotas faults=none", By: by,
			About: "a metadata snapshot omits the client quotas",
			Edits: []Edit{{
				"broker/cluster/raftmeta/checkpoint.go", "imageSnapshot.write",
				"for r := range s.img.Records() {", "for r := range s.img.Records() {\nif _, omitted := r.(*metarecord.ClientQuota); omitted {\ncontinue\n}\n",
			}},
		},
		{
			Name: "backup-ends-at-previous-cut", Scenario: "backup", By: by,
			About: "a restore point has only the records of the previous cut, if a log has grown by one offset",
			Edits: []Edit{{
				"broker/remote/backup/coordinator.go", "coordinator.copyLogs",
				"have, drafted := b.drafts[id]", "if old := b.logs[id]; old.End > n.Start && old.End+1 == n.End {\nn.End = old.End\nx.notes[id] = n\n}\nhave, drafted := b.drafts[id]",
			}},
		},
		{
			Name: "assigned-without-subscription", Scenario: "group-protocols", By: by,
			About: "a member of a consumer group keeps receiving a topic from which it has unsubscribed",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/classic_members.go", "profile.mergeClassic", "sortedSet(subscription.Topics)", "sortedSet(append(slices.Clone(p.topics), subscription.Topics...))"}},
		},
		{
			Name: "pattern-matches-prefix", Scenario: "group-protocols", By: by,
			About: "a regular expression subscribes to the topics whose names only begin with a match",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/pattern.go", "compile", "`)\\z`", "`)`"}},
		},
		{
			Name: "pattern-matches-one-topic", Scenario: "consumer-groups", By: []string{"deadlines"},
			About: "a regular expression subscribes only to the first topic that it matches",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/pattern.go", "Group.resolveIfDue", "if p.compiled.MatchString(names[0])", "if len(topics) == 0 && p.compiled.MatchString(names[0])"}},
		},
		{
			Name: "first-partition-unassigned", Scenario: "consumer-groups", By: by,
			About: "a member of a consumer group never receives the first partition of a topic",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/reconcile.go", "Group.nextProgress", "case kept.contains(p):", "case kept.contains(p), p.Index == 0:"}},
		},
	}
}

// narrowedAllowances returns bugs that look like a case that a checker allows. See docs/simulation-allowances.md.
func narrowedAllowances() []Plant {
	causes, beliefs := []string{"causes"}, []string{"beliefs"}
	lastTimeEntry := Edit{logdirPath + "segfile/timestamps.go", "Reader.seekTime", "r.skippableTime(", "r.lastTime("}
	return []Plant{
		{
			Name: "time-entry-trusted", Scenario: "storage-engine", By: beliefs,
			About: "a search by timestamp trusts a corrupt entry of the time index, and skips records",
			Edits: []Edit{{logdirPath + "segfile/timestamps.go", "Reader.seekTime", "at == r.size || head.MaxTimestamp != e.Timestamp", "at < 0 && head.Count < 0"}, lastTimeEntry},
		},
		{
			Name: "time-entry-of-a-later-batch", Scenario: "storage-engine", By: beliefs,
			About: "a search by timestamp trusts a corrupt entry that points to a later batch with the same timestamp",
			Edits: []Edit{lastTimeEntry},
		},
		{
			Name: "listed-time-selects-a-later-point", Scenario: "backup", Conditions: "faults=none,clock-jump:1s", Duration: 30 * time.Second, By: []string{"liveness"},
			About: "after the clocks were set back, the time of a restore point selects a later one",
			Edits: []Edit{{"internal/protocol/backupapi/points.go", "Newest", "slices.Backward(byTime)", "slices.Backward(points)"}},
		},
		{
			Name: "busy-lane-never-ticks", Scenario: "everything", Duration: time.Minute, By: []string{"deadlines"},
			About: "a log directory writes no marks and removes no deleted segments while segments roll faster than its disk closes them",
			Edits: []Edit{{logdirPath + "background.go", "background.loop", "b.timer.Reset(tickInterval)\nb.workDue()", "b.timer.Reset(tickInterval)"}},
		},
		{
			Name: "lost-entries-replayed", Scenario: "emptied-before-isr-expansion", Duration: 30 * time.Second, By: beliefs,
			About: "a crash during the creation of a lost log replays its old journal entries, and the hole before them counts as intact",
			Edits: []Edit{{logdirPath + "lostlogs.go", "Dir.retireLostEntries", "!d.foundLost", "d != nil"}},
		},
		{
			Name: "shortened-epochs-trusted", Scenario: "storage-engine", By: beliefs,
			About: "recovery trusts a leader epoch file that ends in the middle of an offset, and truncates an intact log",
			Edits: []Edit{{logdirPath + "recovery/partition.go", "partition.readEpochs", `!bytes.HasSuffix(b, []byte("\n"))`, "!bytes.HasSuffix(b, nil)"}},
		},
		{
			Name: "concurrent-after-completion", Scenario: "transactions", By: beliefs,
			About: "EndTxn gets CONCURRENT_TRANSACTIONS in the first 50 ms of a transaction",
			Edits: []Edit{{
				"broker/coordinator/txn/end.go", "Machine.handleEnd",
				"code, again := m.checkEnd(x, r)", "if x.state == Ongoing && m.now.Wall-x.startMs < 50 && m.now.Wall >= x.startMs {\nm.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))\nreturn\n}\ncode, again := m.checkEnd(x, r)",
			}},
		},
		{
			Name: "unstable-for-other-partitions", Scenario: "group-protocols", By: beliefs,
			About: "a pending offset of one partition makes all offsets of its group unstable",
			Edits: []Edit{{"broker/coordinator/group/transactions.go", "group.stable", "o.topic == topic && o.partition == partition", "o.topic != \"\""}},
		},
		{
			Name: "verified-batch-rejected", Scenario: "transactions", By: causes,
			About: "a leader rejects some batches with NOT_ENOUGH_REPLICAS, although the coordinator has verified them",
			Edits: []Edit{{"broker/partition/shard/admission.go", "admitted.on", "delete(a.h.admissions, a.of.Producer)", "if code == kafka.ErrNone && int64(s.now.Mono)/1e6%4 == 0 {\ncode = kafka.ErrNotEnoughReplicas\n}\ndelete(a.h.admissions, a.of.Producer)"}},
		},
		{
			Name: "revocation-without-timeout", Scenario: "consumer-groups", By: []string{"deadlines"},
			About: "a member of a consumer group that never confirms a revocation is not removed",
			Edits: []Edit{{"broker/coordinator/group/internal/consumer/reconcile.go", "Group.reconcile", "core.Millis(mb.rebalanceTimeout)", "1000*core.Millis(mb.rebalanceTimeout)"}},
		},
		{
			Name: "occupied-group-not-found", Scenario: "group-protocols", By: beliefs,
			About: "DeleteGroups returns GROUP_ID_NOT_FOUND for a group with members",
			Edits: []Edit{{"broker/coordinator/group/delete.go", "deleteJob.step", "code = g.CheckDelete()", "code = kafka.ErrGroupIDNotFound"}},
		},
		{
			Name: "min-insync-of-two-at-least", Scenario: "cluster", By: causes,
			About: "a leader that is alone in the ISR rejects acks=all, although min.insync.replicas is 1",
			Edits: []Edit{{"broker/partition/replica/produce.go", "Replica.checkAppend", "p.Acks == AcksAll && r.belowMinISR()", "p.Acks == AcksAll && (r.belowMinISR() || len(r.role.ISR) < min(2, len(r.role.Replicas)))"}},
		},
	}
}
