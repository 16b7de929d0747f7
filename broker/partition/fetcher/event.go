package fetcher

import (
	"log/slog"
	"strconv"

	"github.com/moldau/moldau/broker/event"
)

// Disconnected reports that the connection to a leader broke or could not be opened.
type Disconnected struct {
	Leader  int32
	Address string
	Err     error
}

// Kind returns the name of the event.
func (Disconnected) Kind() string { return "follower-disconnected" }

// Level returns slog.LevelInfo.
func (Disconnected) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the fields of the event.
func (e Disconnected) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("leader", int(e.Leader)), slog.String("address", e.Address), slog.Any("error", e.Err)}
}

// Lasts implements event.Lasting, because the fetcher retries until it connects.
func (e Disconnected) Lasts() (string, bool) { return disconnectedKey(e.Leader), true }

// disconnectedKey returns the event.Lasting key for an unreachable leader.
func disconnectedKey(leader int32) string { return "away: leader " + strconv.Itoa(int(leader)) }

// Following reports that a connection to a leader is open.
type Following struct {
	Leader  int32
	Address string
}

// Kind returns the name of the event.
func (Following) Kind() string { return "following" }

// Level returns slog.LevelInfo.
func (Following) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the fields of the event.
func (e Following) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("leader", int(e.Leader)), slog.String("address", e.Address)}
}

// Lasts implements event.Lasting. It ends the condition that Disconnected started.
func (e Following) Lasts() (string, bool) { return disconnectedKey(e.Leader), false }

// CorruptAnswer reports that a leader sent invalid records. The fetcher requests them again.
type CorruptAnswer struct {
	Leader    int32
	Topic     string
	Partition int32
	Err       error
}

// Kind returns the name of the event.
func (CorruptAnswer) Kind() string { return "corrupt-answer" }

// Level returns slog.LevelWarn.
func (CorruptAnswer) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the fields of the event.
func (e CorruptAnswer) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.Int("leader", int(e.Leader)), slog.String("topic", e.Topic),
		slog.Int("partition", int(e.Partition)), slog.Any("error", e.Err),
	}
}

// Refused reports that a leader returned an error for a replica's fetch.
type Refused struct {
	Leader    int32
	Topic     string
	Partition int32
	Err       error
}

// Kind returns the name of the event.
func (Refused) Kind() string { return "follower-refused" }

// Level returns slog.LevelDebug.
func (Refused) Level() slog.Level { return slog.LevelDebug }

// Attrs returns the fields of the event.
func (e Refused) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.Int("leader", int(e.Leader)), slog.String("topic", e.Topic),
		slog.Int("partition", int(e.Partition)), slog.Any("error", e.Err),
	}
}

var (
	_ event.Lasting = Disconnected{}
	_ event.Lasting = Following{}
	_ event.Event   = CorruptAnswer{}
	_ event.Event   = Refused{}
)
