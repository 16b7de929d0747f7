package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/simstore"
)

// fillPartitions creates "t", and waits until 20 records of each partition are only in the store.
func (w *tierWorld) fillPartitions(n int32) {
	w.createTopic("t", n, tieredTopic()...)
	for offset := range int64(21) {
		w.multi("t", 0, n, 10_000, tieredBatch(w.t, offset, w.base+offset))
	}
	for p := range n {
		w.eventually("the upload", func() bool { return w.lookUp(p, replica.TimestampEarliestLocal).Offset == 20 })
	}
}

// The limit of a fetch applies to all its tiered partitions together (KAFKA-19795).
func TestTierFetchLimit(t *testing.T) {
	w := newTierWorld(t)
	w.fillPartitions(8)
	offsets := make([]int64, 8)
	w.eventually("records", func() bool { return len(w.fetchPartitions(1, 1000, offsets...)[0].RecordBatches) > 0 })
	if reads := w.bucket.dataReads(); len(reads) != 2 {
		t.Errorf("a fetch of one byte read %q, want one index and one block", reads)
	}
	w.eventually("records of all partitions", func() bool {
		return !slices.ContainsFunc(w.fetchPartitions(8<<20, 1000, offsets...), func(p kmsg.FetchResponseTopicPartition) bool { return len(p.RecordBatches) == 0 })
	})
	size := 0
	for _, p := range w.fetchPartitions(400, 1000, offsets...) {
		size += len(p.RecordBatches)
	}
	if size == 0 || size > 400 {
		t.Errorf("a fetch of 400 bytes returned %d", size)
	}
}

// A slow load gives empty responses, and continues after its fetch and its connection have ended
// (Aiven's plugin #404). A slow search times out.
func TestTierLoadOutlivesItsFetch(t *testing.T) {
	w := newTierWorld(t, config.Property{Name: "remote.fetch.max.wait.ms", Value: "1"})
	w.fill()
	release, gets := make(chan struct{}), atomic.Int32{}
	w.bucket.inject(func(op simstore.Op, name string) simstore.Fault {
		if op == simstore.Get && strings.HasSuffix(name, "-0.data") && gets.Add(1) > 1 || strings.HasSuffix(name, "-30.data") {
			<-release
		}
		return simstore.Fault{}
	})
	for n := 0; n < 3 || gets.Load() < 2; n++ {
		c := w.nodes[1].client()
		if p := c.fetchPartitions(1, 0, 0)[0]; p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
			t.Errorf("a fetch during the load: %+v", p)
		}
		c.conn.Close()
	}
	search := &kmsg.ListOffsetsRequest{Version: 10, ReplicaID: -1, TimeoutMillis: 1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: w.base + 33, CurrentLeaderEpoch: -1}},
	}}}
	if code := kafka.ErrorCode(w.roundTrip(search).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode); code != kafka.ErrRequestTimedOut {
		t.Errorf("a slow search: %s", code)
	}
	close(release)
	w.eventually("records", func() bool { return len(w.fetchPartitions(1, 0, 0)[0].RecordBatches) > 0 })
	if n := gets.Load(); n != 2 {
		t.Errorf("the object was read %d times, want one index and one block", n)
	}
}

// All partitions make progress with a cache that holds the blocks of only a few.
func TestTierSmallCache(t *testing.T) {
	w := newTierWorld(t, config.Property{Name: "moldau.tier.cache.bytes", Value: "4000"})
	w.fillPartitions(12)
	offsets := make([]int64, 12)
	w.eventually("all records", func() bool {
		for i, p := range w.fetchPartitions(50<<20, 100, offsets...) {
			for _, v := range values(t, p.RecordBatches) {
				if v != fmt.Sprint(offsets[i], "=", tieredValue(offsets[i])) {
					t.Fatalf("offset %d of partition %d has the value %s", offsets[i], i, v)
				}
				offsets[i]++
			}
		}
		return slices.Min(offsets) == 21
	})
}

func isTierMetric(name string) bool {
	return slices.ContainsFunc([]string{"moldau_tier_", "moldau_store_", "kafka_server_brokertopicmetrics_remote"}, func(prefix string) bool {
		return strings.HasPrefix(name, prefix)
	})
}

// TestTierMetricsMove is like TestEveryMetricMoves, for the metrics of tiered storage.
func TestTierMetricsMove(t *testing.T) {
	t.Parallel()
	store := newTestStore()
	m := newMetricsWorldWith(t, store)
	m.mem.SetCapacity(1 << 30) // keeps the forecast below its maximum on a slow host
	m.run()
	defer m.stop()
	m.scrape()
	w := &tierWorld{t: t, client: m.client(), bucket: store, base: 4e12}
	w.createTopic("t", 1, tieredTopic("message.timestamp.after.max.ms=9000000000000")...)
	w.write(0, 65)
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	store.Bucket.Lose(store.objects("-0.data")[0])
	w.fetchFailure(0)
	w.wantRecords(10, 65)
	w.wantRecords(10, 65)
	const topic = `topic="t"`
	size := float64(len(tieredBatch(t, 0, w.base)))
	m.await("the sizes", func() bool {
		return m.value("kafka_server_brokertopicmetrics_remotelogsizebytes", topic) == 60*size && m.value("moldau_tier_local_bytes", topic) == 5*size
	})
	store.fail(simstore.ErrUnavailable)
	w.write(65, 75)
	m.await("the outage", func() bool {
		return m.value("moldau_store_up", "") == 0 && m.value("moldau_tier_upload_lag_seconds", topic) > 0 &&
			m.value("kafka_server_brokertopicmetrics_remotecopylagbytes", topic) == segmentRecords*size && len(m.seen["moldau_tier_disk_seconds_left"]) > 1
	})
	store.inject(nil)
	m.await("the recovery", func() bool {
		return m.value("moldau_store_up", "") == 1 && m.value("moldau_tier_upload_lag_seconds", topic) == 0
	})
	for _, name := range m.names {
		if name == "moldau_tier_set_aside_objects" { // see TestRebuildSetsOnlyCopyAside
			continue
		}
		if name == "moldau_tier_unconfirmed_removals_total" { // see TestFullDiskRemovesCommittedUploadsDuringAnOutage
			continue
		}
		if isTierMetric(name) && len(m.seen[name]) < 2 {
			t.Errorf("%s never moved: %v", name, m.seen[name])
		}
	}
}

// Local retention removes a segment after a fetch has planned to read it. The fetch is delayed by the
// read of another topic.
func TestFetchOfASegmentThatHasJustMovedToTheStore(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		w := newSerialTierCluster(t)
		disk := faultfs.New(memfs.New(), sysclock.New())
		w.files = disk
		w.restart()
		w.createTopic("slow", 1)
		w.produce("slow", 0, -1, tieredBatch(t, 0, w.base))
		w.createTopic("t", 1, tieredTopic()...)
		w.bucket.fail(simstore.ErrUnavailable)
		w.write(0, 25)
		disk.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "data/slow-0/*.log", Nth: 1, Delay: 5 * time.Second})
		w.bucket.inject(nil)
		start := map[int32]int64{0: 0}
		topics := slices.Concat(fetchSpec{topic: "slow", offsets: start}.topics(), fetchSpec{topic: "t", offsets: start}.topics())
		got := w.fetchAll(fetchOf(12, topics)).Topics[1].Partitions[0]
		w.wantOffset(replica.TimestampEarliestLocal, 20)
		if got.ErrorCode != 0 {
			t.Errorf("the fetch failed with %s", kafka.ErrorCode(got.ErrorCode))
		}
		w.wantRecords(0, 25)
	})
}
