package engine

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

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
// Consumers would act on each record of a stream again, and a table would keep the rows of an earlier query.
// Records that retention has deleted count too.
func (e *Engine) checkStart(ctx context.Context, c change, settings setting.Values) error {
	q := c.Query
	if q.Strict || streamStart(settings) != "" || settings[setting.StartGroup] != "" {
		return nil
	}
	err := e.checkTables(ctx, c)
	if err != nil {
		return err
	}
	if q.Sink == nil || c.CreateTopic != nil {
		return nil
	}
	ends, err := e.endOffsets(ctx, []string{q.Sink.Topic})
	if err != nil || slices.Max(ends[q.Sink.Topic]) == 0 {
		return err
	}
	if q.Sink.Kind == catalog.Table {
		const (
			problem = "the topic %s already has records, which would remain as rows of the table"
			remedy  = "delete the topic, as DROP TABLE … DELETE TOPIC does, or choose another KAFKA_TOPIC; " +
				"to keep those rows, SET '%s'='earliest'"
		)
		return sqlerr.New(sqlerr.Property, nil, problem, q.Sink.Topic).Suggest(remedy, setting.StreamStart)
	}
	const (
		problem = "the topic %s already has records, which a query that starts at the first record could repeat"
		remedy  = "SET '%[1]s'='latest' to process only new records, or SET '%[1]s'='earliest' to process all"
	)
	return sqlerr.New(sqlerr.Property, nil, problem, q.Sink.Topic).Suggest(remedy, setting.StreamStart)
}

// checkTables rejects a new query if retention has deleted records of a table, which would then lack their rows.
func (e *Engine) checkTables(ctx context.Context, c change) error {
	admin := kadm.NewClient(e.client)
	for _, s := range c.Query.Sources {
		if s.Kind != catalog.Table || (c.CreateTopic != nil && c.CreateTopic.Name == s.Topic) {
			continue
		}
		starts, _ := admin.ListStartOffsets(ctx, s.Topic) // the query reports a topic that it cannot read
		deleted := false
		starts.Each(func(o kadm.ListedOffset) { deleted = deleted || o.Offset > 0 })
		if !deleted || onlyCompacts(ctx, admin, s.Topic) {
			continue
		}
		const (
			problem = "the first records of the topic %s were deleted, so the table %s can lack rows"
			remedy  = "set cleanup.policy=compact for the topic and write all rows again, " +
				"or SET '%s'='earliest' to use the remaining rows"
		)
		return sqlerr.New(sqlerr.Topic, nil, problem, s.Topic, s.Name).Suggest(remedy, setting.StreamStart)
	}
	return nil
}

func onlyCompacts(ctx context.Context, admin *kadm.Client, topic string) bool {
	described, _ := admin.DescribeTopicConfigs(ctx, topic) // an unknown policy can delete
	resource, _ := described.On(topic, nil)
	return slices.ContainsFunc(resource.Configs, func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && c.MaybeValue() == "compact"
	})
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
