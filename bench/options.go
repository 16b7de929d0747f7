package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/connectors"
	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/nexmark"
	"github.com/moldau/moldau/bench/warm"
)

// The parts of a run.
const (
	partProduction   = "production"
	partDefaults     = "defaults"
	partLatency      = "latency"
	partLimited      = "limited"
	partDecoders     = "decoders"
	partSoak         = "soak"
	partCompare      = "compare"
	partCluster      = "cluster"
	partReplicas     = "replicas"
	partFloor        = "floor"
	partSync         = "sync"
	partStart        = "start"
	partHostile      = "hostile"
	partFailover     = "failover"
	partSteady       = "steady"
	partRegistry     = "registry"
	partGroups       = "groups"
	partCompact      = "compact"
	partStreams      = "streams"
	partTransactions = "transactions"
	partTiered       = "tiered"
	partMirrors      = "mirrors"
	partConnectors   = "connectors"
	partShares       = "shares"
	partOrdered      = "ordered"
	partGuarded      = "guarded"
	partNexmark      = "nexmark"

	partNexmarkDefaults   = "nexmark-defaults"
	partNexmarkPartitions = "nexmark-partitions"
	partNexmarkLive       = "nexmark-live"
)

// options holds the command-line options.
type options struct {
	only       []string
	production []load.Scenario  // for the production part
	traffic    []load.Scenario  // for the defaults and decoders parts, and the regression check
	rates      []load.Scenario  // for the latency part
	drivers    []string         // for the defaults part
	nodes      []int            // for the defaults and latency parts, and the regression check
	single     []load.Scenario  // for the defaults part on one node
	also       []compare.System // further systems of the defaults, latency and limited parts
	baseline   string           // an earlier revision or binary, or empty
	checking   bool             // run only a regression check against the baseline
	scenarios  []load.Scenario  // for the compare part
	cluster    []load.Scenario  // for the cluster part
	cases      []string         // for the failover, groups, compact, streams, guarded, connectors and nexmark parts
	scale      float64
	stateGB    float64 // for the streams part
	rounds     int
	retries    int
	warm       warm.Plan
	othersMax  float64
	kafka      bool
	sync       bool
	profile    time.Duration
	duration   time.Duration // for soak, and for steady on one CPU; the run on all CPUs takes a third of it
	delay      time.Duration // for the connectors part
	quick      bool
	data       string
}

// With -quick, all amounts are multiplied by quickScale, and steady runs for at most quickDuration.
const (
	quickScale    = 0.05
	quickDuration = 10 * time.Second
)

func parseOptions(args []string) (options, error) {
	var o options
	f := flag.NewFlagSet("bench", flag.ContinueOnError)
	only := f.String("only", "", "comma-separated parts to run: "+strings.Join(allParts(), ", ")+" (default: all)")
	names := f.String("scenarios", "", "comma-separated loads for the production, defaults, latency, decoders, "+
		"compare and cluster parts: "+strings.Join(scenarioNames(), ",")+" (default: all)")
	cases := f.String("cases", "", "comma-separated cases for the failover, groups, compact, streams, guarded, "+
		"connectors and nexmark parts: "+strings.Join(allCases(), ",")+" (default: all)")
	drivers := f.String("drivers", "", "comma-separated clients for the defaults part: replay,franz,java (default: all)")
	nodes := f.String("nodes", "", "comma-separated cluster sizes for the defaults and latency parts and for -baseline: 1,3 (default: both)")
	also := f.String("also", "", "comma-separated further systems for the defaults and latency parts: flush for Kafka with flush.messages=1, os, or trusted for moldau.compression.validate=false")
	f.StringVar(&o.baseline, "baseline", "", "a git revision, or the absolute path of a binary: "+
		"a further system for the production, defaults, latency, limited, nexmark and shares parts; "+
		"without -only, run a regression check against it")
	lag := f.Duration("lag", load.LagDefault, "how far the consumer of the load lagging is behind")
	f.Float64Var(&o.scale, "scale", 1, "scale factor for the loads and for the data in the partitions of a killed node")
	f.Float64Var(&o.stateGB, "state-gb", 1, "gigabytes to restore in the state case of the streams part; requires four times as much disk space")
	others := f.Float64("others-max", 15, "maximum CPU usage of other processes during a valid run, in percent of the host")
	f.IntVar(&o.rounds, "rounds", 3, "number of rounds per load")
	f.IntVar(&o.retries, "retries", 2, "number of retries for a run on a busy host")
	f.DurationVar(&o.warm.Min, "warm", time.Minute, "Kafka's minimum warm-up time, after which it is warmed until its CPU time per GB stops falling; Moldau gets a tenth")
	f.DurationVar(&o.warm.Max, "warm-max", 10*time.Minute, "Kafka's maximum warm-up time")
	f.BoolVar(&o.kafka, "kafka", true, "also measure Apache Kafka, Kafka Streams and Flink")
	f.BoolVar(&o.sync, "sync", true, "also measure Moldau with sync durability")
	f.DurationVar(&o.profile, "profile", 0, "duration of a CPU profile of Moldau under each load, taken in a separate run")
	f.DurationVar(&o.duration, "duration", 30*time.Minute, "duration of the soak part, and of the steady part on one CPU; the steady run on all CPUs takes a third of it")
	f.DurationVar(&o.delay, "delay", 0, "time that the connectors part adds to each round trip, such as 30ms")
	f.BoolVar(&o.quick, "quick", false, "smoke run: small amounts, one round, no target checks")
	f.StringVar(&o.data, "data", "", "data directory for the servers, on the disk to measure (default: out/bench/data)")
	if err := f.Parse(args); err != nil {
		return o, err
	}
	if f.NArg() > 0 {
		return o, fmt.Errorf("unknown argument %q", f.Arg(0))
	}
	if o.quick {
		o.rounds, o.retries, o.scale = 1, 0, o.scale*quickScale
		o.warm, *lag = warm.Plan{Min: time.Second, Max: time.Second}, min(*lag, time.Second)
		o.duration = min(o.duration, quickDuration)
	}
	if o.rounds < 1 || o.retries < 0 || o.scale <= 0 || o.stateGB <= 0 || *others <= 0 {
		return o, fmt.Errorf("-rounds, -scale, -state-gb and -others-max must be positive, and -retries must not be negative")
	}
	if min(*lag, o.delay, o.warm.Min) < 0 || o.warm.Max < o.warm.Min {
		return o, fmt.Errorf("-lag, -delay and -warm must not be negative, and -warm-max must be at least -warm")
	}
	o.othersMax, o.checking = *others/100, o.baseline != "" && *only == ""
	var err error
	if o.only, err = pick(*only, allParts()); err != nil {
		return o, err
	}
	if o.cases, err = pick(*cases, allCases()); err != nil {
		return o, err
	}
	if err := o.pickSystems(*drivers, *nodes, *also); err != nil {
		return o, err
	}
	picked, err := pick(*names, scenarioNames())
	o.production = chosen(load.ProductionScenarios(), picked, o.scale)
	o.traffic = chosen(load.TrafficScenarios(), picked, o.scale)
	o.single = chosen(load.SingleScenarios(*lag), picked, o.scale)
	o.rates = chosen(load.LatencyScenarios(), picked, o.scale)
	o.scenarios = chosen(load.Scenarios(), picked, o.scale)
	o.cluster = chosen(load.ClusterScenarios(), picked, o.scale)
	return o, err
}

// pickSystems parses the options that select clients and servers.
func (o *options) pickSystems(drivers, nodes, also string) (err error) {
	if o.drivers, err = pick(drivers, []string{string(load.Replay), string(load.Franz), string(load.Java)}); err != nil {
		return err
	}
	sizes, err := pick(nodes, []string{"1", "3"})
	if err != nil {
		return err
	}
	for _, n := range []int{1, clusterNodes} {
		if slices.Contains(sizes, fmt.Sprint(n)) {
			o.nodes = append(o.nodes, n)
		}
	}
	for name := range strings.FieldsFuncSeq(also, func(r rune) bool { return r == ',' }) {
		system, known := map[string]compare.System{"flush": compare.KafkaFlush, "os": compare.MoldauOS, "trusted": compare.MoldauTrusted}[name]
		if !known || slices.Contains(o.also, system) {
			return fmt.Errorf("invalid value %q for -also: must list flush, os and trusted at most once each", also)
		}
		o.also = append(o.also, system)
	}
	return nil
}

// allParts returns the parts in execution order.
func allParts() []string {
	return []string{
		partProduction, partDefaults, partLatency, partLimited, partDecoders, partSoak, partCompare,
		partCluster, partReplicas, partFloor, partSync, partStart, partHostile, partFailover,
		partSteady, partRegistry, partGroups, partCompact, partStreams, partTransactions, partShares, partOrdered,
		partTiered, partMirrors, partConnectors, partGuarded,
		partNexmark, partNexmarkDefaults, partNexmarkPartitions, partNexmarkLive,
	}
}

func allCases() []string {
	return slices.Concat(failoverCases(), groupsCases(), compactCases(), streamsCases(), guardedCases(),
		connectors.Cases(), nexmark.Queries())
}

// pick parses a comma-separated list of names, which must all be in known. It returns known if text
// is empty.
func pick(text string, known []string) ([]string, error) {
	if text == "" {
		return known, nil
	}
	names := strings.Split(text, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown name %q: must be one of %s", name, strings.Join(known, ","))
		}
	}
	return names, nil
}

// chosen returns the named scenarios, scaled.
func chosen(all []load.Scenario, names []string, scale float64) (out []load.Scenario) {
	for _, s := range all {
		if slices.Contains(names, s.Name) {
			out = append(out, s.Scale(scale))
		}
	}
	return out
}

// scenarioNames returns the scenario names of all parts.
func scenarioNames() []string {
	var names []string
	all := slices.Concat(load.ProductionScenarios(), load.TrafficScenarios(), load.SingleScenarios(0),
		load.LatencyScenarios(), load.Scenarios(), load.ClusterScenarios())
	for _, s := range all {
		if !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}
