package engine

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// streamStart returns where the settings make a new query start its streams, or "".
func streamStart(settings setting.Values) string {
	return cmp.Or(settings[setting.StreamStart], settings[setting.OffsetReset])
}

// startsLatest returns a function that reports whether a new query skips the existing records of a topic.
// skipsStreams applies unless a setting states the start.
func startsLatest(settings setting.Values, t *exec.Topology, skipsStreams bool) func(topic string) bool {
	skipsTables := settings[setting.StreamStart] == "" && strings.EqualFold(settings[setting.OffsetReset], "latest")
	if start := streamStart(settings); start != "" {
		skipsStreams = strings.EqualFold(start, "latest")
	}
	return func(topic string) bool {
		if slices.Contains(t.Earliest, topic) {
			return skipsTables
		}
		return skipsStreams
	}
}

// checkStart rejects a new query that could repeat the records in its topic, unless the settings state its start.
// Consumers would act on each record of a stream again. Records that retention has deleted count too.
func (e *Engine) checkStart(ctx context.Context, c change, settings setting.Values) error {
	q := c.Query
	if q.Sink == nil || q.Sink.Kind != catalog.Stream || c.CreateTopic != nil {
		return nil
	}
	if q.Strict || streamStart(settings) != "" || settings[setting.StartGroup] != "" {
		return nil
	}
	ends, err := e.endOffsets(ctx, []string{q.Sink.Topic})
	if err != nil || slices.Max(ends[q.Sink.Topic]) == 0 {
		return err
	}
	const (
		problem = "the topic %s already has records, which a query that starts at the first record could repeat"
		remedy  = "SET '%[1]s'='latest' to process only new records, or SET '%[1]s'='earliest' to process all"
	)
	return sqlerr.New(sqlerr.Property, nil, problem, q.Sink.Topic).Suggest(remedy, setting.StreamStart)
}

// startOffsets returns the offsets at which a new persistent query starts. It omits the topics that the query reads
// from their start.
func (e *Engine) startOffsets(
	ctx context.Context, q *plan.Query, settings setting.Values, t *exec.Topology,
) (map[string][]int64, error) {
	topics := topicsOf(q.Sources)
	if group := settings[setting.StartGroup]; group != "" {
		return e.groupOffsets(ctx, group, topics)
	}
	if q.Sink == nil {
		return nil, nil
	}
	latest := startsLatest(settings, t, q.Strict)
	return e.endOffsets(ctx, slices.DeleteFunc(topics, func(topic string) bool { return !latest(topic) }))
}
