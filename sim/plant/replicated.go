package plant

import "time"

// replicated returns the bugs in replicas, in leaders, and in the controllers that elect them.
func replicated() []Plant {
	return []Plant{
		{
			Name: "ack-by-leader-alone", Scenario: "leader-isolated", By: []string{"log-order"},
			About: "the high watermark does not wait for followers",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.commitLimit", "if !r.inMaximalISR(f.broker) {", "if f.broker >= 0 {"}},
		},
		{
			Name: "fetched-is-durable", Scenario: "power-loss-all", Conditions: "faults=none,disk-slow:500ms", By: []string{"log-order"},
			About: "the leader counts data that a follower has written but not synced",
			Edits: []Edit{{"broker/partition/replica/positions.go", "Replica.storedBy", "r.enforces(guard.L4Durable)", "r.leo < 0"}},
		},
		{
			Name: "report-before-sync", Scenario: "power-loss-all", Conditions: "faults=none,disk-slow:500ms", By: []string{"log-order"},
			About: "a follower reports written data as durable",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.reportable", "return r.committable(), r.startDurable", "return r.leo, r.startDurable"}},
		},
		{
			Name: "min-insync-ignored", Scenario: "cluster", By: []string{"log-order", "anomalies"},
			About: "the high watermark advances while the ISR is below min.insync.replicas",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.isrEnd", "r.enforces(guard.L3MinISR)", "r.leo < 0"}},
		},
		{
			Name: "stops-following", Scenario: "cluster", By: []string{"log-order"},
			About: "a follower stops fetching when its log reaches a certain length",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.NextAsk", "if !r.mayRequest() {", "if !r.mayRequest() || r.cfg.NodeID == 3 && r.leo >= 20 {"}},
		},
		{
			Name: "begins-anew-without-producers", Scenario: "retry-on-restarted-log", By: []string{"log-order", "idempotence"},
			About: "a follower whose log restarts above deleted records loses their producer state",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.takeResponse", "r.restart(now, a.LogStart, a.Producers, ready)", "r.restart(now, a.LogStart, nil, ready)"}},
		},
		{
			Name: "removal-at-once", Scenario: "leader-isolated", By: []string{"log-order"},
			About: "the leader stops waiting for an ISR member before the controller has confirmed its removal",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.inMaximalISR", "r.enforces(guard.L3Removal)", "r.leo < 0"}},
		},
		{
			Name: "truncates-to-high-watermark", Scenario: "cluster", By: []string{"log-order", "beliefs"},
			About: "a follower truncates to its own high watermark when the leader changes, as Kafka did before KIP-101",
			Edits: []Edit{{"broker/partition/replica/follower.go", "Replica.follow", "r.enforces(guard.F1Diverge)", "r.leo < 0"}},
		},
		{
			Name: "never-diverges", Scenario: "pause-leader", By: []string{"log-order"},
			About: "a leader does not report that a follower's log has diverged",
			Edits: []Edit{{"broker/partition/replica/leader.go", "Replica.toFollower", "r.enforces(guard.L2Diverging)", "epoch < -1"}},
		},
		{
			Name: "joins-without-catching-up", Scenario: "joins-below-epoch-start", By: []string{"log-order"},
			About: "a replica joins the ISR before it has all committed records",
			Edits: []Edit{{"broker/partition/replica/isr.go", "Replica.mayJoin", "r.enforces(guard.L5HighWatermark)", "r.leo < 0"}, {"broker/partition/replica/isr.go", "Replica.mayJoin", "r.enforces(guard.L5EpochStart)", "r.leo < 0"}},
		},
		{
			Name: "positions-outlive-restarts", Scenario: "follower-returns-empty", By: []string{"log-order"},
			About: "a follower's progress still counts after it registers again",
			Edits: []Edit{{"broker/partition/replica/positions.go", "Replica.renewFollower", "r.enforces(guard.L4Forget)", "r.leo < 0"}},
		},
		{
			Name: "last-known-leads-whatever-it-has", Scenario: "last-back-is-empty", By: []string{"log-order"},
			About: "without a clean candidate, the last known leader is elected even if its log is empty",
			Edits: []Edit{{"broker/cluster/controller/elect.go", "change.uncleanCandidate", "if !found || order > 0 || order == 0 && c.prefer(b, best) {", "if !found || slices.Contains(c.lastKnown, b) || order > 3 {"}},
		},
		{
			Name: "latest-before-settled", Scenario: "latest-offset-goes-back", By: []string{"log-order", "lookups"},
			About: "a new leader returns the latest offset before it knows the high watermark (KIP-207)",
			Edits: []Edit{{"broker/partition/replica/listoffset.go", "Replica.ListOffset", "r.enforces(guard.L6Latest)", "!r.enforces(guard.L6Latest)"}},
		},
		{
			Name: "full-leader-stays", Scenario: "full-leader", By: []string{"liveness"},
			About: "a full disk is not reported to the controller, so its leaders keep rejecting appends",
			Edits: []Edit{{"broker/directories.go", "Broker.directoryStatus", ", d.Full():", ":"}},
		},
		{
			Name: "lag-without-end", Scenario: "slow-follower", By: []string{"liveness"},
			About: "a lagging follower stays in the ISR",
			Edits: []Edit{{"broker/partition/replica/positions.go", "Replica.lags", "now.Mono.Sub(f.caughtUp) > r.cfg.LagMax", "now.Mono.Sub(f.caughtUp) > 100*r.cfg.LagMax"}},
		},
		{
			Name: "deaf-controller-stays", Scenario: "degraded-minority", By: []string{"liveness"},
			About: "an active controller whose port is closed fences the healthy brokers instead of stepping back",
			Edits: []Edit{{"broker/cluster/quorum/survey.go", "loop.surveyVoters", "case l.cfg.Call == nil:", "case true:"}},
		},
		{
			Name: "unreachable-leader-stays", Scenario: "degraded-minority", By: []string{"liveness"},
			About: "a leader that its followers cannot reach is not replaced",
			Edits: []Edit{{"broker/cluster/controller/avoid.go", "decisionBuilder.replaceAvoided",
				"if !a.settled() {", "if !a.settled() || true {"}},
		},
		{
			Name: "timeouts-are-fixed", Scenario: "degraded-minority", By: []string{"liveness"},
			About: "the timeouts of elections and leases do not adapt to a slow majority",
			Edits: []Edit{{"broker/cluster/patience/timeout.go", "Timeout.raise", "min(to, t.Max)", "min(to, t.Min)"}},
		},
		{
			Name: "small-messages-prove-health", Scenario: "degraded-minority", By: []string{"liveness"},
			About: "heartbeats and small probes keep a node in its roles although its large packets are lost",
			Edits: []Edit{
				{"broker/cluster/quorum/loop.go", "loop.tick", "l.watchCommits(t.Mono)", ""},
				{"broker/cluster/prober/call.go", "probeLink", "peerhealth.ProbePaddingBytes", "0"},
				{"broker/cluster/peerhealth/reach.go", "Reach.Probed", "err == nil && p.stuck", "false"},
			},
		},
		{
			Name: "one-report-condemns", Scenario: "degraded-minority", By: []string{"liveness", "resources"},
			About: "one silent broker deposes the controller, and one peer without a controller reassures a broker",
			Edits: []Edit{
				{"broker/cluster/peerhealth/succession.go", "Comparison.Gains", "!most &&", "!most && false &&"},
				{"broker/cluster/peerhealth/isolation.go", "Isolation.Decide",
					"reached < missed", "reached < min(missed+1, 2)"},
			},
		},
		{
			Name: "failures-are-forgotten", Scenario: "degraded-minority", By: []string{"liveness", "resources"},
			About: "a broker that keeps failing returns at once each time",
			Edits: []Edit{{"broker/cluster/controller/blame.go", "Machine.noteFailure", "m.cfg.Adapts", "false"}},
		},
		{
			Name: "deaf-voter-deposes", Scenario: "voter-cannot-receive", By: []string{"liveness"},
			About: "a voter agrees that the active controller is lost although it receives its heartbeats",
			Edits: []Edit{{"broker/cluster/raftmeta/vigil/watch.go", "Watch.Asked", "if w.Silence(now) < w.limit() || now < w.asking && by > w.cfg.Self {", "if now < w.asking && by > w.cfg.Self {"}},
		},
		{
			Name: "slow-commit-fences", Scenario: "sync-stalls", By: []string{"liveness"},
			About: "a broker whose heartbeat waits for a slow commit counts as silent",
			Edits: []Edit{{"broker/cluster/quorum/loop.go", "loop.run", "l.renewWaitingSessions()", ""}},
		},
		{
			Name: "elects-anyone", Scenario: "unclean-forbidden", By: []string{"log-order"},
			About: "a live replica outside the ISR and ELR is elected although the topic forbids it",
			Edits: []Edit{{"broker/cluster/controller/elect.go", "change.electAny", "if b, ok := c.candidate(c.replicas); ok && c.out.Out(guard.C1Clean) {", "if b, ok := c.candidate(c.replicas); ok {"}},
		},
		{
			Name: "registration-keeps-lead", Scenario: "power-loss-all", By: []string{"replication", "log-order"},
			About: "a restarted broker remains the leader in its old leader epoch",
			Edits: []Edit{{"broker/cluster/controller/broker_register.go", "decisionBuilder.withdrawIncarnation", "if p.Leader == broker && x.m.cfg.Out.Out(guard.L1Controller) {", "if p.Leader == broker && !x.m.cfg.Out.Out(guard.L1Controller) {"}},
		},
		{
			Name: "epoch-outlives-leader", Scenario: "leader-isolated", By: []string{"log-order"},
			About: "a change of leader does not start a new leader epoch",
			Edits: epochOutlivesLeader(),
		},
		{
			Name: "elr-never-emptied", Scenario: "outdated-elr-member", By: []string{"log-order"},
			About: "a replica stays in the ELR while the high watermark advances without it",
			Edits: []Edit{{"broker/cluster/controller/change.go", "change.updateELR", "if !c.out.Out(guard.C3Empty) {", "if c.out.Out(guard.C3Empty) {"}},
		},
		{
			Name: "expires-by-any-clock", Scenario: "clock-jumps", By: []string{"retention"},
			About: "a leader applies retention by its own clock, however far that is from the other clocks",
			Edits: []Edit{{"internal/base/middle/watch.go", "Watch.Ahead", "apart(ahead, 0) > w.differenceMaxMs", "apart(ahead, 0) < 0"}},
		},
		{
			Name: "rules-reach-some", Scenario: "acls", By: []string{"liveness"},
			About: "a change of ACLs or passwords is acknowledged before all brokers have it",
			Edits: []Edit{{"broker/cluster/quorum/propagation.go", "loop.releasePropagated", "if w.after < least {", "if least >= 0 {"}},
		},
		{
			Name: "token-revoked-on-some", Scenario: "acls", By: []string{"liveness"},
			About: "the revocation of a delegation token is acknowledged before all brokers have it",
			Edits: []Edit{{"broker/cluster/quorum/propagation.go", "waitsForBrokers", ", *kmsg.ExpireDelegationTokenRequest:", ":"}},
		},
		{
			Name: "rules-of-the-served-image", Scenario: "everything", Conditions: "features=none,acls,retention faults=none,disk-slow:500ms", Duration: 20 * time.Second, By: []string{"liveness"},
			About: "a broker authorizes with the ACLs of an older image while it opens its replicas",
			Edits: []Edit{{"broker/request/access/access.go", "Access.authorizer", "a.cfg.Newest != nil {", "false {"}},
		},
		{
			Name: "raised-retention-ignored", Scenario: "everything", Conditions: "features=none,retention faults=none", Duration: 40 * time.Second, By: []string{"retention"},
			About: "an open replica keeps its retention limits when the topic's limits are removed",
			Edits: []Edit{{"broker/partition/replica/replica.go", "Replica.SetConfig", "r.cfg = cfg", "if cfg.Log.RetentionMs < 0 {\ncfg.Log.RetentionMs, cfg.Log.RetentionBytes = r.cfg.Log.RetentionMs, r.cfg.Log.RetentionBytes\n}\nr.cfg = cfg"}},
		},
		{
			Name: "metadata-log-unsynced", Scenario: "voter-loses-power", By: []string{"quorum", "log-order"},
			About: "a controller counts a metadata record toward the majority before it is durable",
			Edits: []Edit{{"broker/cluster/raftmeta/logstore.go", "LogStore.writeDurably", "if err := seg.file.Sync(); err != nil {", "if err := error(nil); err != nil {"}},
		},
	}
}

func epochOutlivesLeader() []Edit {
	return []Edit{{"broker/metadata/metaimage/partition.go", "Partition.change", "q.LeaderEpoch++", "if p.Leader == NoLeader || r.Leader == NoLeader {\nq.LeaderEpoch++\n}"}}
}
