package postgres

import (
	"context"
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
)

func (s *source) isSignalTable(space, table string) bool {
	return space+"."+table == s.Config.Text("signal.data.collection") && slices.Contains(s.Config.List("signal.enabled.channels"), "source")
}

// signal executes one of Debezium's signals.
func (s *source) signal(ctx context.Context, signal debezium.Signal) error {
	if err := s.watch(ctx); err != nil { // the signal may name a new table
		return err
	}
	in := debezium.SignalContext{Logger: s.Logger, Position: formatLSN(s.at.commit), Form: "schema.table", Property: "table.include.list"}
	for _, t := range s.layout.captured {
		in.Captured = append(in.Captured, t.full())
	}
	s.incremental.Execute(signal, in)
	return nil
}

// readSignalTopic executes the signals that have arrived. It does not wait.
func (s *source) readSignalTopic(ctx context.Context) error {
	moved, err := s.signalTopic.Read(func(signal debezium.Signal) error { return s.signal(ctx, signal) })
	s.incremental.Unsaved = s.incremental.Unsaved || moved
	return err
}
