package leader

import (
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
)

// place identifies a share partition in an event.
type place struct {
	Group, Topic string
	Partition    int32
}

func (p place) attrs(more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("group", p.Group), slog.String("topic", p.Topic), slog.Int("partition", int(p.Partition))}, more...)
}

// StateUnavailable is the event for a share partition whose state cannot be read or written. The
// partition delivers no records.
type StateUnavailable struct {
	place
	Code    kafka.ErrorCode
	Message string
}

// Kind returns the name of the event.
func (StateUnavailable) Kind() string { return "share-state-unavailable" }

// Level returns slog.LevelWarn.
func (StateUnavailable) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the share partition and the error.
func (e StateUnavailable) Attrs() []slog.Attr {
	return e.attrs(slog.String("code", e.Code.Name()), slog.String("error", e.Message))
}

// Lasts implements event.Lasting. All share partitions with the same error are one condition.
func (e StateUnavailable) Lasts() (string, bool) { return "share state: " + e.Code.Name(), true }

// RecordsSkipped is the event for offsets that a share group will not receive.
type RecordsSkipped struct {
	place
	From, To int64 // To is exclusive
	Reason   string
}

// Kind returns the name of the event.
func (RecordsSkipped) Kind() string { return "share-records-skipped" }

// Level returns slog.LevelWarn.
func (RecordsSkipped) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the share partition, the number of offsets, the next offset and the reason.
func (e RecordsSkipped) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("records", e.To-e.From), slog.Int64("next", e.To), slog.String("reason", e.Reason))
}

// StateRewound is the event for a share partition whose state described records that the log has lost.
type StateRewound struct {
	place
	From, To int64
}

// Kind returns the name of the event.
func (StateRewound) Kind() string { return "share-state-rewound" }

// Level returns slog.LevelWarn.
func (StateRewound) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the share partition, and the old and the new end of its state.
func (e StateRewound) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("from", e.From), slog.Int64("to", e.To))
}

// StateUnverified is the event for a share partition whose state does not identify its records. The
// leader cannot tell whether an unclean election has replaced them.
type StateUnverified struct {
	place
	Start int64
}

// Kind returns the name of the event.
func (StateUnverified) Kind() string { return "share-state-unverified" }

// Level returns slog.LevelWarn.
func (StateUnverified) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the share partition and its start offset.
func (e StateUnverified) Attrs() []slog.Attr { return e.attrs(slog.Int64("offset", e.Start)) }

// InvalidDelay is the event for the first record of a share partition whose delay header cannot be
// parsed. Such records are delivered without a delay.
type InvalidDelay struct {
	place
	Offset int64
	Header string
}

// Kind returns the name of the event.
func (InvalidDelay) Kind() string { return "share-delay-invalid" }

// Level returns slog.LevelWarn.
func (InvalidDelay) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the share partition, the record's offset and the header's name.
func (e InvalidDelay) Attrs() []slog.Attr {
	return e.attrs(slog.Int64("offset", e.Offset), slog.String("header", e.Header))
}

// DeadLetterFailed is the event for records that cannot be written to the dead-letter topic. The
// broker keeps trying. Err is nil when it has succeeded.
type DeadLetterFailed struct {
	place
	Target string
	Err    error
}

// Kind returns the name of the event.
func (e DeadLetterFailed) Kind() string {
	if e.Err == nil {
		return "dead-letters-resumed"
	}
	return "dead-letters-failed"
}

// Level returns slog.LevelWarn for a failure.
func (e DeadLetterFailed) Level() slog.Level {
	if e.Err == nil {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// Attrs returns the share partition and, for a failure, the dead-letter topic and the error.
func (e DeadLetterFailed) Attrs() []slog.Attr {
	if e.Err == nil {
		return e.attrs()
	}
	return e.attrs(slog.String("target", e.Target), slog.String("error", e.Err.Error()))
}

// Lasts implements event.Lasting.
func (e DeadLetterFailed) Lasts() (string, bool) {
	return fmt.Sprintf("dead letters of %q from %s-%d", e.Group, e.Topic, e.Partition), e.Err != nil
}

var _, _ event.Lasting = StateUnavailable{}, DeadLetterFailed{}
