package restore

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

const (
	// silentIntervals is the number of backup intervals without a restore point after which a cluster
	// counts as stopped, and silenceMin the least such time.
	silentIntervals, silenceMin = 3, 5 * time.Second
	// watchMax limits how long a restore waits for a further restore point.
	watchMax  = time.Minute
	watchPoll = time.Second
)

// MayHaveServices reports whether an image has a topic in which Connect or a mirror could keep its
// state. Such a topic has any name, but it is compacted and has one partition.
func MayHaveServices(img *metaimage.Image) bool {
	for _, t := range img.Topics() {
		policy, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: t.Name}, "cleanup.policy")
		if policy.Value == "compact" && t.Partition(1) == nil && !strings.HasPrefix(t.Name, "__") {
			return true
		}
	}
	return false
}

// SourceRuns reports whether the cluster of an archive may still be storing restore points at the given
// interval. If the newest point is recent, it waits for another. It returns true if that would take too long.
func SourceRuns(ctx context.Context, a *archive.Archive, interval time.Duration, events event.Sink) (bool, error) {
	first, err := newestPoint(ctx, a)
	if err != nil {
		return false, err
	}
	age := time.Duration(max(a.Clock.Wall()-first.TimeMs, 0)) * time.Millisecond
	remaining := max(silentIntervals*interval, silenceMin) - age
	if remaining <= 0 || remaining > watchMax {
		return remaining > 0, nil
	}
	events.Emit(WatchingSource{Limit: remaining})
	for ; remaining > 0; remaining -= watchPoll {
		if !a.Clock.Sleep(watchPoll, ctx.Done()) {
			return false, ctx.Err()
		}
		newest, err := newestPoint(ctx, a)
		if err != nil || newest.Sequence > first.Sequence {
			return err == nil, err
		}
	}
	return false, nil
}

func newestPoint(ctx context.Context, a *archive.Archive) (newest backupapi.Point, err error) {
	points, err := a.Points(ctx)
	for _, p := range points {
		if p.Sequence >= newest.Sequence {
			newest = p
		}
	}
	return newest, err
}

// DrillRecord returns the record that marks a restored cluster as a drill.
func DrillRecord() metarecord.Record {
	return &metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), Name: backupapi.DrillProperty, Value: new("true")}
}

// IsDrill reports whether an image is marked as a drill.
func IsDrill(img *metaimage.Image) bool {
	marked, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceBroker}, backupapi.DrillProperty)
	return marked.Value == "true"
}

// WatchingSource reports that a restore waits to find out whether the original cluster still runs.
type WatchingSource struct{ Limit time.Duration }

// Kind implements event.Event.
func (WatchingSource) Kind() string { return "restore-watching-source" }

// Level returns slog.LevelInfo.
func (WatchingSource) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e WatchingSource) Attrs() []slog.Attr { return []slog.Attr{slog.Duration("limit", e.Limit)} }

// Drill reports that the restored connectors and mirrors are paused.
type Drill struct{}

// Kind implements event.Event.
func (Drill) Kind() string { return "restore-drill" }

// Level returns slog.LevelWarn.
func (Drill) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (Drill) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("remedy", "connectors and mirrors stay paused, because the original cluster may be running; "+
		"to resume them, run: moldau connector resume NAME, and: moldau config alter broker --delete "+backupapi.DrillProperty)}
}
