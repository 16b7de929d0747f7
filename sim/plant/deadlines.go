package plant

// deadlines returns the bugs that only leave work undone.
func deadlines() []Plant {
	by := []string{"deadlines"}
	return []Plant{
		{
			Name: "retention-ignores-size", Scenario: "retention", By: by,
			About: "retention.bytes has no effect",
			Edits: []Edit{{"broker/topics.go", "Broker.topicConfig", "log.RetentionBytes = t.RetentionMs, t.RetentionBytes", "log.RetentionBytes = t.RetentionMs, -1"}},
		},
		{
			Name: "tier-ignores-local-time", Scenario: "tiered-transactions", By: by,
			About: "local.retention.ms removes no segment",
			Edits: []Edit{{"broker/partition/replica/tier.go", "Replica.expiredLocally", "min(r.hw, upTo), r.cfg.Tier.LocalRetentionMs,", "min(r.hw, upTo), -1,"}},
		},
		{
			Name: "tier-idle-log-keeps-objects", Scenario: "tiered", By: by,
			About: "expired objects are dropped only together with an upload",
			Edits: []Edit{{tierDir + "job.go", "job.changesRoot", "(oldest == nil || policy.NewRetention(j.log, j.set).Drop(oldest))", "oldest == nil"}},
		},
		{
			Name: "tiered-partition-starves", Scenario: "tiered", By: by,
			About: "a fetch of several partitions returns no records from the object store",
			Edits: []Edit{{"broker/request/api/fetch_read.go", "fetchCall.read", "p.isRemote())", "p.isRemote() && len(c.parts) == 1)"}},
		},
		{
			Name: "moved-replica-stays", Scenario: "cluster", By: by,
			About: "a broker closes a replica that has moved away, but keeps its directory",
			Edits: []Edit{{"broker/partition/shard/apply.go", "Manager.applyPartitions", "m.remove(toRemove)", "m.closeHandles(toRemove)"}},
		},
		{
			Name: "producers-never-expire", Scenario: "id-expiry", By: by,
			About: "a replica expires only the producers that it had when it opened",
			Edits: []Edit{{"broker/partition/replica/tick.go", "Replica.expireProducers", "r.timers.producersNext = r.log.Next()", ""}},
		},
		{
			Name: "share-member-survives-load", Scenario: "shares", By: by,
			About: "a new coordinator never removes a member of a share group that is already dead",
			Edits: []Edit{{"broker/coordinator/group/internal/share/group.go", "group.Loaded", "g.t.After(&g.members[id].session, timeout)", "g.t.After(&g.members[id].session, 1000*timeout)"}},
		},
	}
}
