package plant

import (
	"time"

	"github.com/moldau/moldau/internal/simhook/guard"
)

// quorum returns the cluster bugs that Histories does not cover, in the controller quorum, in data
// transfer between nodes, and in failover.
func quorum() []Plant {
	order := []string{"log-order"}
	return []Plant{
		{
			Name: "decides-alone", Scenario: "controller-minority", By: []string{"quorum"},
			About: "a controller responds and publishes its decisions before a majority has them",
			Edits: []Edit{
				{"broker/cluster/quorum/leadership.go", "loop.proposeBatch", "o.proposals = append(o.proposals, proposal{base: o.next, batch: batch})", "o.proposals = append(o.proposals, proposal{base: o.next, batch: batch})\nl.feed.append(raftmeta.Applied{Epoch: o.epoch, BaseOffset: o.next, NextOffset: o.next + int64(len(records)), Batch: batch})"},
				{"broker/cluster/quorum/leadership.go", "loop.committed", "invariant.Check(e.BaseOffset == l.feed.next, \"committed entry has offset %d, expected %d\", e.BaseOffset, l.feed.next)\nl.feed.append(e)", "if e.BaseOffset == l.feed.next {\nl.feed.append(e)\n}"},
				{"broker/cluster/quorum/leadership.go", "import", "\"github.com/moldau/moldau/internal/base/invariant\"\n", ""},
			},
		},
		{
			Name: "all-is-committed", Scenario: "restart-behind-high-watermark", By: []string{"log-order", "liveness"},
			About: "a starting replica treats its whole log as committed",
			Edits: []Edit{{"broker/partition/replica/replica.go", "New", "hw := min(max(st.HighWatermark, st.LogStart), st.End)", "hw := st.End"}},
		},
		{
			Name: "deletion-by-leader-alone", Scenario: "records-deleted", By: []string{"retention"}, Without: []guard.Rule{guard.L7Whole},
			About: "DeleteRecords is acknowledged before the followers have applied it",
		},
		{
			Name: "followers-forget-producers", Scenario: "rolling-kills", By: []string{"idempotence", "log-order", "beliefs"},
			About: "a follower does not track the producers' latest batches, and accepts duplicates as the leader",
			Edits: []Edit{{"broker/storage/seglog/follower.go", "Log.AppendFollower", "l.addBatch(&op.Append, &batches[i])", "b := batches[i]\nb.ProducerID = -1\nl.addBatch(&op.Append, &b)"}},
		},
		{
			Name: "coordinator-loads-committed", Scenario: "power-loss-all", By: []string{"groups", "registers"},
			About: "a new coordinator loads its log only up to a lagging high watermark and misses later offsets",
			Edits: []Edit{{"broker/partition/shard/coordinator.go", "hostedCoordinator.begin", "from: st.LogStart, upTo: st.Next}", "from: st.LogStart, upTo: st.HighWatermark}"}},
		},
		{
			Name: "stalled-directory-leads", Scenario: "directory-fails", By: []string{"liveness"},
			About: "a replica in a stalled log directory remains the leader",
			Edits: []Edit{{"broker/cluster/controller/broker_heartbeat.go", "decisionBuilder.heartbeatDirs", "if len(x.records) == 0 && len(s.stalled) > 0 && overlap", "if len(x.records) < 0 && overlap"}},
		},
		{
			Name: "own-disk-not-awaited", Scenario: "recovery", By: order, Without: []guard.Rule{guard.L3Own},
			About: "a leader counts its own log as durable before it is",
		},
		{
			Name: "followers-give-what-they-have", Scenario: "reads-from-a-former-leader", By: order,
			About: "a follower serves uncommitted records to consumers",
			Edits: []Edit{
				{"broker/partition/replica/fetch.go", "Replica.Fetch", "case f.Offset > r.hw && !r.leading():", "case f.Offset > r.leo:"},
				{"broker/partition/replica/fetch.go", "Replica.Fetch", "upTo := a.HighWatermark", "if !r.leading() {\na.HighWatermark = r.leo\n}\nupTo := a.HighWatermark"},
			},
		},
		{
			Name: "copies-unchecked", Scenario: "bit-rot-one-replica", By: order,
			About: "a follower appends its leader's data without verifying the checksum",
			Edits: []Edit{{"broker/partition/fetcher/response.go", "parse", "err = batch.CheckCRC(bytes)", "err = nil"}},
		},
		{
			Name: "snapshot-without-producer-ids", Scenario: "rolling-kills", By: []string{"idempotence", "quorum"},
			About: "a metadata snapshot omits the allocated producer IDs",
			Edits: []Edit{{"broker/metadata/metaimage/snapshot.go", "Image.yieldRest", "if m.hasProducerIDs {", "if m.hasProducerIDs && m.offset < 0 {"}},
		},
		{
			Name: "snapshot-without-derived", Scenario: "rolling-kills", By: []string{"quorum"},
			About: "a metadata snapshot omits which settings the controller derived",
			Edits: []Edit{{"broker/metadata/metaimage/snapshot.go", "Image.yieldRest", ", Derived: v.Derived}", "}"}},
		},
		{
			Name: "votes-for-anyone", Scenario: "stale-candidate", By: []string{"quorum", "log-order"},
			About: "a controller votes for a candidate whose log is shorter than its own",
			Edits: []Edit{
				{"broker/cluster/raftmeta/incoming.go", "incoming.pass", "case *raft.RequestPreVoteRequest:", "case *raft.RequestVoteRequest:\nreq.LastLogTerm = ^uint64(0)\ncase *raft.RequestPreVoteRequest:"},
				{"broker/cluster/raftmeta/incoming.go", "incoming.preVote", "r := *req\nif leader", "r := *req\nr.LastLogTerm = ^uint64(0)\nif leader"},
			},
		},
		{
			Name: "vote-forgotten-over-restarts", Scenario: "second-candidate", Duration: time.Minute, By: []string{"quorum"},
			About: "a restarted voter remembers its term but not its vote",
			Edits: []Edit{{"broker/cluster/raftmeta/stablestore.go", "StableStore.load", "found, s.seq, s.values = true, seq, values", "found, s.seq, s.values = true, seq, values\ndelete(values, keyLastVoteTerm)\ndelete(values, keyLastVoteCand)"}},
		},
		{
			Name: "vote-given-though-not-written", Scenario: "second-candidate", Duration: time.Minute, By: []string{"quorum"},
			About: "a voter grants a vote that it failed to persist",
			Edits: []Edit{{
				"broker/cluster/raftmeta/stablestore.go", "StableStore.set",
				"(s.persist); err != nil {", "(s.persist); err != nil && key != keyLastVoteCand {",
			}},
		},
		{
			Name: "wiped-voter-votes", Scenario: "voter-wiped", By: []string{"quorum", "log-order", "replication", "registers"},
			About: "a voter with a wiped disk keeps its identity and may vote twice in a term",
			Edits: []Edit{
				{"broker/cluster/raftmeta/serverid.go", "ServerID", `"-" + directory.String()`, `"-" + kafka.DirLost.String()`},
				{"broker/cluster/raftmeta/discovery.go", "Lobby.reply", "p.to == l.cfg.Self &&", "p.to.Node == l.cfg.Self.Node &&"},
				{"broker/cluster/raftmeta/streams.go", "streamLayer.accept", "p.to != s.cfg.Self {", "p.to.Node != s.cfg.Self.Node {"},
			},
		},
		{
			Name: "silence-is-no-failure", Scenario: "leader-isolated", By: []string{"liveness"},
			About: "a broker that sends no heartbeats remains the leader",
			Edits: []Edit{{"broker/cluster/controller/session.go", "Machine.deadline",
				"d := s.renewedAt.Add(m.sessionTimeout() + s.extension)\nif s.disconnected {",
				"d := s.renewedAt.Add(1000 * m.cfg.SessionTimeout)\nif s.disconnected && s.renewedAt < 0 {"}},
		},
		{
			Name: "leads-on", Scenario: "leader-isolated", By: []string{"log-order", "liveness"},
			About: "a leader does not step down when it learns of a new leader",
			Edits: []Edit{{"broker/partition/replica/role.go", "Replica.Apply", "r.offline() || r.foreign(&role) {", "r.offline() || r.foreign(&role) || r.leading() && role.Leader >= 0 && role.Leader != r.cfg.NodeID {"}},
		},
		{
			Name: "settings-unheard", Scenario: "reconfigure-and-reassign", By: []string{"registers", "quorum"},
			About: "a broker that follows the metadata log ignores changes to topic settings",
			Edits: []Edit{{"broker/cluster/uplink/follow.go", "Uplink.take", "img, err := raftmeta.ApplyMissing(", "for i, r := range batch.Records {\nif c, is := r.(*metarecord.Config); is && u.cfg.Holder.Load().TopicByName(c.ResourceName) != nil {\nbatch.Records[i] = metarecord.NewNoOp()\n}\n}\nimg, err := raftmeta.ApplyMissing("}},
		},
		{
			Name: "moves-for-show", Scenario: "reconfigure-and-reassign", By: []string{"liveness"},
			About: "a reassignment is accepted but never executed",
			Edits: []Edit{{"broker/cluster/controller/reassign.go", "decisionBuilder.reassign", "x.addRecord(c)", ""}},
		},
		{
			Name: "counts-before-it-copied", Scenario: "replicas-move", By: order,
			About: "a replica that a reassignment adds joins the ISR immediately",
			Edits: []Edit{{"broker/cluster/controller/reassign.go", "change.retarget", "c.replicas, c.dirs = merged, dirs", "c.replicas, c.dirs = merged, dirs\nfor _, b := range target {\nc.isr = with(c.isr, b)\n}"}},
		},
	}
}
