package backup

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/remote/backup/archive"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// One round checks up to olderPointsMax older restore points. It ends earlier when it has read the
// manifests of olderRootsMax tiered roots.
const (
	olderPointsMax = 256
	olderRootsMax  = 1000
)

// round holds what the samples of several restore points share.
type round struct {
	listed map[string]bool  // prefixes
	sizes  map[string]int64 // of the listed objects
	// intact has the manifests, by their full names, whose objects exist. pending has those of the
	// restore point that is being checked.
	intact  map[string]bool
	pending []string
}

func newRound() *round {
	return &round{listed: map[string]bool{}, sizes: map[string]int64{}, intact: map[string]bool{}}
}

// verifyOlder checks that the objects of the next restore points after a sequence number exist, and
// reads about budget bytes of one point. It marks the damaged ones, and returns where the next round
// continues. If after is 0, it begins anywhere, so that restarts do not keep any point from its turn.
func (s *Service) verifyOlder(after, budget int64) (next int64, found bool, err error) {
	points, err := s.list()
	if err != nil || len(points) < 2 {
		return after, false, err
	}
	points = points[:len(points)-1]
	first := max(slices.IndexFunc(points, func(p backupapi.Point) bool { return p.Sequence > after }), 0)
	if after == 0 {
		first = int(s.newID() % uint64(len(points)))
	}
	points = slices.DeleteFunc(slices.Concat(points[first:], points[:first]), func(p backupapi.Point) bool { return p.Damaged })
	points = points[:min(len(points), bound.Of("backup.older-points", olderPointsMax, 1, 4))]
	shared, drawn := newRound(), s.newID()%uint64(max(len(points), 1))
	var last *verifier
	for i := 0; err == nil && i < len(points) && len(shared.intact) < bound.Of("backup.older-roots", olderRootsMax, 1, 4); i++ {
		v := &verifier{s: s, sample: &sample{s: s, round: shared}, read: new(atomic.Int64), total: new(atomic.Int64)}
		if uint64(i) == drawn {
			v.sample.budget = budget
		}
		after, v.Point = points[i].Sequence, points[i]
		err = v.checkOlder(s.ctx)
		if len(v.Problems) > 0 {
			last = v
		}
	}
	if last == nil {
		return after, false, err
	}
	reportErr := last.report() // makes the coordinator read the marks
	if errors.Is(reportErr, errExpired) {
		reportErr = nil
	}
	return after, last.reported, errors.Join(err, reportErr)
}

// checkOlder reads the verifier's restore point, and marks it if it has problems.
func (v *verifier) checkOlder(ctx context.Context) error {
	shared := v.sample.round
	shared.pending = nil
	err := v.readPoint(ctx, damage{})
	if archive.Damaged(err) {
		v.Problems, err = append(v.Problems, "the index: "+err.Error()), nil
	}
	switch {
	case v.s.expired(v.Point):
		v.Problems = nil
		return nil
	case err != nil:
		return err
	case len(v.Problems) > 0:
		return v.s.archive.Mark(ctx, backupapi.Range{From: v.Point.Sequence, To: v.Point.Sequence})
	}
	for _, name := range shared.pending {
		shared.intact[name] = true
	}
	return nil
}
