package share

import "log/slog"

// TooManyPartitions is the event for a share group whose list of partitions does not fit into one
// record. The group is not assigned further partitions.
type TooManyPartitions struct {
	Group      string
	Partitions int
}

// Kind returns the name of the event.
func (TooManyPartitions) Kind() string { return "share-group-too-large" }

// Level returns slog.LevelWarn.
func (TooManyPartitions) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the group and the number of its partitions.
func (e TooManyPartitions) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.Int("partitions", e.Partitions)}
}
