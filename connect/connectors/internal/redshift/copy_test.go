package redshift

import (
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/fakegcs"
)

func TestCompatibleStores(t *testing.T) {
	fakegcs.Run(t, func(endpoint string) error {
		config, _ := sdk.NewConfig(Sink().Config, map[string]string{"store.url": endpoint, "s3.region": "auto", bucketKey: "bucket"})
		b, err := newBucket(t.Context(), config)
		if err != nil {
			return err
		}
		return b.remove(t.Context(), "key")
	})
}
