package bootstrap

import (
	"log/slog"

	"github.com/moldau/moldau/broker/event"
)

// ReportWaiting emits an event if the reason for waiting differs from the last one reported. It
// returns the current reason.
func ReportWaiting(events event.Sink, waits, reported string) string {
	if waits != reported {
		events.Emit(WaitingForControllers{Reason: waits})
	}
	return waits
}

// WaitingForControllers reports that the node is waiting for other nodes, because it has no cluster
// yet or its cluster has no active controller.
type WaitingForControllers struct{ Reason string }

// Kind implements event.Event.
func (WaitingForControllers) Kind() string { return "waiting-for-controllers" }

// Level returns slog.LevelWarn.
func (WaitingForControllers) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e WaitingForControllers) Attrs() []slog.Attr { return []slog.Attr{slog.String("for", e.Reason)} }

// FirstUserNotMade reports that the configured first user was not created because the cluster
// already has users.
type FirstUserNotMade struct{ User string }

// Kind implements event.Event.
func (FirstUserNotMade) Kind() string { return "first-user-not-made" }

// Level returns slog.LevelWarn.
func (FirstUserNotMade) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e FirstUserNotMade) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("user", e.User), slog.String("hint", "the cluster already has users; authenticate as one of them and run: moldau user set "+e.User)}
}
