package plant

import "time"

// reverted returns bugs that the simulator has found in Moldau. Each plant reverts a fix, and has a stored
// regression in sim/corpus.
func reverted() []Plant {
	const (
		consumer = "broker/coordinator/group/internal/consumer/"
		recovery = logdirPath + "recovery/"
	)
	return []Plant{
		{
			Name: "leaderless-in-reserved-epoch", Scenario: "controller-decisions", Conditions: "bounds=controller.leader-epoch:1074266110",
			About: "a partition that loses its leader in the epoch that marks a recovery gets no unclean election",
			Edits: []Edit{{"broker/cluster/controller/change.go", "change.records", "r.Leader != metaimage.NoLeader ||", "r.Leader != metaimage.NoLeader || c.p.LeaderEpoch > 0 ||"}},
		},
		{
			Name: "upgrade-forgets-rebalance", Scenario: "group-protocols",
			About: "a static member that upgrades a classic group ends its rebalance, so partitions have no owner",
			Edits: []Edit{{consumer + "migration.go", "Type.upgrade", "g.epoch++", ""}},
		},
		{
			Name: "upgrade-gives-epoch-zero", Scenario: "group-protocols",
			About: "a group that is upgraded during its first rebalance gives a member the epoch 0",
			Edits: []Edit{{consumer + "migration.go", "Type.upgrade", "= modern.EpochInitial+1, modern.EpochInitial", "= 0, 0"}},
		},
		{
			Name: "lost-promotion-fences", Scenario: "group-protocols", Conditions: "faults=none",
			About: "a member is fenced after it has missed the promotion of its standby task",
			Edits: []Edit{{"broker/coordinator/group/internal/streams/validate.go", "member.checkEpoch", "!slices.ContainsFunc(*owned, m.mustRelease)", "m.assigned.ContainsAll(*owned)"}},
		},
		{
			Name: "early-abort-fences", Scenario: "transactions",
			About: "a producer is fenced if it aborts while the markers of its previous transaction are in flight",
			Edits: []Edit{{"broker/coordinator/txn/end.go", "Machine.checkEnd", "x.state.ending() && current && !r.Commit", "false"}},
		},
		{
			Name: "fenced-end-is-retry", Scenario: "transactions", Conditions: "faults=none races=all",
			About: "the EndTxn request of a fenced producer counts as a retry if its successor uses the old protocol",
			Edits: []Edit{{"broker/coordinator/txn/end.go", "Machine.checkEnd", "again && x.version < 2", "false"}},
		},
		{
			Name: "max-timestamp-before-settled", Scenario: "latest-offset-goes-back",
			About: "a new leader returns the maximum timestamp before it knows the high watermark",
			Edits: []Edit{{"broker/partition/replica/listoffset.go", "Replica.searchTime", "timestamp == TimestampMax && unsettled != kafka.ErrNone", "false"}},
		},
		{
			Name: "stale-lag-timer", Scenario: "controller-minority",
			About: "a follower joins the ISR with the lag timer that ran while it was offline",
			Edits: []Edit{{"broker/partition/replica/positions.go", "Replica.renewFollowers", "f.catchUp(now)", ""}},
		},
		{
			Name: "interrupted-creation-stays", Scenario: "churn", Conditions: "faults=none,kill-at:500ms",
			About: "a partition directory whose creation was interrupted is neither used nor removed",
			Edits: []Edit{{recovery + "identify.go", "partition.identify", "!p.creationInterrupted(b)", "true"}},
		},
		{
			Name: "flipped-read-written-back", Scenario: "mixed", Conditions: "faults=none,kill:1s,disk-flip-read:500ms",
			About: "recovery rewrites unsynced data as one read returns it",
			Edits: []Edit{{logdirPath + "durable/readtwice.go", "ReadTwice", "readFull(f, p, at); err != nil", "readFull(f, p, at); true"}},
		},
		{
			Name: "truncation-keeps-aborts", Scenario: "storage-engine",
			About: "the list of aborted transactions keeps the entries whose markers were truncated",
			Edits: []Edit{{logdirPath + "truncate.go", "Dir.cutAborts", "n < len(b)", "n < 0"}},
		},
		{
			Name: "emptied-batch-is-latest", Scenario: "storage-engine",
			About: "the search for the largest timestamp chooses an emptied batch",
			Edits: []Edit{{logdirPath + "segfile/timestamps.go", "headers.latest", "&& head.Count > 0", ""}},
		},
		{
			Name: "failed-directory-joins-isr", Scenario: "controller-decisions",
			About: "a replica whose log directory has failed joins the ISR and can be elected",
			Edits: []Edit{
				{"broker/cluster/controller/alter_partition.go", "decisionBuilder.checkAlter", "!p.InISR(b) && !broker.Online(p.DirectoryOf(b))", "false"},
				{"broker/cluster/controller/elect.go", "change.electable", "|| c.dirOffline(b)", ""},
			},
		},
		{
			Name: "pause-revives-dead-session", Scenario: "controller-decisions",
			About: "after a pause, the controller takes a killed broker for alive and rejects its new registration",
			Edits: []Edit{{"broker/cluster/controller/broker_register.go", "Machine.heartbeating",
				"!s.connBroke && t.Mono < s.lastContact.Add(m.cfg.SessionTimeout+s.extension)",
				"!s.disconnected && t.Mono < m.deadline(s)"}},
		},
		{
			Name: "corrupt-replica-preferred", Scenario: "controller-decisions",
			About: "a preferred leader election undoes the handover of a corrupt replica",
			Edits: []Edit{{"broker/cluster/controller/rebalance.go", "Machine.rebalance", "ok && m.sessions.list[i].isCorrupt(", "ok && false && m.sessions.list[i].isCorrupt("}},
		},
		{
			Name: "repeated-deletion-not-awaited", Scenario: "non-member-commits",
			About: "an offset deletion is acknowledged while an earlier deletion of that offset is uncommitted",
			Edits: []Edit{{"broker/coordinator/group/offset_delete.go", "Machine.handleOffsetDelete", "m.step.ReplyCommitted(req, resp)", "if len(m.step.Out.Records) == 0 {\nm.step.Reply(req, resp)\nreturn\n}\nm.step.ReplyCommitted(req, resp)"}},
		},
		{
			Name: "producer-expires-before-marker", Scenario: "storage-engine",
			About: "a producer expires while its last marker is uncommitted",
			Edits: []Edit{{"broker/storage/seglog/producer.go", "producer.settled", "&& p.reopens == nil", ""}},
		},
		{
			Name: "restart-forgets-reopening", Scenario: "storage-engine",
			About: "a restarted node does not know which transactions a truncation reopens",
			Edits: []Edit{{"broker/storage/seglog/producer.go", "producerOf", "e.Reopens != nil &&", "false &&"}},
		},
		{
			Name: "hidden-batch-appended-again", Scenario: "storage-engine",
			About: "after a truncation of a new producer epoch, the retry of a batch that corruption hides is appended again",
			Edits: []Edit{{"broker/storage/seglog/logdir/salvageproducers.go", "restoreSequence", "&& replayed.LastOffset >= lastGap", ""}},
		},
		{
			Name: "tiered-gap-searched-again", Scenario: "tiered", By: []string{"deadlines"}, Duration: 30 * time.Second,
			About: "each fetch of a removed offset needs all blocks up to the next record, which a full cache never has together",
			Edits: []Edit{{tierDir + "remote/progress.go", "Reader.Resume", "!noted ||", "noted || !noted ||"}},
		},
		{
			Name: "former-coordinator-not-probed", Scenario: "degraded-minority", By: []string{"liveness"}, Duration: 30 * time.Second,
			About: "a verification waits for the full timeout if its former coordinator is unreachable and leads no partition",
			Edits: []Edit{{"broker/prober.go", "Broker.newProber", "append(b.fetcher.Silent(), b.courier.Silent()...)", "b.fetcher.Silent()"}},
		},
	}
}
