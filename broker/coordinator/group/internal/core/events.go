package core

import "log/slog"

// RebalanceStarted reports that a group's members must rejoin.
type RebalanceStarted struct {
	Group      string
	Generation int32 // the generation that is ending
	Members    int
	Reason     string
}

// Kind returns the event name.
func (RebalanceStarted) Kind() string { return "group-rebalance-started" }

// Level returns the log level.
func (RebalanceStarted) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e RebalanceStarted) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.Int("generation", int(e.Generation)),
		slog.Int("members", e.Members), slog.String("reason", e.Reason)}
}

// GroupStable reports that a generation has received its assignment.
type GroupStable struct {
	Group      string
	Generation int32
	Members    int
	Leader     string
}

// Kind returns the event name.
func (GroupStable) Kind() string { return "group-stable" }

// Level returns the log level.
func (GroupStable) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e GroupStable) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.Int("generation", int(e.Generation)),
		slog.Int("members", e.Members), slog.String("leader", e.Leader)}
}

// GroupEmptied reports that a group has lost its last member.
type GroupEmptied struct {
	Group      string
	Generation int32
}

// Kind returns the event name.
func (GroupEmptied) Kind() string { return "group-emptied" }

// Level returns the log level.
func (GroupEmptied) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e GroupEmptied) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.Int("generation", int(e.Generation))}
}

// GroupDeleted reports that a group and its offsets were deleted.
type GroupDeleted struct {
	Group  string
	Reason string
}

// Kind returns the event name.
func (GroupDeleted) Kind() string { return "group-deleted" }

// Level returns the log level.
func (GroupDeleted) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e GroupDeleted) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.String("reason", e.Reason)}
}

// MemberRemoved reports that a member was removed from its group.
type MemberRemoved struct {
	Group, Member string
	Generation    int32
	Reason        string
}

// Kind returns the event name.
func (MemberRemoved) Kind() string { return "group-member-removed" }

// Level returns the log level.
func (MemberRemoved) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e MemberRemoved) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.String("member", e.Member),
		slog.Int("generation", int(e.Generation)), slog.String("reason", e.Reason)}
}

// GroupMigrated reports that a group with members changed its type.
type GroupMigrated struct {
	Group, From, To string
	Members         int
}

// Kind returns the event name.
func (GroupMigrated) Kind() string { return "group-migrated" }

// Level returns the log level.
func (GroupMigrated) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the log attributes.
func (e GroupMigrated) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("group", e.Group), slog.String("from", e.From), slog.String("to", e.To), slog.Int("members", e.Members)}
}
