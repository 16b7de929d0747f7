package herder

import (
	"context"
	"encoding/json"

	"github.com/moldau/moldau/connect/internal/journal"
)

// logLevelPrefix precedes the name of a logger in the key of a configuration record, as in Kafka
// Connect.
const logLevelPrefix = "logger-cluster-"

type logLevel struct {
	Level string `json:"level"`
}

// AskLogLevel writes a request to set a log level, which every running worker reads.
func (h *Herder) AskLogLevel(ctx context.Context, logger, level string) error {
	b, err := json.Marshal(logLevel{level})
	if err != nil {
		return err
	}
	return h.write(ctx, journal.Entry{Key: logLevelPrefix + logger, Value: b})
}

// OnLogLevel makes the Store call f for each later request to set a log level.
func (s *Store) OnLogLevel(f func(logger, level string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logLevels = f
}

func (s *Store) takeLogLevel(logger string, value []byte) {
	s.mu.Lock()
	f := s.logLevels
	s.mu.Unlock()
	var v logLevel
	if f != nil && json.Unmarshal(value, &v) == nil {
		f(logger, v.Level)
	}
}
