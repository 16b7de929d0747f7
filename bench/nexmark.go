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
	if c.Broker, err = s.node(part + "-node"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Broker.Stop()) }()
	results, err := c.Run(ctx)
	nexmark.WriteTable(s.table, v, results)
	return err
}
