package keyring

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/object"
)

func storePrefix(clusterID string) string { return clusterID + "/keys/" }

// Publish writes the image's current ring to an object store, if it has a ring.
func Publish(ctx context.Context, store object.Store, clusterID string, img *metaimage.Image) error {
	current, _ := keystate.Versions(img)
	if current == 0 {
		return nil
	}
	text := keystate.Ring(img, current)
	return store.Put(ctx, storePrefix(clusterID)+keystate.ObjectName(text), []byte(text))
}

// Restore opens the newest ring of a cluster in an object store. It returns Keys for reading, and
// the records that give a restored cluster this ring. All results are nil if there is no ring.
func Restore(ctx context.Context, store object.Store, clusterID string, master Master) (*seal.Keys, []metarecord.Record, error) {
	r, err := newestStored(ctx, store, clusterID)
	if r == nil {
		return nil, nil, err
	}
	keys, err := r.forReading(ctx, master)
	if err != nil {
		return nil, nil, fmt.Errorf("the backup is encrypted: %w", err)
	}
	return keys, keystate.Restored(r.text), nil
}

// Stored returns the Keys that Restore would, but does not call the master key. It opens the ring
// with a ring key that the node has already unwrapped. During a rotation, the node may not have that
// key, and the result is the node's own Keys.
func (k *Keeper) Stored(ctx context.Context, store object.Store, clusterID string) (*seal.Keys, error) {
	r, err := newestStored(ctx, store, clusterID)
	if r == nil {
		return nil, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	r = k.tryKeys(r)
	switch {
	case r.keys != nil:
		return r.readingKeys(), nil
	case k.current == nil || k.current.keys == nil || k.current.Version != r.Version:
		return k.cfg.Keys, nil
	}
	return nil, fmt.Errorf("%w: key ring %d in %s differs from the cluster's", seal.ErrKey, r.Version, store)
}

// HasStored reports whether an object store has a ring of a cluster.
func HasStored(ctx context.Context, store object.Store, clusterID string) (bool, error) {
	found, err := store.List(ctx, storePrefix(clusterID), "", 1)
	return len(found) > 0, err
}

// newestStored returns the newest ring of a cluster in an object store, or nil.
func newestStored(ctx context.Context, store object.Store, clusterID string) (*ring, error) {
	all, err := object.ListAll(ctx, store, storePrefix(clusterID))
	if err != nil || len(all) == 0 {
		return nil, err
	}
	name := all[len(all)-1].Name
	text, err := store.Get(ctx, name, 0, object.ToEnd)
	if err != nil {
		return nil, err
	}
	r, err := decode(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return r, nil
}
