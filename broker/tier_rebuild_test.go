package broker_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/remote/tier/format"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// rebuild plans or executes the rebuild of partition 0 of "t".
func (w *tierWorld) rebuild(r storeapi.Rebuild) (result storeapi.Rebuilt) {
	w.t.Helper()
	w.seed++
	r.Topic, r.ID = "t", w.seed
	for !result.Done {
		if err := w.backupRequest(storeapi.OpRebuild, r, &result); err != nil {
			w.t.Fatal(err)
		}
	}
	return result
}

// wantRebuild checks the plan and the execution, and that a repetition finds nothing to do.
func (w *tierWorld) wantRebuild(quick bool, want string) {
	w.t.Helper()
	for _, execute := range []bool{false, true} {
		r := w.rebuild(storeapi.Rebuild{Execute: execute, Quick: quick})
		if got := fmt.Sprintf("kept %d copied %d uploaded %d lost %v", r.Kept, r.Copied, r.Uploaded, r.Lost); got != want || r.Intact {
			w.t.Fatalf("execute=%t: got %q, want %q", execute, got, want)
		}
	}
	if r := w.rebuild(storeapi.Rebuild{Execute: true, Quick: quick}); !r.Intact {
		w.t.Fatalf("the repetition found %+v", r)
	}
}

func (w *tierWorld) loseObjects(suffixes ...string) {
	w.t.Helper()
	for _, suffix := range suffixes {
		for _, name := range w.bucket.objects(suffix) {
			if err := w.bucket.Delete(context.Background(), name); err != nil {
				w.t.Fatal(err)
			}
		}
	}
}

// plantObject stores an object with other records, as if a leader had failed to commit it.
func (w *tierWorld) plantObject(like string, from, to int64, epoch int32) {
	w.t.Helper()
	var b format.Builder
	for offset := from; offset < to; offset++ {
		one := tieredBatch(w.t, -offset, w.base)
		batchAt(one, offset, epoch)
		if err := b.Add(one, epoch); err != nil {
			w.t.Fatal(err)
		}
	}
	n, _ := format.ParseName(like)
	n.Random, n.Offset, n.Epoch = n.Random+1, from, epoch
	parts, _ := b.Finish(n.String(), 0, nil, nil)
	if err := w.bucket.Put(context.Background(), like[:strings.LastIndexByte(like, '/')+1]+n.String(), parts...); err != nil {
		w.t.Fatal(err)
	}
}

// fillAny is like fill, and allows for the larger batches of an encrypted topic.
func (w *tierWorld) fillAny(encrypted bool) {
	w.t.Helper()
	if !encrypted {
		w.fill()
		return
	}
	w.awaitKeys()
	w.createTopic("size", 1)
	w.produce("size", 0, -1, tieredBatch(w.t, 0, w.base))
	info, err := w.disks[w.nodes[1].broker.Image().TopicByName("size").Partition(0).Leader].Stat("data/size-0/00000000000000000000.log")
	if err != nil {
		w.t.Fatal(err)
	}
	w.createTopic("t", 1, "remote.storage.enable=true", "local.retention.bytes=0", fmt.Sprint("internal.segment.bytes=", segmentRecords*info.Size+50))
	w.write(0, 65)
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
}

func batchAt(b []byte, offset int64, epoch int32) {
	binary.BigEndian.PutUint64(b, uint64(offset))
	binary.BigEndian.PutUint32(b[12:], uint32(epoch))
}

func TestManifestIsRebuilt(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		t.Run(fmt.Sprint("encrypted=", encrypted), func(t *testing.T) {
			w := newTierCluster(t)
			if encrypted {
				w.giveKeys(1)
			}
			w.restart()
			w.fillAny(encrypted)
			w.stop(1)
			w.loseObjects(".manifest", ".page")
			w.plantObject(w.bucket.objects("-50.data")[0], 10, 25, 7)
			w.restart()
			if code := w.fetchFailure(0); code != kafka.ErrKafkaStorageError || !w.nodes[1].events.has("moldau store rebuild t:0") {
				t.Fatalf("got %s, or no advice", code)
			}
			w.wantRebuild(false, "kept 0 copied 60 uploaded 0 lost []")
			w.write(65, 75)
			w.awaitOffset(replica.TimestampLatestTiered, 69)
			w.restart()
			w.eventually("the removal of the originals", func() bool { return len(w.bucket.objects(".data")) == 7 })
			w.wantRecords(0, 75)
		})
	}
}

// The only object for some offsets holds records of another leader epoch.
func TestRebuildSkipsLostObjects(t *testing.T) {
	w := newTierWorld(t, backedUp()...)
	w.fill()
	w.loseObjects("-0.data", "-30.data")
	w.plantObject(w.bucket.objects("-50.data")[0], 30, 40, 7)
	w.wantRebuild(false, "kept 40 copied 0 uploaded 0 lost [{0 10} {30 40}]")
	w.wantOffset(replica.TimestampEarliest, 10)
	w.wantRecords(10, 30)
	w.wantRecords(40, 65)
	if got := values(t, w.fetchExact("t", 30)); len(got) > 0 {
		t.Errorf("the lost offsets have the records %q", got)
	}
	w.wantConsumerShapes("t")
	if v := w.verifyBackup(w.backUp(backupapi.Now{})); len(v.Problems) > 0 {
		t.Errorf("the next backup has the problems %q", v.Problems)
	}
}

// markersFrom returns the offsets and the types of the markers that one fetch returns.
func (w *tierWorld) markersFrom(offset int64) string {
	w.t.Helper()
	var rest []byte
	w.eventually("the replacement", func() bool { rest = w.fetch("t", 0, offset).RecordBatches; return len(rest) > 0 })
	var markers []any
	for len(rest) > 0 {
		h, b, after, err := batch.Next(rest)
		if err != nil {
			w.t.Fatal(err)
		}
		if h.IsControl() {
			records := batch.Records(h, b[batch.HeaderSize:])
			r, _, _ := records.Next()
			kind, _ := batch.ParseControlKey(r.Key)
			markers = append(markers, h.BaseOffset, kind)
		}
		rest = after
	}
	return fmt.Sprint(markers)
}

// A copy of the log learns the result of a transaction only from its marker.
func TestRebuildReplacesLostMarkers(t *testing.T) {
	for _, c := range []struct {
		commit, quick bool
		want          string
	}{{false, false, fmt.Sprint([]any{30, batch.ControlAbort})}, {true, true, fmt.Sprint([]any{30, batch.ControlCommit})}} {
		t.Run(fmt.Sprint("commit=", c.commit), func(t *testing.T) {
			w := newTierWorld(t)
			w.fillWithTransaction(c.commit)
			w.loseObjects("-10.data", "-30.data")
			w.wantRebuild(c.quick, "kept 40 copied 0 uploaded 0 lost [{10 20} {30 40}]")
			if got := w.markersFrom(30); got != c.want {
				t.Errorf("got the markers %s, want %s", got, c.want)
			}
			w.wantConsumerShapes("t")
		})
	}
}

func TestLostStoreIsReplaced(t *testing.T) {
	w := newTierCluster(t, backedUp()...)
	keys := w.giveKeys(1)
	w.restart()
	w.fillAny(true)
	w.alterTopic("local.retention.bytes=-2")
	w.write(65, 85)
	w.awaitOffset(replica.TimestampLatestTiered, 79)
	lost := w.backUp(backupapi.Now{})
	w.stop(1)

	old := w.bucket
	w.bucket = newTestStore()
	w.store = w.bucket
	if got := w.startFailure(); !strings.Contains(got, "moldau store replace") {
		t.Fatalf("got %q", got)
	}
	w.properties = append(w.properties, config.Property{Name: "moldau.store.replacement.enable", Value: "true"})
	w.restart()
	for i, execute := range []bool{false, true, true} {
		if i == 1 && len(w.bucket.Bucket.Names()) > 0 {
			t.Fatalf("the plan wrote %q", w.bucket.Bucket.Names())
		}
		var r storeapi.Replacement
		err := w.backupRequest(storeapi.OpReplace, storeapi.Replace{Execute: execute}, &r)
		if err != nil || r.Current != (i == 2) || len(r.Partitions) != 1 || i < 2 && r.Newest.Sequence < lost.Sequence {
			t.Fatalf("request %d: got %+v, %v", i, r, err)
		}
	}
	w.wantRebuild(true, "kept 0 copied 0 uploaded 20 lost [{0 60}]")
	if code := w.fetchFailure(0); code != kafka.ErrOffsetOutOfRange {
		t.Errorf("a lost offset returns %s", code)
	}
	w.alterTopic("local.retention.bytes=0")
	w.write(85, 95)
	w.awaitOffset(replica.TimestampEarliestLocal, 90)
	w.wantRecords(60, 95)
	w.backUp(backupapi.Now{})
	w.stop(1)
	w.store = old
	w.properties = w.properties[:len(w.properties)-1]
	if got := w.startFailure(); !strings.Contains(got, "wrong object store") {
		t.Errorf("the old store was accepted: %q", got)
	}

	c := restoredFrom(t, w.bucket.Bucket, broker.Restore{})
	c.masters = map[int32]broker.MasterKey{1: keys[1]}
	w.client = c.single(backedUp()...)
	w.wantRecords(60, 95)
}

// A store that keeps objects but reports failures does not fill up.
func TestFailedUploadsDoNotAccumulate(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	var attempts atomic.Int64
	w.bucket.inject(func(op simstore.Op, _ string) simstore.Fault {
		if op != simstore.Put {
			return simstore.Fault{}
		}
		attempts.Add(1)
		return simstore.Fault{Err: simstore.ErrUnavailable, Lands: true}
	})
	w.write(65, 75)
	w.eventually("many attempts", func() bool { return attempts.Load() >= 25 })
	if left := w.bucket.objects("-60.data"); len(left) > 16 {
		t.Errorf("%d copies remain", len(left))
	}
	w.bucket.inject(nil)
	w.awaitOffset(replica.TimestampLatestTiered, 69)
}

func TestStoreRepairsAreAuthorizedAndAudited(t *testing.T) {
	n, notes := startAudited(t)
	request := storeapi.Rebuild{TopicPartition: storeapi.TopicPartition{Topic: "t"}, Execute: true}
	for _, user := range []string{"eve", "root"} {
		c := n.as(user, n.broker.Addr())
		for _, op := range []operation.Op{storeapi.OpReplace, storeapi.OpRebuild} {
			if err := c.backupRequest(op, request, new(any)); err == nil {
				t.Errorf("request %d of %s succeeded without a store", op, user)
			}
		}
	}
	got := strings.Join(notes.take(), "\n") + "\n"
	for _, want := range []string{
		"User:eve ReplaceStore CLUSTER kafka-cluster false\n", "User:eve RebuildManifest CLUSTER kafka-cluster false t:0\n",
		"User:root ReplaceStore CLUSTER kafka-cluster true UNKNOWN_SERVER_ERROR\n", "User:root RebuildManifest CLUSTER kafka-cluster true t:0 UNKNOWN_SERVER_ERROR\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the audit log does not have %q:\n%s", want, got)
		}
	}
}
