package broker_test

import (
	"context"
	"slices"
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// A restore that continues with another store must copy the tiered objects of its finished
// partitions again.
func TestRestoreContinuesWithAnotherStore(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, segmentRecords+1)
	w.awaitOffset(-4, segmentRecords)
	w.backUp(backupapi.Now{})

	restored := restoredFrom(t, w.bucket.Bucket.Clone(), broker.Restore{})
	own := restored.store
	restored.store = undeletable{&simstore.Client{Bucket: &simstore.Bucket{}}}
	restored.requireStartError(1, "cannot use moldau.store.url", backedUp()...)

	other, taken := newBackupCluster(t)
	other.seed = 900
	other.single(backedUp()...)
	restored.store = other.store
	restored.requireStartError(1, "it belongs to the cluster", backedUp()...)
	if copied := objectsWith(taken, ".data"); len(copied) > 0 {
		t.Errorf("the restore wrote to another cluster's store: %v", copied)
	}

	restored.store, restored.tuning.Tier = own, quickTier
	c := restored.single(backedUp()...)
	if v := c.verifyBackup(c.backUp(backupapi.Now{})); len(v.Problems) > 0 {
		t.Fatalf("the restored cluster's backup: %+v", v)
	}
	c.eventually("the first record", func() bool {
		got, _, _ := parseRun(c.fetch("t", 0, 0).RecordBatches)
		return slices.Contains(got, tieredValue(0))
	})
}

// The first attempt fixes the restore point. A later attempt must not ignore another time.
func TestRestoreRejectsAnotherRestorePoint(t *testing.T) {
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1)
	c.appendValues("t", "good")
	good := c.backUp(backupapi.Now{})
	c.appendValues("t", "bad")
	c.eventually("a later restore point", func() bool { return c.backUp(backupapi.Now{}).TimeMs > good.TimeMs })

	restored := restoredFrom(t, bucket.Clone(), broker.Restore{AtMs: good.TimeMs})
	own := restored.store
	restored.store = undeletable{own}
	restored.requireStartError(1, "cannot use moldau.store.url", backedUp()...)
	restored.store, restored.restore.AtMs = own, 0
	restored.requireStartError(1, "the cluster is being restored from the restore point at "+good.Time(), backedUp()...)
	restored.restore.AtMs = good.TimeMs
	restored.single(backedUp()...)
}

// All restore points share the tiered objects, so one lost object must not prevent every restore.
func TestRestoreWithoutALostObject(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	for i := range int64(2) {
		w.write(i*segmentRecords+i, (i+1)*segmentRecords+i+1)
		w.awaitOffset(-4, (i+1)*segmentRecords)
	}
	w.backUp(backupapi.Now{})
	bucket := w.bucket.Bucket.Clone()
	bucket.Lose(objectsWith(bucket, "-0.data")[0])

	restored := restoredFrom(t, bucket, broker.Restore{})
	restored.requireStartError(1, "add --allow-partial", backedUp()...)
	restored.restore.AllowPartial, restored.tuning.Tier = true, quickTier
	c := restored.single(backedUp()...)
	c.eventually("the second object", func() bool {
		got, _, _ := parseRun(c.fetch("t", 0, segmentRecords).RecordBatches)
		return slices.Contains(got, tieredValue(segmentRecords))
	})
	c.eventually("an error for the lost object", func() bool {
		p := c.fetch("t", 0, 0)
		if len(p.RecordBatches) > 0 {
			t.Fatal("the fetch skipped the lost records")
		}
		return kafka.ErrorCode(p.ErrorCode) == kafka.ErrKafkaStorageError
	})
}

// undeletable is a store that denies deletions, which ends a restore after its download.
type undeletable struct{ object.Store }

func (undeletable) Delete(context.Context, string) error { return object.ErrDenied }
