package services

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/profiling"
	"github.com/moldau/moldau/internal/service"
)

// inheritProfiling returns the profiling properties that a service takes from its node.
func inheritProfiling(node *config.Broker) (inherited []properties.Property) {
	for _, name := range []string{profiling.EnableProperty, profiling.URLProperty, profiling.TenantProperty, profiling.UserProperty, profiling.PasswordProperty} {
		if value, given := node.Static.Get(name); given {
			inherited = append(inherited, properties.Property{Name: name, Value: value})
		}
	}
	tags := fmt.Sprint("node=", node.NodeID)
	if own, _ := node.Static.Get(profiling.TagsProperty); own != "" {
		tags += "," + own
	}
	return append(inherited, properties.Property{Name: profiling.TagsProperty, Value: tags})
}

// startProfiler starts continuous profiling. It returns nil if the settings do not enable that.
func startProfiler(ctx context.Context, def *service.Definition, settings *service.Settings, host string, logger *slog.Logger) (*profiling.Profiler, error) {
	tags := []string{"service=" + def.Name, "host=" + host}
	value := func(name string) string {
		switch name {
		case profiling.EnableProperty:
			return fmt.Sprint(settings.Bool(name))
		case profiling.TagsProperty:
			return strings.Join(settings.List(name), ",")
		}
		return settings.Text(name)
	}
	return profiling.Start(ctx, profiling.Configure(value, "moldau-"+def.Name, tags, sysclock.New(), logger))
}
