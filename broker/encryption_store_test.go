package broker_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// objectsWith returns the names of the objects that contain text.
func (s *testStore) objectsWith(text string) []string {
	return slices.DeleteFunc(s.Bucket.Names(), func(name string) bool {
		data, _ := s.Bucket.Object(name)
		return !bytes.Contains(data, []byte(text))
	})
}

// Tiered objects from before encryption are rewritten, later objects are encrypted from the start,
// and the store always has a ring that the current master key opens.
func TestEncryptionOfTieredObjects(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	value := tieredValue(0)[:95] // all values start with it
	if len(w.bucket.objectsWith(value)) == 0 {
		t.Fatal("the objects have no plaintext before encryption")
	}
	server := w.giveKeys(1)[1]
	w.restart()
	w.awaitKeys()
	if l := w.awaitLogs(encryption.DescribeScan); l.UncheckedTieredBytes == 0 {
		t.Errorf("before the rewrite: %+v", l)
	}
	w.rewriteLogs()
	w.eventually("the deletion of the replaced objects", func() bool { return len(w.bucket.objectsWith(value)) == 0 })
	w.write(65, 100)
	w.eventually("the upload", func() bool { return w.lookUp(0, replica.TimestampEarliestLocal).Offset >= 90 })
	if found := append(w.bucket.objectsWith(value), filesWith(t, w.disks[1], "data", value)...); len(found) > 0 {
		t.Errorf("plaintext in %v", found)
	}
	for _, offset := range []int64{0, 17, 70} {
		w.wantOffset(w.base+offset, offset)
		w.wantRecords(offset, 100)
	}

	w.bucket.fail(errors.New("the store is down"))
	server.set(false, 1, 2)
	w.changeKeys(encryption.RotateRing, "")
	w.eventually("the wait for the store", func() bool {
		s := w.keyStatus()
		return s.MasterKey == "test:2" && strings.Contains(fmt.Sprint(s.Waiting), "not in the object store")
	})
	w.bucket.inject(nil)
	w.awaitKeys()
	cluster := w.nodes[1].broker.Identity().ClusterID
	if keys, _, err := keyring.Restore(t.Context(), w.bucket, cluster, &keyServer{versions: []byte{2}}); err != nil || !keys.InUse() {
		t.Errorf("the stored ring does not open with the new master key: %v", err)
	}
	if _, _, err := keyring.Restore(t.Context(), w.bucket, cluster, nil); !errors.Is(err, seal.ErrKey) {
		t.Errorf("the stored ring without a master key: %v", err)
	}
}

// A restore point from before a shredding is restored with the new master key alone. It has the
// topic that was only deleted, and not the topic that was shredded.
func TestRestoreAfterShredding(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	server := source.giveKeys(1)[1]
	c := source.single(backedUp()...)
	for _, topic := range []string{"kept", "deleted", "shredded"} {
		c.createTopic(topic, 1, "retention.ms=-1")
		c.plant(topic, 0)
	}
	before := c.backUp(backupapi.Now{})
	c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"deleted", "shredded"}, TimeoutMillis: 10_000})
	c.changeKeys(encryption.Shred, "shredded")
	c.awaitKeys()
	server.set(false, 1, 2)
	c.changeKeys(encryption.RotateRing, "")
	c.awaitKeys()
	source.stop(1)
	if found := (&testStore{Client: simstore.Client{Bucket: bucket}}).objectsWith(planted); len(found) > 0 {
		t.Errorf("plaintext in %v", found)
	}

	restored := restoredFrom(t, bucket, broker.Restore{AtMs: before.TimeMs})
	restored.giveKeys(1)[1].set(false, 2)
	c = restored.single(backedUp()...)
	c.requireValues("kept", planted+"0")
	c.requireValues("deleted", planted+"0")
	if s := c.awaitKeys(); c.topicIDs()["shredded"] != (kafka.UUID{}) || len(s.Shredded) != 1 {
		t.Errorf("the shredded topic was restored, or is not in the status %+v", s)
	}
	restored.requireNoPlaintext()
}
