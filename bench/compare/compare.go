package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/slowdisk"
)

// Config configures a comparison.
type Config struct {
	Part     string // the name of the benchmark, for the JSON file
	Layout   Layout
	Moldau   *peer.Cluster
	Kafka    *peer.Cluster  // nil if Kafka is not measured
	Baseline *peer.Cluster  // nil unless the layout includes it
	JVM      *load.JVM      // nil unless a scenario has the Java driver
	Disk     *slowdisk.Disk // nil unless the servers use a limited disk
	// Rounds is the number of rounds per scenario. Retries is the number of retries for a run on a
	// busy host.
	Rounds, Retries int
	// OthersMax is the maximum background CPU share (0 to 1) of a valid run.
	OthersMax float64
	// Client holds the authentication options for the secured listeners. If it is nil, the driver
	// uses the plaintext listeners.
	Client []kgo.Opt
	// JavaClient holds the same options as properties for Java's clients.
	JavaClient []string
	// Emit receives every run. Say prints a progress line.
	Emit func(Run) error
	Say  func(format string, args ...any)

	running *peer.Cluster // the only one that is not paused, or nil if none is paused
}

// systems returns the systems that run a scenario, in the order for a round. Each round starts with
// the next system.
func (c *Config) systems(s load.Scenario, round int) []System {
	order := slices.DeleteFunc(c.Layout.systems(), func(system System) bool { return c.nodes(system) == nil || !system.runs(s) })
	first := round % len(order)
	return slices.Concat(order[first:], order[:first])
}

// nodes returns the servers of a system, or nil if it is not measured.
func (c *Config) nodes(system System) *peer.Cluster {
	switch system {
	case Kafka, KafkaFlush:
		return c.Kafka
	case Baseline:
		return c.Baseline
	}
	return c.Moldau
}

// side returns the nodes and the load target of a system. In a cluster, each node has a replica and
// two must acknowledge.
func (c *Config) side(system System) (*peer.Cluster, load.Target) {
	nodes, topic := c.nodes(system), map[string]string{}
	switch system {
	case KafkaFlush:
		topic["flush.messages"] = "1"
	case MoldauSync:
		topic["moldau.durability"] = "sync"
	case MoldauOS:
		topic["moldau.durability"] = "os"
	case MoldauTrusted:
		topic["moldau.compression.validate"] = "false"
	}
	if len(nodes.Nodes) > 1 {
		topic["min.insync.replicas"] = "2"
	}
	addrs := nodes.Addrs()
	if c.Client != nil {
		addrs = nodes.Guarded()
	}
	return nodes, load.Target{
		Addrs: addrs, Data: nodes.Data(), Prefix: string(system) + "-", Topic: topic,
		Client: c.Client, JVM: c.JVM, JavaClient: c.JavaClient,
	}
}

// Scenario runs all rounds of one scenario and returns every run. It stops at the first failure.
func (c *Config) Scenario(ctx context.Context, s load.Scenario) (runs []Run, err error) {
	defer func() {
		if s.Kind == load.Consume {
			for _, system := range c.systems(s, 0) {
				_, target := c.side(system)
				err = errors.Join(err, c.focus(system), load.Forget(ctx, target, s))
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
				c.Say("%-19s %-11s round %d: %7.1f MB/s, %7.2f CPU-s/GB, %7.1f CPU-µs/record, %.2f disk bytes per log byte, driver %.1f CPU-s, background CPU %2.0f %%%s",
					s.Name, system, round+1, run.MBPerS, run.CPUPerGB, run.CPUPerMillion, run.DiskPerLogByte, run.DriverCPUS, 100*run.OthersShare, busyMark(run))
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
