package logdir

import "log/slog"

// DirectoryOffline reports that a log directory went offline.
type DirectoryOffline struct {
	Dir string
	Err error
}

func (DirectoryOffline) Kind() string      { return "log-directory-offline" }
func (DirectoryOffline) Level() slog.Level { return slog.LevelError }
func (e DirectoryOffline) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("error", e.Err.Error())}
}

// stallChanged reports that a disk has stalled or recovered.
type stallChanged struct {
	Dir     string
	Stalled bool
}

func (stallChanged) Kind() string      { return "log-directory-stalled" }
func (stallChanged) Level() slog.Level { return slog.LevelWarn }
func (e stallChanged) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.Bool("stalled", e.Stalled)}
}

// writesChosen reports whether a log directory bypasses the page cache.
type writesChosen struct {
	Dir string
	// Buffered is the reason why all writes use the page cache. It is nil if they do not.
	Buffered error
}

func (writesChosen) Kind() string      { return "log-directory-writes" }
func (writesChosen) Level() slog.Level { return slog.LevelInfo }
func (e writesChosen) Attrs() []slog.Attr {
	if e.Buffered == nil {
		return []slog.Attr{slog.String("dir", e.Dir), slog.String("writes", "direct")}
	}
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("writes", "buffered"), slog.String("reason", e.Buffered.Error())}
}

// NoSpace reports that an append found the file system full. The partition rejects appends until
// space is available.
type NoSpace struct {
	Dir       string
	Topic     string
	Partition int32
	Offset    int64
}

func (NoSpace) Kind() string      { return "log-no-space" }
func (NoSpace) Level() slog.Level { return slog.LevelError }
func (e NoSpace) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("offset", e.Offset)}
}

// awaitsSpace reports that a change that cannot be rejected has found the file system full.
type awaitsSpace struct {
	Dir string
	Err error
}

func (awaitsSpace) Kind() string      { return "log-awaits-space" }
func (awaitsSpace) Level() slog.Level { return slog.LevelError }
func (e awaitsSpace) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("error", e.Err.Error())}
}

// NoFiles reports that the process has run out of file descriptors. Until one is available, the log
// directory rejects appends and reads that must open a file, and other work may wait.
type NoFiles struct {
	Dir string
	Err error
}

func (NoFiles) Kind() string      { return "log-no-files" }
func (NoFiles) Level() slog.Level { return slog.LevelError }
func (e NoFiles) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.String("error", e.Err.Error())}
}
