package profiling

import (
	"log/slog"
	"strings"

	"github.com/moldau/moldau/clock"
)

// The properties, which have the same names for nodes and services.
const (
	EnableProperty   = "moldau.profiling.enable"
	URLProperty      = "moldau.pyroscope.url"
	TenantProperty   = "moldau.pyroscope.tenant"
	UserProperty     = "moldau.pyroscope.user"
	PasswordProperty = "moldau.pyroscope.password"
	TagsProperty     = "moldau.pyroscope.tags"
)

// Configure returns the configuration that a process's properties describe. The configured tags take
// precedence over the given ones.
func Configure(property func(name string) string, application string, tags []string, clk clock.Clock, logger *slog.Logger) Config {
	value := func(name string) string { return strings.TrimSpace(property(name)) }
	for tag := range strings.SplitSeq(value(TagsProperty), ",") {
		if tag = strings.TrimSpace(tag); tag != "" {
			tags = append(tags, tag)
		}
	}
	return Config{
		History: strings.EqualFold(value(EnableProperty), "true"), Clock: clk, Logger: logger,
		Pyroscope: Pyroscope{URL: value(URLProperty), Tenant: value(TenantProperty), User: value(UserProperty), Password: value(PasswordProperty), Application: application, Tags: tags},
	}
}
