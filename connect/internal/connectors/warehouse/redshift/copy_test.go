package redshift

import (
	"net/http"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakegcs"
)

func TestEncryptionHeaders(t *testing.T) {
	for want, property := range map[string][2]string{"AES256 ": {"s3.ssea.name", "aes256"}, "aws:kms k": {"s3.sse.kms.key.id", "k"}, " ": {"s3.prefix", "p"}} {
		got := make(chan string, 1)
		url := fakes.Serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			got <- r.Header.Get("X-Amz-Server-Side-Encryption") + " " + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
		}))
		config, _ := sdk.NewConfig(Sink().Config, map[string]string{"store.url": url, bucketKey: "bucket", "aws.access.key.id": "a", "aws.secret.access.key": "b", property[0]: property[1]})
		b, err := newBucket(t.Context(), config)
		if err == nil {
			err = b.put(t.Context(), "key", nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		if headers := <-got; headers != want {
			t.Errorf("got %q, want %q", headers, want)
		}
	}
}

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
