package redshift

import (
	"context"
	"slices"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// A sink that has not written for idleAfter reads its positions only once in idleInterval, because
// Redshift Serverless bills each query for at least a minute.
const idleAfter, idleInterval = 10 * time.Minute, time.Hour

// Verify implements sdk.Verifier. A snapshot has the positions together with the rows.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	return s.ledger.Verify(ctx, receipts)
}

// lookUp implements tabular.Lookup.
func (s *sink) lookUp(ctx context.Context, marks []tabular.Mark) error {
	recent := func(m tabular.Mark) bool { return s.Now().Sub(time.Unix(m.Written, 0)) < idleAfter }
	if s.Now().Sub(s.readAt) < idleInterval && !slices.ContainsFunc(marks, recent) {
		return nil
	}
	err := s.db.connect(ctx)
	if err != nil {
		return err
	}
	positions, err := s.offsets.read(ctx)
	if err == nil || sqlState(err) == "42P01" { // the snapshot may be older than the offsets table
		s.observe(marks, positions)
		return nil
	}
	return err
}

// observe passes the stored positions of some marks to the ledger.
func (s *sink) observe(marks []tabular.Mark, positions map[tabular.Route]*tabular.Progress) {
	s.readAt = s.Now()
	for _, m := range marks {
		now := tabular.Mark{Route: m.Route}
		if positions[m.Route] != nil {
			now.Position = positions[m.Route].Position
		}
		s.ledger.Observe(now)
	}
}

// checkPositions fails if a restore has moved the positions back. A write would hide that.
func (s *sink) checkPositions(ctx context.Context, positions map[tabular.Route]*tabular.Progress) error {
	return s.ledger.Check(ctx, func(_ context.Context, marks []tabular.Mark) error {
		s.observe(marks, positions)
		return nil
	})
}

// noteCommit passes the positions of the buffered rows to the ledger.
func (s *sink) noteCommit(positions map[tabular.Route]*tabular.Progress) {
	var marks []tabular.Mark
	seen := map[tabular.Route]bool{}
	for _, table := range sdk.SortedKeys(s.rows) {
		for _, r := range s.rows[table] {
			route := tabular.Route{Table: table, From: r.from}
			if !seen[route] {
				seen[route], marks = true, append(marks, tabular.Mark{Route: route})
			}
		}
	}
	s.observe(marks, positions)
}
