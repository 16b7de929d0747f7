package distributed

import (
	"github.com/moldau/moldau/connect/internal/herder"
	"github.com/moldau/moldau/connect/internal/loglevel"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/worker"
	"github.com/moldau/moldau/internal/service"
)

// newLevels returns the worker's log levels. A connector's lines also belong to the loggers that
// Kafka Connect users know: its Java classes and the class of its tasks.
func newLevels(h *service.Host, state *herder.Store, connectors worker.Connectors) *loglevel.Levels {
	return loglevel.New(h.Logger.Handler(), func(name string) []string {
		stored := state.Connector(name)
		if stored == nil {
			return nil
		}
		c, err := connectors.Find(stored.Config["connector.class"])
		if err != nil {
			return nil
		}
		task := loglevel.Worker + "SinkTask"
		if c.Kind == sdk.Source {
			task = loglevel.Worker + "SourceTask"
		}
		return append(append([]string{c.Name}, c.Classes...), task)
	})
}

// followLevels applies the log levels that are set for the whole cluster from this point on.
func followLevels(h *service.Host, state *herder.Store, levels *loglevel.Levels) {
	state.OnLogLevel(func(logger, name string) {
		level, ok := loglevel.Parse(name)
		if !ok {
			return
		}
		if _, err := levels.Set(logger, level, h.Clock.Wall()); err != nil {
			h.Logger.Warn("cannot set a log level", "logger", logger, "error", err)
		}
	})
}
