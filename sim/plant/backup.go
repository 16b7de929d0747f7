package plant

// backups returns the bugs in backups and restores.
func backups() []Plant {
	const backup = "broker/remote/backup/"
	by := []string{"liveness"}
	return []Plant{
		{
			Name: "backup-without-hold", Scenario: "backup", By: []string{"liveness", "beliefs"},
			About: "leaders keep acknowledging records after they have noted the ends of their logs",
			Edits: []Edit{{"broker/partition/shard/shard.go", "diskDone.on", "if s.hold != nil {", "if s.hold != nil && s.hold.timeout < 0 {"}},
		},
		{
			Name: "backup-partial-as-whole", Scenario: "backup", By: by,
			About: "a cut counts as whole although a partition could not take part",
			Edits: []Edit{{backup + "publish.go", "coordinator.publish", "head.Point.Partial = missing > 0", "head.Point.Partial = missing < 0"}},
		},
		{
			Name: "backup-always-partial", Scenario: "backup", By: []string{"deadlines"},
			About: "every cut counts as partial, so that no restore point can be drilled",
			Edits: []Edit{{backup + "publish.go", "coordinator.publish", "head.Point.Partial = missing > 0", "head.Point.Partial = missing >= 0"}},
		},
		{
			Name: "backup-continues-cleaned-log", Scenario: "backup", By: by,
			About: "the copy of a compacted log is continued after the cleaner has removed newer tombstones",
			Edits: []Edit{{backup + "copy.go", "logCopy.accept", "c.thinned = c.thinned || h.Count != h.LastOffsetDelta+1", "c.thinned = false"}},
		},
		{
			Name: "backup-deletes-newer-objects", Scenario: "backup", By: by,
			About: "the objects of later cuts are deleted because the oldest kept cut does not name them",
			Edits: []Edit{{backup + "expire.go", "Service.sweep", "case ok && o.Sequence > oldest.Sequence:", "case ok && o.Sequence > oldest.Sequence+1:"}},
		},
		{
			Name: "restore-keeps-transactions-open", Scenario: "backup", By: by,
			About: "a restored cluster waits for the producers of its open transactions",
			Edits: []Edit{{"broker/coordinator/txn/transaction.go", "Machine.precedesRestore", "return producerID >= 0 && producerID < m.cfg.FencedBelow", "return false"}},
		},
	}
}
