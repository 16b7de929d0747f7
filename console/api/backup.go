package api

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

const (
	// backupWarningMs is how long a backup may be overdue before the overview warns.
	backupWarningMs = 5 * 60 * 1000
	// backupTimeout is how long the overview waits for the status of backups.
	backupTimeout = 2 * time.Second
)

// backupStatus returns the status of backups. It returns nil if the cluster is unreachable, does
// not support backups, or denies the caller.
func backupStatus(r *request, stale bool) *backupapi.Status {
	if stale {
		return nil
	}
	s, err := admin.NewClient(r.client, backupTimeout).BackupStatus(r.Context())
	if err != nil {
		return nil
	}
	return &s
}

// addBackup warns about overdue or damaged backups and paused retention. s may be nil.
func (v *Verdict) addBackup(s *backupapi.Status) {
	switch {
	case s == nil:
		return
	case s.Enabled && s.AgeMs < 0 && s.Error != "":
		v.add("warn", "There is no whole backup: "+s.Error, "nodes", "")
	case s.Enabled && s.AgeMs > s.IntervalMs+backupWarningMs:
		v.add("warn", fmt.Sprintf("The newest whole backup is %s old. %s", formatDuration(s.AgeMs), s.Error), "nodes", "")
	}
	if s.VerifyError != "" {
		v.add("warn", "The verification of a backup failed: "+s.VerifyError, "nodes", "")
	}
	if s.RetentionPaused {
		v.add("warn", "Retention is paused, as it is after a restore. To resume it, delete the broker default moldau.retention.paused.", "nodes", "")
	}
}
