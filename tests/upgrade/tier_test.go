package upgrade

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/tests/framework/node"
)

// TestReleasedDataCanBeTiered moves a log of the release to an object store, and reads it from there
// after a restart.
func TestReleasedDataCanBeTiered(t *testing.T) {
	dir, binary := t.TempDir(), node.Binary(t)
	tar(t, "-xzf", testdata(t, release+".tar.gz"), "-C", dir)
	properties := []string{"moldau.store.url=file://" + t.TempDir(), "log.retention.check.interval.ms=100"}
	s := start(t, binary, dir, properties...)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for ; ; <-tick.C { // the node raises the cluster level, and then registers the store
		_, err := s.try("", "topic alter payments -c remote.storage.enable=true -c local.retention.ms=1")
		if err == nil || !strings.Contains(err.Error(), "INVALID_CONFIG") {
			must(t, err)
			break
		}
	}
	for ; ; <-tick.C { // run fails at the test's timeout
		var storage struct {
			Partitions []struct{ RemoteBytes, LocalStartOffset, UploadLag int64 }
		}
		must(t, json.Unmarshal([]byte(s.run("", "topic storage payments --format json")), &storage))
		// The log has three records and three markers.
		if p := storage.Partitions; len(p) == 1 && p[0].RemoteBytes > 0 && p[0].LocalStartOffset == 6 && p[0].UploadLag == 0 {
			break
		}
	}
	must(t, s.node.Stop())

	s = start(t, binary, dir, properties...)
	s.run("third\n", "produce payments")
	s.expect("consume payments -e", "first aborted second third")
	s.expect("consume payments -e --read-committed", "first second third")
	s.expect("topic storage", "BROKER STORE CACHE-HITS CACHE-MISSES 1 available")
}
