package plant

import "github.com/moldau/moldau/internal/simhook/guard"

// replication returns the bugs that the replication checker must detect before any record is lost.
// They show in partition metadata, in operations on logs, and on disks.
func replication() []Plant {
	by := []string{"replication"}
	return []Plant{
		{
			Name: "rule-one-leader", Scenario: "rolling-kills", By: by,
			About: "a change of leader does not start a new leader epoch",
			Edits: epochOutlivesLeader(),
		},
		{
			Name: "rule-durable", Scenario: "controller-minority", Conditions: "faults=none,disk-slow:500ms", By: by, Without: []guard.Rule{guard.L4Durable},
			About: "unsynced data of ISR members counts as committed, in a run without power loss",
		},
		{
			Name: "rule-pending", Scenario: "isr-expansion-unconfirmed", By: by, Without: []guard.Rule{guard.L3Pending},
			About: "a leader commits without a replica that it has proposed for the ISR",
		},
		{
			Name: "rule-asked-for", Scenario: "isr-expansion-unconfirmed", By: by,
			About: "a leader waits for a joining replica only after the controller has responded",
			Edits: []Edit{{"broker/partition/replica/watermark.go", "Replica.inMaximalISR", "r.enforces(guard.L3Pending)", "!r.isr.inFlight"}},
		},
		{
			Name: "rule-committed-stays", Scenario: "unclean-forbidden", By: by, Without: []guard.Rule{guard.C1Clean, guard.F1Committed},
			About: "a follower truncates committed records for a leader that was elected as if it had them",
		},
		{
			Name: "rule-clean-election", Scenario: "unclean-forbidden", By: by, Without: []guard.Rule{guard.C1Clean},
			About: "a live replica outside the ISR and ELR is elected as if it had all committed records",
		},
		{
			Name: "rule-eligible", Scenario: "outdated-elr-member", By: by, Without: []guard.Rule{guard.C3Enter},
			About: "a replica that leaves an ISR below min.insync.replicas does not enter the ELR",
		},
		{
			Name: "rule-doubtful", Scenario: "damaged-log-does-not-lead", By: by, Without: []guard.Rule{guard.S5Marked},
			About: "a replica with a torn tail is preferred over an intact replica",
		},
		{
			Name: "rule-damaged", Scenario: "damaged-log-does-not-lead", By: by, Without: []guard.Rule{guard.S5Damaged},
			About: "a replica that lost part of its log stays in the ISR and becomes the leader",
		},
		{
			Name: "rule-members", Scenario: "unclean-forbidden", By: by,
			About: "a replica that is elected from the ELR stays in the ELR",
			Edits: []Edit{
				{"broker/cluster/controller/elect.go", "change.lead", "c.isr, c.elr = with(c.isr, b), without(c.elr, b)", "c.isr = with(c.isr, b)"},
				{"broker/cluster/controller/change.go", "change.updateELR", "for _, b := range c.isr {\nc.elr = without(c.elr, b)\n}", ""},
			},
		},
		{
			Name: "old-fetch-from-follower", Scenario: "cluster", By: []string{"beliefs"},
			About: "a follower serves consumers whose Fetch version predates follower reads",
			Edits: []Edit{{"broker/request/api/01_fetch.go", "fetchCall.assign", "LeaderOnly: c.req.Version < 11", "LeaderOnly: false"}},
		},
		{
			Name: "idle-partition-stays-idle", Scenario: "cluster",
			About: "a consumer's session misses the change of an idle partition if another change is pending",
			Edits: []Edit{{
				"broker/partition/shard/standing.go", "watcher.endStanding",
				"append(w.wait.changed, w.standing.key)", "append(w.wait.changed[:0], w.standing.key)",
			}},
		},
		{
			Name: "extent-reused-while-sent", Scenario: "cluster",
			About: "a later read reuses the byte range of a response that is still being sent",
			Edits: []Edit{{
				"broker/storage/seglog/logdir/read.go", "Partition.readSegment",
				"return e, true, nil", "e.home.Put(e)\ne.home = nil\nreturn e, true, nil",
			}},
		},
	}
}
