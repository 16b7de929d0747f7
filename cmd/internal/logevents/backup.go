package logevents

func backupEvents() []Event {
	progress := []Attr{
		{"source_cluster", "the ID of the cluster that was backed up"}, {"restore_point", "the time of the backup"},
		{"partial", "whether the backup has an older state of some partitions"},
		{"partitions", "the finished partitions"}, {"total_partitions", "the partitions that this node downloads"},
		{"bytes", "the downloaded bytes"}, {"total_bytes", "the bytes that this node downloads"},
		{"omitted", "the number of `restore-object-omitted` events since the node started"},
	}
	return []Event{
		{
			Name:    "backup-started",
			Level:   "DEBUG",
			Meaning: "The backup coordinator has started an attempt to take a backup.",
			Attrs:   []Attr{{"time-ms", "the time of the restore point, if the attempt succeeds"}},
			Action:  "None.",
		},
		{
			Name:    "backup-expiring",
			Level:   "DEBUG",
			Meaning: "The backup coordinator is about to let old restore points expire.",
			Attrs:   []Attr{{"oldest", "the sequence number of the oldest restore point that stays"}},
			Action:  "None.",
		},
		{
			Name:    "backup-failed",
			Level:   "WARN",
			Meaning: "A backup failed, or it does not cover all partitions. The coordinator keeps trying, and does not log every failure.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "Run `moldau backup status`. Start the offline brokers, or restore the access to the object store.",
		},
		{
			Name:    "backup-resumed",
			Level:   "INFO",
			Meaning: "A whole backup was stored after a failed or partial one.",
			Action:  "None.",
		},
		{
			Name:    "backup-expiry-failed",
			Level:   "WARN",
			Meaning: "Expired backups could not be deleted, so the object store grows. The broker keeps trying.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "Check that the credentials may list and delete objects.",
		},
		{
			Name:    "backup-policy-differs",
			Level:   "WARN",
			Meaning: "The cluster takes backups with another policy than this broker's `moldau.backup.*` properties describe. The broker follows the cluster.",
			Attrs:   []Attr{{"interval_ms", "the cluster's interval"}, {"retention_ms", "the cluster's retention"}},
			Action:  "Give all brokers the same properties. `moldau backup status` lists the brokers that have enabled backups.",
		},
		{
			Name:    "backup-verification-failed",
			Level:   "ERROR",
			Meaning: "A restore point needs an object that is missing or corrupt, or it could not be read with the store and the key ring.",
			Attrs:   []Attr{{"number", "the number of the restore point"}, {Key: "error"}},
			Action:  "See [Damaged restore points](../how-to/restore-a-cluster.md#damaged-restore-points).",
		},
		{
			Name:    "restore-progress",
			Level:   "INFO",
			Meaning: "The node is downloading its partitions from a backup. It logs this event every five seconds.",
			Attrs:   progress,
			Action:  "None.",
		},
		{
			Name:    "restore-downloaded",
			Level:   "INFO",
			Meaning: "The node has downloaded its partitions. It builds their indexes and then joins the cluster.",
			Attrs:   progress,
			Action:  "None.",
		},
		{
			Name:    "restore-not-pinned",
			Level:   "WARN",
			Meaning: "The node cannot write to the store of the backup. If the source cluster is running, it may delete the restore point during the restore, which then fails.",
			Attrs:   []Attr{{Key: "error"}},
			Action:  "None, if the source cluster is not running or the restore point expires after the restore.",
		},
		{
			Name:    "restore-object-omitted",
			Level:   "ERROR",
			Meaning: "An object is missing or corrupt in the backup, and `--allow-partial` restores the cluster without its records. Consumers skip their offsets, or get `KAFKA_STORAGE_ERROR` if the object is tiered.",
			Attrs: []Attr{
				{Key: "topic"}, {Key: "partition"}, {"from", "the first lost offset"}, {"to", "the offset after the last lost offset"},
				{"tiered", "whether the object belongs to tiered storage"},
				{"aborted_producers", "the producers whose transactions were open at the first lost offset, and were aborted"}, {Key: "error"},
				{"remedy", "only for `__transaction_state`"},
			},
			Action: "If the bucket has an intact version of the object, put it back and restore again. Otherwise write the lost records again if their source still has them, and move the consumers past a tiered object. " +
				"If the topic is `__transaction_state`, transactions can hang in any topic: run `moldau txn find-hanging --older 1s` before you start the applications, and abort them.",
		},
		{
			Name:    "restore-watching-source",
			Level:   "INFO",
			Meaning: "The newest restore point is recent, so the restore waits for another to find out whether the original cluster is still running.",
			Attrs:   []Attr{{Key: "limit"}},
			Action:  "None. With `--drill`, the restore does not wait.",
		},
		{
			Name:    "restore-drill",
			Level:   "WARN",
			Meaning: "`moldau.drill` is set, because the restore had `--drill` or the original cluster may still be running. The restored connectors and mirrors are paused.",
			Attrs:   []Attr{{Key: "remedy"}},
			Action:  "If this cluster replaces the original one, resume the connectors, and run `moldau config alter broker --delete moldau.drill`.",
		},
		{
			Name:    "retention-paused",
			Level:   "WARN",
			Meaning: "`moldau.retention.paused` is set, as it is after a restore. Time and size limits delete no records.",
			Attrs:   []Attr{{Key: "remedy"}},
			Action:  "Check the topics' retention, and then run `moldau config alter broker --delete moldau.retention.paused`.",
		},
	}
}
