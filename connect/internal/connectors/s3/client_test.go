package s3

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes/fakegcs"
)

func TestCompatibleStores(t *testing.T) {
	fakegcs.Run(t, func(endpoint string) error {
		config, _ := sdk.NewConfig(Sink().Config, map[string]string{"store.url": endpoint})
		c, err := client(t.Context(), config)
		if err != nil {
			return err
		}
		_, err = c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new("bucket"), Key: new("key")})
		return err
	})
}
