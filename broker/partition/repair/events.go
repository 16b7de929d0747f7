package repair

import (
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// Replica identifies the replica that an event is about.
type Replica struct {
	Dir, Topic string
	Partition  int32
}

func (r Replica) attrs(more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("dir", r.Dir), slog.String("topic", r.Topic), slog.Int("partition", int(r.Partition))}, more...)
}

func offsetsOf(h logdir.Hole) string {
	return repairapi.Ranges{{First: h.From, Last: h.To - 1}}.String()
}

// Found reports a new hole.
type Found struct {
	Replica
	Segment int64
	Hole    logdir.Hole
}

// Kind implements event.Event.
func (Found) Kind() string { return "corruption-found" }

// Level returns slog.LevelWarn.
func (Found) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Found) Attrs() []slog.Attr {
	return e.attrs(slog.String("offsets", offsetsOf(e.Hole)), slog.String("file", seglog.FileName(e.Segment, seglog.LogSuffix)),
		slog.Int64("position", e.Hole.Position), slog.Int64("bytes", e.Hole.Size))
}

// HandedOver reports that a replica with holes is no longer the leader.
type HandedOver struct {
	Replica
	Leader int32
}

// Kind implements event.Event.
func (HandedOver) Kind() string { return "leadership-handed-over" }

// Level returns slog.LevelInfo.
func (HandedOver) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e HandedOver) Attrs() []slog.Attr { return e.attrs(slog.Int("leader", int(e.Leader))) }

// Repaired reports that a hole has been filled.
type Repaired struct {
	Replica
	Hole   logdir.Hole
	Method string
}

// Kind implements event.Event.
func (Repaired) Kind() string { return "corruption-repaired" }

// Level returns slog.LevelInfo.
func (Repaired) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e Repaired) Attrs() []slog.Attr {
	return e.attrs(slog.String("offsets", offsetsOf(e.Hole)), slog.String("method", e.Method))
}

// NoGoodCopy reports corrupt offsets of which no good copy is available.
type NoGoodCopy struct {
	Replica
	Offsets     repairapi.Ranges
	Unreachable []int32
}

// Kind implements event.Event.
func (NoGoodCopy) Kind() string { return "no-good-copy" }

// Level returns slog.LevelError.
func (NoGoodCopy) Level() slog.Level { return slog.LevelError }

// Attrs implements event.Event.
func (e NoGoodCopy) Attrs() []slog.Attr {
	return e.attrs(slog.String("offsets", e.Offsets.String()), slog.String("unreachable", fmt.Sprint(e.Unreachable)))
}

// Failed reports that repeated attempts to repair a replica have failed.
type Failed struct {
	Replica
	Err error
}

// Kind implements event.Event.
func (Failed) Kind() string { return "repair-failed" }

// Level returns slog.LevelWarn.
func (Failed) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Failed) Attrs() []slog.Attr { return e.attrs(slog.Any("error", e.Err)) }

// Dropped reports that a replica has dropped corrupt offsets at an operator's request.
type Dropped struct {
	Replica
	Offsets repairapi.Ranges
}

// Kind implements event.Event.
func (Dropped) Kind() string { return "corrupt-records-dropped" }

// Level returns slog.LevelWarn.
func (Dropped) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e Dropped) Attrs() []slog.Attr { return e.attrs(slog.String("offsets", e.Offsets.String())) }

// Scrubbed reports that the scrubber has completed a pass.
type Scrubbed struct {
	Replicas int
	Bytes    uint64
	TookMs   int64
}

// Kind implements event.Event.
func (Scrubbed) Kind() string { return "scrub-completed" }

// Level returns slog.LevelInfo.
func (Scrubbed) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e Scrubbed) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("replicas", e.Replicas), slog.Uint64("bytes", e.Bytes), slog.Int64("took-ms", e.TookMs)}
}
