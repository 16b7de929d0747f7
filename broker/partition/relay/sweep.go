package relay

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/disk/object"
)

const (
	defaultLifetime = 2 * time.Minute
	// sweepsPerLifetime is the number of times that a broker lists its own bundles during their lifetime.
	sweepsPerLifetime = 2
	// concurrentDeletions lets the deletions keep up with overlapping uploads.
	concurrentDeletions = 8
	// listPage is the number of names in one listing. Any number of bundles can accumulate while deletions fail.
	listPage = 1000
)

// StartSweeps starts to delete expired bundles. A broker that has never used the path lists the store once,
// because another broker may have left bundles.
func (s *Service) StartSweeps() {
	expiry := bundle.Expiry{Cluster: s.cfg.ClusterID, Broker: s.cfg.NodeID, Lifetime: cmp.Or(s.cfg.Lifetime, defaultLifetime)}
	s.wg.Go(func() {
		orphans := true // the store may have bundles of other brokers
		for round := 1; s.cfg.Clock.Sleep(expiry.Lifetime/sweepsPerLifetime, s.ctx.Done()); round++ {
			if round%(sweepsPerLifetime*bundle.OrphanFactor) == 0 && (orphans || s.Active()) {
				orphans = s.sweep(expiry, bundle.Prefix(expiry.Cluster))
			} else if s.unswept.Swap(false) && s.sweep(expiry, bundle.BrokerPrefix(expiry.Cluster, expiry.Broker)) {
				s.unswept.Store(true)
			}
		}
	})
}

// sweep deletes the expired bundles with a prefix. It reports whether another sweep is needed. That ends only
// with a listing that has no bundles.
func (s *Service) sweep(expiry bundle.Expiry, prefix string) (again bool) {
	timeout := expiry.Lifetime / sweepsPerLifetime
	for after := ""; ; {
		var page []object.Info
		err := s.call(&s.lists, timeout, func(ctx context.Context) (err error) {
			page, err = s.cfg.Store.List(ctx, prefix, after, listPage)
			return err
		})
		nowMs := s.cfg.Clock.Wall()
		var names []string
		for _, o := range page {
			isBundle, expired := expiry.Check(o.Name, nowMs)
			again = again || isBundle
			if expired {
				names = append(names, o.Name)
			}
		}
		if err == nil {
			err = s.delete(names, timeout)
		}
		if err != nil && s.ctx.Err() == nil {
			s.cfg.Events.Emit(SweepFailed{Err: err})
		}
		if err != nil || len(page) < listPage {
			return again || err != nil
		}
		after = page[len(page)-1].Name
	}
}

// delete deletes objects until a deletion fails.
func (s *Service) delete(names []string, timeout time.Duration) error {
	for chunk := range slices.Chunk(names, concurrentDeletions) {
		var wg sync.WaitGroup
		errs := make([]error, len(chunk))
		for i, name := range chunk {
			wg.Go(func() {
				errs[i] = s.call(&s.deletes, timeout, func(ctx context.Context) error { return s.cfg.Store.Delete(ctx, name) })
			})
		}
		wg.Wait()
		err := cmp.Or(errs...)
		if err != nil {
			return err
		}
	}
	return nil
}
