package iceberg

import (
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/fakegcs"
)

func TestCompatibleStores(t *testing.T) {
	fakegcs.Run(t, func(endpoint string) error {
		config, _ := sdk.NewConfig(Sink().Config, nil)
		s := newStorage(config, &catalog{settings: map[string]string{"s3.endpoint": endpoint}})
		_, err := s.get(t.Context(), &loaded{}, "s3://bucket/key")
		return err
	})
}
