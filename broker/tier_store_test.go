package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
)

func TestStoreIsCheckedAtStartup(t *testing.T) {
	w := newTierCluster(t)
	want := func(what, text string) {
		t.Helper()
		if got := w.startFailure(); !strings.Contains(got, text) || (got == "") != (text == "") {
			t.Errorf("%s: got %q, want %q", what, got, text)
		}
	}
	w.bucket.fail(simstore.ErrUnavailable)
	want("an unreachable store on first use", "check the URL and the endpoint")
	w.bucket.inject(nil)
	w.restart()
	w.fill()
	w.stop(1)

	w.bucket.fail(simstore.ErrUnavailable)
	want("an outage", "")
	for _, err := range []error{object.ErrCredentials, object.ErrNoBucket} {
		w.bucket.fail(err)
		want("a wrong configuration", err.Error())
	}
	for _, op := range []simstore.Op{simstore.Put, simstore.Get, simstore.List, simstore.Delete} {
		w.bucket.fail(object.ErrDenied, op)
		want("a missing permission", fmt.Sprintf("cannot %s", op))
	}
	w.bucket.inject(nil)
	w.store = newTestStore()
	want("an empty bucket", "use the URL that the cluster has used so far")
	w.store = nil
	want("no store", "topic t uses tiered storage, but the node has no object store")
	w.store = w.bucket
	want("the right store", "")
	if left := slices.DeleteFunc(w.bucket.Bucket.Names(), func(name string) bool { return !strings.Contains(name, "/probe/") }); len(left) > 0 {
		t.Errorf("probes remain: %q", left)
	}
	w.disks[1] = memfs.New()
	want("another cluster's bucket", "it belongs to the cluster")
	want("the loss of all disks", "start with new log directories, --restore with this URL")
	w.store, w.properties = nil, append(w.properties, config.Property{Name: "remote.log.storage.system.enable", Value: "true"})
	want("Kafka's property alone", "set moldau.store.url")
}

// Cloud Storage can reject the deletion of an object that was written within the last second.
func TestFirstStartRepeatsARejectedRequest(t *testing.T) {
	w := newTierCluster(t)
	var rejected sync.Map // by operation
	w.bucket.inject(func(op simstore.Op, _ string) simstore.Fault {
		_, isRepeated := rejected.LoadOrStore(op, true)
		if isRepeated {
			return simstore.Fault{}
		}
		return simstore.Fault{Err: simstore.ErrUnavailable}
	})
	failure := w.startFailure()
	if failure != "" {
		t.Error(failure)
	}
}

func TestTieringNeedsAStore(t *testing.T) {
	w := newTierCluster(t)
	w.store = nil
	w.restart()
	w.createTopic("t", 1)
	if code, message := w.alterTopic("remote.storage.enable=true"); code != kafka.ErrInvalidConfig || !strings.Contains(message, "moldau.store.url") {
		t.Errorf("got %s: %s", code, message)
	}
}

// If an older copy of the data directory is put back, the newer objects are not deleted.
func TestTierStopsWithOlderMetadata(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.stop(1)
	older := w.disks[1].Clone()
	w.restart()
	for end := int64(75); end <= 95; end += segmentRecords {
		w.write(end-segmentRecords, end)
		w.awaitOffset(replica.TimestampLatestTiered, end-6)
	}
	w.stop(1)
	w.disks[1] = older
	before := w.bucket.objects(".data")
	w.restart()
	w.write(65, 95)
	w.eventually("two reports", func() bool { return w.nodes[1].events.count("newer objects than the cluster's metadata") >= 2 })
	if after := w.bucket.objects(".data"); !slices.Equal(before, after) {
		t.Errorf("the objects changed from %q to %q", before, after)
	}
}

// The node deletes the manifest that an older copy of its directory names.
func TestOlderDirectoryGetsItsTieredRecordsBack(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.stop(1)
	older, manifests := w.disks[1].Clone(), w.bucket.objects(".manifest")
	w.restart()
	w.write(65, 75)
	w.awaitOffset(replica.TimestampLatestTiered, 69) // only a second commit proves that the store is ahead
	w.write(75, 95)
	w.awaitOffset(replica.TimestampLatestTiered, 89)
	w.eventually("the deletion of the manifest", func() bool {
		return !slices.ContainsFunc(w.bucket.objects(".manifest"), func(name string) bool { return slices.Contains(manifests, name) })
	})
	w.stop(1)
	w.disks[1] = older
	w.restart()
	w.wantRebuild(false, "kept 0 copied 60 uploaded 0 lost [{65 90}]")
	w.wantRecords(0, 65)
	w.write(65, 85)
	w.awaitOffset(replica.TimestampLatestTiered, 79)
	w.wantRecords(0, 85)
}

// Uploads that fail but take effect are deleted, and do not count toward retention (KAFKA-17062).
func TestTierRemovesFailedUploads(t *testing.T) {
	w := newTierWorld(t)
	w.fill("retention.bytes=14000")
	w.bucket.inject(func(op simstore.Op, _ string) simstore.Fault {
		if op == simstore.Put {
			return simstore.Fault{Err: simstore.ErrUnavailable, Lands: true}
		}
		return simstore.Fault{}
	})
	w.write(65, 75)
	w.eventually("failed uploads", func() bool { return len(w.bucket.objects("-60.data")) >= 3 })
	w.bucket.inject(nil)
	w.eventually("seven data objects", func() bool {
		return w.lookUp(0, replica.TimestampLatestTiered).Offset == 69 && len(w.bucket.objects(".data")) == 7
	})
	w.wantRecords(0, 75)
}
