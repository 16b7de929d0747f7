package backup

import (
	"log/slog"

	"github.com/moldau/moldau/broker/remote/backup/catalog"
)

// Started reports an attempt to take a backup. TimeMs becomes the time of its restore point.
type Started struct{ TimeMs int64 }

// Kind implements event.Event.
func (Started) Kind() string { return "backup-started" }

// Level returns slog.LevelDebug.
func (Started) Level() slog.Level { return slog.LevelDebug }

// Attrs implements event.Event.
func (e Started) Attrs() []slog.Attr { return []slog.Attr{slog.Int64("time-ms", e.TimeMs)} }

// Expiring reports that the restore points before a sequence number are about to expire.
type Expiring struct{ Oldest int64 }

// Kind implements event.Event.
func (Expiring) Kind() string { return "backup-expiring" }

// Level returns slog.LevelDebug.
func (Expiring) Level() slog.Level { return slog.LevelDebug }

// Attrs implements event.Event.
func (e Expiring) Attrs() []slog.Attr { return []slog.Attr{slog.Int64("oldest", e.Oldest)} }

// Failed reports that a backup failed or does not cover all partitions.
type Failed struct{ Err error }

// Kind implements event.Event.
func (Failed) Kind() string { return "backup-failed" }

// Level returns slog.LevelWarn.
func (Failed) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Failed) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.Err)} }

// Resumed reports the first whole backup after a failed or partial one.
type Resumed struct{}

// Kind implements event.Event.
func (Resumed) Kind() string { return "backup-resumed" }

// Level returns slog.LevelInfo.
func (Resumed) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (Resumed) Attrs() []slog.Attr { return nil }

// ExpiryFailed reports that expired backups could not be deleted.
type ExpiryFailed struct{ Err error }

// Kind implements event.Event.
func (ExpiryFailed) Kind() string { return "backup-expiry-failed" }

// Level returns slog.LevelWarn.
func (ExpiryFailed) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e ExpiryFailed) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.Err)} }

// PolicyDiffers reports that the cluster's backup policy overrides this broker's properties.
type PolicyDiffers struct{ Cluster catalog.Policy }

// Kind implements event.Event.
func (PolicyDiffers) Kind() string { return "backup-policy-differs" }

// Level returns slog.LevelWarn.
func (PolicyDiffers) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e PolicyDiffers) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("interval_ms", e.Cluster.IntervalMs), slog.Int64("retention_ms", e.Cluster.RetentionMs)}
}

// VerifyFailed reports that a restore point is damaged, or could not be read as a restore would.
type VerifyFailed struct {
	Point int64
	Err   error
}

// Kind implements event.Event.
func (VerifyFailed) Kind() string { return "backup-verification-failed" }

// Level returns slog.LevelError.
func (VerifyFailed) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e VerifyFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("number", e.Point), slog.Any("error", e.Err)}
}
