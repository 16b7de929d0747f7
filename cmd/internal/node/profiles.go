package node

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/pprof"
	"strconv"

	"github.com/grafana/pyroscope-go"
	pyroscopehttp "github.com/grafana/pyroscope-go/http/pprof"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/security/redact"
)

// pushProfiles sends profiles to moldau.pyroscope.url, if it is set, until the returned function is
// called.
func pushProfiles(cfg *config.Broker, logger *slog.Logger) (func(), error) {
	if cfg.PyroscopeURL == "" {
		return func() {}, nil
	}
	profiler, err := pyroscope.Start(pyroscope.Config{
		ApplicationName: "moldau",
		ServerAddress:   cfg.PyroscopeURL,
		Tags:            map[string]string{"node": strconv.Itoa(int(cfg.NodeID))},
		Logger:          profileLog{logger},
	})
	if err != nil {
		return nil, fmt.Errorf("push profiles to %s: %s", redact.URL(cfg.PyroscopeURL), redact.Text(err.Error()))
	}
	return func() {
		if err := profiler.Stop(); err != nil {
			logger.Warn("cannot push the final profiles", "error", err)
		}
	}, nil
}

// cpuProfile returns the handler of /debug/pprof/profile, or nil for Go's own handler. A process has
// only one CPU profiler, and Pyroscope keeps it running. Pyroscope's handler shares the samples with
// the HTTP client.
func cpuProfile(cfg *config.Broker) http.Handler {
	if cfg.PyroscopeURL == "" {
		return nil
	}
	return http.HandlerFunc(pyroscopehttp.Profile)
}

// withProfileLabel runs start with the profiler label "room" set to a component's name. Goroutines
// that start creates inherit the label.
func withProfileLabel(name string, start func()) {
	pprof.Do(context.Background(), pprof.Labels("room", name), func(context.Context) { start() })
}

// profileLog adapts the node's logger for Pyroscope. An unreachable server causes a warning and
// never stops the node.
type profileLog struct{ logger *slog.Logger }

func (l profileLog) Infof(format string, args ...any) { l.Debugf(format, args...) }
func (l profileLog) Debugf(format string, args ...any) {
	l.logger.Debug(redact.Text(fmt.Sprintf(format, args...)))
}
func (l profileLog) Errorf(format string, args ...any) {
	l.logger.Warn("profiles: " + redact.Text(fmt.Sprintf(format, args...)))
}
