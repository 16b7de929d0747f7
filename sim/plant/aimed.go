package plant

// aimed returns the bugs that show only around a change of leader or an overlap of jobs, which aimed faults
// cause often.
func aimed() []Plant {
	const role = "broker/partition/replica/role.go"
	return []Plant{
		{
			Name: "waiters-outlive-leadership", Scenario: "cluster", By: []string{"log-order", "anomalies", "beliefs"},
			About: "a Produce request keeps waiting on a deposed leader, and is acknowledged when other records reach its offset",
			Edits: []Edit{{role, "Replica.stopLeading", `r.failAll(kafka.ErrNotLeaderOrFollower, "the leader changed while the request was waiting", ready)`, ""}},
		},
		{
			Name: "load-ends-at-high-watermark", Scenario: "cluster", By: []string{"beliefs", "registers", "groups"},
			About: "a new coordinator loads its log only up to the high watermark that it had as a follower",
			Edits: []Edit{{"broker/partition/shard/coordinator.go", "hostedCoordinator.begin", "hc.upTo, hc.started =", "st.Next = st.HighWatermark\nhc.upTo, hc.started ="}},
		},
		{
			Name: "cleaning-fails-after-retention", Scenario: "compaction", By: []string{"beliefs"},
			About: "the cleaner abandons a log if retention deletes a segment that it is about to read",
			Edits: []Edit{{"broker/storage/seglog/logdir/cleanview.go", "CleanView.unlessChanged", "(v.outdated() || !slices.Contains(v.p.segments(), v.segs[i]))", "v.outdated() && slices.Contains(v.segs, v.segs[i])"}},
		},
		{
			Name: "follower-serves-old-epochs", Scenario: "cluster", By: []string{"log-order", "lookups", "retention", "beliefs"},
			About: "a former leader serves requests that name an older leader epoch",
			Edits: []Edit{{role, "Replica.checkRole", "return kafka.ErrFencedLeaderEpoch", "if r.leading() {\nreturn kafka.ErrFencedLeaderEpoch\n}"}},
		},
	}
}
