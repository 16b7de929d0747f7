package relay

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
)

// A broker deletes its bundles by name. In a versioned bucket, each deletion leaves a marker that slows down the
// listings, so only the search for leftovers depends on those.

const (
	defaultLifetime = 2 * time.Minute
	// sweepsPerLifetime is the number of times that a broker deletes bundles during their lifetime.
	sweepsPerLifetime = 2
	// concurrentDeletions lets the deletions keep up with overlapping uploads.
	concurrentDeletions = 8
	// undeletedMax limits the bundles that a broker remembers while deletions fail. The search finds the others.
	undeletedMax = 1 << 16
)

// undeleted is a bundle whose upload has ended. Even a failed upload may have taken effect.
type undeleted struct {
	id    bundle.ID
	ended clock.Mono
}

// StartSweeps starts to delete expired bundles.
func (s *Service) StartSweeps() {
	s.wg.Go(func() {
		var last error
		for s.cfg.Clock.Sleep(s.sweepInterval(), s.ctx.Done()) {
			err := s.sweep()
			s.report(last, err)
			last = err
		}
	})
	s.wg.Go(func() { s.newSearch(s.cfg.Store).run(s.Active) })
	if s.cfg.FormerStore != nil {
		s.wg.Go(func() { s.newSearch(s.cfg.FormerStore).run(func() bool { return false }) })
	}
}

func (s *Service) sweepInterval() time.Duration { return s.cfg.Lifetime / sweepsPerLifetime }

// remember queues a bundle for its deletion. The caller holds mu.
func (s *Service) remember(now clock.Mono, id bundle.ID) {
	if len(s.undeleted) < undeletedMax {
		s.undeleted = append(s.undeleted, undeleted{id: id, ended: now})
	}
}

// sweep deletes the expired bundles of this incarnation, until a deletion fails.
func (s *Service) sweep() error {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	queue := s.undeleted
	s.mu.Unlock()
	var names []string
	for _, u := range queue {
		if now.Sub(u.ended) < s.cfg.Lifetime {
			break
		}
		names = append(names, u.id.Name(s.cfg.ClusterID, s.cfg.NodeID))
	}
	deleted, err := s.delete(s.cfg.Store, names)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.undeleted = s.undeleted[deleted:]
	return err
}

// delete deletes objects until a deletion fails. It returns the number of leading names that are certainly deleted.
func (s *Service) delete(store object.Store, names []string) (deleted int, err error) {
	for chunk := range slices.Chunk(names, concurrentDeletions) {
		var wg sync.WaitGroup
		errs := make([]error, len(chunk))
		for i, name := range chunk {
			request := func(ctx context.Context) error { return store.Delete(ctx, name) }
			wg.Go(func() { errs[i] = s.call(store, &s.deletes, s.sweepInterval(), request) })
		}
		wg.Wait()
		err = cmp.Or(errs...)
		if err != nil {
			break
		}
		deleted += len(chunk)
	}
	return deleted, err
}

// report publishes the result of a loop's attempt. last is the result that the loop has reported before.
func (s *Service) report(last, err error) {
	switch {
	case last == nil && err != nil:
		s.failingLoops.Add(1)
	case last != nil && err == nil:
		s.failingLoops.Add(-1)
	}
	if err != nil && s.ctx.Err() == nil {
		s.cfg.Events.Emit(SweepFailed{Err: err})
	}
}
