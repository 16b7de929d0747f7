package shard

import "log/slog"

// ReplicaDirMove identifies a move of a replica between two log directories.
type ReplicaDirMove struct {
	Topic     string
	Partition int32
	From, To  string
}

// ReplicaDirMoveStarted reports that a replica is being copied to another log directory.
type ReplicaDirMoveStarted struct{ ReplicaDirMove }

// Kind returns the name of the event.
func (ReplicaDirMoveStarted) Kind() string { return "log-dir-move-started" }

// Level returns slog.LevelInfo.
func (ReplicaDirMoveStarted) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the move.
func (e ReplicaDirMoveStarted) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.String("from", e.From), slog.String("to", e.To)}
}

// ReplicaDirMoved reports that a replica is in its new log directory.
type ReplicaDirMoved struct {
	ReplicaDirMove
	Bytes int64
}

// Kind returns the name of the event.
func (ReplicaDirMoved) Kind() string { return "log-dir-move-completed" }

// Level returns slog.LevelInfo.
func (ReplicaDirMoved) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the move and its size.
func (e ReplicaDirMoved) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.String("from", e.From), slog.String("to", e.To), slog.Int64("bytes", e.Bytes)}
}

// ReplicaDirMoveEnded reports that a move was canceled or has failed.
type ReplicaDirMoveEnded struct {
	ReplicaDirMove
	Err error
}

// Kind returns the name of the event.
func (ReplicaDirMoveEnded) Kind() string { return "log-dir-move-abandoned" }

// Level returns slog.LevelWarn.
func (ReplicaDirMoveEnded) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the move and the reason.
func (e ReplicaDirMoveEnded) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.String("from", e.From), slog.String("to", e.To), slog.Any("error", e.Err)}
}
