package plant

import "github.com/moldau/moldau/internal/simhook/guard"

// Histories returns the bugs that real systems have had, each with the scenario that reproduces it.
// Each plant disables the rules or removes the code that prevents the bug.
func Histories() []Plant {
	order := []string{"log-order"}
	return []Plant{
		{
			Name: "history-kip-101-restart", Scenario: "restart-behind-high-watermark", By: order, Without: []guard.Rule{guard.F1Diverge},
			About: "a follower truncates its log to its own high watermark before it contacts the leader",
		},
		{
			Name: "history-kip-101-power", Scenario: "shorter-log-leads", By: order, Without: []guard.Rule{guard.L2Diverging},
			About: "a follower keeps records that differ from its leader's",
		},
		{
			Name: "history-kip-279", Scenario: "alternating-unclean-leaders", By: order, Without: []guard.Rule{guard.L2Diverging},
			About: "a follower whose last epoch the leader never saw receives no diverging epoch",
		},
		{
			Name: "history-kafka-6880", Scenario: "missed-election", By: order, Without: []guard.Rule{guard.L4LeaderEpoch, guard.L2Diverging},
			About: "a fetch with a stale leader epoch is served",
		},
		{
			Name: "history-kafka-7128", Scenario: "joins-below-epoch-start", By: order, Without: []guard.Rule{guard.L5EpochStart},
			About: "a replica joins the ISR on reaching the high watermark, which lags after an election",
		},
		{
			Name: "history-kip-207", Scenario: "latest-offset-goes-back", By: []string{"log-order", "lookups"}, Without: []guard.Rule{guard.L6Latest},
			About: "a new leader returns its lagging high watermark as the latest offset",
		},
		{
			Name: "history-kip-903", Scenario: "emptied-before-isr-expansion", By: order, Without: []guard.Rule{guard.C2BrokerEpoch, guard.C2PartitionEpoch},
			About: "an ISR change is accepted although a member has a new incarnation",
		},
		{
			Name: "history-kip-903-memory", Scenario: "follower-returns-empty", By: order, Without: []guard.Rule{guard.L4Forget},
			About: "a follower's progress still counts after it returns as a new incarnation",
		},
		{
			Name: "history-kip-966-list", Scenario: "outdated-elr-member", By: order, Without: []guard.Rule{guard.C3Empty},
			About: "a replica stays in the ELR while records are committed without it",
		},
		{
			Name: "history-jepsen-kafka", Scenario: "leader-acknowledges-alone", By: order, Without: []guard.Rule{guard.L3MinISR},
			About: "a leader that is alone in the ISR acknowledges records",
		},
		{
			Name: "history-kip-966", Scenario: "last-member-loses-power", By: order, Without: []guard.Rule{guard.S5Damaged},
			About: "a replica that lost unsynced data keeps its status",
		},
		{
			Name: "history-jepsen-nats-power", Scenario: "power-loss-among-pauses", By: order, Without: []guard.Rule{guard.L4Durable},
			About: "data is acknowledged before it is synced",
		},
		{
			Name: "history-jepsen-nats-rot", Scenario: "damaged-log-does-not-lead", By: order, Without: []guard.Rule{guard.S5Damaged, guard.S5Marked},
			About: "a replica that lost part of its log keeps its status",
		},
		{
			Name: "history-kafka-14704", Scenario: "reads-from-a-former-leader", By: order,
			About: "a former leader adopts the new high watermark before it truncates its tail",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.takeResponse", "r.diverged(now, a.Diverging, ready)", "if r.leaderHW < 0 {\nr.leaderHW, ready.Backoff = a.HighWatermark, true\nbreak\n}\nr.diverged(now, a.Diverging, ready)"}},
		},
		{
			Name: "history-kafka-10706", Scenario: "elections-without-appends", By: []string{"liveness"},
			About: "a follower fetches with an epoch that has no records, and truncates its log indefinitely",
			Edits: []Edit{
				{"broker/partition/replica/follower.go", "Replica.follow", "r.log.DropEmptyEpochs()", ""},
				{"broker/partition/replica/follower.go", "Replica.ask", "Offset: max(r.leo, r.fetchFrom), LastEpoch: r.log.EpochBefore(r.leo),", "Offset: max(r.leo, r.fetchFrom), LastEpoch: r.log.LatestEpoch().Epoch,"},
			},
		},
		{
			Name: "history-kip-841", Scenario: "joins-while-it-stops", By: []string{"liveness"}, Without: []guard.Rule{guard.C2Fenced},
			About: "a stopping broker is readmitted to the ISR",
		},
		{
			Name: "history-kafka-10527", Scenario: "voter-loses-power", By: []string{"quorum"},
			About: "a controller loses its term and vote in a power loss, and the term gets a second leader",
			Edits: []Edit{{"broker/cluster/raftmeta/stablestore.go", "StableStore.write", "if err := s.file.Sync(); err != nil {", "if seq > s.seq && seq > 2 {\nreturn nil\n}\nif err := s.file.Sync(); err != nil {"}},
		},
		{
			Name: "history-kafka-15489", Scenario: "controller-minority", By: []string{"liveness"},
			About: "an active controller does not notice that it is isolated",
			Edits: []Edit{{"broker/cluster/raftmeta/transport.go", "Transport.appendEntries",
				"target := raft.ServerAddress(id)",
				`target := raft.ServerAddress(id)
if len(args.Entries) == 0 {
go func() { _ = t.NetworkTransport.AppendEntries(id, target, args, new(raft.AppendEntriesResponse)) }()
resp.Term, resp.Success = args.Term, true
return nil
}`}},
		},
		{
			Name: "history-raft-figure-8", Scenario: "older-entry-is-replaced",
			About: "an entry of an older term counts as committed as soon as a majority has it",
			Edits: []Edit{
				{"broker/cluster/raftmeta/incoming.go", "Store.trimEntries", "r.LeaderCommitIndex = min(r.LeaderCommitIndex, r.PrevLogEntry+uint64(len(r.Entries)))", "r.LeaderCommitIndex = r.PrevLogEntry + uint64(len(r.Entries))"},
				{"broker/cluster/quorum/rafthost.go", "raftConfig", "c.MaxAppendEntries = raftBatchMax", "c.MaxAppendEntries = 1"},
			},
		},
		{
			Name: "history-kip-360", Scenario: "retry-after-deletion", By: []string{"log-order", "idempotence"},
			About: "a producer's state is deleted with its last records",
			Edits: []Edit{{"broker/storage/seglog/log.go", "Log.SetLogStart", "l.below = l.epochs.EpochOf(offset - 1)", "l.below = l.epochs.EpochOf(offset - 1)\nfor id, p := range l.producers.producers {\nif p.lastOffset() < offset {\ndelete(l.producers.producers, id)\n}\n}"}},
		},
		{
			Name: "history-kip-360-elsewhere", Scenario: "retry-on-new-leader", By: []string{"log-order", "idempotence"},
			About: "a follower deletes a producer's state with its last records, and accepts a duplicate batch as the leader",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.applyResponse", "r.raiseLogStart(min(a.LogStart, r.leo), 0, ready)", "r.raiseLogStart(min(a.LogStart, r.leo), 0, ready)\nr.log.Producers().Expire(math.MaxInt64, r.log.LogStart())"}},
		},
		{
			Name: "history-kafka-12890", Scenario: "member-never-syncs", By: []string{"liveness", "groups"},
			About: "a group waits indefinitely for a member that joined and does not sync",
			Edits: []Edit{{"broker/coordinator/group/internal/classic/rebalance.go", "Type.completeJoin", "m.startPhase(g, timerSync, g.rebalanceTimeout())", ""}},
		},
		{
			Name: "history-kafka-3968", Scenario: "power-loss-after-roll", By: []string{"log-order", "liveness"},
			About: "a new segment's data is synced, but its directory entry is not",
			Edits: []Edit{{"broker/storage/seglog/logdir/committer.go", "Dir.syncSegment", "if err = d.disk.SyncDir(s.p.path(), entry); err == nil {", "if err == nil {"}},
		},
		{
			Name: "history-fsyncgate", Scenario: "sync-error-once", By: order,
			About: "a failed sync is retried, and the success of the retry is trusted",
			Edits: []Edit{{"broker/storage/seglog/logdir/durable/files.go", "Files.Sync", "if err := f.Sync(); err != nil {", "if err := f.Sync(); err != nil && f.Sync() != nil {"}},
		},
	}
}
