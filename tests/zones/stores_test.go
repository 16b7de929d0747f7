package zones

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/s3peer"
)

// sweepTimeout is several times the lifetime of a bundle.
const sweepTimeout = 8 * time.Minute

// TestStores replicates through each kind of store, and waits until the brokers have deleted their bundles.
func TestStores(t *testing.T) {
	peer.Heavy(t)
	tokens := fakeidentity.Start(t)
	fakeidentity.Setenv(t, slices.Concat(tokens.Env(), s3peer.Env(), []string{"AZURE_STORAGE_KEY=" + emulator.Key})...)
	for name, start := range map[string]func(*testing.T) (url string){
		"directory": func(t *testing.T) string { return "file://" + t.TempDir() },
		"MinIO":     func(t *testing.T) string { return s3peer.MinIO(t).URL("prefix") },
		"SeaweedFS": func(t *testing.T) string { return s3peer.SeaweedFS(t).URL("prefix") },
		"fake-gcs-server": func(t *testing.T) string {
			return "gs://" + emulator.Bucket + "/prefix?endpoint=" + emulator.GCS(t, tokens.Valid).Endpoint
		},
		"Azurite": func(t *testing.T) string {
			return "azblob://" + emulator.Bucket + "/prefix?account=" + emulator.Account + "&endpoint=" + emulator.Azurite(t).Endpoint
		},
	} {
		t.Run(name, func(t *testing.T) {
			url, c := start(t), newRacks(t)
			c.start(url)
			c.createWarmUp()
			c.try("events", (*trial).smallAndLargeBundles)
			if !bytes.Contains(c.readBundles(url), []byte(recordPadding)) {
				t.Error("the bundles do not have the records")
			}
			t.Parallel() // only the wait, because a busy host makes the followers fall back
			c.must(wait.Every(sweepTimeout, 5*time.Second, func() error {
				_, left := c.bundles(url)
				return wait.Expect(len(left) == 0, "%d bundles remain", len(left))
			}))
			c.must(c.Fallen())
		})
	}
}

// smallAndLargeBundles writes a few kilobytes at a time, and then 2 MB.
func (f *trial) smallAndLargeBundles() {
	f.create()
	want := f.fill(f.name, "small")
	large := labels("large", 1000)
	f.throughStore(f.name, func() { f.send(f.client(), f.name, large...) })
	f.wantReplicated(f.name, append(want, large...))
}
