package relay

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
)

// versioned is a bucket in which a listing takes ten minutes for each broker whose old delete markers it passes.
type versioned struct {
	simstore.Client
	markers []string // the last of each broker

	mu   sync.Mutex
	slow int // the slow listings that have completed
}

func (v *versioned) List(ctx context.Context, prefix, after string, limit int) ([]object.Info, error) {
	passed := 0
	for _, name := range v.markers {
		if strings.HasPrefix(name, prefix) && name > after {
			passed++
		}
	}
	select {
	case <-time.After(time.Duration(passed) * 10 * time.Minute):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	v.mu.Lock()
	v.slow += min(passed, 1)
	v.mu.Unlock()
	return v.Client.List(ctx, prefix, after, limit)
}

func TestDeleteMarkersDoNotStopTheSweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := func(broker int32, age time.Duration) string {
			return bundle.ID{CreatedMs: time.Now().Add(-age).UnixMilli()}.Name("c", broker)
		}
		bucket := &simstore.Bucket{}
		store := &versioned{Client: simstore.Client{Bucket: bucket}}
		store.markers = []string{name(1, 2*time.Hour), name(2, 2*time.Hour)}
		leave := func(names ...string) {
			for _, name := range names {
				err := store.Put(t.Context(), name, []byte("x"))
				if err != nil {
					t.Fatal(err)
				}
			}
		}
		expect := func(after time.Duration, want ...string) {
			t.Helper()
			<-time.After(after)
			if !slices.Equal(bucket.Names(), want) {
				t.Fatalf("the bucket has %v, want %v", bucket.Names(), want)
			}
		}
		// The leftovers are from an earlier incarnation, and from a removed broker.
		leftovers := []string{name(1, time.Second), name(7, 100*time.Hour)}
		leave(leftovers...)
		s := newService(store)
		defer s.Close()
		s.Activate()
		s.StartSweeps()
		probe(s.NewSender(func() {}))
		if len(bucket.Names()) != 3 {
			t.Fatalf("the bucket has %v, and not the probe", bucket.Names())
		}
		expect(3*time.Minute, leftovers...) // no listing has completed yet
		expect(time.Hour)
		leave(name(2, 0)) // by a broker that stops
		expect(time.Hour + time.Minute)
		store.mu.Lock()
		defer store.mu.Unlock()
		if store.slow != 1 || s.Stats().DeletionsFail {
			t.Errorf("%d listings have passed the old markers, and the service has %+v", store.slow, s.Stats())
		}
	})
}

func TestDeniedListingsAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(10 * time.Minute)
		deny := func(op simstore.Op, _ string) (f simstore.Fault) {
			if op == simstore.List && time.Now().Before(end) {
				f.Err = object.ErrDenied
			}
			return f
		}
		s := newService(&simstore.Client{Bucket: &simstore.Bucket{}, Faults: deny})
		defer s.Close()
		s.Activate()
		s.StartSweeps()
		for _, want := range []bool{true, false} {
			<-time.After(6 * time.Minute)
			if s.Stats().DeletionsFail != want {
				t.Errorf("the service has %+v", s.Stats())
			}
		}
	})
}
