package plant

import "slices"

// All returns all plants in a fixed order.
func All() []Plant {
	return slices.Concat(
		single(), replicated(), replication(), aimed(), quorum(), consumerGroups(), compaction(), bounds(), dirMoves(), writePath(), streamsGroups(), transactions(), shares(), backups(), deadlines(),
		encryption(), selfRepair(), tiers(), zones(), services(), processors(), sqlServers(), mirrors(), mirrorMakers(), balancers(), beliefs(), causes(), durableState(), narrowedAllowances(),
		Histories(), fixes(), reverted(),
	)
}

// fixes returns bugs that other systems, mostly Kafka and Redpanda, have fixed. They were chosen without regard to
// the scenarios and checkers, so they measure how well the simulator finds unknown bugs. A name has
// the number of Kafka's issue or the hash of Redpanda's fix.
func fixes() []Plant {
	return slices.Concat(transactionFixes(), groupFixes(), compactionFixes(), storageFixes(),
		replicationFixes(), tierFixes(), controllerFixes(), otherFixes(), eighthSet())
}

// single returns the bugs that can be found with one node.
func single() []Plant {
	return []Plant{
		{
			Name: "ack-before-write", Scenario: "recovery", By: []string{"log-order"},
			About: "a Produce request is acknowledged as soon as its offsets are assigned",
			Edits: []Edit{{
				"broker/partition/replica/wait.go", "Replica.reached",
				"if queue == allQueue {\nreturn r.hw\n}", "if queue >= 0 {\nreturn r.log.Next()\n}",
			}},
		},
		{
			Name: "ack-before-sync", Scenario: "recovery", By: []string{"log-order"},
			About: "durability sync acknowledges data that is written but not yet durable",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.committable", "r.enforces(guard.P5Disk)", "r.leo < 0"}},
		},
		{
			Name: "recovery-without-crc", Scenario: "recovery", By: []string{"log-order"},
			About: "recovery keeps batches with a wrong checksum",
			Edits: []Edit{{"broker/storage/seglog/scan.go", "Scanner.Step", "if err := batch.CheckCRC(b); err != nil {", "if err := batch.CheckCRC(b); err != nil && len(b) == 0 {"}},
		},
		{
			Name: "duplicates-forgotten", Scenario: "idempotent", By: []string{"idempotence", "log-order"},
			About: "the producers' latest batches are forgotten across a restart",
			Edits: []Edit{{"broker/storage/seglog/log.go", "NewLog", "NewProducerTable(cfg.ProducersMax, st.Producers)", "NewProducerTable(cfg.ProducersMax, nil)"}},
		},
		{
			Name: "fetch-above-high-watermark", Scenario: "journal-power", By: []string{"log-order"},
			About: "consumers receive uncommitted records",
			Edits: []Edit{{"broker/partition/replica/fetch.go", "Replica.Fetch", "upTo := a.HighWatermark", "upTo := r.leo"}},
		},
		{
			Name: "index-search-off-by-one", Scenario: "mixed", By: []string{"log-order"},
			About: "the offset index search may end one entry too far",
			Edits: []Edit{{"broker/storage/seglog/index.go", "SearchIndex", "return at(i).Offset > offset })", "return at(i).Offset > offset+1 })"}},
		},
		{
			Name: "truncation-too-far", Scenario: "recovery", By: []string{"log-order", "beliefs", "liveness"},
			About: "recovery truncates the last valid batch together with a torn one",
			Edits: []Edit{
				{"broker/storage/seglog/scan.go", "Scanner", "segment Segment", "segment Segment\nbefore *Scanner"},
				{"broker/storage/seglog/scan.go", "Scanner.Batch", "r := Scanned{Batch: *b}", "before := *s\ns.before = &before\nr := Scanned{Batch: *b}"},
				{"broker/storage/seglog/scan.go", "Scanner.cut", ") *CutError {", ") *CutError {\nif s.before != nil {\n*s = *s.before\n}\n"},
			},
		},
		{
			Name: "wall-clock-timeout", Scenario: "clocks", By: []string{"liveness"},
			About: "a fetch measures its wait with the wall clock, which may jump",
			Edits: []Edit{
				{"broker/request/api/01_fetch.go", "fetchCall.gather", "deadline := start.Add(min(millis(c.req.maxWaitMs), waitMax))", "deadline := c.h.cfg.Clock.Wall() + min(millis(c.req.maxWaitMs), waitMax).Milliseconds()"},
				{"broker/request/api/01_fetch.go", "fetchCall.gather", "left := deadline.Sub(now)", "left := millis(int32(min(deadline-c.h.cfg.Clock.Wall(), 1<<30)))"},
			},
		},
		{
			Name: "producer-ids-reused", Scenario: "idempotent", By: []string{"idempotence"},
			About: "a block of producer IDs overlaps the previous block",
			Edits: []Edit{{"broker/cluster/controller/producer_ids.go", "Machine.allocateProducerIDs", "NextProducerID: first + int64(n)}", "NextProducerID: first + 1}"}},
		},
		{
			Name: "old-epoch-accepted", Scenario: "idempotent", By: []string{"idempotence"},
			About: "a batch from an old producer epoch is appended",
			Edits: []Edit{{"broker/storage/seglog/producers.go", "ProducerTable.Check", "c.Verdict = InvalidEpoch", "c.Verdict = Accept"}},
		},
		{
			Name: "format-of-its-own", Scenario: "topic-config-changes", By: []string{"log-order", "liveness"},
			About: "snappy block lengths are both written and read in the wrong byte order",
			Edits: []Edit{
				{"broker/storage/batch/snappy.go", "Codecs.decompressSnappy", "n := binary.BigEndian.Uint32(src)", "n := binary.LittleEndian.Uint32(src)"},
				{"broker/storage/batch/snappy.go", "appendXerial", "binary.BigEndian.PutUint32(dst[at:], uint32(n))", "binary.LittleEndian.PutUint32(dst[at:], uint32(n))"},
			},
		},
		{
			Name: "checkpoint-before-data", Scenario: "journal-hang", By: []string{"log-order", "anomalies", "beliefs"},
			About: "the marks record an end offset that is not durable yet",
			Edits: []Edit{{"broker/storage/seglog/logdir/marks.go", "background.checkpoint", "if err := d.committer.call(func(*committer) error { return nil }); err != nil {", "if err := error(nil); err != nil {"}},
		},
		{
			Name: "journal-recycled-too-soon", Scenario: "journal-power", By: []string{"log-order"},
			About: "journal blocks are reused before their segments are synced",
			Edits: []Edit{{"broker/storage/seglog/logdir/marks.go", "background.checkpoint", "if err := d.syncRecycled(blocks); err != nil {", "if err := d.syncRecycled(nil); err != nil {"}},
		},
		{
			Name: "dead-member-stays", Scenario: "groups", By: []string{"groups"},
			About: "a silent group member is removed after a thousand session timeouts",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/rebalance.go", "Type.touchFor", "m.After(&mb.session, d)", "m.After(&mb.session, 1000*d)"}},
		},
		{
			Name: "committed-epoch", Scenario: "groups", By: []string{"groups", "registers"},
			About: "the leader epoch of a committed offset is stored one too high",
			Edits: []Edit{{"broker/coordinator/group/commit.go", "Machine.committedOf", "c.leaderEpoch = p.LeaderEpoch", "c.leaderEpoch = p.LeaderEpoch + 1"}},
		},
		{
			Name: "append-time", Scenario: "mixed", By: []string{"log-order"},
			About: "LogAppendTime timestamps are an hour late",
			Edits: []Edit{{"broker/storage/batch/rewrite.go", "validation.finish", "stored, info.MaxTimestampDelta = v.now, 0", "stored, info.MaxTimestampDelta = v.now+3_600_000, 0"}},
		},
		{
			Name: "commit-before-write", Scenario: "groups", By: []string{"groups", "registers", "beliefs"},
			About: "an offset commit is acknowledged before its record is written",
			Edits: []Edit{{"broker/partition/coord/runtime.go", "Runtime.apply", "if !writes && (!out.Barrier || r.end <= r.highWatermark) {", "if len(out.Replies) > 0 {"}},
		},
		{
			Name: "retention-too-early", Scenario: "retention", By: []string{"retention"},
			About: "segments are deleted at half of the retention time",
			Edits: []Edit{{"broker/storage/seglog/retention.go", "Log.expired", "nowWall-timestamp(n) > retentionMs", "nowWall-timestamp(n) > retentionMs/2"}},
		},
		{
			Name: "retention-below-size", Scenario: "retention", By: []string{"retention"},
			About: "a segment is deleted although the log then falls below the retention size",
			Edits: []Edit{{"broker/storage/seglog/retention.go", "Log.expired", "surplus >= s.Size", "surplus > 0"}},
		},
	}
}
