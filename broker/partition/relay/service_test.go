package relay

import (
	"context"
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
)

func newService(store object.Store) *Service {
	return New(Config{
		NodeID: 1, ClusterID: "c", Rack: "a", Store: store, Clock: sysclock.New(), Events: event.Discard{},
		LagMax: time.Minute, Layout: func() bundle.Layout { return bundle.LayoutSections },
		Brokers: func() []int32 { return []int32{1, 2} },
	})
}

// hungMount is like a directory on a hung NFS mount. Its uploads ignore their context.
type hungMount struct {
	object.Store
	repaired chan struct{}
	calls    atomic.Int32
}

func newHungMount() *hungMount {
	return &hungMount{Store: &simstore.Client{Bucket: &simstore.Bucket{}}, repaired: make(chan struct{})}
}

func (m *hungMount) Put(context.Context, string, ...[]byte) error {
	m.calls.Add(1)
	<-m.repaired
	return nil
}

// probe makes a sender upload a probe, and returns the uploads that have ended after a follower's backoff.
func probe(x *Sender) []bundle.Upload {
	x.SetGrant(bundle.Grant{Mode: bundle.ModeProbe, Attempt: x.grant.Attempt + 1})
	x.Probe()
	<-time.After(15 * time.Second)
	_, uploads := x.Take()
	return uploads
}

// Each blocked call occupies a thread, and the runtime ends a process that has 10,000.
func TestBlockedRequestsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mount := newHungMount()
		s := newService(mount)
		defer s.Close()
		sender := s.NewSender(func() {})
		for range 100 {
			probe(sender)
		}
		blocked := mount.calls.Load()
		if blocked > 16 {
			t.Errorf("%d requests are blocked", blocked)
		}
		close(mount.repaired)
		probe(sender)
		uploads := probe(sender)
		if len(uploads) != 1 || uploads[0].Bytes() == 0 {
			t.Errorf("after the repair, a probe has the uploads %+v", uploads)
		}
	})
}

func TestCloseAbandonsBlockedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mount := newHungMount()
		defer close(mount.repaired)
		s := newService(mount)
		probe(s.NewSender(func() {}))
		closed := make(chan struct{})
		go func() {
			s.Close()
			close(closed)
		}()
		select {
		case <-closed:
		case <-time.After(time.Hour):
			t.Error("Close waits for the store")
		}
	})
}

// slowListings takes 100 ms for each 1,000 names, like S3.
type slowListings struct{ object.Store }

func (s slowListings) List(ctx context.Context, prefix, after string, limit int) ([]object.Info, error) {
	found, err := s.Store.List(ctx, prefix, after, limit)
	select {
	case <-time.After(time.Duration(len(found)) * 100 * time.Microsecond):
		return found, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Bundles accumulate while the store denies deletions. A search must not need to list them all within its timeout.
func TestSweepDeletesABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := slowListings{&simstore.Client{Bucket: &simstore.Bucket{}}}
		s := newService(store)
		defer s.Close()
		s.cfg.Lifetime = 400 * time.Millisecond
		const unexpired = 1100 // of another broker, and first in the listing
		for i := range uint64(2500) {
			owner := int32(1)
			if i < unexpired {
				owner = 0
			}
			id := bundle.ID{CreatedMs: time.Now().Add(-time.Second).UnixMilli(), Number: i}
			err := store.Put(t.Context(), id.Name("c", owner), []byte("x"))
			if err != nil {
				t.Fatal(err)
			}
		}
		x := s.newSearch(store)
		err := x.once()
		if err != nil {
			t.Fatal(err)
		}
		again := x.found
		left, err := store.List(t.Context(), "", "", math.MaxInt)
		if len(left) != unexpired || !again || err != nil {
			t.Errorf("%d bundles remain, want %d; again is %v, and the error %v", len(left), unexpired, again, err)
		}
	})
}
