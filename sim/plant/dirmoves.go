package plant

// dirMoves returns the bugs in moves between log directories.
func dirMoves() []Plant {
	const logdir = "broker/storage/seglog/logdir/"
	by := []string{"log-order", "liveness", "anomalies", "idempotence", "retention"}
	return []Plant{
		{
			Name: "move-copy-not-synced", Scenario: "dir-moves", By: by,
			About: "a replica switches to a copy whose segments are not durable",
			Edits: []Edit{{logdir + "futurecopy.go", "copier.sync", "err := c.to.disk.Sync(f, durable.PromiseSegment)", "err := error(nil)"}},
		},
		{
			Name: "move-without-departure", Scenario: "dir-moves", By: by,
			About: "a replica switches to its copy without a marker in the old log directory, so a restart returns to the old log",
			Edits: []Edit{{logdir + "future.go", "Future.Commit", "if err := d.writeMarker(d.departurePath(old.id, f.to.ID())); err != nil {", "if err := d.Err(); err != nil {"}},
		},
		{
			Name: "move-keeps-old-journal", Scenario: "dir-moves", By: by,
			About: "the journal's record of a log's deletion applies to the same log when it moves back",
			Edits: []Edit{{logdir + "future.go", "background.forgetDeleted", "if b.unsynced == nil && deletions == b.deletionsForgotten {", "if b.unsynced == nil {"}},
		},
		{
			Name: "move-forgets-producers", Scenario: "dir-moves", By: by,
			About: "a moved log loses its producer state, so a retried batch is appended twice after a restart",
			Edits: []Edit{{logdir + "future.go", "Future.Freeze", "if t.producers != nil {", "if t.producers != nil && t.end < 0 {"}},
		},
	}
}
