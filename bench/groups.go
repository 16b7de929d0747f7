package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/moldau/moldau/bench/groups"
	"github.com/moldau/moldau/bench/peer"
)

// The heartbeats case has this many members, and measures for this long in each round. Both are
// scaled by -scale.
const (
	heartbeatMembers = 10_000
	heartbeatsLast   = 15 * time.Second
)

func groupsCases() []string { return []string{groups.Rebalance, groups.Heartbeats} }

// groups measures the consumer group protocol, on one server at a time.
func (s *session) groups(ctx context.Context) (err error) {
	emit, closeFile, err := s.lines(partGroups)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	// Sessions must outlast the joins of all members on a slow disk. Neither figure depends on them.
	const session, sessionMax = "group.consumer.session.timeout.ms=600000", "group.consumer.max.session.timeout.ms=600000"
	starts := []func(string) (*peer.Server, error){func(data string) (*peer.Server, error) {
		return peer.Moldau(s.binary, data, "--set", session, "--set", sessionMax)
	}}
	if s.kafka != nil {
		starts = append(starts, func(data string) (*peer.Server, error) { return s.kafka.StartSet(data, session, sessionMax) })
	}
	var all []groups.Run
	for i, start := range starts {
		server, err := start(filepath.Join(s.data, fmt.Sprint("groups-", i)))
		if err != nil {
			return err
		}
		runs, err := s.measureGroups(ctx, server)
		if err = errors.Join(err, server.Stop()); err != nil {
			return fmt.Errorf("%s: %w", server.Name, err)
		}
		for _, r := range runs {
			s.logf("groups: %+v", r)
			if err := emit(r); err != nil {
				return err
			}
		}
		all = append(all, runs...)
	}
	fmt.Fprintf(s.table, "\nConsumer groups: heartbeats of %.0f members\n", s.scale*heartbeatMembers)
	return groups.Print(s.table, all)
}

func (s *session) measureGroups(ctx context.Context, server *peer.Server) (runs []groups.Run, err error) {
	if err := s.await(peer.Alone(server)); err != nil {
		return nil, err
	}
	if err := groups.Prepare(ctx, server.Addr); err != nil {
		return nil, err
	}
	runs = slices.Repeat([]groups.Run{{System: server.Name}}, s.rounds)
	for i := 0; i < s.rounds && slices.Contains(s.cases, groups.Rebalance); i++ {
		took, err := groups.MeasureRebalance(ctx, server.Addr, fmt.Sprint("rebalance-", i))
		if err != nil {
			return nil, err
		}
		runs[i].RebalanceMs = took.Seconds() * 1e3
	}
	if !slices.Contains(s.cases, groups.Heartbeats) {
		return runs, nil
	}
	crowd, err := groups.NewCrowd(ctx, server, int(s.scale*heartbeatMembers))
	if err != nil {
		return nil, err
	}
	defer crowd.Close()
	lasts := time.Duration(s.scale * float64(heartbeatsLast))
	err = s.warm.Run(server.Name, server.Name == "kafka", "CPU µs/heartbeat", func() (float64, float64, error) {
		cpu, err := crowd.Measure(ctx, lasts)
		return cpu.Seconds(), 1e-6, err
	})
	for i := 0; i < s.rounds && err == nil; i++ {
		var cpu time.Duration
		cpu, err = crowd.Measure(ctx, lasts)
		runs[i].HeartbeatMicros = cpu.Seconds() * 1e6
	}
	return runs, err
}
