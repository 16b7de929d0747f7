package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
)

// newCompactingPair returns a cluster with the compacted topic "t" on nodes 1 and 2. Only node 2 has a cleaner,
// and it does not wait for node 1.
func newCompactingPair(t *testing.T) *tierWorld {
	w := newTierCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "0"}, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	w.tuning.CleansAlone = true
	w.begin(1, slices.Concat(w.properties, []config.Property{{Name: "log.cleaner.enable", Value: "false"}})...)
	w.begin(2, w.properties...)
	w.begin(3, w.properties...).awaitReady()
	w.nodes[1].awaitReady()
	w.nodes[2].awaitReady()
	w.createLedBy("t", []int32{1, 2}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0",
		"internal.segment.bytes=1750", "min.insync.replicas=1")
	w.client = w.nodes[1].client()
	return w
}

// Only the second leader has compacted its log, so the first leader's objects end within one of its batches.
func TestTierContinuesWithinACompactedBatch(t *testing.T) {
	w := newCompactingPair(t)
	for offset := range int64(65) {
		record := batch.NewRecord{Timestamp: w.base + offset, Key: []byte("b"), Value: []byte(tieredValue(offset))}
		if offset == 0 {
			record.Key = []byte("a")
		}
		if r := w.produce("t", 0, -1, encoded(t, batch.BuilderOptions{}, record)); r.ErrorCode != 0 {
			t.Fatal(r)
		}
	}
	w.nodes[2].awaitEvent(w.client, "log-cleaned topic=t partition=0 end=60")
	w.alterTopic("cleanup.policy=delete", "remote.storage.enable=true", "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=5000")
	w.awaitOffset(replica.TimestampLatestTiered, 29)

	w.stop(1)
	w.client = w.nodes[2].client()
	w.alterTopic("remote.copy.lag.ms=0", "remote.copy.lag.bytes=0", "local.retention.bytes=0")
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	if h, _, _, err := batch.Next(w.fetchExact("t", 30)); err != nil || h.BaseOffset != 30 || h.Count != 0 {
		t.Errorf("got %s and %v at offset 30, want an empty batch that starts there", h.String(), err)
	}
	w.wantRecords(59, 65)
	w.wantConsumerShapes("t")
	if !w.nodes[2].events.has("tier-compacted-logs-joined topic=t partition=0 offset=30") {
		t.Error("the second leader does not warn that keys may reappear")
	}
}

// The first leader uploads records of a transaction. The second leader's cleaner has removed them and their marker.
func TestTierReplacesACleanedMarker(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a failover")
	}
	w := newCompactingPair(t)
	w.createLedBy("__transaction_state", []int32{1}, "cleanup.policy=compact", "min.insync.replicas=1")
	record := batch.NewRecord{Timestamp: w.base, Key: []byte("b"), Value: []byte(tieredValue(0))}
	_, p := w.openTransaction(35, record)
	commit := &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: p.pid, ProducerEpoch: p.epoch + 1, Committed: true, // the cleaner keeps the last batch of the current epoch
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}},
	}}}
	if code := w.roundTrip(commit).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode; code != 0 {
		t.Fatal(kafka.ErrorCode(code))
	}
	for offset := 36; offset < 95; offset++ {
		if r := w.produce("t", 0, -1, encoded(t, batch.BuilderOptions{}, record)); r.ErrorCode != 0 {
			t.Fatal(r)
		}
		if offset%segmentRecords == 4 {
			w.nodes[2].awaitEvent(w.client, fmt.Sprint("log-cleaned topic=t partition=0 end=", offset-4))
		}
	}
	w.alterTopic("cleanup.policy=delete", "remote.storage.enable=true", "remote.copy.lag.ms=3600000", "remote.copy.lag.bytes=10000")
	w.awaitOffset(replica.TimestampLatestTiered, 29)

	w.stop(1)
	w.client = w.nodes[2].client()
	w.awaitOffset(replica.TimestampLatest, 96)
	if got, want := w.markersFrom(95), fmt.Sprint([]any{95, batch.ControlCommit}); got != want {
		t.Errorf("got the markers %s, want %s", got, want)
	}
}

// sparseTopic is the compacted topic "t" on a node whose read cache holds one object.
type sparseTopic struct{ *tierWorld }

func newSparseTopic(t *testing.T, settings ...string) sparseTopic {
	w := sparseTopic{newSerialTierCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "100"}, config.Property{Name: "moldau.tier.cache.bytes", Value: "1024"})}
	w.tuning.DeadBytesMin = 1
	w.restart()
	w.createTopic("t", 2, append(settings, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1700")...)
	return w
}

// upload enables tiering, and waits until partition 0 starts at localStart on disk. Partition 1 gets a record
// that stays on disk, so that a fetch of both partitions does not wait for a second load.
func (w sparseTopic) upload(localBytes int, localStart int64) {
	w.alterTopic("cleanup.policy=delete", "remote.storage.enable=true", fmt.Sprint("local.retention.bytes=", localBytes))
	w.awaitOffset(replica.TimestampEarliestLocal, localStart)
	w.write(1, "local", []byte{0})
}

func (w sparseTopic) write(partition int32, key string, value []byte) {
	r := w.produce("t", partition, -1, encoded(w.t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: w.base, Key: []byte(key), Value: value}))
	if r.ErrorCode != 0 {
		w.t.Fatal(r)
	}
}

// firstBatch fetches partition 0 from an offset, together with partition 1.
func (w sparseTopic) firstBatch(offset int64) (batch.Header, error) {
	h, _, _, err := batch.Next(w.fetchPartitions(1<<20, 100, offset, 0)[0].RecordBatches)
	return h, err
}

// Offset 1 is removed, and the next record is in another object.
func TestGapInTheStoreWithAFullCache(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		w := newSparseTopic(t)
		w.write(0, "a", make([]byte, 100))
		w.write(0, "b", make([]byte, 100))
		w.write(0, "b", make([]byte, 1600))
		w.write(0, "c", make([]byte, 1600))
		w.eventually("the compaction", func() bool { return w.nodes[1].events.has("log-cleaned topic=t partition=0 end=3") })
		w.upload(0, 3)
		w.eventually("the record after the gap", func() bool {
			h, err := w.firstBatch(1)
			return err == nil && h.BaseOffset == 2
		})
	})
}

// newTopicWithRemovedEnd has a record at offset 0. Offsets 1 and 2 are removed, and each offset has its own segment.
func newTopicWithRemovedEnd(t *testing.T) sparseTopic {
	w := newSparseTopic(t, "delete.retention.ms=5000", "max.compaction.lag.ms=1000")
	w.write(0, "a", make([]byte, 1600))
	w.write(0, strings.Repeat("b", 1600), nil)
	w.write(0, strings.Repeat("c", 1600), nil)
	w.awaitEnding(1, 1)
	return w
}

// awaitEnding waits until a fetch returns a batch that ends the log, and repeats the given number of records.
func (w sparseTopic) awaitEnding(offset int64, records int32) {
	w.t.Helper()
	w.eventually("the batch that reaches the end", func() bool {
		h, err := w.firstBatch(offset)
		return err == nil && h.NextOffset() == 3 && h.LeaderEpoch == 0 && h.Count == records && (records == 0 || h.BaseOffset == 0)
	})
}

func TestEndOfTheStoreWithAFullCache(t *testing.T) {
	for _, c := range []struct {
		name               string
		localBytes         int
		localStart, offset int64
	}{
		{"after the last record", 0, 3, 1},
		{"at the last offset", 0, 3, 2},
		{"before the disk", batch.HeaderSize, 2, 1},
		{"on the disk", batch.HeaderSize, 2, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			onVirtualClock(t, func(t *testing.T) {
				w := newTopicWithRemovedEnd(t)
				w.upload(c.localBytes, c.localStart)
				w.awaitEnding(c.offset, 1)
			})
		})
	}
}

// The consumer has not requested the lost record.
func TestEndOfTheStoreAfterALostObject(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		w := newTopicWithRemovedEnd(t)
		w.upload(0, 3)
		err := w.bucket.Delete(t.Context(), w.bucket.objects(".data")[0])
		if err != nil {
			t.Fatal(err)
		}
		w.awaitEnding(2, 0)
		w.write(0, "d", []byte{0})
		w.eventually("the new record", func() bool {
			h, err := w.firstBatch(2)
			return err == nil && h.BaseOffset == 3
		})
	})
}
