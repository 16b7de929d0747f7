package upgrade

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestReleasedDataCanBeTiered moves a log of the release to an object store, and reads it from there
// after a restart.
func TestReleasedDataCanBeTiered(t *testing.T) {
	skipShort(t)
	dir, binary := unpack(t, v02), currentBinary(t)
	properties := []string{"moldau.store.url=file://" + t.TempDir(), "log.retention.check.interval.ms=100"}
	s := start(t, binary, dir, properties...)
	s.tier("payments", 6) // three records and three markers
	must(t, s.node.Stop())

	s = start(t, binary, dir, properties...)
	s.run("third\n", "produce payments")
	s.expect("consume payments -e --read-committed=false", "first aborted second third")
	s.expect("consume payments -e --read-committed", "first second third")
	s.expect("topic storage", "BROKER STORE CACHE-HITS CACHE-MISSES 1 available")
}

// enableTiering makes a topic move its records to the object store immediately.
func (s *system) enableTiering(topic string) {
	must(s.t, wait.Until(s.ctx, func() error { // the node raises the cluster level, and then registers the store
		_, err := s.try("", "topic alter "+topic+" -c remote.storage.enable=true -c local.retention.ms=1")
		if err != nil && !strings.Contains(err.Error(), "INVALID_CONFIG") {
			return wait.Abort(err)
		}
		return err
	}))
}

// tier moves the records below end to the object store, and waits until the local copy is deleted.
func (s *system) tier(topic string, end int64) {
	s.enableTiering(topic)
	must(s.t, wait.Until(s.ctx, func() error {
		var storage struct {
			Partitions []struct{ RemoteBytes, LocalStartOffset, UploadLag int64 }
		}
		must(s.t, json.Unmarshal([]byte(s.run("", "topic storage "+topic+" --format json")), &storage))
		p := storage.Partitions
		moved := len(p) == 1 && p[0].RemoteBytes > 0 && p[0].LocalStartOffset == end && p[0].UploadLag == 0
		return wait.Expect(moved, "the storage of %s is %+v", topic, p)
	}))
}
