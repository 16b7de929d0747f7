package broker_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
)

// findText returns the backup object that contains a text, and the text's position.
func findText(t *testing.T, bucket *simstore.Bucket, text string) (name string, position int) {
	t.Helper()
	for _, name := range objectsWith(bucket, "/backup/data/") {
		data, _ := bucket.Object(name)
		position = bytes.Index(data, []byte(text))
		if position >= 0 {
			return name, position
		}
	}
	t.Fatalf("no object contains %q", text)
	return "", 0
}

func (c *client) kindOf(p backupapi.Point) string {
	c.t.Helper()
	for _, listed := range c.restorePoints() {
		if listed.Sequence == p.Sequence {
			return listed.Kind()
		}
	}
	return "absent"
}

func (c *cluster) verificationFailed(id int32) bool {
	var metrics observe.Snapshot
	c.nodes[id].broker.Snapshot(&metrics)
	return metrics.Backup.VerifyFailed
}

func TestEmptiedStoreHasNoWholeBackup(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp("moldau.backup.interval.ms=100")...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.appendValues("t", "a")
	c.backUp(backupapi.Now{})
	marker := objectsWith(bucket, "cluster-ids/")[0]
	for _, name := range bucket.Names() {
		bucket.Lose(name)
	}
	c.eventually("a failure", func() bool {
		s := c.backupStatus()
		return s.NewestWhole == nil && strings.Contains(s.Error, marker)
	})
	err := source.store.Put(t.Context(), marker, []byte("any content"))
	if err != nil {
		t.Fatal(err)
	}
	c.backUp(backupapi.Now{})
	restoredFrom(t, bucket.Clone(), broker.Restore{}).single(backedUp()...).requireValues("t", "a")
}

func TestRequestedBackupReplacesMissingObjects(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	var values []string
	for i := range 2*100 + 10 { // an object for every two records, and more objects than a finding lists
		values = append(values, fmt.Sprintf("payload-%02100d", i))
	}
	c.appendValues("t", values...)
	first := c.backUp(backupapi.Now{})
	for _, name := range objectsWith(bucket, "/backup/data/") {
		data, _ := bucket.Object(name)
		if bytes.Contains(data, []byte("payload-")) {
			bucket.Lose(name)
		}
	}
	v := c.verifyBackup(c.backUp(backupapi.Now{}))
	if len(v.Problems) > 0 || c.kindOf(first) != "damaged" {
		t.Errorf("the first point is %s, and the second has the problems %q", c.kindOf(first), v.Problems)
	}
}

func TestClusterVerifiesItsNewestBackup(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp("moldau.backup.verify.interval.ms=100")...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.appendValues("t", "early")
	before := c.backUp(backupapi.Now{})
	c.appendValues("t", "victim")
	first, last := c.backUp(backupapi.Now{}), c.backUp(backupapi.Now{})
	bucket.Corrupt(findText(t, bucket, "victim"))

	c.eventually("a new whole backup", func() bool {
		s := c.backupStatus()
		return s.NewestWhole.Sequence > last.Sequence && s.VerifyError == "" && !source.verificationFailed(1)
	})
	kinds := []string{c.kindOf(before), c.kindOf(first), c.kindOf(last)}
	if !slices.Equal(kinds, []string{"whole", "damaged", "damaged"}) || !source.nodes[1].events.has("backup-verification-failed") {
		t.Errorf("the restore points are %q", kinds)
	}
	restoredFrom(t, bucket.Clone(), broker.Restore{}).single(backedUp()...).requireValues("t", "early", "victim")
}

// A new backup cannot replace a tiered object, so it is damaged until the object is put back.
func TestBackupsNeedTheirTieredObjects(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	// A request just before the first backup would cause one more.
	w.eventually("the first backup", func() bool { return len(w.restorePoints()) > 0 })
	before := w.backUp(backupapi.Now{})
	w.write(0, 2*segmentRecords+1)
	w.awaitOffset(-4, 2*segmentRecords)
	point := w.backUp(backupapi.Now{})
	name := w.bucket.objects("-0.data")[0]
	content, _ := w.bucket.Bucket.Object(name)
	w.bucket.Bucket.Lose(name)

	v := w.verifyBackup(point)
	if len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "partition t-0, offsets 0 to 9") {
		t.Fatalf("verification: %+v", v)
	}
	w.eventually("a later backup", func() bool { return w.backupStatus().Newest.Sequence > point.Sequence })
	s := w.backupStatus()
	if !s.Newest.Damaged || s.NewestWhole.Sequence != before.Sequence || s.VerifyError == "" || !w.verificationFailed(1) {
		t.Errorf("points %+v, status %+v", w.restorePoints(), s)
	}
	err := w.bucket.Put(t.Context(), name, content)
	if err != nil {
		t.Fatal(err)
	}
	w.backUp(backupapi.Now{})
	v = w.verifyBackup(point)
	if len(v.Problems) > 0 || w.kindOf(point) != "whole" || w.verificationFailed(1) {
		t.Errorf("after the repair, the point is %s: %+v", w.kindOf(point), v)
	}
}

// tryBackUp takes a backup of any kind.
func (c *client) tryBackUp(now backupapi.Now) backupapi.Point {
	c.t.Helper()
	var began, s backupapi.Status
	c.eventually("a backup coordinator", func() bool { return c.backupRequest(backupapi.OpNow, now, &began) == nil })
	c.eventually("a backup", func() bool {
		s = c.backupStatus()
		return s.Newest != nil && s.Newest.Sequence >= began.Wanted
	})
	return *s.Newest
}

func TestBackupInAnEmptiedStoreChecksTheTier(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, segmentRecords+1)
	w.awaitOffset(-4, segmentRecords)
	w.backUp(backupapi.Now{})
	for _, name := range w.bucket.Bucket.Names() {
		if !strings.Contains(name, "cluster-ids/") {
			w.bucket.Bucket.Lose(name)
		}
	}
	for _, full := range []bool{true, false} {
		point := w.tryBackUp(backupapi.Now{Full: full})
		if w.kindOf(point) != "damaged" || !w.verificationFailed(1) {
			t.Fatalf("point %d is %s: %+v", point.Sequence, w.kindOf(point), w.backupStatus())
		}
	}
	deleteTopics(w.client)
	w.backUp(backupapi.Now{})
}

func TestNewestWholeBackupOutlivesDamagedOnes(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1", "moldau.backup.retention.ms=1000")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.backUp(backupapi.Now{})
	w.write(0, 2*segmentRecords+1)
	w.awaitOffset(-4, 2*segmentRecords)
	w.bucket.Bucket.Lose(w.bucket.objects("-0.data")[0])
	damaged := w.tryBackUp(backupapi.Now{Full: true})
	w.eventually("twice the retention time", func() bool { return w.tryBackUp(backupapi.Now{}).TimeMs > damaged.TimeMs+2000 })
	points := w.restorePoints()
	if !points[0].Whole() || w.kindOf(damaged) != "damaged" {
		t.Fatalf("the restore points are %+v", points)
	}
	w.deleteRecords("t", 0, segmentRecords)
	w.eventually("the expiry", func() bool {
		return w.tryBackUp(backupapi.Now{}).Whole() && w.kindOf(damaged) == "absent" && !w.verificationFailed(1)
	})
}

func TestBackupsDoNotNeedTheKeyServer(t *testing.T) {
	t.Parallel()
	source, _ := newBackupCluster(t)
	server := source.giveKeys(1)[1]
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.backUp(backupapi.Now{})
	server.set(true, 1)
	point := c.backUp(backupapi.Now{})
	s := c.backupStatus()
	if s.VerifiedMs == 0 || s.VerifyError != "" {
		t.Errorf("status %+v", s)
	}
	c.eventually("the key server's error", func() bool {
		err := c.backupRequest(backupapi.OpVerify, backupapi.Verify{ID: 1, Point: &point}, new(backupapi.Verification))
		return strings.Contains(fmt.Sprint(err), "the key server is down")
	})
}

// The broker has the keys in memory, but a restore has only the ring in the store.
func TestVerificationNeedsTheStoredKeyRing(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	source.giveKeys(1)
	c := source.single(backedUp("moldau.backup.verify.interval.ms=100")...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.backUp(backupapi.Now{})
	c.eventually("a verification", func() bool { return c.backupStatus().VerifiedMs > 0 })
	c.eventually("a failure", func() bool {
		for _, name := range objectsWith(bucket, "/keys/") {
			bucket.Lose(name)
		}
		return source.verificationFailed(1)
	})
	c.backUp(backupapi.Now{})
	c.eventually("a success", func() bool { return !source.verificationFailed(1) })
}

func TestRestoreOmitsDamagedRecordsOnRequest(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.createTopic("intact", 1, "retention.ms=-1")
	open := c.writeInTransaction("one", "t")
	c.backUp(backupapi.Now{})
	if c.commitTransaction(open) != kafka.ErrNone {
		t.Fatal("cannot commit")
	}
	c.eventually("the marker", func() bool { return c.fetch("t", 0, 0).LastStableOffset == 2 })
	c.appendValues("t", "victim", "b")
	c.appendValues("intact", "in the same object")
	c.backUp(backupapi.Now{})
	c.appendValues("t", "later")
	c.backUp(backupapi.Now{})
	bucket.Corrupt(findText(t, bucket, "victim"))

	restored := restoredFrom(t, bucket.Clone(), broker.Restore{})
	restored.requireStartError(1, "add --allow-partial to restore the cluster without the offsets 1 to 3", backedUp()...)
	restored.restore.AllowPartial = true
	c = restored.single(backedUp()...)
	c.requireValues("intact", "in the same object")
	c.appendValues("t", "new")
	gap, _, _, err := batch.Next(c.fetchExact("t", 2))
	if err != nil || gap.Count != 0 || gap.NextOffset() != 4 {
		t.Errorf("the lost offsets have the batch %+v: %v", gap, err)
	}
	c.wantConsumerShapes("t")
	fetched := c.fetch("t", 0, 4)
	if !bytes.Contains(fetched.RecordBatches, []byte("later")) || fetched.LastStableOffset != 6 {
		t.Errorf("fetched %q up to %d", fetched.RecordBatches, fetched.LastStableOffset)
	}
	events := restored.nodes[1].events
	if events.count("restore-object-omitted") != 1 || !events.has(fmt.Sprintf("from=1 to=4 tiered=false aborted_producers=[%d]", open.pid)) {
		t.Error("the lost offsets are not listed")
	}
	v := c.verifyBackup(c.backUp(backupapi.Now{}))
	if len(v.Problems) > 0 {
		t.Errorf("the restored cluster's own backup: %+v", v)
	}
}

func TestRestoreOmitsADamagedManifestOnRequest(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.createTopic("intact", 1)
	w.appendValues("intact", "a")
	w.write(0, segmentRecords+1)
	w.awaitOffset(-4, segmentRecords)
	w.backUp(backupapi.Now{})
	bucket := w.bucket.Bucket.Clone()
	for _, name := range objectsWith(bucket, ".manifest") {
		bucket.Lose(name)
	}
	restored := restoredFrom(t, bucket, broker.Restore{AllowPartial: true})
	c := restored.single(backedUp()...)
	c.requireValues("intact", "a")
	c.tryBackUp(backupapi.Now{})
	first := c.restorePoints()[0]
	if !first.Damaged {
		t.Errorf("the restored cluster's first point is %s", first.Kind())
	}
	if !bytes.Contains(c.fetch("t", 0, segmentRecords).RecordBatches, []byte(tieredValue(segmentRecords))) || !restored.nodes[1].events.has("from=0 to=10 tiered=true") {
		t.Error("the local record is lost, or the lost offsets are not listed")
	}
}
