package keyring

import "log/slog"

// RingInUse reports that a broker uses another version of the cluster's key ring.
type RingInUse struct {
	Version int64
	Master  string
}

// Kind implements event.Event.
func (RingInUse) Kind() string { return "key-ring-in-use" }

// Level returns slog.LevelInfo.
func (RingInUse) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e RingInUse) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int64("version", e.Version), slog.String("master", e.Master)}
}

// Unavailable reports that the node cannot use the master key or store a key ring. It retries.
type Unavailable struct{ Err error }

// Kind implements event.Event.
func (Unavailable) Kind() string { return "encryption-key-unavailable" }

// Level returns slog.LevelWarn.
func (Unavailable) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Unavailable) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.Err)} }
