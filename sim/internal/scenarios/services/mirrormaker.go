package services

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/mirror"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/hosted"
	"github.com/moldau/moldau/sim/internal/world"
)

// MirrorMakers runs two instances of the MirrorMaker 2 mode. Both aliases name one cluster, so that
// its faults affect the source and the target.
func MirrorMakers() harness.Scenario {
	return harness.Scenario{
		Name: "mirrormaker", Libraries: true,
		About: "two MirrorMakers and the brokers are killed, paused and disconnected: each committed record is copied once, checkpoints are exact, and no loss of the source is skipped",
		Plan: func(d *harness.Draw) harness.Plan {
			return harness.Plan{
				Nodes: draws.ThreeNodes.NodeConfigs(d.Rand), Topics: draws.ReplicatedTopics(d.Rand, 1, 1, 2), Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: draws.ClusterSettings,
				Clients: draws.Clients(d.Rand, draws.Writer),
				Script:  disruptMakers,
			}
		},
	}
}

func disruptMakers(s *harness.Stage) {
	seeds := harness.Seeds(s)
	var makers []*world.Host
	for _, name := range []string{"m1", "m2"} {
		makers = append(makers, s.World.AddHost(name, func(ctx context.Context, on world.Seams) error { return runMaker(ctx, on, seeds) }))
	}
	user := &makerUser{seeds: seeds, loseAfter: 20 + s.Rand.IntN(60)}
	desk := s.World.AddHost("u1", user.run)
	harness.StartHosts(append(makers, desk)...)
	for s.Next(s.Between(time.Second, 6*time.Second)) {
		victim, broker := draws.OneOf(s.Rand, makers...), draws.OneOf(s.Rand, s.World.Nodes()...).Host
		switch s.Rand.IntN(4) {
		case 0:
			s.World.Fabric.Reset(victim.Name, broker)
		case 1: // requests take effect, but their responses are lost
			s.World.Fabric.PartitionOneWay(broker, victim.Name)
			s.World.Sleep(s.Between(0, 2*time.Second), s.Stop)
			s.World.Fabric.Reset(victim.Name, broker)
			s.World.Fabric.Heal(broker, victim.Name)
		default:
			disruptHost(s, victim)
		}
	}
	for _, h := range append([]*world.Host{desk}, makers...) { // the user waits for the makers to catch up
		if err := h.Stop(10 * time.Minute); err != nil {
			s.World.Trace(h.Name, err.Error())
			s.Leave(history.Leftover{What: "MirrorMakers or their users that failed: " + h.Name, Count: 1})
		}
	}
	s.Leave(history.Leftover{What: "remote partitions that differ from their source", Count: user.differing})
	s.Leave(history.Leftover{What: "checkpoints that skip or repeat records", Count: user.inexact})
	s.Leave(history.Leftover{What: "losses of the source that a MirrorMaker skipped", Count: user.skipped})
}

// runMaker runs the MirrorMaker 2 mode as the binary does, with simulated I/O.
func runMaker(ctx context.Context, on world.Seams, seeds []string) error {
	var given []properties.Property
	for _, line := range []string{
		"clusters=A,B", "bootstrap.servers=" + strings.Join(seeds, ","), "A->B.enabled=true", "topics=" + makerSteady + "," + makerRenewed + "," + makerTrimmed, "groups=" + makerGroup,
		"listeners=http://:8086", "replication.factor=3", "offset.storage.replication.factor=3", "checkpoints.topic.replication.factor=3", "offset.storage.partitions=2",
		"config.properties.exclude=", "emit.heartbeats.enabled=false", "heartbeats.replication.enabled=false", "emit.checkpoints.interval.seconds=2",
		"refresh.topics.interval.seconds=2", "moldau.commit.interval.ms=300", "B.session.timeout.ms=6000", "B.heartbeat.interval.ms=1000",
	} {
		name, value, _ := strings.Cut(line, "=")
		given = append(given, properties.Property{Name: name, Value: value})
	}
	def, settings, _, err := mirror.LoadMaker(given, nil)
	if err != nil {
		return err
	}
	return service.Run(ctx, def, settings, hosted.Edges(on, makerLog{on.Trace}))
}

// makerLog writes a MirrorMaker's log to the trace.
type makerLog struct{ trace func(string) }

func (makerLog) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (l makerLog) WithAttrs([]slog.Attr) slog.Handler             { return l }
func (l makerLog) WithGroup(string) slog.Handler                  { return l }

func (l makerLog) Handle(_ context.Context, r slog.Record) error {
	line := r.Message
	for attr := range r.Attrs {
		line += " " + attr.String()
	}
	l.trace(line)
	return nil
}
