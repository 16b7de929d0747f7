package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/moldau/moldau/bench/nexmark"
	"github.com/moldau/moldau/bench/peer"
)

// nexmarkEvents is the number of events that each system processes per query. A live load has fewer, because
// it takes as long as their event time.
const nexmarkEvents, nexmarkLiveEvents = 1_000_000, 300_000

// nexmark returns a part that measures the SQL service. For nexmark.Base, it also measures Flink SQL.
func (s *session) nexmark(part string, v nexmark.Variant) func(context.Context) error {
	return func(ctx context.Context) error { return s.runNexmark(ctx, part, v) }
}

func (s *session) runNexmark(ctx context.Context, part string, v nexmark.Variant) (err error) {
	emit, closeFile, err := s.lines(part)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	c := nexmark.Config{Variant: v, Binary: s.binary, Data: s.data, Events: int64(nexmarkEvents * s.scale), Queries: s.cases, Emit: func(r any) error {
		s.logf("%s: %+v", part, r)
		return emit(r)
	}}
	if v.Live {
		c.Events = int64(nexmarkLiveEvents * s.scale)
	}
	var earlier []nexmark.Result
	if s.baselineBinary != "" {
		old := c
		old.Binary, old.Data = s.baselineBinary, filepath.Join(s.data, part+"-baseline")
		old.Emit = func(r any) error { return c.Emit(map[string]any{"baseline": r}) }
		earlier, err = s.measureNexmark(ctx, old, part+"-baseline-node")
		if err != nil {
			return err
		}
	}
	if s.options.kafka && v == nexmark.Base {
		root, err := peer.Root()
		if err != nil {
			return err
		}
		if jars, err := peer.FindFlink(root); err == nil {
			c.Flink, c.FlinkSource = &jars, filepath.Join(root, "bench", "nexmark", "java", "Flink.java")
		} else {
			s.logf("SKIPPED: Flink is not measured: %v", err)
		}
	}
	results, err := s.measureNexmark(ctx, c, part+"-node")
	nexmark.WriteTable(s.table, v, results)
	return errors.Join(err, nexmark.WriteChanges(s.table, earlier, results))
}

// measureNexmark runs the queries with a node of the same binary.
func (s *session) measureNexmark(ctx context.Context, c nexmark.Config, name string) (_ []nexmark.Result, err error) {
	owner := *s
	owner.binary = c.Binary
	c.Broker, err = owner.node(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Broker.Stop()) }()
	return c.Run(ctx)
}
