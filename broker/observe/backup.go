package observe

import "time"

// Backup holds a broker's metrics of backups and restores.
type Backup struct {
	// Enabled reports that the cluster takes backups. Their metrics are exported only then.
	Enabled       bool
	Age, Interval time.Duration
	Partial       bool
	VerifyFailed  bool
	UploadedBytes uint64
	Failures      uint64

	RetentionPaused bool
}

func (e emitter) backup(b *Backup) {
	if b.RetentionPaused {
		e.gauge("moldau_retention_paused", "1 while moldau.retention.paused suspends the retention of all topics, as it does after a restore. Absent otherwise.", 1)
	}
	if !b.Enabled {
		return
	}
	const name = "moldau_backup_"
	partial, failed := 0.0, 0.0
	if b.Partial {
		partial = 1
	}
	if b.VerifyFailed {
		failed = 1
	}
	e.gauge(name+"age_seconds", "Age of the newest whole restore point, or the time since the broker started if there is none.", b.Age.Seconds())
	e.gauge(name+"interval_seconds", "The cluster's value of moldau.backup.interval.ms.", b.Interval.Seconds())
	e.gauge(name+"partial", "1 if the newest restore point does not cover all partitions.", partial)
	e.gauge(name+"verification_failed", "1 from a failed verification of a restore point until a verification of the newest restore point succeeds.", failed)
	e.counter(name+"uploaded_bytes_total", "Bytes of records that this broker uploaded for backups.", b.UploadedBytes)
	e.counter(name+"failures_total", "Backups that failed while this broker coordinated them.", b.Failures)
}
