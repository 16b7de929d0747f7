package services

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/service"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/world"
)

// runService runs a service as the binary does, with simulated I/O.
func runService(ctx context.Context, on world.Seams, def *service.Definition, log slog.Handler, all []properties.Property) error {
	settings, _, err := service.Load(def, all)
	if err != nil {
		return err
	}
	return service.Run(ctx, def, settings, service.Edges{
		Life: on.Life, Clock: on.Clock, Entropy: on.Entropy, Dial: on.Net.Dial, Listen: on.Net.Listen, Hostname: on.Name,
		ReadFile: func(name string) ([]byte, error) { return nil, errors.New("no file " + name) }, Logger: slog.New(log),
	})
}

// disruptHost pauses a service's host, or crashes and restarts it.
func disruptHost(s *harness.Stage, victim *world.Host) {
	if s.Rand.IntN(3) == 0 {
		victim.Pause()
		s.World.Sleep(s.Between(time.Second, 15*time.Second), s.Stop)
		victim.Resume()
		return
	}
	if s.Rand.IntN(2) == 0 {
		victim.Kill()
	} else {
		victim.PowerLoss()
	}
	s.World.Sleep(s.Between(0, 3*time.Second), nil)
	harness.StartHosts(victim)
}
