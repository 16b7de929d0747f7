package broker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// startApart starts the given number of controllers, and broker 4.
func (w *tierWorld) startApart(controllers int32) {
	for id := int32(1); id <= controllers; id++ {
		w.begin(id, controllerOnly(id)...)
	}
	w.nodes[1].awaitReady()
	w.begin(4, append(w.properties, joinFirst)...).awaitReady()
	w.client = w.nodes[4].client()
}

// stopSurvivor stops controller 1 when it has all metadata so far.
func (w *tierWorld) stopSurvivor() {
	w.await("the survivor's copy", func() bool { return w.nodes[1].broker.Image().Offset() >= w.nodes[4].broker.Image().Offset() })
	w.stop(1)
}

// recoverFromSurvivor loses the other controllers, and waits until the broker asks for a rebuild.
func (w *tierWorld) recoverFromSurvivor() *broker.RecoveryPlan {
	w.t.Helper()
	w.stop(4)
	w.stopAll()
	plan, _, err := w.recoverQuorum(broker.Recovery{Execute: true})
	if err != nil || !slices.Equal(plan.Tiered, []string{"t"}) {
		w.t.Fatalf("got %+v, %v", plan, err)
	}
	w.startApart(1)
	w.eventually("the advice", func() bool { return w.nodes[4].events.has("or else run moldau store rebuild") })
	return plan
}

// offload continues a log that has from records until it has to records, with one commit per segment.
func (w *tierWorld) offload(from, to int64) {
	w.t.Helper()
	for end := from + segmentRecords; end <= to; end += segmentRecords {
		w.write(end-segmentRecords, end)
		w.awaitOffset(replica.TimestampEarliestLocal, end-end%segmentRecords)
	}
}

// The survivor's metadata misses a key rotation, and uploads whose records are no longer on any disk.
// The first rebuild fails after it has written its copies.
func TestTierAfterRecovery(t *testing.T) {
	w := newTierCluster(t)
	w.giveKeys(1, 2, 3, 4)
	w.startApart(3)
	w.fillAny(true)
	w.stopSurvivor()
	ring, _ := keystate.Versions(w.nodes[4].broker.Image())
	w.changeKeys(encryption.RotateTopic, "t")
	w.await("the stored key ring", func() bool { return keystate.Stored(w.nodes[4].broker.Image()) > ring })
	w.offload(65, 95)
	if plan := w.recoverFromSurvivor(); plan.KeyRing <= ring {
		t.Fatalf("got %+v", plan)
	}
	w.bucket.inject(func(op simstore.Op, name string) (f simstore.Fault) {
		if op == simstore.Put && strings.HasSuffix(name, "-80.data") {
			f.Err = simstore.ErrUnavailable
		}
		return f
	})
	request := storeapi.Rebuild{TopicPartition: storeapi.TopicPartition{Topic: "t"}, Execute: true}
	w.eventually("the failure", func() bool { return w.backupRequest(storeapi.OpRebuild, request, new(storeapi.Rebuilt)) != nil })
	w.bucket.inject(nil)
	if r := w.rebuild(storeapi.Rebuild{Execute: true}); len(r.Lost) > 0 || r.Kept+r.Copied != 90 {
		t.Fatalf("got %+v", r)
	}
	w.offload(95, 105)
	w.wantRecords(0, 105)
}

func TestRecoveryMissesAllUploads(t *testing.T) {
	w := newTierCluster(t)
	w.startApart(3)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, 5)
	w.stopSurvivor()
	w.offload(5, 25)
	w.recoverFromSurvivor()
	w.wantOffset(replica.TimestampEarliest, 0)
	if p := w.fetch("t", 0, 3); kafka.ErrorCode(p.ErrorCode) != kafka.ErrKafkaStorageError || len(p.RecordBatches) > 0 {
		t.Errorf("the consumer gets no storage error: %+v", p)
	}
	w.wantRecords(20, 25)
	w.awaitWaits(4, waits.Cause{Reason: waits.Rebuild, Topic: "t"})
	w.wantRebuild(false, "kept 0 copied 20 uploaded 0 lost []")
	w.awaitWaits(4)
	w.wantRecords(0, 25)
}

// The objects of a single lost commit look like those of a failed upload.
func TestRecoveryMissesOneUpload(t *testing.T) {
	w := newTierCluster(t)
	w.startApart(3)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 5)
	w.eventually("the first root", func() bool { return w.nodes[4].broker.Image().TopicByName("t").Partition(0).Root != nil })
	w.stopSurvivor()
	w.write(5, 15)
	w.awaitOffset(replica.TimestampLatestTiered, 9)
	w.recoverFromSurvivor()
	w.wantRebuild(false, "kept 0 copied 0 uploaded 0 lost []")
	w.awaitOffset(replica.TimestampLatestTiered, 9)
}

// putOlderCopyBack copies node 1's disk, calls lost, and restarts the node from the copy.
func (w *tierWorld) putOlderCopyBack(lost func()) {
	w.stop(1)
	older := w.disks[1].Clone()
	w.restart()
	lost()
	w.stop(1)
	w.disks[1] = older
	w.restart()
}

// The store has records that the log lacks, and producers reuse some of their offsets in the same leader epoch.
func TestRebuildSetsOnlyCopyAside(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.putOlderCopyBack(func() {
		w.offload(65, 95)
		w.eventually("the deletion of the old manifests", func() bool { return len(w.bucket.objects(".manifest")) == 1 })
	})
	w.wantRecords(0, 65) // through the newer manifest
	w.base++
	w.write(65, 85)
	w.awaitWaits(1, waits.Cause{Reason: waits.Rebuild, Topic: "t"})
	w.wantRebuild(false, "kept 0 copied 60 uploaded 0 lost [{65 90}]")
	w.awaitWaits(1)
	w.eventually("the deletion of the lost objects", func() bool { return len(w.bucket.objects("-80.data")) == 0 })
	w.wantSetAside(65, 90)

	copies := w.bucket.objects(".log")
	w.awaitSetAsideMetric(len(copies))
	w.restart()
	w.awaitSetAsideMetric(len(copies))
	for _, name := range copies {
		w.bucket.Bucket.Lose(name)
	}
	w.awaitSetAsideMetric(0)
}

// The deletion applies to the records that have reused the offsets, and not to those of the lost history.
func TestDeletionBeforeRebuildKeepsOnlyCopy(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.putOlderCopyBack(func() { w.offload(65, 95) })
	w.base++
	w.write(65, 95)
	w.deleteRecords("t", 0, 95)
	w.rebuild(storeapi.Rebuild{Execute: true})
	w.wantSetAside(60, 90)
}

// The restored metadata has no root for the partition, so no leader lists its objects.
func TestCopyPredatesTiering(t *testing.T) {
	for name, end := range map[string]int64{"one upload": 15, "three uploads": 35} {
		t.Run(name, func(t *testing.T) {
			w := newTierWorld(t)
			w.createTopic("t", 1, tieredTopic()[1:]...)
			w.write(0, 5)
			w.putOlderCopyBack(func() {
				w.setTopic("t", "remote.storage.enable", "true")
				w.offload(5, end)
			})
			w.awaitSetAsideMetric(int(end / segmentRecords))
			if !w.nodes[1].events.has("store-has-unknown-objects") {
				t.Error("the objects are not reported")
			}
			w.setTopic("t", "remote.storage.enable", "true")
			w.eventually("the first root", func() bool { return w.nodes[1].broker.Image().TopicByName("t").Partition(0).Root != nil })
			w.eventually("the deletion of the lost objects", func() bool {
				w.rebuild(storeapi.Rebuild{Execute: true}) // does nothing until the leader has applied the root
				return len(w.bucket.objects(".data")) == 0
			})
			w.wantSetAside(5, end-5)
			w.awaitSetAsideMetric(len(w.bucket.objects(".log")))
		})
	}
}

// The report of a lost topic lasts until the operator has deleted its objects.
func TestCopyPredatesTopic(t *testing.T) {
	w := newTierWorld(t)
	w.putOlderCopyBack(func() { w.fill() })
	w.awaitSetAsideMetric(6)
	for _, name := range w.bucket.objects(".data") {
		w.bucket.Bucket.Lose(name)
	}
	w.eventually("the end of the report", func() bool {
		var s observe.Snapshot
		w.nodes[1].broker.Snapshot(&s)
		return len(s.Tier.Topics) == 0
	})
}

// awaitSetAsideMetric waits until node 1 reports a number of objects that are set aside.
func (w *tierWorld) awaitSetAsideMetric(want int) {
	w.t.Helper()
	w.eventually(fmt.Sprint(want, " objects in the metric"), func() bool {
		var s observe.Snapshot
		w.nodes[1].broker.Snapshot(&s)
		return s.Tier != nil && len(s.Tier.Topics) == 1 && s.Tier.Topics[0].SetAsideObjects == want
	})
}

// wantSetAside checks that exactly the records in [from, to) are set aside, and that the node has reported that.
func (w *tierWorld) wantSetAside(from, to int64) {
	w.t.Helper()
	var got, want []string
	for _, name := range w.bucket.objects(".log") {
		b, err := w.bucket.Get(context.Background(), name, 0, object.ToEnd)
		if err != nil {
			w.t.Fatal(err)
		}
		got = append(got, values(w.t, b)...)
	}
	for offset := from; offset < to; offset++ {
		want = append(want, fmt.Sprint(offset, "=", tieredValue(offset)))
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the store keeps %q, want the offsets from %d to %d", got, from, to)
	}
	if w.nodes[1].events.has("tier-records-set-aside") != (from < to) {
		w.t.Errorf("the report does not match the offsets from %d to %d", from, to)
	}
}

// The objects of one lost commit have the sequence number of a failed upload.
func TestOneLostUploadIsSetAside(t *testing.T) {
	for name, test := range map[string]struct {
		copied  int64 // the end of the log in the copy
		rewrite bool  // producers use the offsets again before the node reaches the store
		rebuild bool  // the lost commit has deleted the copy's manifest
	}{
		"log ends early":     {copied: 65},
		"offsets are reused": {copied: 65, rewrite: true},
		"manifest is gone":   {copied: 65, rebuild: true},
		"log has everything": {copied: 70},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTierWorld(t)
			w.fill()
			w.write(65, test.copied)
			w.putOlderCopyBack(func() {
				if !test.rebuild {
					w.bucket.inject(func(op simstore.Op, name string) (f simstore.Fault) {
						if op == simstore.Delete && strings.HasSuffix(name, ".manifest") {
							f.Err = simstore.ErrUnavailable
						}
						return f
					})
				}
				w.write(test.copied, 75)
				w.awaitOffset(replica.TimestampEarliestLocal, 70)
				if test.rebuild {
					w.eventually("the deletion of the old manifest", func() bool { return len(w.bucket.objects(".manifest")) == 1 })
				}
				w.bucket.fail(simstore.ErrUnavailable)
			})
			lost := w.bucket.objects("-60.data")[0]
			if test.rewrite { // only the checksums differ
				for offset := test.copied; offset < 70; offset++ {
					w.produce("t", 0, -1, tieredBatch(t, offset+1000, w.base+offset))
				}
			}
			w.bucket.inject(nil)
			if test.rebuild {
				w.rebuild(storeapi.Rebuild{Execute: true})
			}
			w.eventually("the deletion of the lost object", func() bool { return !slices.Contains(w.bucket.objects(".data"), lost) })
			w.wantSetAside(test.copied, 70)
			w.awaitSetAsideMetric(len(w.bucket.objects(".log")))
			w.wantRecords(0, 60)
		})
	}
}

// The oldest kept restore point belongs to a lost history, and its root has a higher sequence number.
func TestLostHistoryPermitsNoDeletion(t *testing.T) {
	const retentionMs = 1000
	w := newTierWorld(t, backedUp("log.retention.ms=-1", fmt.Sprint("moldau.backup.retention.ms=", retentionMs))...)
	w.fill()
	var lost backupapi.Point
	w.putOlderCopyBack(func() {
		w.backUp(backupapi.Now{})
		w.offload(65, 95)
		lost = w.backUp(backupapi.Now{})
		w.eventually("the age of the point", func() bool { return time.Now().UnixMilli() > lost.TimeMs+retentionMs })
	})
	var first *backupapi.Point
	w.eventually("a new point", func() bool {
		first = w.backupStatus().Newest
		return first != nil && first.Sequence > lost.Sequence
	})
	w.eventually("two turns of the expiry", func() bool { return time.Now().UnixMilli() > first.TimeMs+retentionMs/2 })
	w.rebuild(storeapi.Rebuild{Execute: true})
	w.offload(65, 95)
	for _, p := range []backupapi.Point{lost, *first} {
		if v := w.verifyBackup(p); len(v.Problems) > 0 {
			t.Errorf("restore point %d has the problems %q", p.Sequence, v.Problems)
		}
	}
	w.eventually("the deletions after the lost points", func() bool {
		w.backUp(backupapi.Now{})
		return len(w.bucket.objects(".manifest")) == 1
	})
}
