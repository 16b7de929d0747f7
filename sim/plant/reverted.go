package plant

// reverted returns bugs that the simulator has found in Moldau. Each plant reverts a fix, and has a stored
// regression in sim/corpus.
func reverted() []Plant {
	const (
		consumer = "broker/group/internal/consumer/"
		recovery = logdirPath + "recovery/"
	)
	return []Plant{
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
			Name: "classic-deadlines-stay", Scenario: "group-protocols", Conditions: "faults=none",
			About: "a member that switches to the consumer protocol keeps its classic deadlines",
			Edits: []Edit{{consumer + "heartbeat.go", "Type.heartbeat", "g.dropClassicDeadlines(mb, u.profile.rebalanceTimeout)", ""}},
		},
		{
			Name: "lost-promotion-fences", Scenario: "group-protocols", Conditions: "faults=none",
			About: "a member is fenced after it has missed the promotion of its standby task",
			Edits: []Edit{{"broker/group/internal/streams/validate.go", "member.checkEpoch", "!slices.ContainsFunc(*owned, m.mustRelease)", "m.assigned.ContainsAll(*owned)"}},
		},
		{
			Name: "early-abort-fences", Scenario: "transactions",
			About: "a producer is fenced if it aborts while the markers of its previous transaction are in flight",
			Edits: []Edit{{"broker/txn/end.go", "Machine.checkEnd", "x.state.ending() && current && !r.Commit", "false"}},
		},
		{
			Name: "fenced-end-is-retry", Scenario: "transactions", Conditions: "faults=none races=all",
			About: "the EndTxn request of a fenced producer counts as a retry if its successor uses the old protocol",
			Edits: []Edit{{"broker/txn/end.go", "Machine.checkEnd", "again && x.version < 2", "false"}},
		},
		{
			Name: "corrupt-batch-acquired", Scenario: "everything", Conditions: "features=none,share-groups,repair faults=none",
			About: "a share group acquires a batch with a wrong checksum",
			Edits: []Edit{{"broker/internal/share/leader/read.go", "scan.run", "sc.reader.verified(position, h)", "0, error(nil)"}},
		},
		{
			Name: "max-timestamp-before-settled", Scenario: "latest-offset-goes-back",
			About: "a new leader returns the maximum timestamp before it knows the high watermark",
			Edits: []Edit{{"broker/replica/listoffset.go", "Replica.searchTime", "timestamp == TimestampMax && unsettled != kafka.ErrNone", "false"}},
		},
		{
			Name: "stale-lag-timer", Scenario: "controller-minority",
			About: "a follower joins the ISR with the lag timer that ran while it was offline",
			Edits: []Edit{{"broker/replica/positions.go", "Replica.renewFollowers", "f.catchUp(now)", ""}},
		},
		{
			Name: "follower-rereads-corruption", Scenario: "damaged-log-does-not-lead",
			About: "a leader does not verify the corrupt records that its followers fetch repeatedly",
			Edits: []Edit{{"broker/internal/fetchsession/follower_partition.go", "FollowerPart.TakeVerification", "p.repeats >= followerRepeatsMax", "false"}},
		},
		{
			Name: "search-below-pending-start", Scenario: "retention", Conditions: "faults=none,disk-slow:500ms",
			About: "a search by time finds a record below a log start offset that is not durable yet, and returns no offset",
			Edits: []Edit{
				{"broker/api/02_list_offsets.go", "search", "s.Timestamp, s.From,", "s.Timestamp, 0,"},
				{"broker/api/02_list_offsets.go", "search", "MaxTimestampOffset(s.From,", "MaxTimestampOffset(0,"},
				{"broker/api/02_list_offsets.go", "search", "found.Offset < 0", "found.Offset < s.From"},
			},
		},
		{
			Name: "new-replica-is-storage-error", Scenario: "disk-errors",
			About: "a new replica that waits for its log directory returns KAFKA_STORAGE_ERROR",
			Edits: []Edit{{"broker/api/handler.go", "Handler.topicHandle", "p.DirectoryOf(h.cfg.NodeID) == kafka.DirUnassigned", "!p.HasReplica(h.cfg.NodeID)"}},
		},
		{
			Name: "stopping-broker-serves-metadata", Scenario: "topic-config-changes", Conditions: "faults=none,stop:1s,disk-slow:500ms",
			About: "a stopping broker serves metadata from an image that it no longer updates",
			Edits: []Edit{{"broker/api/handler.go", "Handler.Serve", "describesMetadata(req.Key) && h.stopping()", "false"}},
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
			Name: "journal-only-state-recycled", Scenario: "storage-engine",
			About: "a journal block is reused although only it has a log start offset or a truncation",
			Edits: []Edit{{logdirPath + "marks.go", "lane.snapshots", "|| recycle && t.logged", ""}},
		},
		{
			Name: "deleted-segment-loses-producers", Scenario: "retry-after-deletion",
			About: "a deleted segment is removed before the marks have its producers",
			Edits: []Edit{
				{logdirPath + "background.go", "background.work", "!b.marks.Changed", "true"},
				{logdirPath + "delete.go", "background.renameDetached", "b.needed(s)", "false"},
			},
		},
		{
			Name: "truncation-keeps-aborts", Scenario: "storage-engine",
			About: "the list of aborted transactions keeps the entries whose markers were truncated",
			Edits: []Edit{{logdirPath + "truncate.go", "Dir.cutAborts", "n < len(b)", "n < 0"}},
		},
		{
			Name: "time-index-truncation-unsynced", Scenario: "storage-engine",
			About: "a power loss undoes the truncation of a time index",
			Edits: []Edit{
				{logdirPath + "truncate.go", "Dir.cutIndexes", "info); err != nil", "info); true"},
				{recovery + "repair.go", "partition.shortenTimes", "err != nil ||", "true ||"},
			},
		},
		{
			Name: "missing-first-segment-ignored", Scenario: "storage-engine",
			About: "a log without its first segment counts as complete",
			Edits: []Edit{{recovery + "scan.go", "partition.scan", "s.headless = true", ""}},
		},
		{
			Name: "failed-append-returns", Scenario: "storage-engine",
			About: "the removal of a partial write or of a new segment is not durable",
			Edits: []Edit{
				{logdirPath + "lane.go", "lane.cutBack", "s.syncs.do(s.pin.Sync)", "nil"},
				{logdirPath + "roll.go", "lane.undoSegment", "err == nil", "false"},
			},
		},
		{
			Name: "failed-sync-retried", Scenario: "storage-engine",
			About: "a successful sync of a segment hides an earlier failure on the same descriptor",
			Edits: []Edit{{logdirPath + "syncs.go", "fileSyncs.do", "s.run(call)", "return call()"}},
		},
		{
			Name: "stray-indexes-inherited", Scenario: "storage-engine",
			About: "a new segment inherits the indexes of a lost segment",
			Edits: []Edit{{recovery + "repair.go", "partition.removeStrayIndexes", "base < end", "true"}},
		},
		{
			Name: "emptied-batch-is-latest", Scenario: "storage-engine",
			About: "the search for the largest timestamp chooses an emptied batch",
			Edits: []Edit{{logdirPath + "segfile/timestamps.go", "headers.latest", "&& head.Count > 0", ""}},
		},
		{
			Name: "exchange-read-error-ignored", Scenario: "storage-engine",
			About: "recovery ignores a read error in an exchanged segment",
			Edits: []Edit{{recovery + "exchange.go", "partition.reread", "s := &scanned{", "defer func(err error) { p.readErr = err }(p.readErr)\ns := &scanned{"}},
		},
		{
			Name: "corrupt-length-cached", Scenario: "storage-engine",
			About: "a read position that came from a corrupt batch length stays cached",
			Edits: []Edit{{logdirPath + "corruption.go", "segment.setHoles", "s.p.ends.clear()", ""}},
		},
		{
			Name: "failed-deletion-sync-ignored", Scenario: "storage-engine",
			About: "a log directory stays online after the sync of a deletion has failed",
			Edits: []Edit{{logdirPath + "delete.go", "committer.remove", "c.d.syncRoot()", "c.d.disk.Insist(func() error { return c.d.cfg.FS.SyncDir(c.d.cfg.Path) })"}},
		},
		{
			Name: "empty-segment-not-restored", Scenario: "storage-engine",
			About: "recovery recreates a deleted segment from the journal, and makes it the active segment",
			Edits: []Edit{{recovery + "deleted.go", "partition.restoreEmptySegment", "end == p.start &&", "false &&"}},
		},
		{
			Name: "partial-deleted-segments-trusted", Scenario: "storage-engine",
			About: "recovery forgets producers if a power loss restores only some deleted segments",
			Edits: []Edit{{recovery + "deleted.go", "partition.followBelow", "next >= min(to, p.producersTo)", "true"}},
		},
		{
			Name: "killed-truncation-unsynced", Scenario: "storage-engine",
			About: "recovery does not sync a segment that a killed process has truncated",
			Edits: []Edit{{recovery + "partition.go", "partition.markTruncated", "!p.truncated", "true"}},
		},
	}
}
