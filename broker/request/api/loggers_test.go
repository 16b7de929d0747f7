package api

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
)

// Setting any logger's level changes the log level immediately and for all logger names. Deleting
// it restores the configured level.
func TestLoggersChangeTheLog(t *testing.T) {
	settings := config.Default()
	level := settings.NewLogLevel()
	h := NodeConfig{NodeID: 1, Settings: settings, LogLevel: level}
	for _, c := range []struct {
		name, value string // an empty value deletes the level
		only        bool
		code        kafka.ErrorCode
		want        slog.Level
	}{
		{"root", "DEBUG", false, kafka.ErrNone, slog.LevelDebug},
		{"kafka", "ERROR", true, kafka.ErrNone, slog.LevelDebug},
		{"kafka", "ERROR", false, kafka.ErrNone, slog.LevelError},
		{"kafka", "LOUD", false, kafka.ErrInvalidConfig, slog.LevelError},
		{"root", "", false, kafka.ErrInvalidRequest, slog.LevelError},
		{"org.apache.kafka", "", false, kafka.ErrNone, slog.LevelInfo},
	} {
		change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: c.name, Value: &c.value}
		if c.value == "" {
			change.Op = kmsg.IncrementalAlterConfigOpDelete
		}
		code, text := h.alterLoggers(&kmsg.IncrementalAlterConfigsRequestResource{ResourceName: "1", Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{change}}, c.only)
		if code != c.code || level.Level() != c.want {
			t.Errorf("%s=%s: %s %s, and the log level is %s, want %s", c.name, c.value, code, text, level.Level(), c.want)
		}
		if described := h.describeLoggers(nil); len(described) != len(loggers) || *described[1].Value != loggerLevel(c.want) {
			t.Errorf("%s=%s: described as %v", c.name, c.value, described)
		}
	}
}
