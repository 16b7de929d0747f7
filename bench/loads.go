package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
)

// compare runs the loads against one node of each system.
func (s *session) compare(ctx context.Context) error {
	return s.loads(ctx, partCompare, s.scenarios, "Moldau compared with Apache Kafka 4.4.0", func() (compare.Config, error) {
		var c compare.Config
		node, err := peer.Moldau(s.binary, filepath.Join(s.data, "moldau"))
		if err != nil {
			return c, err
		}
		c.Moldau = peer.Alone(node)
		if s.kafka != nil {
			if node, err = s.kafka.Start(filepath.Join(s.data, "kafka")); err == nil {
				c.Kafka = peer.Alone(node)
			}
		}
		return c, err
	})
}

// loads starts the servers, runs the scenarios and prints their table.
func (s *session) loads(ctx context.Context, part string, scenarios []load.Scenario, title string, start func() (compare.Config, error)) (err error) {
	if len(scenarios) == 0 {
		return nil // no selected load belongs to this part
	}
	emit, closeFile, err := s.lines(part)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	c, err := start()
	all := []*peer.Cluster{c.Moldau, c.Kafka, c.Baseline}
	for _, nodes := range all {
		if nodes != nil {
			defer func() { err = errors.Join(err, nodes.Stop()) }()
		}
	}
	if err != nil {
		return err
	}
	if c.Layout.Ours == "" {
		if c.Layout = compare.ByDurability(); !s.sync {
			c.Layout.Also = nil
		}
	}
	c.Part, c.Rounds, c.Retries, c.OthersMax = part, s.rounds, s.retries, s.othersMax
	c.Emit, c.Say = func(r compare.Run) error { return emit(r) }, s.logf
	for _, nodes := range all {
		if err := s.await(nodes); err != nil {
			return err
		}
	}
	if err := c.Warm(ctx, scenarios, s.warm); err != nil {
		return err
	}
	rows, failed := s.scenarioRows(ctx, &c, scenarios)
	fmt.Fprintf(s.table, "\n%s: medians of %d round(s); a run is valid if background CPU usage is at most %.0f %%\n",
		title, s.rounds, 100*s.othersMax)
	if s.rounds < compare.RoundsMin {
		fmt.Fprintf(s.table, "(smoke run: checking targets requires %d rounds)\n", compare.RoundsMin)
	}
	if s.checking {
		failed = errors.Join(failed, compare.Verdict(rows))
	} else if s.kafka == nil && c.Disk == nil {
		fmt.Fprintf(s.table, "SKIPPED: Apache Kafka: %s\n", s.kafkaUnavailable)
	}
	return errors.Join(failed, c.Layout.Print(s.table, rows), s.saveFigures(part, rows))
}

// saveFigures writes the medians of a part for the command in bench/report.
func (s *session) saveFigures(part string, rows []compare.Row) error {
	f, err := os.Create(filepath.Join(s.out, s.stamp+"-"+part+".csv"))
	if err != nil {
		return err
	}
	return errors.Join(compare.WriteFigures(f, compare.Figures(part, rows)), f.Close())
}

// scenarioRows runs the scenarios. It continues with the next scenario after a failure.
func (s *session) scenarioRows(ctx context.Context, c *compare.Config, scenarios []load.Scenario) (rows []compare.Row, failed error) {
	for _, scenario := range scenarios {
		runs, err := c.Scenario(ctx, scenario)
		if err != nil && ctx.Err() == nil {
			dir := filepath.Join(s.out, s.stamp+"-"+scenario.Name)
			err = errors.Join(fmt.Errorf("%w (Moldau's logs are in %s)", err, dir), c.Moldau.Keep(dir))
		}
		failed = errors.Join(failed, err)
		rows = append(rows, c.Layout.Summary(scenario, runs, s.rounds)...)
		if s.profile > 0 && err == nil {
			failed = errors.Join(failed, c.Profile(ctx, scenario, s.profile, s.out))
		}
		if ctx.Err() != nil {
			break
		}
	}
	return rows, failed
}

// await waits until all nodes are ready. It does nothing if nodes is nil.
func (s *session) await(nodes *peer.Cluster) error {
	if nodes == nil {
		return nil
	}
	if err := nodes.Await(readyTimeout); err != nil {
		return err
	}
	s.logf("%s is listening on %v (processes %v)", nodes.Name, nodes.Addrs(), nodes.PIDs())
	return nil
}
