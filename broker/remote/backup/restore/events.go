package restore

import (
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// Progress reports how much of its part of a backup a node has downloaded.
type Progress struct {
	Cluster                     string
	Point                       backupapi.Point
	Partitions, TotalPartitions int64
	Bytes, TotalBytes           int64
	Omitted                     int64 // the number of ObjectOmitted events of this run
}

// Kind implements event.Event.
func (Progress) Kind() string { return "restore-progress" }

// Level returns slog.LevelInfo.
func (Progress) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e Progress) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("source_cluster", e.Cluster), slog.String("restore_point", e.Point.Time()), slog.Bool("partial", e.Point.Partial),
		slog.Int64("partitions", e.Partitions), slog.Int64("total_partitions", e.TotalPartitions),
		slog.Int64("bytes", e.Bytes), slog.Int64("total_bytes", e.TotalBytes), slog.Int64("omitted", e.Omitted),
	}
}

// Downloaded reports that a node has downloaded its part of a backup.
type Downloaded struct{ Progress }

// Kind implements event.Event.
func (Downloaded) Kind() string { return "restore-downloaded" }

// NotPinned reports that a restore could not ask the source cluster to keep the restore point.
type NotPinned struct{ Err error }

// Kind implements event.Event.
func (NotPinned) Kind() string { return "restore-not-pinned" }

// Level returns slog.LevelWarn.
func (NotPinned) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e NotPinned) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.Err)} }

// ObjectOmitted reports that a restore has left out the offsets of a missing or corrupt piece.
type ObjectOmitted struct {
	Topic string
	Piece Piece
	// Aborted lists the producers whose transactions were open before the piece.
	Aborted []int64
	Err     error
}

// Kind implements event.Event.
func (ObjectOmitted) Kind() string { return "restore-object-omitted" }

// Level returns slog.LevelError.
func (ObjectOmitted) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e ObjectOmitted) Attrs() []slog.Attr {
	attrs := []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Piece.ID.Partition)), slog.Int64("from", e.Piece.From), slog.Int64("to", e.Piece.To),
		slog.Bool("tiered", e.Piece.Tiered), slog.String("aborted_producers", fmt.Sprint(e.Aborted)), slog.Any("error", e.Err),
	}
	if e.Topic == kafka.TransactionsTopicName {
		attrs = append(attrs, slog.String("remedy", "transactions can hang in any topic; before you start the applications, run: moldau txn find-hanging --older 1s"))
	}
	return attrs
}

// RetentionPaused reports that time and size limits delete no records.
type RetentionPaused struct{}

// Kind implements event.Event.
func (RetentionPaused) Kind() string { return "retention-paused" }

// Level returns slog.LevelWarn.
func (RetentionPaused) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (RetentionPaused) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("remedy", "check the topics' retention, and then run: moldau config alter broker --delete moldau.retention.paused")}
}
