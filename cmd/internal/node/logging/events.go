package logging

import (
	"context"
	"log/slog"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock"
)

// eventLog writes the node's events to the log.
type eventLog struct{ logger *slog.Logger }

// NewEventSink returns a sink that logs a node's events. It suppresses repeated events.
func NewEventSink(logger *slog.Logger, c clock.Clock) event.Sink {
	return event.Thin(eventLog{logger}, c)
}

// Emit implements event.Sink.
func (l eventLog) Emit(e event.Event) {
	if level := e.Level(); l.logger.Enabled(context.Background(), level) {
		l.logger.LogAttrs(context.Background(), level, e.Kind(), e.Attrs()...)
	}
}
