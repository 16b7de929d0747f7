package postgres

import (
	"context"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/horizon"
)

// Horizon implements horizon.Source.
func (s *source) Horizon() *horizon.Horizon { return s.horizon }

// extent describes the latest changes that the topics may contain.
type extent struct {
	commit uint64 // the start of the commit record of the last transaction, or 0
	timeUs int64  // the time of that commit
	end    uint64 // the WAL reaches at least this LSN
}

func extentOf(stored map[string]any) extent {
	l := lineageOf(stored)
	return extent{commit: l.commit, timeUs: l.timeUs, end: uint64(debezium.Number(stored, "lsn"))}
}

func (s *source) horizonOffset() map[string]any {
	l := s.lineage
	l.commit, l.timeUs = s.extent.commit, s.extent.timeUs
	return map[string]any{lineageName: l.String(), "lsn": int64(s.extent.end)}
}

// restoreHorizon continues with the stored horizon, or deletes it if the connector starts again.
func (s *source) restoreHorizon(resumes bool) {
	stored := s.horizon.Stored()
	if resumes && lineageOf(stored).publications == s.lineage.publications {
		s.extent = extentOf(stored)
	} else {
		s.horizon.Set(nil)
	}
}

// coverStream moves the horizon to the last transaction that the stream has begun.
func (s *source) coverStream() {
	l := &s.log.decodeState
	if l.commitLSN > s.extent.commit {
		s.extent = extent{commit: l.commitLSN, timeUs: l.when.UnixMicro(), end: max(s.extent.end, l.commitLSN+1)}
		more := s.log.backlog() || s.log.partial || s.incremental.active()
		s.horizon.Advance(s.horizonOffset(), l.when, more)
	}
}

// coverQuery moves the horizon past the changes that the open transaction sees.
func (s *source) coverQuery(ctx context.Context) error {
	if !streams(s.Config) {
		return nil
	}
	end, err := currentLSN(ctx, s.queries)
	if err == nil && end > s.extent.end {
		s.extent.end = end
		s.horizon.Set(s.horizonOffset())
	}
	return err
}

// lacksHorizon returns the evidence that the server has lost changes that the connector has delivered
// after the position at, or "" if it has them.
func (s *source) lacksHorizon(ctx context.Context, id identity, at uint64) (string, error) {
	stored := s.horizon.Stored()
	old, want := lineageOf(stored), extentOf(stored)
	if old.system != id.system || want.end <= at {
		return "", nil
	}
	if evidence, err := s.lacksPosition(ctx, id, old, want.end); evidence != "" || err != nil {
		return evidence, err
	}
	if want.commit < at || old.publications != s.layout.publicationsHash() {
		return "", nil
	}
	_, timeUs, err := s.lastCommit(ctx, want.commit+1)
	if s.unverifiable(err) {
		return "", nil
	}
	if timeUs != want.timeUs {
		return "its last transaction before that position differs", err
	}
	return "", err
}
