package mysql

import (
	"slices"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
)

func (s *source) isSignalTable(name ddl.Name) bool {
	return name.String() == s.server.name("", s.Config.Text("signal.data.collection")).Table && slices.Contains(s.Config.List("signal.enabled.channels"), "source")
}

// signal executes one of Debezium's signals.
func (s *source) signal(signal debezium.Signal) {
	in := debezium.SignalContext{Logger: s.Logger, Position: s.at.String(), Form: "database.table", Property: "table.include.list"}
	for _, name := range s.history.names() {
		if name.Table != "" && s.filter.captures(name) {
			in.Captured = append(in.Captured, name.String())
		}
	}
	s.incremental.Execute(signal, in)
}

// readSignalTopic executes the signals that have arrived. It does not wait.
func (s *source) readSignalTopic() error {
	moved, err := s.signalTopic.Read(func(signal debezium.Signal) error {
		s.signal(signal)
		return nil
	})
	s.incremental.Unsaved = s.incremental.Unsaved || moved
	return err
}
