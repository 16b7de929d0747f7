package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
)

// Config configures a comparison.
type Config struct {
	Part     string // the name of the benchmark, for the JSON file
	Layout   Layout
	Moldau   *peer.Cluster
	Kafka    *peer.Cluster // nil if Kafka is not measured
	Baseline *peer.Cluster // nil unless the layout includes it
	JVM      *load.JVM     // nil unless a scenario has the Java driver
	// Rounds is the number of rounds per scenario. Retries is the number of retries for a run on a
	// busy host.
	Rounds, Retries int
	// OthersMax is the maximum background CPU share (0 to 1) of a valid run.
	OthersMax float64
	// Client holds the authentication options for the secured listeners. If it is nil, the driver
	// uses the plaintext listeners.
	Client []kgo.Opt
	// Emit receives every run. Say prints a progress line.
	Emit func(Run) error
	Say  func(format string, args ...any)
}

// systems returns the systems in the order for a round. The order alternates, so that neither
// system always runs right after the other.
func (c *Config) systems(s load.Scenario, round int) []System {
	order := []System{c.Layout.Ours}
	if c.Kafka != nil || c.Baseline != nil {
		order = append(order, c.Layout.Theirs)
		if round%2 == 1 {
			order[0], order[1] = order[1], order[0]
		}
	}
	if c.Layout.Also != "" && s.Kind != load.Consume { // the third system differs only in its writes
		order = append(order, c.Layout.Also)
	}
	return order
}

// side returns the nodes and the load target of a system. In a cluster, each node has a replica and
// two must acknowledge.
func (c *Config) side(system System) (*peer.Cluster, load.Target) {
	nodes, topic := c.Moldau, map[string]string{}
	switch system {
	case Kafka:
		nodes = c.Kafka
	case MoldauSync:
		topic["moldau.durability"] = "sync"
	case MoldauOS:
		topic["moldau.durability"] = "os"
	case MoldauTrusted:
		topic["moldau.compression.validate"] = "false"
	case Baseline:
		nodes = c.Baseline
	}
	if len(nodes.Nodes) > 1 {
		topic["min.insync.replicas"] = "2"
	}
	addrs := nodes.Addrs()
	if c.Client != nil {
		addrs = nodes.Guarded()
	}
	return nodes, load.Target{Addrs: addrs, Data: nodes.Data(), Prefix: string(system) + "-", Topic: topic, Client: c.Client, JVM: c.JVM}
}

// warmSlice returns the fraction of a scenario that each warm-up step runs. The loads that name a
// driver are short, and a small fraction of them would spend the warm-up on creating topics.
func warmSlice(s load.Scenario) float64 {
	if s.Driver != "" {
		return 0.5
	}
	return 0.05
}

// Warm runs the scenarios against both servers in turn. Kafka runs for at least the given time.
// Moldau compiles nothing at run time, so it runs for a tenth of that time.
func (c *Config) Warm(ctx context.Context, scenarios []load.Scenario, kafka time.Duration) error {
	for _, system := range c.systems(load.Scenario{Kind: load.Consume}, 0) {
		d := kafka
		if system != Kafka {
			d /= 10
		}
		_, target := c.side(system)
		target.Prefix = "warm-" + target.Prefix
		c.Say("warming %s for %s", system, d)
		for began := time.Now(); time.Since(began) < d; {
			for _, s := range scenarios {
				s = s.Scale(warmSlice(s))
				if _, err := load.Run(ctx, target, s, func(part func() error) error { return part() }); err != nil {
					return fmt.Errorf("warm %s: %w", system, err)
				}
				if s.Kind == load.Consume {
					if err := load.Forget(ctx, target, s); err != nil {
						return fmt.Errorf("warm %s: %w", system, err)
					}
				}
				if time.Since(began) >= d {
					break
				}
			}
		}
	}
	return nil
}

// Scenario runs all rounds of one scenario and returns every run. It stops at the first failure.
func (c *Config) Scenario(ctx context.Context, s load.Scenario) (runs []Run, err error) {
	defer func() {
		if s.Kind == load.Consume {
			for _, system := range c.systems(s, 0) {
				_, target := c.side(system)
				err = errors.Join(err, load.Forget(ctx, target, s))
			}
		}
	}()
	for round := range c.Rounds {
		for _, system := range c.systems(s, round) {
			for attempt := 0; ; attempt++ {
				run, err := c.one(ctx, s, system)
				if err != nil {
					return runs, fmt.Errorf("%s on %s: %w", s.Name, system, err)
				}
				run.Round, run.Attempt = round, attempt
				runs = append(runs, run)
				if err := c.Emit(run); err != nil {
					return runs, err
				}
				c.Say("%-19s %-11s round %d: %7.1f MB/s, %7.2f CPU-s/GB, %7.1f CPU-µs/record, driver %.1f CPU-s, background CPU %2.0f %%%s",
					s.Name, system, round+1, run.MBPerS, run.CPUPerGB, run.CPUPerMillion, run.DriverCPUS, 100*run.OthersShare, busyMark(run))
				if !run.TooBusy || attempt >= c.Retries {
					break
				}
			}
		}
	}
	return runs, nil
}

func busyMark(r Run) string {
	if r.TooBusy {
		return ", too busy"
	}
	return ""
}

// settle is the pause before a run, after all earlier writes are flushed.
const settle = 500 * time.Millisecond

// one measures one run.
func (c *Config) one(ctx context.Context, s load.Scenario, system System) (Run, error) {
	servers, target := c.side(system)
	at := time.Now()
	var usage proc.Usage
	result, err := load.Run(ctx, target, s, func(part func() error) error {
		syscall.Sync() // keep the write-back of earlier runs out of this run
		time.Sleep(settle)
		driver := os.Getpid()
		if s.Driver == load.Java {
			driver = c.JVM.PID()
		}
		before, err := proc.Real().Read(time.Now, driver, servers.PIDs()...)
		if err != nil {
			return err
		}
		if err := part(); err != nil {
			return err
		}
		after, err := proc.Real().Read(time.Now, driver, servers.PIDs()...)
		usage = after.Since(before)
		return err
	})
	if err != nil {
		return Run{}, err
	}
	var memory proc.Memory
	for _, pid := range servers.PIDs() {
		m, err := proc.Real().Memory(pid)
		if err != nil {
			return Run{}, err
		}
		memory.RSS, memory.PeakRSS = memory.RSS+m.RSS, memory.PeakRSS+m.PeakRSS
	}
	run := newRun(s, result, usage, memory, c.OthersMax)
	run.Part, run.At, run.System = c.Part, at, system
	return run, nil
}
