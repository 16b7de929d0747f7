package broker_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
)

// Records and offsets are the same in both tiers, also after a restart (KAFKA-15351).
func TestTierServesOldRecords(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, tieredTopic()...)
	w.wantOffset(replica.TimestampLatestTiered, -1)
	w.wantOffset(replica.TimestampEarliestPendingUpload, 0)
	w.write(0, 65)
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	for range 2 {
		w.wantOffset(replica.TimestampEarliest, 0)
		w.wantOffset(replica.TimestampLatestTiered, 59)
		w.wantOffset(replica.TimestampEarliestPendingUpload, 60)
		w.wantOffset(replica.TimestampMax, 64)
		for _, offset := range []int64{0, 17, 59, 60, 64} {
			w.wantOffset(w.base+offset, offset)
			w.wantRecords(offset, 65)
		}
		w.wantOffset(w.base+65, -1)
		if epoch := w.lookUp(0, replica.TimestampEarliest).LeaderEpoch; epoch != 0 {
			t.Errorf("the log start offset has the leader epoch %d", epoch)
		}
		w.restart()
	}
}

// The largest timestamp may be in the store (KAFKA-17552), and its search reads one object.
func TestTierFindsTheLargestTimestamp(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, tieredTopic()...)
	w.write(0, 33)
	w.produce("t", 0, -1, tieredBatch(t, 33, w.base+1000))
	w.write(34, 64)
	w.produce("t", 0, -1, tieredBatch(t, 64, w.base+1000))
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	w.wantOffset(replica.TimestampMax, 33)
	if reads := w.bucket.dataReads(); len(reads) != 2 {
		t.Errorf("the search read %q, want one index and one chunk", reads)
	}
	w.deleteRecords("t", 0, 34)
	w.wantOffset(replica.TimestampMax, 64)
}

// DeleteRecords needs no store, lasts (Redpanda #27952), and later frees the objects.
func TestTierDeleteRecords(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.bucket.fail(simstore.ErrUnavailable)
	if r := w.deleteRecords("t", 0, 45); r.ErrorCode != 0 || r.LowWatermark != 45 {
		t.Fatalf("delete records: %+v", r)
	}
	w.bucket.inject(nil)
	w.write(65, 75)
	w.eventually("three data objects and one manifest", func() bool {
		return len(w.bucket.objects(".data")) == 3 && len(w.bucket.objects(".manifest")) == 1
	})
	w.restart()
	w.wantOffset(replica.TimestampEarliest, 45)
	w.wantOffset(w.base, 45)
	w.wantRecords(45, 75)
	if code := w.fetchFailure(44); code != kafka.ErrOffsetOutOfRange {
		t.Errorf("fetch of a deleted record: %s", code)
	}
	w.deleteRecords("t", 0, 73)
	w.write(75, 85)
	w.awaitOffset(replica.TimestampEarliestLocal, 80)
	w.wantRecords(73, 85)
	w.eventually("one data object", func() bool { return len(w.bucket.objects(".data")) == 1 && len(w.bucket.objects(".page")) == 0 })
}

// Records that are in both tiers count once (KAFKA-20732).
func TestTierRetentionBySize(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 65)
	w.awaitOffset(replica.TimestampLatestTiered, 59)
	w.restart()
	w.alterTopic("retention.bytes=5000")
	w.eventually("three data objects", func() bool { return len(w.bucket.objects(".data")) <= 3 })
	w.wantOffset(replica.TimestampEarliest, 30)
	w.wantRecords(30, 65)
}

// Writes continue during an outage, and expired segments leave the disk (KAFKA-19952).
func TestTierOutage(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.bucket.fail(simstore.ErrUnavailable)
	w.restart()
	w.write(65, 95)
	w.wantRecords(60, 95)
	if code := w.fetchFailure(0); code != kafka.ErrKafkaStorageError {
		t.Errorf("fetch from the store: %s", code)
	}
	if code := kafka.ErrorCode(w.lookUp(0, w.base).ErrorCode); code != kafka.ErrKafkaStorageError {
		t.Errorf("search in the store: %s", code)
	}
	w.wantOffset(replica.TimestampEarliestLocal, 60)
	w.eventually("the event", func() bool { return w.nodes[1].events.has("store-unavailable") })
	w.alterTopic("retention.bytes=1000")
	w.awaitOffset(replica.TimestampEarliestLocal, 80)
	w.wantOffset(replica.TimestampEarliest, 80)
	w.bucket.inject(nil)
	w.eventually("one data object", func() bool {
		return w.lookUp(0, replica.TimestampLatestTiered).Offset == 89 && len(w.bucket.objects(".data")) == 1
	})
	w.wantRecords(80, 95)
}

// A missing or corrupt object fails its reads only, and DeleteRecords removes it.
func TestTierDamagedObjects(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.eventually("one manifest", func() bool { return len(w.bucket.objects(".manifest")) == 1 })
	for _, name := range w.bucket.objects("-10.data") {
		w.bucket.Bucket.Lose(name)
	}
	for _, name := range w.bucket.objects("-20.data") {
		w.bucket.Bucket.Corrupt(name, 100)
	}
	for _, offset := range []int64{10, 20} {
		if code := w.fetchFailure(offset); code != kafka.ErrKafkaStorageError {
			t.Errorf("fetch at %d: %s", offset, code)
		}
	}
	w.wantRecords(0, 10)
	w.wantRecords(30, 65)
	if events := w.nodes[1].events; !events.has("does not exist") || !events.has("object is corrupt") {
		t.Error("the events do not name both causes")
	}
	w.bucket.Bucket.Lose(w.bucket.objects(".manifest")[0])
	w.restart()
	if code := w.fetchFailure(30); code != kafka.ErrKafkaStorageError {
		t.Errorf("fetch without a manifest: %s", code)
	}
	w.write(65, 75)
	w.deleteRecords("t", 0, 60)
	w.awaitOffset(replica.TimestampEarliestLocal, 70)
	w.wantRecords(60, 75)
	w.eventually("one data object", func() bool { return len(w.bucket.objects(".data")) == 1 })
}

func TestTierEnableAndDisable(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "internal.segment.bytes=1750")
	w.write(0, 65)
	w.deleteRecords("t", 0, 5)
	for _, c := range []struct{ configs, want string }{
		{"remote.storage.enable=true cleanup.policy=compact", "only supports topics with cleanup.policy=delete"},
		{"remote.storage.enable=true retention.bytes=5 local.retention.bytes=6", "must not be more than retention.bytes"},
		{"remote.storage.enable=true local.retention.ms=-1", "must not be -1"},
		{"remote.storage.enable=true local.retention.ms=5 remote.copy.lag.ms=6", "must not exceed local.retention.ms"},
		{"remote.storage.enable=true local.retention.ms=5 remote.log.copy.disable=true", "identical value"},
		{"remote.storage.enable=true local.retention.bytes=4000", ""},
		{"remote.storage.enable=false", "without deleting remote data"},
	} {
		if code, message := w.alterTopic(strings.Fields(c.configs)...); (code == kafka.ErrInvalidConfig) != (c.want != "") || !strings.Contains(message, c.want) {
			t.Errorf("%s: got %s %q, want %q", c.configs, code, message, c.want)
		}
	}
	w.awaitOffset(replica.TimestampEarliestLocal, 40)
	w.wantOffset(replica.TimestampEarliest, 5)
	w.wantRecords(5, 65)
	w.alterTopic("remote.storage.enable=false", "remote.log.delete.on.disable=true")
	w.wantOffset(replica.TimestampEarliest, 40)
	w.wantOffset(replica.TimestampLatestTiered, -1)
	w.eventually("no objects", func() bool { return len(w.bucket.objects(".data"))+len(w.bucket.objects(".manifest")) == 0 })
	w.alterTopic("remote.storage.enable=true", "local.retention.bytes=0")
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	w.wantOffset(replica.TimestampEarliest, 40)
	w.wantRecords(40, 65)
}

func TestTierEmptiesDeletedTopics(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.roundTrip(&kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
	w.eventually("only the marker, and no tombstone", func() bool {
		for range w.nodes[1].broker.Image().Tombstones() {
			return false
		}
		return len(w.bucket.Bucket.Names()) == 1
	})
}

// Records in a segment that does not close are uploaded by time.
func TestTierUploadsByTime(t *testing.T) {
	w := newTierWorld(t, config.Property{Name: "moldau.tier.upload.ms", Value: "1"})
	w.createTopic("t", 1, "remote.storage.enable=true")
	w.write(0, 3)
	w.awaitOffset(replica.TimestampLatestTiered, 2)
	w.wantOffset(replica.TimestampEarliestLocal, 0)
	w.alterTopic("local.retention.ms=1")
	w.awaitOffset(replica.TimestampEarliestLocal, 3)
	w.restart()
	w.wantRecords(0, 3)
}

func TestTierFreesANearlyFullDisk(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 65)
	w.awaitOffset(replica.TimestampLatestTiered, 59)
	w.wantOffset(replica.TimestampEarliestLocal, 0)
	usage, err := w.disks[1].Usage("data")
	if err != nil {
		t.Fatal(err)
	}
	w.eventually("the removal of the uploaded segments", func() bool {
		now, err := w.disks[1].Usage("data") // the usage drops if the journal abandons a new block
		if err != nil {
			t.Fatal(err)
		}
		w.disks[1].SetCapacity((now.Total - now.Free) * 11 / 10)
		return w.lookUp(0, replica.TimestampEarliestLocal).Offset == 60
	})
	w.disks[1].SetCapacity(usage.Total)
	w.wantRecords(0, 65)
	w.wantUnconfirmedRemovals(0)
}

func TestTierServesShareGroups(t *testing.T) {
	w := newTierWorld(t, shareProperties()...)
	w.fill()
	w.configureGroup("g", "share.auto.offset.reset=earliest")
	m := w.joinShare("g", "a", "t")
	var acquired string
	w.eventually("records", func() bool { acquired = acquiredIn(m.roundTrip(m.fetchRequest())); return acquired != "" })
	if !strings.HasPrefix(acquired, "0-") {
		t.Errorf("acquired %s, want records from offset 0", acquired)
	}
}

// A new replica copies only the tail, without the store, and serves all records as the leader. A
// replica that is behind the tier continues at its end after an unclean election.
func TestTierReplicas(t *testing.T) {
	w := newTierCluster(t)
	w.voters(w.properties...)
	w.createLedBy("t", []int32{1}, "remote.storage.enable=true", "internal.segment.bytes=1750", "min.insync.replicas=1")
	w.client = w.nodes[1].client()
	w.write(0, 65)
	w.awaitOffset(replica.TimestampLatestTiered, 59)
	w.bucket.fail(simstore.ErrUnavailable)
	w.nodes[1].reassign("t", []int32{1, 2})
	w.await("two replicas in sync", func() bool { return len(w.seen("t").ISR) == 2 })
	w.bucket.inject(nil)
	if w.nodes[2].events.count("log-restarted") != 1 {
		t.Error("the new replica did not start at the end of the tier")
	}
	w.client = w.nodes[2].client()
	w.wantRecords(0, 65)

	w.stop(2)
	w.client = w.nodes[1].client()
	w.await("one replica in sync", func() bool { return len(w.seen("t").ISR) == 1 })
	w.write(65, 95)
	w.awaitOffset(replica.TimestampLatestTiered, 89)
	w.alterTopic("unclean.leader.election.enable=true")
	w.stop(1)
	again := append(w.properties, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	w.begin(2, again...).awaitReady()
	w.client = w.nodes[2].client()
	w.awaitOffset(replica.TimestampLatest, 90)
	w.write(90, 92)
	w.wantOffset(replica.TimestampEarliest, 0)
	w.wantRecords(0, 92)
}

// fillWithTransaction is like fill, but the first 35 records are a transaction. Its marker follows them.
func (w *tierWorld) fillWithTransaction(commit bool) {
	w.createTopic("t", 1, tieredTopic()...)
	w.writeTransaction(commit)
	w.write(36, 65)
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
}

// writeTransaction writes the offsets 0 to 34 of "t" in a transaction, whose marker gets offset 35.
func (w *tierWorld) writeTransaction(commit bool) {
	s, p := w.openTransaction(35, batch.NewRecord{Timestamp: w.base, Value: []byte(tieredValue(0))})
	w.wantOffset(replica.TimestampLatestTiered, -1) // an open transaction is not uploaded
	s.prepare(3, endTxn(p, commit))
	s.ended(p.id)
}

// openTransaction writes a record to "t" several times in a new transaction.
func (w *tierWorld) openTransaction(records int32, record batch.NewRecord) (*session, producer) {
	t := w.t
	s := &session{t: t, c: w.client, broker: w.client}
	var p producer
	w.eventually("a producer", func() (ok bool) {
		w.findTransactions("x")
		p, ok = w.initTransactions("x")
		return ok
	})
	s.begin(p)
	for sequence := range records {
		options := batch.BuilderOptions{Producer: &batch.Producer{ID: p.pid, Epoch: p.epoch, BaseSequence: sequence}, Transactional: true}
		req := produceRequest(-1, "t", kafka.UUID{}, 0, encoded(t, options, record))
		req.Version, req.TransactionID = 11, &p.id
		if r := w.roundTrip(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]; r.ErrorCode != 0 {
			t.Fatal(kafka.ErrorCode(r.ErrorCode))
		}
	}
	return s, p
}

// An aborted transaction is listed in every object that it overlaps (Redpanda #7043), and a read
// needs no later object for that (KAFKA-16780).
func TestTierListsAbortedTransactions(t *testing.T) {
	w := newTierWorld(t)
	w.fillWithTransaction(false)
	for _, offset := range []int64{0, 15, 34, 40} {
		var got kmsg.FetchResponseTopicPartition
		w.eventually("records", func() bool { got = w.fetchPartitions(1, 1000, offset)[0]; return len(got.RecordBatches) > 0 })
		if aborted := got.AbortedTransactions; (len(aborted) == 1 && aborted[0].FirstOffset == 0) != (offset < 35) {
			t.Errorf("fetch at %d: aborted transactions %+v", offset, aborted)
		}
		if reads := w.bucket.dataReads(); offset == 0 && len(reads) != 2 {
			t.Errorf("the first fetch read %q, want one index and one block", reads)
		}
	}
}
