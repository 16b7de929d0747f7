package logevents

func backupEvents() []Event {
	progress := []Attr{
		{"source_cluster", "the ID of the cluster that was backed up"}, {"restore_point", "the time of the backup"},
		{"partial", "whether the backup has an older state of some partitions"},
		{"partitions", "the finished partitions"}, {"total_partitions", "the partitions that this node downloads"},
		{"bytes", "the downloaded bytes"}, {"total_bytes", "the bytes that this node downloads"},
	}
	return []Event{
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
			Meaning: "An object of a tiered partition is missing or corrupt in the backup, and `--allow-partial` restores the cluster without it. Consumers get `KAFKA_STORAGE_ERROR` at its offsets.",
			Attrs:   []Attr{{Key: "topic"}, {Key: "partition"}, {Key: "error"}},
			Action:  "If the bucket has an intact version of the object, put it back and restore again. Otherwise move the consumers past the object. Deleting the records up to its end also deletes all earlier records.",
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
