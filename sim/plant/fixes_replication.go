package plant

import "time"

// replicationFixes returns the bugs that other systems have fixed in replication and fetching.
func replicationFixes() []Plant {
	return []Plant{
		{
			Name: "kafka-13141", Scenario: "cluster",
			About: "a leader counts the position of a follower whose log has diverged, until that follower's next fetch",
			Edits: []Edit{
				{"broker/partition/replica/positions.go", "follower", "type follower struct {", "type follower struct {\ndiverged bool\n"},
				{"broker/partition/replica/leader.go", "Replica.FollowerFetch", "r.recordRequest(now, p, ready)", `r.recordRequest(now, p, ready)
	if r.toFollower(&f, p.LogStart < 0).Diverging.Epoch >= 0 {
		p.Durable = min(p.Durable, p.LEO)
		r.recordPosition(now, &p, ready)
		r.follower(p.Broker).diverged = true
	}`},
				{"broker/partition/replica/positions.go", "Replica.recordPosition", "if p.LEO >= 0 {", "if f.diverged {\nf.durable, f.diverged = -1, false\n}\nif p.LEO >= 0 {"},
			},
		},
		{
			Name: "kafka-6975", Scenario: "records-deleted",
			About: "an empty follower cannot start at a log start offset in the middle of a batch",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.takeResponse", "!r.beginBelow(now, &a, ready)", "true"}},
		},
		{
			Name: "kafka-13091", Scenario: "idle-clients", Conditions: "laggards=all faults=none,pause:3s,net-one-way:2s", Duration: 30 * time.Second,
			About: "after a leader has shrunk the ISR, the high watermark waits for the next append or follower fetch",
			Edits: []Edit{
				{"broker/partition/replica/replica.go", "Replica", "type Replica struct {", "type Replica struct {\nshrunk bool\n"},
				{"broker/partition/replica/watermark.go", "Replica.advance", "end := r.committedEnd(now)", "r.shrunk = false\nend := r.committedEnd(now)"},
				{"broker/partition/replica/role.go", "Replica.Apply", "r.isr = isrChange{", "r.shrunk = !newEpoch && slices.ContainsFunc(r.isr.removing, func(b int32) bool { return !r.inISR(b) })\nr.isr = isrChange{"},
				{"broker/partition/replica/role.go", "Replica.Apply", "r.advance(now, ready)", "if !r.shrunk {\nr.advance(now, ready)\n}"},
				{"broker/partition/replica/tick.go", "Replica.Tick", "if r.leading() {", "if r.leading() && !r.shrunk {"},
			},
		},
		{
			Name: "redpanda-2327254c", Scenario: "cluster",
			About: "a sync that overlaps a truncation leaves the durable end above the log end offset",
			Edits: []Edit{
				{"broker/partition/replica/done.go", "Replica.synced", "r.enforces(guard.F3Sync)", "!r.enforces(guard.F3Sync)"},
				{"broker/partition/replica/truncation.go", "Replica.truncated", "r.leo = d.UpTo", "overlapped := r.durable > r.leo\nr.leo = d.UpTo"},
				{"broker/partition/replica/truncation.go", "Replica.truncated", "r.enforces(guard.F3Sync)", "!overlapped"},
			},
		},
		{
			// The high watermark stalls while the leader appends. Retention then moves the log start
			// offset above it, so consumers are out of range at every offset.
			Name: "kafka-5634", Scenario: "everything", Conditions: "features=none,retention faults=none,pause:1s",
			About: "retention deletes segments above the high watermark",
			Edits: []Edit{{"broker/partition/replica/tick.go", "Replica.expired", "r.log.Expired(now.Wall, r.hw)", "r.log.Expired(now.Wall, r.leo)"}},
		},
		{
			// A follower restarts its log at the leader's log start offset and is elected before its next
			// fetch. Its high watermark is below its log start offset, so consumers receive errors.
			Name: "kafka-9491", Scenario: "records-deleted",
			About: "a follower that restarts its log at a higher offset keeps its old high watermark",
			Edits: []Edit{{"broker/partition/replica/truncation.go", "Replica.truncated", "r.hw = d.UpTo", "r.hw = min(r.hw, d.UpTo)"}},
		},
		{
			// An ISR change fails with a retriable error and still counts as in flight. The leader cannot
			// change the ISR until the controller changes the partition, so acks=all stalls or fails.
			Name: "kafka-14010", Scenario: "cluster",
			About: "an ISR change that fails with a retriable error is never sent again",
			Edits: []Edit{{"broker/partition/replica/isr.go", "Replica.ProposalDone", "s.inFlight = false", "s.inFlight = d.Unanswered || d.Code == kafka.ErrNotController"}},
		},
		{
			// After two elections in a row, a follower has records of an epoch that the leader never saw. The
			// leader cannot report where that epoch ends, so the follower does not truncate until the leader
			// appends a record.
			Name: "kafka-7415", Scenario: "cluster",
			About: "a new leader does not record its epoch until the first append",
			Edits: []Edit{{"broker/partition/replica/role.go", "Replica.lead", "r.log.AssignEpoch(epoch)", ""}},
		},
		{
			// A follower has not reported its position recently because the partition is idle. The leader
			// removes it from the ISR, so the partition is under-replicated and can reject acks=all.
			Name: "kafka-7152", Scenario: "idle-clients",
			About: "a follower that has the leader's whole log is removed from the ISR of an idle partition",
			Edits: []Edit{{"broker/partition/replica/positions.go", "Replica.lags", "return f.durable < r.leo && now.Mono.Sub(f.caughtUp) >", "return now.Mono.Sub(f.caughtUp) >"}},
		},
		{
			// The leader changes while a response with a diverging epoch is in flight. The replica truncates
			// records that are valid under the new leader, or goes offline if it knows that they are committed.
			Name: "kafka-13207", Scenario: "late-divergence",
			About: "a replica truncates its log for a fetch response from a leader that it no longer follows",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.takeResponse", `mark.Hit("replica.stale-fetch-response")`, `mark.Hit("replica.stale-fetch-response")
		if r.settled() && a.Ask.Leader != r.role.Leader && a.Code == kafka.ErrNone && a.Diverging.Epoch >= 0 {
			r.diverged(now, a.Diverging, ready)
		}`}},
		},
		{
			// Under continuous writes, the leader appends between any two fetches. A healthy follower is
			// removed from the ISR, and the high watermark does not wait for it to rejoin.
			Name: "kafka-4485", Scenario: "cluster",
			About: "a follower counts as caught up only if it reaches the leader's current log end offset",
			Edits: []Edit{
				{"broker/partition/replica/positions.go", "follower.measureLag", "f.caughtUp = max(f.caughtUp, f.targetAt)", ""},
				{"broker/partition/replica/watermark.go", "Replica.commitLimit", "r.aboutToJoin(now, f)", "now.Mono < 0"},
			},
		},
		{
			// A consumer with an outdated leader epoch keeps fetching in its session. It is not fenced, so it
			// does not check its position for truncation.
			Name: "kafka-9338", Scenario: "cluster",
			About: "a consumer's incremental fetch does not validate the current leader epoch",
			Edits: []Edit{{"broker/request/api/fetch_partitions.go", "fetchCall.sessionPartition", "if c.req.Version >= 13 {", `if !c.req.IsFull() {
				p.epoch = -1
			}
			if c.req.Version >= 13 {`}},
		},
	}
}
