package plant

import "time"

// beliefs returns bugs that clients rarely notice, because they only leave a node with wrong state.
func beliefs() []Plant {
	by := []string{"beliefs"}
	return []Plant{
		{
			Name: "follower-commits-ahead", Scenario: "compacted-transactions", By: by,
			About: "a follower's high watermark runs one offset ahead of its leader's",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.committedEnd", "min(r.leaderHW, r.leo)", "min(r.leaderHW+1, r.leo)"}},
		},
		{
			Name: "coordinator-epoch-forgotten", Scenario: "transactions", By: by,
			About: "a restarted replica forgets which coordinator wrote each producer's last marker",
			Edits: []Edit{{"broker/storage/seglog/producer.go", "producerOf", "= e.CoordinatorEpoch, e.Timestamp,", "= -1, e.Timestamp,"}},
		},
		{
			Name: "truncated-marker-stays", Scenario: "unclean-transactions", By: append(by, "anomalies"),
			About: "a truncation does not reopen a transaction whose marker was below the high watermark",
			Edits: []Edit{{"broker/storage/seglog/logdir/truncateproducers.go", "cachesState", "e.Reopens.FirstTxnOffset >= end {\nreturn false", "e.Reopens.FirstTxnOffset >= end {\nreturn e.Reopens == nil"}},
		},
		{
			Name: "sleeping-producer-cleaned", Scenario: "compacted-replicas", By: append(by, "idempotence"),
			About: "the cleaner removes the last batch of an idle producer, so a replica that copies the log does not know the producer",
			Edits: []Edit{{"broker/storage/seglog/compact/filter.go", "Filter.drop", "if f.isLast(h) {", "if f.isLast(h) && h.IsTransactional() {"}},
		},
		{
			Name: "refilled-log-continues", Scenario: "compacted-disk-lost", Duration: 30 * time.Second, By: append(by, "log-order"),
			About: "a replica on a replaced disk continues its copy from a leader that has removed more tombstones",
			Edits: []Edit{{"broker/partition/replica/role.go", "Replica.mayMissRemovals", "role.CopiesCompacted || r.copying ||", "role.CopiesCompacted ||"}},
		},
		{
			Name: "tombstones-stay", Scenario: "compaction", By: by,
			About: "the cleaner never removes an expired tombstone",
			Edits: []Edit{{"broker/storage/seglog/compact/filter.go", "Filter.keeps", "!f.rules.Tail && cleaned && f.expires(", "f.rules.Tail && f.rules.End < 0 && cleaned && f.expires("}},
		},
		{
			Name: "open-id-expires", Scenario: "id-expiry", By: append(by, "liveness", "transactions"),
			About: "a transactional ID expires although its transaction is open",
			Edits: []Edit{{"broker/coordinator/txn/machine.go", "Machine.sweep", "x == nil || x.state == Ongoing || x.state.ending() || x.updateMs", "x == nil || x.state.ending() || x.updateMs"}},
		},
		{
			Name: "open-producer-expires", Scenario: "id-expiry", By: append(by, "liveness", "anomalies", "transactions"),
			About: "a partition forgets an idle producer although its transaction is open",
			Edits: []Edit{{"broker/storage/seglog/producers.go", "ProducerTable.Expire", "p.settled() && p.timestamp <= wall", "p.timestamp <= wall"}},
		},
	}
}
