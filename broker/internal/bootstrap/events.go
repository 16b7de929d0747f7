package bootstrap

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/net/transport"
)

// ReportWaiting emits an event if the reason for waiting differs from the last one reported. It
// returns the current reason.
func ReportWaiting(events event.Sink, waits, reported string) string {
	if waits != reported {
		events.Emit(WaitingForControllers{Reason: waits})
	}
	return waits
}

// formingWarnAfter is how long an operator may take to start all nodes of a new cluster.
const formingWarnAfter = 10 * time.Minute

// reportForming is like ReportWaiting, for a node without a cluster. The wait is expected until warnAt,
// if the results show only nodes that are not running yet.
func (f *Finder) reportForming(waits string, results []queryResult, warnAt clock.Mono, reported WaitingForControllers) WaitingForControllers {
	e := WaitingForControllers{Reason: waits, NoCluster: true}
	e.expected = f.Clock.Mono() < warnAt && !slices.ContainsFunc(results, queryResult.unexpected)
	if e != reported {
		f.Events.Emit(e)
	}
	return e
}

// unexpected reports whether a query has failed for another reason than that the node has not started.
func (r queryResult) unexpected() bool {
	for _, starting := range []error{nil, transport.ErrRefused, transport.ErrTimeout, raftmeta.ErrNoController, raftmeta.ErrNotReady} {
		if errors.Is(r.err, starting) {
			return false
		}
	}
	return true
}

// WaitingForControllers reports that the node is waiting for other nodes, because it has no cluster
// yet or its cluster has no active controller.
type WaitingForControllers struct {
	Reason string
	// NoCluster is set if the node has not found or formed a cluster yet.
	NoCluster bool
	// expected is set if the wait is part of a normal first start.
	expected bool
}

// Kind implements event.Event.
func (WaitingForControllers) Kind() string { return "waiting-for-controllers" }

// Level returns slog.LevelInfo for the waits of a normal first start, and otherwise slog.LevelWarn.
func (e WaitingForControllers) Level() slog.Level {
	if e.expected {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// Attrs implements event.Event.
func (e WaitingForControllers) Attrs() []slog.Attr { return []slog.Attr{slog.String("for", e.Reason)} }

// WaitingForLevel reports that the node does not serve, because its cluster is below metaimage.LevelOldest.
type WaitingForLevel struct {
	Current metaimage.Level
	// Nodes names the brokers and controllers that last ran a version before 0.5.0.
	Nodes string
}

// Kind implements event.Event.
func (WaitingForLevel) Kind() string { return "waiting-for-cluster-level" }

// Level returns slog.LevelWarn.
func (WaitingForLevel) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e WaitingForLevel) Attrs() []slog.Attr {
	remedy := "stop those nodes and start them with this version; if one is lost or cannot start now, " +
		"list its ID in moldau.upgrade.absent.nodes on all controllers; for a rolling upgrade, " +
		"first run 0.5.0 on all nodes, including this one, and then: moldau cluster finalize --level 4"
	if e.Nodes == "" {
		remedy = "if other nodes run version 0.5.0, run: moldau cluster finalize --level 4; otherwise start " +
			"every voter, or list it in moldau.upgrade.absent.nodes on all controllers"
	}
	return []slog.Attr{
		slog.Int("cluster_level", int(e.Current)), slog.Int("required", int(metaimage.LevelOldest)),
		slog.String("older_nodes", e.Nodes), slog.String("remedy", remedy),
	}
}

// FirstUserNotMade reports that the configured first user was not created because the cluster
// has or had users.
type FirstUserNotMade struct{ User string }

// Kind implements event.Event.
func (FirstUserNotMade) Kind() string { return "first-user-not-made" }

// Level returns slog.LevelWarn.
func (FirstUserNotMade) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e FirstUserNotMade) Attrs() []slog.Attr {
	hint := "the cluster has or had users; authenticate as an administrator and run: moldau user set " + e.User +
		"; or see: moldau help reset-a-lost-password"
	return []slog.Attr{slog.String("user", e.User), slog.String("hint", hint)}
}

// FirstUserReset reports that the node sets the first user's password, as its operator has requested.
type FirstUserReset struct{ User string }

// Kind implements event.Event.
func (FirstUserReset) Kind() string { return "first-user-reset" }

// Level returns slog.LevelWarn.
func (FirstUserReset) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e FirstUserReset) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("user", e.User), slog.String("hint", "omit --reset-first-user at the next start")}
}
