package compare

import (
	"context"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/warm"
)

// warmPartitionsMax keeps the warm-up from spending its time on creating partitions.
const warmPartitionsMax = 100

// warmSlice returns the fraction of a scenario that each warm-up step runs. The unthrottled loads that
// name a driver are short, and a small fraction of them would spend the warm-up on creating topics. So would a
// small fraction of a paced load with several consumers.
func warmSlice(s load.Scenario) float64 {
	unthrottled := s.Driver != "" && s.PerSecond == 0
	if unthrottled || (s.Kind == load.Paced && s.Consumers > 1) {
		return 0.25
	}
	return 0.05
}

// Warm runs a part of all scenarios against each server, as often as the plan requires.
func (c *Config) Warm(ctx context.Context, scenarios []load.Scenario, plan warm.Plan) error {
	for _, server := range []System{c.Layout.Ours, Baseline, Kafka} {
		if c.nodes(server) == nil {
			continue
		}
		c.Say("warming %s", server)
		if err := c.focus(server); err != nil {
			return err
		}
		pass, next := c.warmPass(server, scenarios), 0
		if len(pass) == 0 {
			continue
		}
		// Only steps with the same loads have comparable costs. Moldau needs no comparison, and
		// may stop after any load.
		loads := 1
		if server == Kafka {
			loads = len(pass)
		}
		err := plan.Run(string(server), server == Kafka, "CPU s/GB", func() (cpu, gb float64, err error) {
			for range loads {
				usage, bytes, err := c.warmOne(ctx, pass[next%len(pass)])
				if err != nil {
					return 0, 0, err
				}
				cpu, gb, next = cpu+usage.Server.Seconds(), gb+float64(bytes)/1e9, next+1
			}
			if server == Kafka {
				c.Say("warming %s: %.2f CPU-s/GB", server, cpu/gb)
			}
			return cpu, gb, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// warmLoad is one load of a warm-up.
type warmLoad struct {
	system   System
	scenario load.Scenario
}

// warmPass returns the loads that warm a server.
func (c *Config) warmPass(server System, scenarios []load.Scenario) (pass []warmLoad) {
	// The JVM discards compiled code when it first takes a branch, such as the one that syncs.
	flush := server == Kafka && c.Layout.has(KafkaFlush)
	for _, s := range scenarios {
		if s.MoldauOnly || s.Kind == load.Capacity {
			continue
		}
		s = s.Scale(warmSlice(s))
		s.Lead = 0
		s.Partitions = min(s.Partitions, warmPartitionsMax)
		pass = append(pass, warmLoad{server, s})
		if flush && KafkaFlush.runs(s) {
			pass, flush = append(pass, warmLoad{KafkaFlush, s}), false
		}
	}
	return pass
}

// warmOne runs one load, and returns the usage and the size of its values.
func (c *Config) warmOne(ctx context.Context, l warmLoad) (usage proc.Usage, bytes int64, err error) {
	nodes, target := c.side(l.system)
	target.Prefix = "warm-" + target.Prefix
	r, err := load.Run(ctx, target, l.scenario, func(part func() error) error {
		before, err := proc.Real().Read(time.Now, 0, nodes.PIDs()...)
		if err != nil {
			return err
		}
		if err := part(); err != nil {
			return err
		}
		after, err := proc.Real().Read(time.Now, 0, nodes.PIDs()...)
		usage = after.Since(before)
		return err
	})
	if err == nil && l.scenario.Kind == load.Consume {
		err = load.Forget(ctx, target, l.scenario)
	}
	return usage, r.Records * int64(l.scenario.RecordBytes), err
}
