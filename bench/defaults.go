package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
)

const (
	// clusterScale is the fraction of a throughput load that runs on three nodes.
	clusterScale = 0.5
	// The targets on three nodes, as ratios of Moldau to Kafka.
	clusterCPUMax = 0.65
	clusterMBMin  = 1
	clusterP99Max = 1
	// Stricter targets apply to batches of at most smallBatchBytes, which the journal commits together.
	smallBatchBytes  = 16 << 10
	smallBatchCPUMax = 0.45
	smallBatchMBMin  = 1.5
)

// defaults compares the default settings of the systems. It runs the parts defaults and latency
// against the same servers, so that Kafka is warmed once for each number of nodes.
func (s *session) defaults(ctx context.Context) (failed error) {
	drivers := s.drivers
	var jvm *load.JVM
	if slices.Contains(s.only, partDefaults) && slices.Contains(drivers, string(load.Java)) && len(s.traffic) > 0 {
		var err error
		if jvm, err = s.startJVM(ctx); err != nil {
			return err
		}
		if jvm == nil {
			drivers = slices.DeleteFunc(slices.Clone(drivers), func(d string) bool { return d == string(load.Java) })
		} else {
			defer jvm.Stop()
		}
	}
	for _, n := range s.nodes {
		part := fmt.Sprintf("%s-%d", partDefaults, n)
		title := fmt.Sprintf("Default settings on %d node(s)", n)
		failed = errors.Join(failed, s.loads(ctx, part, s.defaultLoads(n, drivers), title, func() (compare.Config, error) {
			c, err := s.startBuilds(filepath.Join(s.data, part), n)
			c.JVM = jvm
			if err == nil && s.kafka != nil {
				c.Kafka, err = s.kafka.StartCluster(filepath.Join(s.data, part, "kafka"), n)
			}
			return c, err
		}))
	}
	return failed
}

// startJVM starts the Java driver. It returns nil if Java or Kafka's tools are missing.
func (s *session) startJVM(ctx context.Context) (*load.JVM, error) {
	tools, err := peer.FindTools(s.root)
	if err != nil {
		fmt.Fprintf(s.table, "\nSKIPPED: the Java driver: %v\n", err)
		return nil, nil
	}
	return load.StartJVM(ctx, tools.Program(filepath.Join(s.root, "bench", "load", "java", "Producers.java")), s.data)
}

// defaultLoads returns the selected loads of the parts defaults and latency.
func (o *options) defaultLoads(nodes int, drivers []string) (loads []load.Scenario) {
	if slices.Contains(o.only, partLatency) {
		loads = slices.Clone(o.rates)
	}
	for i := range loads {
		if nodes > 1 {
			loads[i].CPUMax, loads[i].P99Max = clusterCPUMax, clusterP99Max
		}
	}
	if !slices.Contains(o.only, partDefaults) {
		return loads
	}
	var traffic []load.Scenario
	for _, driver := range drivers {
		for _, s := range o.traffic {
			if nodes > 1 {
				s = s.Scale(clusterScale)
				s.CPUMax, s.MBMin = clusterCPUMax, clusterMBMin
				if s.BatchBytes <= smallBatchBytes {
					s.CPUMax, s.MBMin = smallBatchCPUMax, smallBatchMBMin
				}
			}
			s = s.With(load.Driver(driver))
			s.Name += "." + driver
			traffic = append(traffic, s)
		}
	}
	if nodes > 1 {
		return append(loads, traffic...) // the deletion of a large log delays the syncs that follow
	}
	return slices.Concat(traffic, loads, o.single)
}

// startBuilds starts n nodes of Moldau and of the baseline, if there is one, with their data below dir.
func (s *session) startBuilds(dir string, n int) (c compare.Config, err error) {
	c.Layout = compare.Layout{Ours: compare.MoldauDefault, Theirs: compare.Kafka, Also: s.also}
	if c.Moldau, err = startMoldau(s.binary, filepath.Join(dir, "moldau"), n); err == nil && s.baselineBinary != "" {
		c.Layout.Also = append(slices.Clone(s.also), compare.Baseline)
		c.Baseline, err = startMoldau(s.baselineBinary, filepath.Join(dir, "baseline"), n)
	}
	return c, err
}

// startMoldau starts n nodes with default settings.
func startMoldau(binary, data string, n int) (*peer.Cluster, error) {
	if n > 1 {
		return peer.MoldauCluster(binary, data, n)
	}
	node, err := peer.Moldau(binary, data)
	if err != nil {
		return nil, err
	}
	return peer.Alone(node), nil
}
