package logevents

// Catalog returns all log events, in the order of the reference page.
func Catalog() []Section {
	return []Section{
		{"Startup and shutdown", lifecycleEvents()},
		{"Controllers and the metadata quorum", controllerEvents()},
		{"Leaders and elections", electionEvents()},
		{"Replication", replicationEvents()},
		{"Log directories and disks", diskEvents()},
		{"Crash recovery and corruption", recoveryEvents()},
		{"Self-repair", repairEvents()},
		{"Moves between log directories", moveEvents()},
		{"Retention and compaction", retentionEvents()},
		{"Tiered storage", tierEvents()},
		{"Consumer groups, transactions and topics", coordinatorEvents()},
		{"Share groups", shareEvents()},
		{"Schema validation", schemaEvents()},
		{"Encryption", encryptionEvents()},
		{"Backup and restore", backupEvents()},
		{"Connections and authentication", connectionEvents()},
	}
}
