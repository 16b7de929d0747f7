package broker_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// A leader that finds corruption in a fetch returns a retriable error, hands over its leadership, and
// repairs its log without leaving the ISR.
func TestLeaderRepairsItself(t *testing.T) {
	c := newRepairCluster(t)
	c.fill(10)
	want := c.readAll("t")
	c.corrupt(1, atMagic, 4)
	if code := c.fetchCode(4); code != kafka.ErrKafkaStorageError && code != kafka.ErrNone {
		t.Errorf("the fetch returns %s", code)
	}
	c.awaitEvent(1, "corruption-found", "leadership-handed-over", "corruption-repaired", "offsets=4 method=in place")
	c.await("another leader", func() bool { return c.seen("t").Leader != 1 })
	c.awaitAgreement()
	if got := c.readAll("t"); !slices.Equal(got, want) || len(c.seen("t").ISR) != 3 {
		t.Errorf("the ISR is %v and the log has %v", c.seen("t").ISR, got)
	}
}

// The scrubber finds corruption that no client reads. No replica is intact, and no single replica has
// all of node 1's corrupt offsets.
func TestReplicasRepairEachOther(t *testing.T) {
	c := newRepairCluster(t)
	c.fill(30, "internal.segment.bytes=2000")
	want := c.readAll("t")
	c.corrupt(1, atChecksum, 3, 4, 5, 29)
	c.corrupt(2, atChecksum, 3, 15)
	c.corrupt(3, atMagic, 5, 0)
	c.nodes[1].client().setBroker("", oftenScrubbed.Name, oftenScrubbed.Value)
	for id := int32(1); id <= 3; id++ { // a restart applies the interval without a wait
		c.stop(id)
		c.start(id)
	}
	for id := int32(1); id <= 3; id++ {
		c.await("a pass without corruption", func() bool {
			m := c.repairMetrics(id)
			return m.Passes > 1 && m.Replicas == 0 && m.ScrubbedBytes > 0 && !slices.ContainsFunc(c.stored(id), func(b storedBatch) bool { return batch.CheckCRC(b.raw) != nil }) && len(c.stored(id)) == 30
		})
	}
	c.awaitAgreement()
	if got := c.readAll("t"); !slices.Equal(got, want) {
		t.Errorf("the log has %v", got)
	}
}

func (c *repairCluster) repairMetrics(id int32) observe.Repair {
	var s observe.Snapshot
	c.nodes[id].broker.Snapshot(&s)
	return s.Repair
}

// Without a good copy the broker names exactly the missing offsets and serves all others, also after a
// restart. It drops them only when an operator accepts their loss and every replica has confirmed it.
func TestNoGoodCopy(t *testing.T) {
	c := newRepairCluster(t)
	c.fill(12)
	c.corrupt(1, atChecksum, 4, 5, 6)
	c.corrupt(2, atChecksum, 5)
	c.corrupt(3, atChecksum, 5, 6)
	c.stop(3)
	if got := c.verify(1).Corrupt.String(); got != "4-6" {
		t.Fatalf("the corrupt offsets are %s", got)
	}
	c.awaitEvent(1, "no-good-copy", "offsets=5 unreachable=[3]")
	if m := c.repairMetrics(1); m.Replicas != 1 || m.MissingOffsets != 1 || m.Found != 1 || m.Repaired != 0 {
		t.Errorf("the metrics are %+v", m)
	}
	lost := repairapi.Request{Op: repairapi.OpAcceptLoss, Lost: repairapi.Ranges{{First: 5, Last: 5}}}
	c.request(1, lost)
	c.await("the rejection of the loss", func() bool { return len(c.request(1, repairapi.Request{Op: repairapi.OpStatus}).Missing) > 0 })

	c.start(3)
	c.stop(1)
	c.start(1)
	if got := c.request(1, repairapi.Request{Op: repairapi.OpStatus}).Corrupt.String(); got != "4-6" {
		t.Fatalf("after a restart the corrupt offsets are %q", got)
	}
	c.awaitEvent(1, "offsets=5 unreachable=[]")
	c.await("a permanent error", func() bool { return c.fetchCode(5) == kafka.ErrCorruptMessage })
	c.await("the offsets around the hole", func() bool { return c.fetchCode(0) == kafka.ErrNone && c.fetchCode(7) == kafka.ErrNone })

	c.request(1, lost)
	c.awaitEvent(1, "corrupt-records-dropped")
	c.awaitAgreement()
	if got := repairapi.ParseDigests(c.verify(3).Data); len(got) != 11 || got[4].Offset != 4 || got[5].Offset != 6 {
		t.Errorf("the batches are %v", got)
	}
	c.nodes[c.seen("t").Leader].client().wantConsumerShapes("t")
	c.await("the metrics", func() bool {
		m := c.repairMetrics(1)
		return m.Replicas == 0 && m.MissingOffsets == 0 && m.Repaired == 1
	})
}

// Node 1 has not compacted its log, and the others have removed a key with its tombstone, as older
// releases do. If node 1 copied only the range of its corrupt tombstone, it would revive the key.
func TestCompactedLogIsCopiedWhole(t *testing.T) {
	c := newRepairCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "10"})
	c.tuning.CleansAlone = true
	put, has := c.behindNodeOne(), c.has
	put("revenant", []byte("old"))
	put("survivor", []byte("kept"))
	for range 10 {
		put("filler", make([]byte, 200))
	}
	tombstone := put("revenant", nil)
	end := tombstone + 1
	c.await("the removal of the key", func() bool {
		end = put("filler", make([]byte, 200)) + 1
		return !has(2, "revenant") && !has(3, "revenant")
	})
	c.awaitCommitted(end)
	c.corrupt(1, atChecksum, tombstone)
	c.verify(1)
	c.awaitEvent(1, "method=log copied")
	if has(1, "revenant") || !has(1, "survivor") || len(c.verify(1).Corrupt) > 0 {
		t.Errorf("node 1 has the deleted key: %t, the live key: %t", has(1, "revenant"), has(1, "survivor"))
	}
	put("later", []byte("v"))
	c.nodes[c.seen("t").Leader].client().wantConsumerShapes("t")
	c.stop(1)
	c.start(1)
	if c.nodes[1].events.has("log-cut") {
		t.Error("the copied log is truncated after a restart")
	}
}

// An operator keeps electing the preferred replica, whose throttled repair does not end.
func TestHandOverDuringALongRepair(t *testing.T) {
	c := newRepairCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "10"})
	c.begin(1, append(slices.Clone(c.properties), config.Property{Name: "log.cleaner.enable", Value: "false"}, config.Property{Name: "log.cleaner.io.max.bytes.per.second", Value: "1"})...)
	c.start(2, 3)
	c.nodes[1].awaitReady()
	c.createLedBy("t", []int32{1, 2, 3}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1000")
	const records = 20
	for range records {
		raw := encoded(t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: 1, Key: []byte("k"), Value: make([]byte, 200)})
		c.await("an append", func() bool { return c.leaderOf("t").produce("t", 0, -1, raw).ErrorCode == 0 })
	}
	c.await("the compaction", func() bool { return max(len(c.stored(2)), len(c.stored(3))) < records/2 })
	epoch := c.seen("t").LeaderEpoch
	c.corrupt(1, atChecksum, 1)
	c.verify(1)
	preferred := kmsg.NewPtrElectLeadersRequest()
	preferred.Version = 2
	c.await("a second handover", func() bool {
		c.leaderOf("t").roundTrip(preferred)
		return c.seen("t").LeaderEpoch >= epoch+3
	})
}

// Node 1 has encrypted its old records, and the others still store them in plaintext. The replicas
// agree nevertheless, and a repair writes no plaintext.
func TestRepairOfEncryptedLog(t *testing.T) {
	c := newRepairCluster(t)
	c.fill(8)
	c.stopAll()
	c.giveKeys(1, 2, 3)
	c.start(1, 2, 3)
	cl := c.nodes[1].client()
	cl.awaitKeys()
	c.append("t", "sealed by the leader")
	c.awaitCommitted(9)
	cl.rewriteLogs()
	if !c.stored(1)[2].IsSealed() || c.stored(2)[2].IsSealed() {
		t.Fatal("the replicas do not differ in their encryption")
	}
	c.awaitAgreement()
	c.corrupt(1, 100, 2)
	c.corrupt(2, 100, 8)
	c.awaitAgreement()
	c.awaitEvent(1, "offsets=2 method=segment rewritten")
	c.awaitEvent(2, "offsets=8 method=in place")
	if slices.ContainsFunc(c.stored(1), func(b storedBatch) bool { return !b.IsSealed() }) {
		t.Error("node 1 has plaintext")
	}
}

// The only replica repairs uploaded records from the object store.
func TestRepairFromObjectStore(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 25)
	c := &repairCluster{cluster: w.cluster}
	c.await("the upload", func() bool {
		root := w.nodes[1].broker.Image().TopicByName("t").Partition(0).Root
		return root != nil && root.End >= 20
	})
	w.bucket.fail(simstore.ErrUnavailable)
	c.corrupt(1, 100, 13)
	c.verify(1)
	c.awaitEvent(1, "offsets=13 unreachable=[-1]")
	w.bucket.inject(nil)
	c.awaitEvent(1, "corruption-repaired")
	w.wantRecords(0, 25)
}

// A record below the local start of a tiered log is not deleted. Another replica can copy it in a repair.
func TestRepairBelowTheLocalStart(t *testing.T) {
	w := newTierWorld(t, oftenScrubbed)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 25)
	c := &repairCluster{cluster: w.cluster}
	c.await("the upload", func() bool {
		root := w.nodes[1].broker.Image().TopicByName("t").Partition(0).Root
		return root != nil && root.End >= 20
	})
	w.stop(1)
	c.setLocalStart(1, 15)
	w.restart()
	c.corrupt(1, 100, 13)
	c.awaitEvent(1, "corruption-repaired")
	resp := c.request(1, repairapi.Request{Op: repairapi.OpCopy, From: 13, MaxBytes: 1000})
	if h, err := batch.ParseHeader(resp.Data); resp.Start != 15 || err != nil || h.BaseOffset != 13 || h.Count != 1 {
		t.Errorf("a log that starts at %d returns the copy %+v, %v", resp.Start, h, err)
	}
}

// setLocalStart changes the checkpoint of a stopped node, and the leader epoch file that confirms it. A follower
// adopts its leader's local start, which can be within one of its own segments.
func (c *repairCluster) setLocalStart(id int32, offset int64) {
	c.t.Helper()
	segment := c.stored(id)[0].file
	for _, file := range []struct{ name, format string }{
		{"../../log-start-offset-checkpoint", "0\n1\nt 0 %d\n"},
		{"../leader-epoch-checkpoint", "0\n1\n0 %d\n"},
	} {
		err := change(c.disks[id], path.Join(segment, file.name), func(f vfs.File, _ int64) error {
			_, err := f.WriteAt(fmt.Appendf(nil, file.format, offset), 0)
			return err
		})
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

// An earlier repair has left an empty batch below the local start of node 2. Node 1 must not copy it.
func TestEmptyBatchBelowAPeersLocalStartIsNoCopy(t *testing.T) {
	w := newTierCluster(t, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	c := &repairCluster{w.cluster, w.properties}
	c.start(1, 2, 3)
	c.createLedBy("t", []int32{1, 2}, "remote.storage.enable=true", "internal.segment.bytes=1750", "min.insync.replicas=1")
	w.client = c.leaderOf("t")
	w.write(0, 25)
	c.await("the upload", func() bool {
		root := w.nodes[1].broker.Image().TopicByName("t").Partition(0).Root
		return root != nil && root.End >= 20
	})
	w.stop(2)
	c.setLocalStart(2, 15)
	b := c.stored(2)[13]
	clear(b.raw[batch.HeaderSize-4 : batch.HeaderSize]) // the record count; the segment keeps its size
	binary.BigEndian.PutUint32(b.raw[atMagic+1:], crc32.Checksum(b.raw[atMagic+5:], crc32.MakeTable(crc32.Castagnoli)))
	if err := change(c.disks[2], b.file, func(f vfs.File, _ int64) error {
		_, err := f.WriteAt(b.raw, b.position)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	c.start(2)
	copyRequest := repairapi.Request{Op: repairapi.OpCopy, From: 13, MaxBytes: 1000}
	c.await("node 2's offer of the empty batch", func() bool {
		resp, err := c.tryRequest(2, copyRequest)
		return err == nil && bytes.HasPrefix(resp.Data, b.raw) && slices.Contains(c.seen("t").ISR, 2)
	})

	c.corrupt(1, 100, 13)
	c.verify(1)
	c.awaitEvent(1, "corruption-repaired")
	if h, err := batch.ParseHeader(c.request(1, copyRequest).Data); err != nil || h.BaseOffset != 13 || h.Count != 1 {
		t.Errorf("the repaired batch is %+v, %v", h, err)
	}
}

// Corrupt bytes that hold only deleted records need no copy.
func TestCorruptionInDeletedRecords(t *testing.T) {
	c := newRepairCluster(t, oftenScrubbed)
	c.properties = c.properties[:1]
	c.start(1)
	c.createLedBy("t", []int32{1})
	for range 6 {
		c.append("t", "v")
	}
	c.nodes[1].client().deleteRecords("t", 0, 3)
	c.corrupt(1, atMagic, 1)
	c.awaitEvent(1, "offsets=1 method=segment rewritten")
	if c.nodes[1].events.has("no-good-copy") || len(repairapi.ParseDigests(c.verify(1).Data)) != 3 {
		t.Error("the deleted records count as lost, or others are lost")
	}
}

func TestRepairRequestsNeedPermissions(t *testing.T) {
	t.Parallel()
	c, in := newACLCluster(t)
	defer c.stopAll()
	admin, alice := in(1, "node"), in(1, "alice")
	allowed := func() (ops []repairapi.Op) {
		for _, op := range []repairapi.Op{repairapi.OpStatus, repairapi.OpDigest, repairapi.OpAcceptLoss, repairapi.OpCopy} {
			resp := alice.roundTrip(repairapi.Request{Op: op}.Encode()).(*kmsg.DescribeClusterResponse)
			if kafka.ErrorCode(resp.ErrorCode) != kafka.ErrClusterAuthorizationFailed {
				ops = append(ops, op)
			}
		}
		return ops
	}
	if ops := allowed(); len(ops) > 0 {
		t.Fatalf("a user without ACLs may request %v", ops)
	}
	for _, step := range []struct {
		grant kmsg.ACLOperation
		ops   int
	}{{kmsg.ACLOperationDescribe, 1}, {kmsg.ACLOperationAlter, 3}, {kmsg.ACLOperationClusterAction, 4}} {
		admin.roundTrip(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:alice", Host: "*", Operation: step.grant, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
		c.await("the ACL", func() bool { return len(allowed()) >= step.ops })
		if ops := allowed(); len(ops) != step.ops {
			t.Errorf("%s allows %v", step.grant, ops)
		}
	}
}
