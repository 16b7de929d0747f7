package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/moldau/moldau/bench/ordered"
	"github.com/moldau/moldau/bench/peer"
)

// ordered measures share groups that are ordered by key.
func (s *session) ordered(ctx context.Context) (err error) {
	emit, closeFile, err := s.lines(partOrdered)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	fmt.Fprintf(s.table, "\nOrder by key: 64 consumers of one partition work for 10 ms on each record of 200 bytes\n")
	c := ordered.Config{Rounds: s.rounds, Warm: 10 * time.Second, Duration: 10 * time.Second, OthersMax: s.othersMax}
	if s.quick {
		c.Warm, c.Duration = 2*time.Second, 4*time.Second
	}
	c.Emit = func(r any) error {
		s.logf("ordered: %+v", r)
		return emit(r)
	}
	c.Cases = s.orderedCases()
	if c.Server, err = peer.Moldau(s.binary, filepath.Join(s.data, partOrdered)); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Server.Stop()) }()
	if err := s.await(peer.Alone(c.Server)); err != nil {
		return err
	}
	results, err := c.Run(ctx)
	return errors.Join(err, ordered.Print(s.table, c.Cases, results))
}

// orderedCases returns the cases whose libraries can be installed.
func (s *session) orderedCases() (cases []ordered.Case) {
	root := s.root
	program := func(name string) string { return filepath.Join(root, "bench", "ordered", "programs", name) }
	shared, distinct := ordered.Loads()
	add := func(library string, command []string, missing error, load ordered.Load, orders ...string) {
		if missing != nil {
			fmt.Fprintf(s.table, "SKIPPED: %s: %v\n", library, missing)
			return
		}
		for _, order := range orders {
			cases = append(cases, ordered.Case{Library: library, Command: command, Order: order, Load: load})
		}
	}
	add("franz-go", nil, nil, distinct, ordered.None, ordered.Key)
	add("franz-go", nil, nil, shared, ordered.None, ordered.Key)
	python, missing := peer.FindLibrdkafka(root)
	// librdkafka has no strict limit. Without an order it receives the rest of a batch, whatever it asks for.
	for _, records := range []string{"1", "10"} {
		command := []string{python, program("work.py"), records}
		add("librdkafka-poll-"+records, command, missing, shared, ordered.None, ordered.Key)
	}
	jars, missing := peer.FindClients(root)
	add("java", jars.Program(program("Work.java")), missing, shared, ordered.None, ordered.Key)
	jars, missing = peer.FindParallelConsumer(root)
	add("parallel-consumer", jars.Program(program("Parallel.java")), missing, shared, ordered.Key)
	return cases
}
