package broker_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/extension"
	"github.com/moldau/moldau/internal/protocol/operation"
)

func TestRestoreBringsBackRecordsAndMetadata(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	id := c.createTopic("t", 2, "retention.ms=-1", "max.message.bytes=70000")
	c.createTopic("os", 1, "retention.ms=-1", "moldau.durability=os")
	var values []string
	for i := range 40 { // enough cuts to merge packed extents, and enough bytes for whole objects
		values = append(values, strings.Repeat("v", i*i*i/20)+fmt.Sprint(i))
		c.appendValues("t", values[i])
		c.backUp(backupapi.Now{})
	}
	c.appendValues("os", "a")
	c.findCoordinator("g")
	c.eventually("a commit", func() bool { return c.commit("g", "t", 0, 7) == kafka.ErrNone })
	c.deleteRecords("t", 0, 3)
	point := c.backUp(backupapi.Now{})
	c.appendValues("t", "later")
	c.createTopic("later", 1)
	c.eventually("a later time", func() bool { return sysclock.New().Wall() > point.TimeMs+10 })
	c.backUp(backupapi.Now{})

	restored := restoredFrom(t, bucket, broker.Restore{AtMs: point.TimeMs})
	for range 2 {
		c = restored.single(backedUp()...)
		img := restored.nodes[1].broker.Image()
		if img.ClusterID() == source.nodes[1].broker.Image().ClusterID() || img.TopicByName("t").ID != id || img.TopicByName("later") != nil {
			t.Errorf("cluster %s has the topics %v", img.ClusterID(), c.topicIDs())
		}
		if v, _ := img.Config(metaimage.Resource{Type: metaimage.ResourceTopic, Name: "t"}, "max.message.bytes"); v.Value != "70000" {
			t.Errorf("max.message.bytes is %q", v.Value)
		}
		if p := img.TopicByName("os").Partition(0); p.LeaderEpoch < 1<<20 || p.Recovery != metaimage.Recovered || restored.nodes[1].events.has("unclean") {
			t.Errorf("partition %+v", p)
		}
		c.requireValues("os", "a")
		if start, end := c.listOffset("t", 0, -2).Offset, c.listOffset("t", 0, -1).Offset; start != 3 || end != 40 {
			t.Fatalf("t has the offsets %d to %d", start, end)
		}
		for offset := int64(3); offset < 40; offset++ {
			if got, _, err := parseRun(c.fetch("t", 0, offset).RecordBatches); err != nil || got[0] != values[offset] {
				t.Fatalf("offset %d: %v", offset, err)
			}
		}
		if at, err := c.committed("g", "t", 0); at != 7 {
			t.Errorf("committed offset %d: %v", at, err)
		}
		if v := c.verifyBackup(c.backUp(backupapi.Now{})); len(v.Problems) > 0 || v.Bytes == 0 {
			t.Errorf("the restored cluster's own backup: %+v", v)
		}
		restored.stop(1)
		restored.restore.Store = &simstore.Client{Bucket: &simstore.Bucket{}} // a restart does not need the backup
	}
	if pins := objectsWith(bucket, "/pins/"); len(pins) > 0 || len(bucket.Rewritten()) > 0 {
		t.Errorf("pins %v, rewritten objects %v", pins, bucket.Rewritten())
	}
}

// A producer of the source cluster cannot commit a transaction of which the backup has only a part.
func TestRestoreAbortsOpenTransactionsAndFencesProducers(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	done := c.writeInTransaction("done", "t")
	if code := c.commitTransaction(done); code != kafka.ErrNone {
		t.Fatal(code)
	}
	c.eventually("the marker", func() bool { return c.fetch("t", 0, 0).LastStableOffset == 2 })
	open := c.writeInTransaction("open", "t")
	c.backUp(backupapi.Now{})

	c = restoredFrom(t, bucket, broker.Restore{}).single(backedUp()...)
	c.eventually("the abort marker", func() bool { return c.fetch("t", 0, 0).LastStableOffset == 4 })
	req := fetchOf(11, []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: 2, CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20}}}})
	req.IsolationLevel = 1
	if aborted := c.fetchAll(req).Topics[0].Partitions[0].AbortedTransactions; len(aborted) != 1 || aborted[0].ProducerID != open.pid {
		t.Errorf("aborted transactions %+v, want one of producer %d", aborted, open.pid)
	}
	for _, p := range []producer{open, done} {
		if code := c.commitTransaction(p); code != kafka.ErrProducerFenced {
			t.Errorf("commit by %+v: %s", p, code)
		}
		next := c.writeInTransaction(p.id, "t")
		if code := c.commitTransaction(next); code != kafka.ErrNone || next.pid < 1<<32 {
			t.Errorf("commit by %+v: %s", next, code)
		}
	}
}

func TestRestorePausesRetention(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp("log.retention.ms=-1")...)
	c.createTopic("t", 1)
	c.appendValues("t", "old")
	c.backUp(backupapi.Now{})

	restored := restoredFrom(t, bucket, broker.Restore{})
	c = restored.single(backedUp("log.retention.ms=1", "log.retention.check.interval.ms=10")...)
	sysclock.New().Sleep(300*time.Millisecond, nil) // gives retention the chance to run
	c.requireValues("t", "old")
	var metrics observe.Snapshot
	if restored.nodes[1].broker.Snapshot(&metrics); !metrics.Backup.RetentionPaused || !c.backupStatus().RetentionPaused || !restored.nodes[1].events.has("retention-paused") {
		t.Error("the pause is not reported")
	}
	c.setBroker("", "moldau.retention.paused", "false")
	c.eventually("the deletion", func() bool { return c.listOffset("t", 0, -2).Offset == 1 })
}

// The cleaner removes a key and its tombstone between two cuts. The earlier cut has the key.
func TestBackupDoesNotReviveAKey(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	source.tuning.SegmentBytesMax, source.tuning.DeadBytesMin = 500, 1
	c := source.single(backedUp("log.cleaner.backoff.ms=1")...)
	c.createTopic("t", 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0")
	put := func(key string, value []byte) {
		raw := encoded(t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: 1, Key: []byte(key), Value: value})
		c.eventually("an append", func() bool { return c.produce("t", 0, -1, raw).ErrorCode == 0 })
	}
	has := func(text string) (found bool) {
		for offset, end := int64(0), c.listOffset("t", 0, -1).Offset; offset < end && !found; {
			raw := c.fetch("t", 0, offset).RecordBatches
			_, next, _ := parseRun(raw)
			offset, found = max(next, offset+1), bytes.Contains(raw, []byte(text))
		}
		return found
	}
	put("deleted-key", []byte("v"))
	put("kept-key", []byte("v"))
	c.backUp(backupapi.Now{})
	put("deleted-key", nil)
	c.eventually("the removal of the tombstone", func() bool { put("filler", make([]byte, 200)); return !has("deleted-key") })
	c.backUp(backupapi.Now{})

	c = restoredFrom(t, bucket, broker.Restore{}).single(backedUp()...)
	if has("deleted-key") || !has("kept-key") {
		t.Errorf("deleted key present: %t; kept key present: %t", has("deleted-key"), has("kept-key"))
	}
}

func TestPartialBackupNeedsAChoice(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	source.voters(backedUp("moldau.backup.interval.ms=100")...)
	source.createLedBy("lonely", []int32{1}, "retention.ms=-1")
	source.createLedBy("t", []int32{1, 2, 3}, "retention.ms=-1", "unclean.leader.election.enable=true")
	source.append("lonely", "a")
	source.append("t", "a")
	c := source.nodes[2].client()
	c.backUp(backupapi.Now{})
	source.stop(1) // the coordinator
	source.append("t", "b")
	appended := sysclock.New().Wall()
	var s backupapi.Status
	c.eventually("a partial backup", func() bool {
		s = c.backupStatus()
		return s.Newest != nil && s.Newest.Partial && s.Newest.TimeMs > appended && s.Error != ""
	})
	if s.Coordinator != 2 || !slices.Contains(s.Missing, "lonely-0") {
		t.Errorf("status %+v", s)
	}
	var metrics observe.Snapshot
	if source.nodes[2].broker.Snapshot(&metrics); !metrics.Backup.Partial || metrics.Backup.Age <= 0 {
		t.Errorf("metrics %+v", metrics.Backup)
	}

	restored := restoredFrom(t, bucket.Clone(), broker.Restore{})
	restored.requireStartError(1, "--allow-partial, or use --at "+s.NewestWhole.Time())
	restored.restore.AllowPartial = true
	// Node 1 downloads both partitions. The others must not elect one of their empty replicas.
	var allowed atomic.Bool
	restored.restore.Store.(*simstore.Client).Faults = func(op simstore.Op, name string) simstore.Fault {
		for op == simstore.Put && strings.HasSuffix(name, "-1") && !allowed.Load() { // its pin
			sysclock.New().Sleep(time.Millisecond, nil) // polls until the other nodes are ready
		}
		return simstore.Fault{}
	}
	defer allowed.Store(true)
	for id := int32(1); id <= 3; id++ {
		restored.begin(id, backedUp("controller.quorum.voters="+threeVoters)...)
	}
	restored.nodes[2].awaitReady()
	restored.nodes[3].awaitReady()
	allowed.Store(true)
	restored.nodes[1].awaitReady()
	restored.leaderOf("lonely").requireValues("lonely", "a")
	restored.append("t", "c")
	restored.await("a full ISR", func() bool { return len(restored.seen("t").ISR) == 3 })
	restored.stop(1)
	restored.await("another leader", func() bool { return restored.seen("t").Leader > 1 })
	restored.nodes[restored.seen("t").Leader].client().requireValues("t", "a", "b", "c")
}

func TestExpiredBackupsAreDeleted(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp("moldau.backup.interval.ms=100", "moldau.backup.retention.ms=1000")...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.appendValues("t", "secret"+strings.Repeat("x", 2000))
	first := c.backUp(backupapi.Now{})
	cluster := source.nodes[1].broker.Image().ClusterID()
	pin := fmt.Sprintf("%spins/%012d-%d-9", backupapi.Prefix(cluster), first.Sequence, first.TimeMs+3600_000)
	if err := source.store.Put(t.Context(), pin, []byte("pin")); err != nil {
		t.Fatal(err)
	}
	c.deleteRecords("t", 0, 1)
	c.appendValues("t", "kept")
	stored := func() bool {
		return slices.ContainsFunc(bucket.Names(), func(name string) bool {
			data, _ := bucket.Object(name)
			return bytes.Contains(data, []byte("secret"))
		})
	}
	c.eventually("the retention time", func() bool { return c.backupStatus().Newest.TimeMs > first.TimeMs+1800 })
	if v := c.verifyBackup(first); len(v.Problems) > 0 || !stored() {
		t.Fatalf("the pinned backup: %+v", v)
	}
	bucket.Lose(pin)
	c.eventually("the deletion", func() bool { return !stored() && len(objectsWith(bucket, first.Name(cluster))) == 0 })
	c = restoredFrom(t, bucket.Clone(), broker.Restore{}).single(backedUp()...)
	if got, _, err := parseRun(c.fetch("t", 0, 1).RecordBatches); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("records %q: %v", got, err)
	}
}

func TestDamagedBackupIsReportedAndReplaced(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.appendValues("t", "a")
	point := c.backUp(backupapi.Now{})
	for _, name := range objectsWith(bucket, "/data/") {
		if data, _ := bucket.Object(name); len(data) < 100 { // the pack
			lost := bucket.Clone()
			lost.Lose(name)
			restoredFrom(t, lost, broker.Restore{}).requireStartError(1, "partition t-0: cannot read "+name)
			bucket.Corrupt(name, 65)
		}
	}
	if v := c.verifyBackup(point); len(v.Problems) != 1 || !strings.Contains(v.Problems[0], "partition t-0, offsets 0 to 0") {
		t.Errorf("verification of a corrupt backup: %+v", v)
	}
	if v := c.verifyBackup(c.backUp(backupapi.Now{Full: true})); len(v.Problems) > 0 || v.Partitions != 1 || v.Bytes != v.TotalBytes {
		t.Errorf("verification of a full backup: %+v", v)
	}
}

func TestBackupSurvivesAnOutageOfTheStore(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	var down atomic.Bool
	source.store.(*simstore.Client).Faults = func(simstore.Op, string) (f simstore.Fault) {
		if down.Load() {
			f.Err = object.ErrCredentials
		}
		return f
	}
	c := source.single(backedUp("moldau.backup.interval.ms=100")...)
	c.createTopic("t", 1, "retention.ms=-1")
	down.Store(true)
	c.appendValues("t", "a")
	c.eventually("a failure", func() bool { return strings.Contains(c.backupStatus().Error, object.ErrCredentials.Error()) })
	down.Store(false)
	c.backUp(backupapi.Now{})
	var metrics observe.Snapshot
	if source.nodes[1].broker.Snapshot(&metrics); metrics.Backup.Failures == 0 || metrics.Backup.UploadedBytes == 0 {
		t.Errorf("metrics %+v", metrics.Backup)
	}
	c.eventually("the events", func() bool {
		return source.nodes[1].events.has("backup-failed") && source.nodes[1].events.has("backup-resumed")
	})
	restoredFrom(t, bucket.Clone(), broker.Restore{}).single(backedUp()...).requireValues("t", "a")
}

func TestRestoreOfAnEncryptedCluster(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	source.giveKeys(1)
	c := source.single(backedUp()...)
	c.createTopic("t", 1, "retention.ms=-1")
	c.configureGroup(planted, "share.auto.offset.reset=earliest") // the name is in the metadata
	value := c.plant("t", 0)
	c.backUp(backupapi.Now{})
	for _, name := range bucket.Names() {
		if data, _ := bucket.Object(name); bytes.Contains(data, []byte(planted)) {
			t.Errorf("%s has plaintext", name)
		}
	}
	restored := restoredFrom(t, bucket, broker.Restore{})
	restored.requireStartError(1, "the backup is encrypted")
	restored.giveKeys(1)
	c = restored.single(backedUp()...)
	c.requireValues("t", value, c.plant("t", 1))
	restored.requireNoPlaintext()
}

func TestRestoreMistakes(t *testing.T) {
	t.Parallel()
	source, bucket := newBackupCluster(t)
	c := source.single(backedUp()...)
	c.createTopic("t", 2, "retention.ms=-1")
	c.backUp(backupapi.Now{})
	source.stop(1)

	restoredFrom(t, &simstore.Bucket{}, broker.Restore{}).requireStartError(1, "has no backups")
	restoredFrom(t, bucket, broker.Restore{AtMs: 1}).requireStartError(1, "the oldest is at")
	same := restoredFrom(t, bucket, broker.Restore{})
	same.store = source.store
	same.requireStartError(1, "set moldau.store.url to a new, empty location", backedUp()...)
	source.restore = same.restore
	source.requireStartError(1, "belongs to a cluster")

	// Node 2 must download its partition, and may start only with the restore.
	two := restoredFrom(t, bucket, broker.Restore{Brokers: []int32{2, 3}})
	two.single()
	restore := two.restore
	two.restore = nil
	two.requireStartError(2, "must download 1 partitions", joinFirst)
	delete(two.disks, 2)
	two.restore = restore
	two.begin(2, joinFirst).awaitReady()
	two.nodes[2].client().appendValues("t", "a")
	two.stop(2)
}

func TestBackupRequestsNeedPermissions(t *testing.T) {
	t.Parallel()
	c, in := newACLCluster(t)
	defer c.stopAll()
	admin, alice := in(1, "node"), in(1, "alice")
	allowed := func() (ops []operation.Op) {
		for _, op := range []operation.Op{
			backupapi.OpStatus, backupapi.OpList, backupapi.OpNow, backupapi.OpVerify, extension.OpBackupHold,
		} {
			resp := alice.roundTrip(operation.NewRequest(op, nil)).(*kmsg.DescribeClusterResponse)
			if kafka.ErrorCode(resp.ErrorCode) != kafka.ErrClusterAuthorizationFailed {
				ops = append(ops, op)
			}
		}
		return ops
	}
	for i, op := range []kmsg.ACLOperation{kmsg.ACLOperationDescribe, kmsg.ACLOperationAlter, kmsg.ACLOperationClusterAction} {
		if ops := allowed(); len(ops) != 2*i {
			t.Errorf("the requests %v are allowed without %s", ops, op)
		}
		admin.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
		alice.eventually("the ACL", func() bool { return len(allowed()) == min(2*i+2, 5) })
	}
}

func TestRestoreOfATopicNeedsPermissions(t *testing.T) {
	t.Parallel()
	c, in := newACLCluster(t)
	defer c.stopAll()
	admin, alice := in(1, "node"), in(1, "alice")
	denied := func(topic string, want kafka.ErrorCode) bool {
		code := func(op operation.Op, body any) kafka.ErrorCode {
			return kafka.ErrorCode(alice.roundTrip(operation.NewRequest(op, body)).(*kmsg.DescribeClusterResponse).ErrorCode)
		}
		return code(backupapi.OpPlan, backupapi.PlanRequest{Topic: topic}) == want && code(backupapi.OpRead, backupapi.Read{Topic: topic}) == want
	}
	allow := func(kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) {
		admin.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	allow(kmsg.ACLResourceTypeTopic, "t", kmsg.ACLOperationRead)
	alice.eventually("a denial", func() bool { return denied("t", kafka.ErrClusterAuthorizationFailed) })
	allow(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationAlter)
	alice.eventually("the error of a cluster without backups", func() bool { return denied("t", kafka.ErrUnknownServerError) })
	if !denied("other", kafka.ErrTopicAuthorizationFailed) {
		t.Error("another topic may be read")
	}
}

func TestUnfinishedRestoreKeepsItsRestorePoint(t *testing.T) {
	t.Parallel()
	source, _ := newBackupCluster(t)
	c := source.single(backedUp("moldau.backup.retention.ms=1000")...)
	point := c.backUp(backupapi.Now{})
	c.createTopic("t", 1, "moldau.mirror.state=starting", "moldau.mirror.source="+backupapi.TopicRestore{TopicID: "x", Point: point, At: "1/2 3:4"}.Source())
	later := c.backUp(backupapi.Now{})
	c.eventually("twice the retention time", func() bool { return c.backUp(backupapi.Now{}).TimeMs > later.TimeMs+2000 })
	if c.kindOf(point) != "whole" || !slices.Equal(c.backupStatus().Restoring, []string{"t"}) {
		t.Fatalf("the restore point is %s", c.kindOf(point))
	}
	c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
	c.eventually("the expiry", func() bool { return c.backUp(backupapi.Now{}).Sequence > 0 && c.kindOf(point) == "absent" })
}

// The backup keeps the objects of a tiered topic that the source has deleted since.
func TestRestoreOfATieredTopic(t *testing.T) {
	w := newTierWorld(t, backedUp("log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	const end = 4*segmentRecords + 5
	w.write(0, end)
	w.awaitOffset(-4, end-5)
	w.deleteRecords("t", 0, 3)
	point := w.backUp(backupapi.Now{})
	if v := w.verifyBackup(point); len(v.Problems) > 0 || v.Bytes < end*100 {
		t.Fatalf("verification: %+v", v)
	}
	w.deleteRecords("t", 0, end)
	sysclock.New().Sleep(200*time.Millisecond, nil) // gives the tier the chance to delete

	restored := restoredFrom(t, w.bucket.Bucket.Clone(), broker.Restore{})
	own := restored.store
	restored.store = nil
	restored.requireStartError(1, "the backup has tiered topics")
	restored.store, restored.tuning.Tier = own, quickTier
	c := restored.single(backedUp("log.retention.ms=1")...)
	c.appendValues("t", tieredValue(end))
	if start, local := c.lookUp(0, -2).Offset, c.lookUp(0, -4).Offset; start != 3 || local < end-5 {
		t.Errorf("the log starts at %d, and its local part at %d", start, local)
	}
	for offset := int64(3); offset <= end; offset++ {
		c.eventually(fmt.Sprint("offset ", offset), func() bool {
			got, _, _ := parseRun(c.fetch("t", 0, offset).RecordBatches)
			return slices.Contains(got, tieredValue(offset))
		})
	}
	if v := c.verifyBackup(c.backUp(backupapi.Now{})); len(v.Problems) > 0 || v.Bytes < end*100 {
		t.Errorf("the restored cluster's own backup: %+v", v)
	}
}

func TestTieredObjectsAreDeletedAfterTheirBackups(t *testing.T) {
	w := newTierWorld(t, backedUp("moldau.backup.interval.ms=100", "moldau.backup.retention.ms=1000", "log.retention.ms=-1")...)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, segmentRecords+1)
	w.awaitOffset(-4, segmentRecords)
	first := w.bucket.objects(".data")[0]
	w.deleteRecords("t", 0, segmentRecords+1)
	w.eventually("the deletion", func() bool { return !slices.Contains(w.bucket.objects(".data"), first) })
}
