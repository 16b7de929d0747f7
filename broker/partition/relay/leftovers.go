package relay

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/disk/object"
)

const (
	// listPage is the number of names in one listing. Any number of bundles can accumulate while deletions fail.
	listPage = 1000
	// listTimeoutMax limits the timeout of a listing, which doubles whenever it expires.
	listTimeoutMax = 24 * time.Hour
	// searchRounds is the number of sweep intervals between two searches.
	searchRounds = sweepsPerLifetime * bundle.OrphanFactor
	// overlapFactor gives the number of lifetimes by which a search starts before the previous one. It covers the
	// bundles that had not expired then, and as much again for late uploads and differences between clocks.
	overlapFactor = 2 * bundle.OrphanFactor
)

// search finds and deletes the bundles that no sweep knows, such as those of a stopped broker.
//
// Its first listing covers all names, and passes all delete markers of a versioned bucket, however long that takes.
// Later listings start at the recent names of each broker.
type search struct {
	s       *Service
	store   object.Store
	expiry  bundle.Expiry
	timeout time.Duration // of one listing
	brokers []int32       // all that were registered or had bundles since the start, in ascending order
	fromMs  int64         // the time before which no bundle remains; 0 until a search has succeeded
	found   bool          // the store may still have bundles that a search has seen
}

func (s *Service) newSearch(store object.Store) *search {
	expiry := bundle.Expiry{Cluster: s.cfg.ClusterID, Broker: s.cfg.NodeID, Lifetime: s.cfg.Lifetime}
	return &search{s: s, store: store, expiry: expiry, timeout: s.sweepInterval()}
}

// run searches periodically while the store is in use or has bundles. Even a broker that has never used the path
// searches once, because another broker may have left bundles.
func (x *search) run(inUse func() bool) {
	s := x.s
	var last error
	for round := 1; s.cfg.Clock.Sleep(s.sweepInterval(), s.ctx.Done()); round++ {
		for _, broker := range s.cfg.Brokers() {
			x.note(broker)
		}
		unfinished := x.fromMs == 0 || last != nil
		periodic := round%searchRounds == 0 && (unfinished || x.found || inUse())
		// After one lifetime, all bundles of this broker's earlier incarnations have expired.
		urgent := unfinished && s.Active() && round > sweepsPerLifetime
		if !periodic && !urgent {
			continue
		}
		err := x.once()
		if s.Active() || x.found || last != nil { // otherwise nothing suggests that the store has bundles
			s.report(last, err)
			last = err
		}
	}
}

func (x *search) note(broker int32) {
	i, known := slices.BinarySearch(x.brokers, broker)
	if !known {
		x.brokers = slices.Insert(x.brokers, i, broker)
	}
}

// once makes one search.
func (x *search) once() (err error) {
	cluster := x.expiry.Cluster
	beganMs := x.s.cfg.Clock.Wall()
	foundBefore := x.found
	x.found = false
	if x.fromMs == 0 {
		err = x.clear(bundle.Prefix(cluster), "")
	}
	for i := 0; x.fromMs != 0 && err == nil && i < len(x.brokers); i++ {
		broker := x.brokers[i]
		err = x.clear(bundle.BrokerPrefix(cluster, broker), bundle.ID{CreatedMs: x.fromMs}.Name(cluster, broker))
	}
	if err != nil {
		x.found = x.found || foundBefore
		return err
	}
	x.fromMs = beganMs - overlapFactor*x.expiry.Lifetime.Milliseconds()
	return nil
}

// clear deletes the expired bundles that have a prefix and sort after a name.
func (x *search) clear(prefix, after string) error {
	s := x.s
	for {
		var page []object.Info
		err := s.call(x.store, &s.lists, x.timeout, func(ctx context.Context) (err error) {
			page, err = x.store.List(ctx, prefix, after, listPage)
			return err
		})
		if errors.Is(err, errTimeout) && x.timeout < listTimeoutMax {
			x.timeout = min(2*x.timeout, listTimeoutMax)
			continue // the sweep reports a store that does not respond at all
		}
		if err == nil {
			_, err = s.delete(x.store, x.expired(page))
		}
		if err != nil || len(page) < listPage {
			return err
		}
		after = page[len(page)-1].Name
	}
}

func (x *search) expired(page []object.Info) (names []string) {
	nowMs := x.s.cfg.Clock.Wall()
	for _, o := range page {
		owner, id, isBundle := bundle.ParseName(x.expiry.Cluster, o.Name)
		if !isBundle {
			continue
		}
		x.found = true
		x.note(owner)
		if x.expiry.Expired(owner, id, nowMs) {
			names = append(names, o.Name)
		}
	}
	return names
}
