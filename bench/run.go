package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/moldau/moldau/bench/nexmark"
	"github.com/moldau/moldau/bench/peer"
)

// session holds the state of one benchmark invocation.
type session struct {
	options
	root             string // the repository
	binary           string
	baselineBinary   string // empty without -baseline
	out              string // results directory
	stamp            string // prefix of the result file names
	data             string // data directory for the servers, emptied at the end
	kafka            *peer.Kafka
	kafkaUnavailable string // why Kafka is unavailable
	table            io.Writer
	began            time.Time
}

func run(ctx context.Context, o options) (err error) {
	root, err := peer.Root()
	if err != nil {
		return err
	}
	s := &session{options: o, root: root, out: filepath.Join(root, "out", "bench"), began: time.Now()}
	s.stamp = s.began.UTC().Format("20060102-150405")
	if s.options.data == "" {
		s.options.data = filepath.Join(s.out, "data")
	}
	if err := os.MkdirAll(s.out, 0o755); err != nil {
		return err
	}
	if err := os.MkdirAll(s.options.data, 0o755); err != nil {
		return err
	}
	if s.data, err = os.MkdirTemp(s.options.data, "run-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(s.data)) }()
	if s.binary, err = peer.BuildMoldau(root); err != nil {
		return err
	}
	if s.baseline != "" {
		if s.baselineBinary, err = peer.BuildRevision(root, s.baseline, filepath.Join(s.data, "baseline")); err != nil {
			return err
		}
	}
	if !s.checking {
		s.findKafka(root)
	}
	file, err := os.Create(filepath.Join(s.out, s.stamp+".txt"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	s.table = io.MultiWriter(os.Stdout, file)
	s.warm.Say = func(line string) { fmt.Fprintf(s.table, "\n%s\n", line) }
	if s.checking {
		return s.check(ctx)
	}
	parts := map[string]func(context.Context) error{
		partCompare: s.compare, partCluster: s.cluster, partReplicas: s.replicas, partSync: s.fanout, partStart: s.startup, partHostile: s.hostile,
		partProduction: s.productionLoads,
		partDefaults:   s.defaults, partLatency: s.defaults, partLimited: s.limited, partDecoders: s.decoders, partSoak: s.soak,
		partFloor: s.floor, partGroups: s.groups, partTiered: s.tiered, partMirrors: s.mirrors,
		partConnectors: s.connectors,
		partFailover:   s.failover, partSteady: s.steady, partRegistry: s.schemas, partCompact: s.compact, partStreams: s.streams,
		partTransactions: s.transactions, partShares: s.shares, partOrdered: s.ordered, partGuarded: s.guarded,
		partNexmark: s.nexmark(partNexmark, nexmark.Base), partNexmarkDefaults: s.nexmark(partNexmarkDefaults, nexmark.Defaults),
		partNexmarkPartitions: s.nexmark(partNexmarkPartitions, nexmark.Spread), partNexmarkLive: s.nexmark(partNexmarkLive, nexmark.Live),
	}
	for _, part := range allParts() {
		done := part == partLatency && slices.Contains(o.only, partDefaults) // they run together
		if slices.Contains(o.only, part) && !done {
			if err := parts[part](ctx); err != nil {
				return err
			}
		}
	}
	s.logf("results: %s*", filepath.Join(s.out, s.stamp))
	return nil
}

func (s *session) findKafka(root string) {
	s.kafkaUnavailable = "-kafka=false"
	if s.options.kafka {
		k, err := peer.FindKafka(root)
		if err == nil {
			s.kafka = &k
			return
		}
		s.kafkaUnavailable = err.Error()
	}
	s.logf("SKIPPED: Apache Kafka is not measured: %s", s.kafkaUnavailable)
}

// logf prints a progress line.
func (s *session) logf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%7.1fs  %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, args...))
}

// lines opens the JSON file of a part.
func (s *session) lines(part string) (emit func(any) error, closeFile func() error, err error) {
	f, err := os.Create(filepath.Join(s.out, s.stamp+"-"+part+".jsonl"))
	if err != nil {
		return nil, nil, err
	}
	return json.NewEncoder(f).Encode, f.Close, nil
}

// readyTimeout is how long a server may take to become ready.
const readyTimeout = 2 * time.Minute
