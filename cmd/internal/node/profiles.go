package node

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/profiling"
)

// startProfiler starts continuous profiling. It returns nil if the configuration does not enable that.
func startProfiler(ctx context.Context, cfg *config.Broker, logger *slog.Logger) (*profiling.Profiler, error) {
	value := func(name string) string {
		text, _ := cfg.Static.Get(name)
		return text
	}
	return profiling.Start(ctx, profiling.Configure(value, "moldau", []string{"service=node", fmt.Sprint("node=", cfg.NodeID)}, sysclock.New(), logger))
}
