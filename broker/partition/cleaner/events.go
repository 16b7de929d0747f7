package cleaner

import (
	"log/slog"
	"time"

	"github.com/moldau/moldau/internal/base/waits"
)

// LogCleaned reports that a log was compacted.
type LogCleaned struct {
	Topic                    string
	Partition                int32
	End                      int64 // below this offset each key has only its newest record
	BytesRead, BytesKept     int64
	RecordsRead, RecordsKept int64
	TookMs                   int64
	// HeldAt is the offset of the first expired tombstone or marker that waits for another replica's
	// cleaner, or 0.
	HeldAt int64
	// HeldBy names that replica, unless only this log's own progress holds the tombstone.
	HeldBy waits.Cause

	// The following inputs of the cleaning are not logged. Tail is set if it covered only a segment that
	// was rolled early, which may leave older records of a key below End. Away is the field of Log.
	Tail, Away               bool
	NowMs, DeleteRetentionMs int64
	TopicID                  [16]byte
	Dir                      string // the log directory
}

// Kind returns the name of the event.
func (LogCleaned) Kind() string { return "log-cleaned" }

// Level returns slog.LevelInfo.
func (LogCleaned) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e LogCleaned) Attrs() []slog.Attr {
	attrs := []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("end", e.End),
		slog.Int64("bytes-read", e.BytesRead), slog.Int64("bytes-kept", e.BytesKept),
		slog.Int64("records-read", e.RecordsRead), slog.Int64("records-kept", e.RecordsKept), slog.Int64("ms", e.TookMs),
	}
	if e.HeldAt > 0 {
		attrs = append(attrs, slog.Int64("tombstones-held-from", e.HeldAt))
	}
	if e.HeldBy.Reason != "" {
		attrs = append(attrs, slog.String("held-by", e.HeldBy.Peer), slog.String("held-reason", string(e.HeldBy.Reason)))
	}
	return attrs
}

// CleaningFailed reports that a log cannot be compacted. A corrupt log is skipped until it is repaired,
// its start offset advances or the broker restarts. Other failures are retried.
type CleaningFailed struct {
	Topic     string
	Partition int32
	Err       error
}

// Kind returns the name of the event.
func (CleaningFailed) Kind() string { return "log-cleaning-failed" }

// Level returns slog.LevelError.
func (CleaningFailed) Level() slog.Level { return slog.LevelError }

// Attrs returns the event's attributes.
func (e CleaningFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Any("error", e.Err)}
}

// CleaningWaits reports that a log cannot be compacted because the disk is too full or an
// encryption key is missing. The cleaner retries automatically.
type CleaningWaits struct {
	Topic     string
	Partition int32
	Err       error
	// RetryIn is the time until the next attempt. It grows with the duration of the failed one.
	RetryIn time.Duration
}

// Kind returns the name of the event.
func (CleaningWaits) Kind() string { return "log-cleaning-waits" }

// Level returns slog.LevelWarn.
func (CleaningWaits) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e CleaningWaits) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("retry-ms", e.RetryIn.Milliseconds()), slog.Any("error", e.Err),
	}
}
