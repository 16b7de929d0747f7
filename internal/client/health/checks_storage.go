package health

import (
	"strings"

	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func storageChecks() []check {
	return []check{
		{
			id: "disk-offline", severity: Broken, alerts: "MoldauLogDirectoryFailed", page: "nodes", manual: "recover-from-failures.md#failed-disk",
			when:   "A log directory is offline.",
			remedy: "Repair or replace the disk, and restart the node. The command shows its log directories.",
			run:    disksOffline,
		},
		{
			id: "disk-full", severity: Broken, alerts: "MoldauDiskFull", page: "nodes", manual: "disaster-runbook.md#full-disk",
			when:   "A log directory rejects writes because it has no space.",
			remedy: "Enlarge the disk, lower a topic's retention, or delete a topic. The command shows the disk usage.",
			metric: "moldau_disk_full",
			each:   onDisk("Log directory %s of broker %s is full, so its partitions reject writes."),
		},
		{
			id: "disk-filling", severity: Warning, page: "nodes", manual: "disaster-runbook.md#full-disk",
			when:   "A disk has less than 5% and less than 10 GiB free. The console also warns seven days before the recent growth fills it.",
			remedy: "Enlarge the disk, or lower a topic's retention. The command shows the disk usage.",
			run:    disksFilling,
		},
		{
			id: "disk-stalled", severity: Warning, alerts: "MoldauSyncsHang", page: "nodes", manual: "recover-from-failures.md#failed-disk",
			when:   "A sync has been running for five seconds.",
			remedy: "Check the host's kernel log, and other processes that use the disk. The command shows the log directories.",
			metric: "moldau_disk_sync_running_ms",
			each:   onDisk("Log directory %s of broker %s is stalled, so acknowledgements are delayed."),
		},
		{
			id: "no-good-copy", severity: Broken, alerts: "MoldauNoGoodCopy", page: "nodes", manual: "disaster-runbook.md#no-good-copy",
			when:   "Corrupt records have no good copy.",
			remedy: "Start all offline brokers, and repeat the repair with the command. If it fails, add the topic, --partition and --accept-loss.",
			metric: "moldau_corruption_missing_offsets",
			each:   onBroker("topic verify", "Broker %s has corrupt records without a good copy. Consumers cannot read past them."),
		},
		{
			id: "corruption", severity: Warning, alerts: "MoldauCorruptionNotRepaired", page: "nodes", manual: "repair-corrupt-replicas.md",
			when:   "A corrupt replica is not repaired yet.",
			remedy: "Verify and repair the replicas.",
			metric: "moldau_corruption_replicas",
			each:   onBroker("topic verify", "Broker %s has corrupt replicas."),
		},
		{
			id: "corruption-found", severity: Risk, alerts: "MoldauCorruptionFound", page: "nodes", manual: "repair-corrupt-replicas.md",
			when:   "A broker has recently found corruption.",
			remedy: "Check the host's disks and kernel log. The command verifies all replicas.",
			metric: "moldau_corruption_found_total",
			each:   onBroker("topic verify", "Broker %s has found corruption. Its disk may be failing."),
		},
		{
			id: "compaction-failed", severity: Warning, page: "nodes", manual: "configure-retention-and-compaction.md",
			when:   "A log cannot be compacted.",
			remedy: "The node's log gives the cause. If that is corruption, the command repairs it.",
			metric: "kafka_log_logcleanermanager_uncleanable_partitions_count",
			each:   onBroker("topic verify", "Broker %s cannot compact some logs."),
		},
		{
			id: "store-unavailable", severity: Broken, alerts: "MoldauStoreUnavailable", page: "nodes", manual: "disaster-runbook.md#lost-store",
			when:   "A broker's last check of the object store failed.",
			remedy: "Restore the access to the store; the log event store-unavailable gives the cause. The command shows what is not uploaded.",
			metric: "moldau_store_up",
			each:   storeUnavailable,
		},
		{
			id: "uploads-late", severity: Warning, alerts: "MoldauTierUploadsLate", page: "topics", manual: "tiered-storage.md#troubleshooting",
			when:   "An upload of a tiered partition has been due for ten minutes.",
			remedy: "Fix the cause in the log event tier-update-failed. The command shows what is not uploaded.",
			metric: "moldau_tier_upload_lag_seconds",
			each:   uploadsLate,
		},
		{
			id: "object-damaged", severity: Broken, alerts: "MoldauTierObjectDamaged", page: "nodes", manual: "disaster-runbook.md#lost-manifest",
			when:   "A read has recently found a missing or corrupt object.",
			remedy: "Put back the object in the log event tier-read-failed, or rebuild its topic's manifest. The command lists the tiered topics.",
			metric: "moldau_tier_damaged_reads_total",
			each:   onBroker("topic storage", "Broker %s could not read tiered records because an object is missing or corrupt."),
		},
		{
			id: "unconfirmed-removal", severity: Warning, alerts: "MoldauTierUnconfirmedRemoval", page: "nodes",
			manual: "tiered-storage.md#the-store-is-unavailable",
			when:   "A nearly full disk has recently removed uploaded segments during an outage of the object store.",
			remedy: "Add disk space, and restore the access to the store. The command lists the tiered topics.",
			metric: "moldau_tier_unconfirmed_removals_total",
			each:   onBroker("topic storage", "Broker %s removed segments that the object store could not confirm."),
		},
		{
			id: "records-set-aside", severity: Warning, alerts: "MoldauTierRecordsSetAside", page: "topics", manual: "tiered-storage.md#records-that-are-set-aside",
			when: "The object store has records that a partition has lost.",
			remedy: "Download the segments below set-aside/ in the store, produce the records that you need again, and then delete the segments. " +
				"If there are none, follow the log event store-has-unknown-objects. The command shows the topic's storage.",
			metric: "moldau_tier_set_aside_objects",
			each:   recordsSetAside,
		},
		{
			id: "store-path-fallback", severity: Warning, alerts: "MoldauStorePathFallback", page: "nodes", manual: "reduce-traffic-between-zones.md#troubleshooting",
			when:   "Topics that should replicate through the object store have used the network for a minute.",
			remedy: "Fix the cause in the log event store-path-fallback. Until then, the traffic between zones is billed. The command shows the racks.",
			metric: "moldau_replication_store_fallback_seconds",
			each:   storePathFallback,
		},
		{
			id: "bundle-deletions-fail", severity: Warning, alerts: "MoldauBundleDeletionsFail", page: "nodes",
			manual: "reduce-traffic-between-zones.md#troubleshooting",
			when:   "A broker's last attempt to find or delete the expired bundles of replication failed.",
			remedy: "Fix the cause in the log event bundle-deletion-failed. The command shows the brokers.",
			metric: "moldau_replication_store_deletions_failing",
			each:   onBroker("cluster status", "Broker %s cannot delete expired bundles, which remain billed."),
		},
		{
			id: "store-path-small-batches", severity: Warning, page: "topics", manual: "reduce-traffic-between-zones.md#configure-the-producers",
			when:   "A topic that replicates through the object store gets more than ten batches per second, with an average below 32 KiB. This needs two checks that are a minute apart.",
			remedy: "Raise batch.size and linger.ms of its producers, because small batches limit their throughput on this path. The command shows the topic.",
			metric: "moldau_replication_store_small_batch_rate",
			each:   smallBatches,
		},
		{
			id: "backup-failing", severity: Warning, page: "backups", manual: "restore-a-cluster.md",
			when:   "The last backup failed or was partial.",
			remedy: "Start the offline brokers, or restore the access to the store. Then take a backup.",
			run:    backupFailing,
		},
		{
			id: "backup-old", severity: Broken, alerts: "MoldauBackupOld", page: "backups", manual: "restore-a-cluster.md",
			when:   "A whole backup is five minutes overdue, or backups fail and there is no whole one.",
			remedy: "Start the offline brokers, or restore the access to the store. Then take a backup.",
			run:    backupOld,
		},
		{
			id: "backup-damaged", severity: Broken, alerts: "MoldauBackupVerificationFailed", page: "backups", manual: "disaster-runbook.md#lost-manifest",
			when:   "The last verification of a backup failed.",
			remedy: "Find out what changes the store. Then take a full backup, and verify it.",
			run:    backupDamaged,
		},
		{
			id: "retention-paused", severity: Warning, alerts: "MoldauRetentionPaused", page: "nodes", manual: "restore-a-cluster.md",
			when:   "`moldau.retention.paused` is set.",
			remedy: "Check the topics' retention, and then resume it.",
			run:    retentionPaused,
		},
		{
			id: "key-unavailable", severity: Broken, alerts: "MoldauEncryptionKeyUnavailable", page: "nodes", manual: "encrypt-data-at-rest.md",
			when:   "A broker cannot use the master key or store the key ring.",
			remedy: "Restore the key file, or the access to the key server or the store. The command shows the error.",
			metric: "moldau_encryption_key_unavailable",
			each:   onBroker("keys status --no-scan", "Broker %s cannot use the master key or store the key ring."),
		},
		{
			id: "master-key-lost", severity: Broken, page: "nodes", manual: "encrypt-data-at-rest.md",
			when:   "The master key no longer opens the key ring of a running broker.",
			remedy: "Do not stop the node. Restore the key file, or the access to the key server. The command shows the required key.",
			run:    masterKeysLost,
		},
		{
			id: "key-errors", severity: Broken, alerts: "MoldauEncryptionKeyUnavailable", page: "nodes", manual: "encrypt-data-at-rest.md",
			when:   "A broker has recently failed to encrypt or decrypt records.",
			remedy: "Give the node its master keys. The command shows the keys of each node.",
			metric: "moldau_encryption_key_errors_total",
			each:   onBroker("keys status --no-scan", "Broker %s could not encrypt or decrypt some records."),
		},
		{
			id: "keys-incomplete", severity: Warning, alerts: "MoldauEncryptionIncomplete", page: "nodes", manual: "encrypt-data-at-rest.md",
			when:   "Enabling encryption, a rotation or shredding is not complete.",
			remedy: "Start the nodes that the command lists, or give them the master key.",
			metric: "moldau_encryption_incomplete",
			each:   keysIncomplete,
		},
	}
}

const (
	dayMs              = 24 * 60 * 60 * 1000
	diskForecastMs     = 7 * dayMs
	diskFreePercentMin = 5
	diskFreeBytesMin   = 10 << 30
	backupOverdueMs    = 5 * 60 * 1000
)

func disksOffline(e *evaluation) {
	for _, b := range e.Brokers {
		for _, dir := range b.Dirs {
			if !dir.Offline {
				continue
			}
			f := e.add(id(b.ID), e.command("broker log-dirs", id(b.ID)), "Log directory %s of broker %d is offline.", dir.Path, b.ID)
			for _, problem := range b.problems() {
				if strings.HasPrefix(problem, "log directory "+dir.Path+" ") {
					f.Detail = problem
				}
			}
		}
	}
}

// onDisk returns a function that adds a finding. format receives the log directory and the broker's ID.
func onDisk(format string) func(*evaluation, sample) {
	return func(e *evaluation, s sample) {
		e.add(s.broker, e.command("broker log-dirs", s.broker), format, s.Labels["logdirectory"], s.broker)
	}
}

func disksFilling(e *evaluation) {
	for _, b := range e.Brokers {
		command := e.command("broker log-dirs", id(b.ID))
		for _, dir := range b.Dirs {
			if !dir.Offline && dir.UsableBytes >= 0 && dir.UsableBytes < min(dir.TotalBytes/100*diskFreePercentMin, diskFreeBytesMin) {
				e.add(id(b.ID), command, "Log directory %s of broker %d has only %d MiB free.", dir.Path, b.ID, dir.UsableBytes>>20)
			}
		}
		if e.History == nil {
			continue
		}
		if left, ok := e.History.FullInMs[b.ID]; ok && left < diskForecastMs {
			e.add(id(b.ID), command, "At the current rate, the disk of broker %d will be full in %s.", b.ID, Duration(left))
		}
	}
}

func storeUnavailable(e *evaluation, s sample) {
	if s.Value == 0 {
		e.add(s.broker, e.command("topic storage"), "Broker %s cannot use the object store, so it cannot upload records or read uploaded records.", s.broker)
	}
}

func uploadsLate(e *evaluation, s sample) {
	e.addTopics([]string{s.Labels["topic"]}, "topic storage", "The uploads of topic %s are more than ten minutes late.")
}

func recordsSetAside(e *evaluation, s sample) {
	topic := s.Labels["topic"]
	if topic == healthapi.UnknownTopic {
		e.add("", e.command("topic storage"), "The object store has records of a topic that the cluster's metadata does not contain.")
		return
	}
	e.addTopics([]string{topic}, "topic storage", "Topic %s has lost records, which are set aside in the object store.")
}

func storePathFallback(e *evaluation, s sample) {
	e.add(s.broker, e.command("cluster status"), "Broker %s gets the records of broker %s over the network, because the object store fails.", s.broker, s.Labels["leader"])
}

func smallBatches(e *evaluation, s sample) {
	e.addTopics([]string{s.Labels["topic"]}, "topic describe", "The batches of topic %s are too small for replication through the object store.")
}

func backupFailing(e *evaluation) {
	if b := e.Backup; b != nil && b.Enabled && b.Error != "" && b.AgeMs >= 0 && b.AgeMs <= b.IntervalMs+backupOverdueMs {
		e.add("", e.command("backup now"), "The last backup failed or was partial.").Detail = b.Error
	}
}

func backupOld(e *evaluation) {
	var waitedMs int64 // since the brokers started, if there is no whole backup
	for _, s := range e.samples["moldau_backup_age_seconds"] {
		waitedMs = max(waitedMs, int64(s.Value*1000))
	}
	switch b := e.Backup; {
	case b == nil || !b.Enabled:
	case b.AgeMs < 0 && (b.Error != "" || waitedMs > b.IntervalMs+backupOverdueMs):
		e.add("", e.command("backup now"), "There is no whole backup.").Detail = b.Error
	case b.AgeMs > b.IntervalMs+backupOverdueMs:
		e.add("", e.command("backup now"), "The newest whole backup is %s old.", Duration(b.AgeMs)).Detail = b.Error
	}
}

func backupDamaged(e *evaluation) {
	if e.Backup != nil && e.Backup.VerifyError != "" {
		e.add("", e.command("backup now --full")+" && "+e.command("backup verify"), "The verification of a backup failed.").Detail = e.Backup.VerifyError
	}
}

func retentionPaused(e *evaluation) {
	if e.Backup != nil && e.Backup.RetentionPaused {
		e.add("", e.command("config alter broker --delete moldau.retention.paused"), "Retention is paused, as it is after a restore, so the disks will fill.")
	}
}

func keysIncomplete(e *evaluation, _ sample) {
	e.add("", e.command("keys status --no-scan"), "A change of the encryption keys is not complete. The old master keys are still needed.")
}

// MasterKeyProblem starts the problem that a broker reports if the probe of its master key fails.
const MasterKeyProblem = "master key: "

func masterKeysLost(e *evaluation) {
	for _, b := range e.Brokers {
		for _, problem := range b.problems() {
			if why, ok := strings.CutPrefix(problem, MasterKeyProblem); ok {
				e.add(id(b.ID), e.command("keys status --no-scan"), "Broker %d cannot use its master key, so it could not start again.", b.ID).Detail = why
			}
		}
	}
}
