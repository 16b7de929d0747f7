package main

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
)

// productionLoads compares secured clusters of three nodes, under loads with many partitions and with consumers.
func (s *session) productionLoads(ctx context.Context) (err error) {
	loads := slices.Clone(s.production)
	needsJava := func(l load.Scenario) bool { return l.Driver == load.Java }
	var jvm *load.JVM
	if slices.ContainsFunc(loads, needsJava) {
		if jvm, err = s.startJVM(ctx); err != nil {
			return err
		}
		if jvm == nil {
			loads = slices.DeleteFunc(loads, needsJava)
		} else {
			defer jvm.Stop()
		}
	}
	dir := filepath.Join(s.data, partProduction)
	guard, err := peer.NewGuard(dir)
	if err != nil {
		return err
	}
	const title = "Default settings on three nodes with TLS, SCRAM and ACLs"
	return s.loads(ctx, partProduction, loads, title, func() (c compare.Config, err error) {
		c.Layout = compare.Layout{Ours: compare.MoldauDefault, Theirs: compare.Kafka, Also: s.also}
		c.JVM, c.Client, c.JavaClient = jvm, guard.ClusterClient(), guard.JavaClient()
		c.Moldau, err = guard.MoldauCluster(s.binary, filepath.Join(dir, "moldau"), clusterNodes)
		if err == nil && s.baselineBinary != "" {
			c.Layout.Also = append(slices.Clone(s.also), compare.Baseline)
			c.Baseline, err = guard.MoldauCluster(s.baselineBinary, filepath.Join(dir, "baseline"), clusterNodes)
		}
		if err == nil && s.kafka != nil {
			c.Kafka, err = guard.KafkaCluster(*s.kafka, filepath.Join(dir, "kafka"), clusterNodes)
		}
		return c, err
	})
}
