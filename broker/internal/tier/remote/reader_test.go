package remote

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metarecord"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
)

// A fetch calls Prepare again whenever it is woken, and can outlive the reader during a shutdown.
func TestStoppedReaderWakesNoFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		store := &simstore.Client{Bucket: &simstore.Bucket{}, Clock: sysclock.New()}
		catalog := NewCatalog(&Client{Store: store, Clock: store.Clock, Context: ctx, Timeout: time.Minute}, "cluster", 1<<20)
		r := NewReader(ReaderConfig{Catalog: catalog, CacheBytes: 1 << 20, Image: func() *metaimage.Image { return &metaimage.Image{} }})
		stop()
		wake := make(chan struct{}, 1)
		ready, err := r.Prepare(&metarecord.Root{Manifest: "1.manifest", End: 10}, 6, wake)
		synctest.Wait()
		if ready || err != nil || len(wake) > 0 {
			t.Errorf("ready %t, error %v, %d signals; want the fetch to wait", ready, err, len(wake))
		}
	})
}
