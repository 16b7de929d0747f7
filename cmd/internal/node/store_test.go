package node

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
)

func TestControllerValidatesTheStoreURL(t *testing.T) {
	for url, valid := range map[string]bool{
		"s3://key:secret@bucket/prefix": false, "azblob://container?sig=secret": false, "bucket": false,
		"azblob://container/prefix": true, // only brokers have the account in their environment
	} {
		for _, cfg := range []*config.Broker{{StoreURL: url}, {StoreURL: "s3://bucket", BundleStoreURL: url}} {
			store, bundles, err := openStores(t.Context(), cfg)
			leaks := err != nil && strings.Contains(err.Error(), "secret")
			if store != nil || bundles != nil || (err == nil) != valid || leaks {
				t.Errorf("%s: got %v, %v, %v", url, store, bundles, err)
			}
		}
	}
}

func TestBrokerOpensTheStoreOfBundles(t *testing.T) {
	dir := "file://" + t.TempDir()
	cfg := &config.Broker{StoreURL: dir + "/tiers", BundleStoreURL: dir + "/bundles"}
	cfg.IsBroker = true
	store, bundles, err := openStores(t.Context(), cfg)
	if err != nil || store.String() != cfg.StoreURL || bundles.String() != cfg.BundleStoreURL {
		t.Errorf("got %v, %v, %v", store, bundles, err)
	}
}
