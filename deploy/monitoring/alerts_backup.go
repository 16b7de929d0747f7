package monitoring

func backupAlerts() []alert {
	return []alert{
		{"MoldauBackupOld",
			`max by (cluster) (moldau_backup_age_seconds) > 300 + ` +
				`max by (cluster) (moldau_backup_interval_seconds or 0 * moldau_backup_age_seconds)`,
			"1m", "critical", "The newest whole backup is {{ $value | humanizeDuration }} old",
			"A whole backup is more than five minutes overdue. A restore would lose everything that was written since the last one.",
			"Run `moldau backup status`, which shows the cause. Start the offline brokers, or restore the access to the object store." + runbook("Lost store"),
			`moldau_backup_age_seconds{instance="a"}`, ""},
		{"MoldauBackupVerificationFailed", `max by (cluster) (moldau_backup_verification_failed) > 0`,
			"1m", "critical", "A backup failed its verification",
			"A restore point needs an object that is missing or corrupt, or the broker could not read it with the store and the key ring. While new restore points are damaged, the newest whole one and all later ones do not expire.",
			"Run `moldau backup status`, which shows the cause. Find out what changes the store, for example a lifecycle rule. Put a lost tiered object back, or run `moldau store rebuild` for its topic. Then run `moldau backup now` and `moldau backup verify`." + runbook("Lost manifest"),
			`moldau_backup_verification_failed{instance="a"}`, ""},
		{"MoldauRetentionPaused", `max by (cluster) (moldau_retention_paused) > 0`,
			"15m", "warning", "Retention is paused",
			"A restore has set moldau.retention.paused. Time and size limits delete no records, so the disks will fill.",
			"Check the topics' retention, and then run `moldau config alter broker --delete moldau.retention.paused`.",
			`moldau_retention_paused{instance="a"}`, ""},
	}
}
