package recovery

import "log/slog"

// LogCut reports that recovery truncated a log at bytes that failed validation.
type LogCut struct {
	Dir       string
	Topic     string
	Partition int32
	Offset    int64  // new log end offset
	Bytes     int64  // bytes truncated
	Reason    string // the failed check
	Kept      string // name of the moldau.damaged-* file that has the bytes, if they were saved
}

func (LogCut) Kind() string      { return "log-cut" }
func (LogCut) Level() slog.Level { return slog.LevelWarn }
func (e LogCut) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("dir", e.Dir), slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)),
		slog.Int64("offset", e.Offset), slog.Int64("bytes", e.Bytes), slog.String("reason", e.Reason), slog.String("kept", e.Kept),
	}
}

// Done reports that a log directory was recovered.
type Done struct {
	Dir        string
	Clean      bool // the last shutdown was clean
	Partitions int
	Replayed   int   // journal entries
	Scanned    int64 // bytes
	TookMs     int64
}

func (Done) Kind() string      { return "log-directory-recovered" }
func (Done) Level() slog.Level { return slog.LevelInfo }
func (e Done) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("dir", e.Dir), slog.Bool("clean", e.Clean), slog.Int("partitions", e.Partitions),
		slog.Int("replayed", e.Replayed), slog.Int64("scanned", e.Scanned), slog.Int64("ms", e.TookMs),
	}
}

// JournalDamaged reports a journal commit that may have been complete and cannot be read.
type JournalDamaged struct {
	Dir      string
	Sequence uint64 // of the commit
	Named    int    // number of partitions that it lists; -1 if the list is unreadable
}

func (JournalDamaged) Kind() string      { return "journal-damaged" }
func (JournalDamaged) Level() slog.Level { return slog.LevelWarn }
func (e JournalDamaged) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("dir", e.Dir), slog.Uint64("sequence", e.Sequence), slog.Int("named", e.Named)}
}

// startIgnored reports a log start offset in Kafka's checkpoint that no other file confirms.
type startIgnored struct {
	Dir        string
	Topic      string
	Partition  int32
	Checkpoint int64
	Start      int64 // the offset that the log keeps
}

func (startIgnored) Kind() string      { return "log-start-checkpoint-ignored" }
func (startIgnored) Level() slog.Level { return slog.LevelWarn }
func (e startIgnored) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("dir", e.Dir), slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)),
		slog.Int64("checkpoint", e.Checkpoint), slog.Int64("start", e.Start),
	}
}
