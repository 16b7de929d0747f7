package s3store

import (
	"net/http"
	"testing"

	"github.com/moldau/moldau/internal/testkit/fakes/fakegcs"
)

func TestCompatibleStores(t *testing.T) {
	fakegcs.Run(t, func(endpoint string) error {
		c, err := newClient(t.Context(), Options{Bucket: "bucket", Endpoint: endpoint})
		if err != nil {
			return err
		}
		resp, err := c.do(t.Context(), request{method: http.MethodGet, key: "key"})
		if err == nil {
			resp.Body.Close()
		}
		return err
	})
}
