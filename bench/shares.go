package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/shares"
)

// sharesBacklog is the number of records in the queue, scaled by -scale.
const sharesBacklog = 4_000_000

// shares measures share consumers that work off a backlog.
func (s *session) shares(ctx context.Context) (err error) {
	emit, closeFile, err := s.lines(partShares)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	c := shares.Config{Rounds: s.rounds, Records: int64(s.scale * sharesBacklog), Warm: s.warm, OthersMax: s.othersMax, Servers: map[string]*peer.Server{}, Emit: func(r any) error {
		s.logf("shares: %+v", r)
		return emit(r)
	}}
	stop, err := s.startSystems(partShares, c.Servers, shares.MoldauOS, shares.MoldauSync, shares.Kafka)
	defer func() { err = errors.Join(err, stop()) }()
	if err == nil && s.baselineBinary != "" {
		var old *peer.Server
		old, err = peer.Moldau(s.baselineBinary, filepath.Join(s.data, partShares+"-"+shares.Baseline),
			"--set", "moldau.durability=os", "--set", "moldau.transaction.state.durability=os")
		if err == nil {
			c.Servers[shares.Baseline] = old
			err = s.await(peer.Alone(old))
		}
	}
	if err != nil {
		return err
	}
	results, err := c.Run(ctx)
	fmt.Fprintf(s.table, "\nShare group: 4 consumers accept records of 256 bytes from 6 partitions\n")
	return errors.Join(err, shares.Print(s.table, results))
}
