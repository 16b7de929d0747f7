package relay

import "log/slog"

// UsingStore reports that a follower has verified a probe, and accepts a leader's records through the store.
type UsingStore struct {
	Leader int32
}

// Kind returns the name of the event.
func (UsingStore) Kind() string { return "store-path-used" }

// Level returns slog.LevelInfo.
func (UsingStore) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the fields of the event.
func (e UsingStore) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("leader", int(e.Leader))}
}

// FellBack reports that a follower requests a leader's records over the network, because the store fails.
type FellBack struct {
	Leader int32
	Err    error
}

// Kind returns the name of the event.
func (FellBack) Kind() string { return "store-path-fallback" }

// Level returns slog.LevelWarn.
func (FellBack) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the fields of the event.
func (e FellBack) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("leader", int(e.Leader)), slog.Any("error", e.Err)}
}

// UploadFailed reports the first of a series of failed uploads.
type UploadFailed struct {
	Err error
}

// Kind returns the name of the event.
func (UploadFailed) Kind() string { return "bundle-upload-failed" }

// Level returns slog.LevelWarn.
func (UploadFailed) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the fields of the event.
func (e UploadFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.Any("error", e.Err)}
}

// SweepFailed reports that expired bundles could not be listed or deleted.
type SweepFailed struct {
	Err error
}

// Kind returns the name of the event.
func (SweepFailed) Kind() string { return "bundle-deletion-failed" }

// Level returns slog.LevelWarn.
func (SweepFailed) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the fields of the event.
func (e SweepFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.Any("error", e.Err)}
}
