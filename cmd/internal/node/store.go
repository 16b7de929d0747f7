package node

import (
	"context"
	"fmt"
	"net/url"
	"os"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/internal/security/identity"
)

// storeSetting is a property that names an object store.
type storeSetting struct {
	property, url string
	owner         string // of the credentials, in metrics
}

// openStores returns the stores that moldau.store.url and moldau.replication.store.url name. Each is nil if the node
// does not need it.
func openStores(ctx context.Context, cfg *config.Broker) (store, bundles object.Store, err error) {
	store, err = storeSetting{"moldau.store.url", cfg.StoreURL, "store"}.open(ctx, cfg)
	if err != nil {
		return nil, nil, err
	}
	bundles, err = storeSetting{"moldau.replication.store.url", cfg.BundleStoreURL, "replication-store"}.open(ctx, cfg)
	return store, bundles, err
}

// open creates the directory of a file URL if the parent directory exists. A missing parent usually means a typing
// error or a missing mount.
func (s storeSetting) open(ctx context.Context, cfg *config.Broker) (object.Store, error) {
	if s.url == "" {
		return nil, nil
	}
	err := storeurl.Check(s.url)
	if err != nil {
		return nil, fmt.Errorf("invalid %s: %w", s.property, err)
	}
	if !cfg.IsBroker { // a controller opens the store only to recover the quorum
		return nil, nil
	}
	ctx, _ = identity.WithOwner(ctx, s.owner) // lasts as long as the monitor
	store, err := storeurl.Open(ctx, s.url)
	if err != nil {
		return nil, fmt.Errorf("invalid %s: %w", s.property, err)
	}
	u, err := url.Parse(s.url)
	if err == nil && u.Scheme == "file" {
		_ = os.Mkdir(u.Path, 0o750) // the broker's first request reports a missing directory
	}
	return store, nil
}
