package tier

import (
	"errors"
	"log/slog"

	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/disk/object"
)

// needsOperator reports whether a retry is unlikely to fix an error.
func needsOperator(err error) bool {
	return remote.Damaged(err) || object.Misconfigured(err) || errors.Is(err, ErrWrongStore) || errors.Is(err, errNoStore) || errors.Is(err, errOlderMetadata)
}

// StoreUnavailable reports that the store cannot be used.
type StoreUnavailable struct {
	Store string
	Err   error
}

// Kind implements event.Event.
func (StoreUnavailable) Kind() string { return "store-unavailable" }

// Level implements event.Event.
func (e StoreUnavailable) Level() slog.Level {
	if needsOperator(e.Err) {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// Attrs implements event.Event.
func (e StoreUnavailable) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("store", e.Store), slog.Any("error", e.Err)}
}

// Lasts implements event.Lasting.
func (StoreUnavailable) Lasts() (string, bool) { return "store unavailable", true }

// StoreAvailable reports that the store can be used again.
type StoreAvailable struct{ Store string }

// Kind implements event.Event.
func (StoreAvailable) Kind() string { return "store-available" }

// Level implements event.Event.
func (StoreAvailable) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e StoreAvailable) Attrs() []slog.Attr { return []slog.Attr{slog.String("store", e.Store)} }

// Lasts implements event.Lasting.
func (StoreAvailable) Lasts() (string, bool) { return "store unavailable", false }

// JobFailed reports that objects could not be uploaded or deleted. Topic is empty for the objects of
// deleted topics.
type JobFailed struct {
	Topic     string
	Partition int32
	Err       error
}

// Kind implements event.Event.
func (JobFailed) Kind() string { return "tier-update-failed" }

// Level implements event.Event.
func (e JobFailed) Level() slog.Level {
	if needsOperator(e.Err) {
		return slog.LevelError
	}
	return slog.LevelWarn
}

// Attrs implements event.Event.
func (e JobFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Any("error", e.Err)}
}

// Lasts implements event.Lasting.
func (e JobFailed) Lasts() (string, bool) {
	return "tier update failed: " + e.Level().String() + " " + e.Topic, true
}

// RecordsLost reports that the offsets in [From, To) are neither in the store nor on the leader.
type RecordsLost struct {
	Topic     string
	Partition int32
	From, To  int64
}

// Kind implements event.Event.
func (RecordsLost) Kind() string { return "tier-records-lost" }

// Level implements event.Event.
func (RecordsLost) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e RecordsLost) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("from", e.From), slog.Int64("to", e.To)}
}

// UnconfirmedRemoved reports that a nearly full disk has removed the uploaded offsets in [From, To) while the store
// could not confirm their objects.
type UnconfirmedRemoved struct {
	Topic     string
	Partition int32
	From, To  int64
}

// Kind implements event.Event.
func (UnconfirmedRemoved) Kind() string { return "tier-unconfirmed-segments-removed" }

// Level implements event.Event.
func (UnconfirmedRemoved) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e UnconfirmedRemoved) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)),
		slog.Int64("from", e.From), slog.Int64("to", e.To),
	}
}

// CompactedLogsJoined reports that a compacted log continues the objects of an earlier leader at Offset.
type CompactedLogsJoined struct {
	Topic     string
	Partition int32
	Offset    int64
}

// Kind implements event.Event.
func (CompactedLogsJoined) Kind() string { return "tier-compacted-logs-joined" }

// Level implements event.Event.
func (CompactedLogsJoined) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e CompactedLogsJoined) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)), slog.Int64("offset", e.Offset),
		slog.String("risk", "if a release before 0.4.0 has compacted this topic, deleted keys can reappear below this offset"),
	}
}

// RecordsSetAside reports that the store had other records than the log for the offsets in [From, To).
// Object is the name of their copy.
type RecordsSetAside struct {
	Topic     string
	Partition int32
	From, To  int64
	Object    string
}

// Kind implements event.Event.
func (RecordsSetAside) Kind() string { return "tier-records-set-aside" }

// Level implements event.Event.
func (RecordsSetAside) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e RecordsSetAside) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("topic", e.Topic), slog.Int("partition", int(e.Partition)),
		slog.Int64("from", e.From), slog.Int64("to", e.To), slog.String("object", e.Object),
	}
}

// UnknownObjects reports the objects of a partition that has no root.
type UnknownObjects struct{ Store, Prefix, Topic string }

// Kind implements event.Event.
func (UnknownObjects) Kind() string { return "store-has-unknown-objects" }

// Level implements event.Event.
func (UnknownObjects) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e UnknownObjects) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("store", e.Store), slog.String("prefix", e.Prefix), slog.String("topic", e.Topic)}
}
