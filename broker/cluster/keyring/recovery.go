package keyring

import (
	"context"

	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/disk/object"
)

// Newer returns the newest ring in an object store as Restore does, but only if the image has an older
// one. It also returns the ring's version, and needs no master key.
func Newer(ctx context.Context, store object.Store, img *metaimage.Image) ([]metarecord.Record, int64, error) {
	r, err := newestStored(ctx, store, img.ClusterID())
	if current, _ := keystate.Versions(img); r == nil || r.Version <= current {
		return nil, 0, err
	}
	return keystate.Restored(r.text), r.Version, nil
}
