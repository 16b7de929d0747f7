// Package hosted connects services and franz-go clients to the simulated I/O of a host. The core guest omits it.
package hosted

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sim/internal/world"
)

// Client returns a client that ends with its process. It panics if the options are invalid.
func Client(on world.Seams, seeds []string, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(seeds...), kgo.Dialer(on.Net.Dial), kgo.WithContext(on.Life))...)
	if err != nil {
		panic(err)
	}
	return client
}

// RunService runs a service as the binary does, with simulated I/O.
func RunService(ctx context.Context, on world.Seams, def service.Definition, log slog.Handler, all []properties.Property) error {
	settings, _, err := service.Load(&def, all)
	if err != nil {
		return err
	}
	return service.Run(ctx, &def, settings, Edges(on, log))
}

// Edges returns the simulated I/O of a service.
func Edges(on world.Seams, log slog.Handler) service.Edges {
	return service.Edges{
		Life: on.Life, Clock: on.Clock, Entropy: on.Entropy, Dial: on.Net.Dial, Listen: on.Net.Listen, Hostname: on.Name,
		ReadFile: func(name string) ([]byte, error) { return nil, errors.New("no file " + name) }, Logger: slog.New(log),
	}
}

// Log returns a handler that writes to the trace.
func Log(on world.Seams, level slog.Level) slog.Handler {
	return slog.NewTextHandler(tracer(on.Trace), &slog.HandlerOptions{Level: level, ReplaceAttr: untimed})
}

func untimed(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// tracer writes log lines to the trace, which adds its own timestamps.
type tracer func(string)

func (t tracer) Write(line []byte) (int, error) {
	t(strings.TrimSpace(string(line)))
	return len(line), nil
}
