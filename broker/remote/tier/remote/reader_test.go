package remote

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
)

// deletedLog returns a reader, and a root whose topic and objects do not exist.
func deletedLog(ctx context.Context) (*Reader, *metarecord.Root) {
	store := &simstore.Client{Bucket: &simstore.Bucket{}, Clock: sysclock.New()}
	catalog := NewCatalog(&Client{Store: store, Clock: store.Clock, Context: ctx, Timeout: time.Minute}, "cluster", 1<<20)
	image := func() *metaimage.Image { return metaimage.New("cluster") }
	return NewReader(ReaderConfig{Catalog: catalog, CacheBytes: 1 << 20, Image: image}), &metarecord.Root{Manifest: "1.manifest", End: 10}
}

// A fetch calls Prepare again whenever it is woken, and can outlive the reader during a shutdown.
func TestStoppedReaderWakesNoFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		r, root := deletedLog(ctx)
		stop()
		wake := make(chan struct{}, 1)
		ready, err := r.Prepare(root, 6, wake)
		synctest.Wait()
		if ready || err != nil || len(wake) > 0 {
			t.Errorf("ready %t, error %v, %d signals; want the fetch to wait", ready, err, len(wake))
		}
	})
}

func TestReadWithAnOutdatedRootPauses(t *testing.T) {
	const polls = 4
	synctest.Test(t, func(t *testing.T) {
		r, root := deletedLog(t.Context())
		ext, err := r.ReadWithin(root, seglog.ReadPlan{From: 6, UpTo: 10}, polls*PollInterval)
		if gets := r.cfg.Catalog.client.Gets.Requests.Load(); ext != nil || err != nil || gets > polls+2 {
			t.Errorf("got %v and the error %v after %d requests", ext, err, gets)
		}
	})
}
