package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/moldau/moldau/bench/failover"
	"github.com/moldau/moldau/bench/peer"
)

// Rounds per case. Kafka gets fewer, because each of its rounds takes a broker session timeout plus
// a node restart.
const (
	failoverRounds      = 30
	failoverRoundsKafka = 3
)

// nodeFailures measures how long clients wait when a node fails, first for Moldau and then for Kafka.
func (s *session) nodeFailures(ctx context.Context) (err error) {
	emit, closeFile, err := s.lines(partFailover)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	cfg := failover.Config{Rounds: failoverRounds, Cases: failover.Cases()}
	cfg.Emit = func(r failover.Round) error {
		s.logf("failover: %s round %d: %s %s (node %d): %.0f ms", r.System, r.Round+1, r.How, r.What, r.Node, r.Ms)
		return emit(r)
	}
	under := func(int) ([]string, error) { return nil, nil }
	dropper, unable := peer.NewDropper(clusterNodes)
	if unable == nil {
		defer func() { err = errors.Join(err, dropper.Close()) }()
		cfg.Dropper, under = dropper, dropper.Under
	}
	rounds, err := s.runFailovers(ctx, cfg, func() (*peer.Cluster, error) {
		// A node that fails so often would be demoted, and the next round would wait for minutes.
		return peer.MoldauClusterUnder(under, s.binary, filepath.Join(s.data, "failover"), clusterNodes,
			"--set", "moldau.demotion.enable=false")
	})
	if err == nil && s.kafka != nil {
		// The controller cases start a new client every 25 ms, which overloads Kafka.
		cfg.Cases = []failover.Case{{What: failover.Leader, How: failover.Kill}, {What: failover.Leader, How: failover.Pause}}
		cfg.Rounds, cfg.Dropper = failoverRoundsKafka, nil
		var kafka []failover.Round
		kafka, err = s.runFailovers(ctx, cfg, func() (*peer.Cluster, error) { return s.kafkas(filepath.Join(s.data, "failover-kafka")) })
		rounds = append(rounds, kafka...)
	}
	fmt.Fprintf(s.table, "\nFailover on three nodes. Leader killed: time to the same producer's next ack. Leader paused or partitioned: time to\n"+
		"a new producer's first ack. Active controller failed: time until a new client has created a topic. Clients: %s\n", failover.Settings())
	if unable != nil {
		fmt.Fprintf(s.table, "SKIPPED: dropped packets: %v\n", unable)
	}
	return errors.Join(err, failover.Print(s.table, rounds))
}

// runFailovers starts the nodes of one system, runs the cases, and stops the nodes.
func (s *session) runFailovers(ctx context.Context, cfg failover.Config, start func() (*peer.Cluster, error)) (rounds []failover.Round, err error) {
	if s.quick {
		cfg.Rounds = min(cfg.Rounds, 2)
	}
	if cfg.Cluster, err = start(); err != nil {
		return nil, err
	}
	cfg.Keep = filepath.Join(s.out, "failover-"+cfg.Cluster.Name)
	defer func() { err = errors.Join(err, cfg.Cluster.Stop()) }()
	if err := s.await(cfg.Cluster); err != nil {
		return nil, err
	}
	return failover.Run(ctx, cfg)
}
