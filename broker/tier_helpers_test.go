package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/simhook/tune"
)

var quickTier = tune.Tier{
	ChunkBytes: 300, PageLen: 3, Interval: 10 * time.Millisecond, BackoffMax: 40 * time.Millisecond,
	DeleteDelay: time.Millisecond, TombstoneTime: 50 * time.Millisecond,
}

// segmentRecords is the number of batches from tieredBatch in a segment of tieredTopic.
const segmentRecords = 10

// tieredTopic returns the properties of a topic that keeps only its active segment on disk.
func tieredTopic(more ...string) []string {
	return append([]string{"remote.storage.enable=true", "local.retention.bytes=0", "internal.segment.bytes=1750", "file.delete.delay.ms=0"}, more...)
}

func tieredValue(offset int64) string { return fmt.Sprintf("%0100d", offset) }

func tieredBatch(t testing.TB, offset, timestamp int64) []byte {
	return encoded(t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: timestamp, Value: []byte(tieredValue(offset))})
}

// testStore is a bucket whose requests a test counts and fails.
type testStore struct {
	simstore.Client
	mu       sync.Mutex
	fault    func(op simstore.Op, name string) simstore.Fault
	requests []string // "op name"
}

func newTestStore() *testStore {
	s := &testStore{}
	s.Client = simstore.Client{Bucket: &simstore.Bucket{}, Clock: sysclock.New(), Faults: func(op simstore.Op, name string) simstore.Fault {
		s.mu.Lock()
		s.requests = append(s.requests, string(op)+" "+name)
		fault := s.fault
		s.mu.Unlock()
		if fault == nil {
			return simstore.Fault{}
		}
		return fault(op, name)
	}}
	return s
}

func (s *testStore) inject(fault func(op simstore.Op, name string) simstore.Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

// fail makes the given operations fail, or all if there are none.
func (s *testStore) fail(err error, ops ...simstore.Op) {
	s.inject(func(op simstore.Op, _ string) simstore.Fault {
		if len(ops) == 0 || slices.Contains(ops, op) {
			return simstore.Fault{Err: err}
		}
		return simstore.Fault{}
	})
}

// dataReads returns the names in the Get requests for data objects so far.
func (s *testStore) dataReads() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		if name, ok := strings.CutPrefix(r, "get "); ok && strings.HasSuffix(name, ".data") {
			names = append(names, name)
		}
	}
	return names
}

// objects returns the names with a suffix, such as ".data".
func (s *testStore) objects(suffix string) []string {
	return slices.DeleteFunc(s.Bucket.Names(), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

// tierWorld is a cluster with a store. Its client is connected to node 1.
type tierWorld struct {
	*cluster
	*client
	t          *testing.T
	bucket     *testStore
	properties []config.Property
	base       int64 // the timestamp of offset 0
}

func newTierCluster(t *testing.T, properties ...config.Property) *tierWorld {
	t.Parallel()
	return newSerialTierCluster(t, properties...)
}

// newSerialTierCluster is for tests on a virtual clock, which cannot be parallel.
func newSerialTierCluster(t *testing.T, properties ...config.Property) *tierWorld {
	w := &tierWorld{t: t, cluster: newCluster(t), bucket: newTestStore(), base: time.Now().UnixMilli() - 100_000}
	w.properties = append(properties, config.Property{Name: "log.retention.check.interval.ms", Value: "50"}, oneCoordinator)
	w.store, w.tuning.Tier = w.bucket, quickTier
	t.Cleanup(w.stopAll)
	return w
}

// newTierWorld starts one node.
func newTierWorld(t *testing.T, properties ...config.Property) *tierWorld {
	w := newTierCluster(t, properties...)
	w.restart()
	return w
}

// restart starts node 1, after stopping it if it runs.
func (w *tierWorld) restart() {
	w.t.Helper()
	if w.nodes[1] != nil {
		w.stop(1)
	}
	w.begin(1, w.properties...).awaitReady()
	w.client = w.nodes[1].client()
}

// startFailure returns the error with which node 1 fails to start.
func (w *tierWorld) startFailure() string {
	w.t.Helper()
	n := w.begin(1, w.properties...)
	select {
	case err := <-n.ended:
		delete(w.nodes, 1)
		return fmt.Sprint(err)
	case <-n.broker.Ready():
		w.stop(1)
		return ""
	}
}

// write appends the records with the offsets in [from, to) to partition 0 of "t".
func (w *tierWorld) write(from, to int64) {
	w.t.Helper()
	for offset := from; offset < to; offset++ {
		if r := w.produce("t", 0, -1, tieredBatch(w.t, offset, w.base+offset)); r.ErrorCode != 0 || r.BaseOffset != offset {
			w.t.Fatalf("write offset %d: got offset %d, %s", offset, r.BaseOffset, kafka.ErrorCode(r.ErrorCode))
		}
	}
}

func (c *client) lookUp(partition int32, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	c.t.Helper()
	return c.lookUpIn("t", partition, timestamp)
}

func (c *client) lookUpIn(topic string, partition int32, timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	c.t.Helper()
	req := &kmsg.ListOffsetsRequest{Version: 11, ReplicaID: -1, TimeoutMillis: 30_000, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, Timestamp: timestamp, CurrentLeaderEpoch: -1}},
	}}}
	return c.roundTrip(req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
}

func (w *tierWorld) awaitOffset(timestamp, want int64) {
	w.t.Helper()
	w.eventually(fmt.Sprintf("offset %d for timestamp %d", want, timestamp), func() bool { return w.lookUp(0, timestamp).Offset == want })
}

func (w *tierWorld) wantOffset(timestamp, want int64) {
	w.t.Helper()
	if got := w.lookUp(0, timestamp); got.ErrorCode != 0 || got.Offset != want {
		w.t.Errorf("timestamp %d: got offset %d and %s, want %d", timestamp, got.Offset, kafka.ErrorCode(got.ErrorCode), want)
	}
}

// fill creates "t" with 65 records, and waits until the first 60 are only in the store.
func (w *tierWorld) fill(more ...string) {
	w.t.Helper()
	w.createTopic("t", 1, tieredTopic(more...)...)
	w.write(0, 65)
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
}

// wantRecords reads the offsets in [from, to) of "t".
func (w *tierWorld) wantRecords(from, to int64) {
	w.t.Helper()
	w.eventually("the records", func() bool {
		for from < to {
			p := w.fetch("t", 0, from)
			if p.ErrorCode != 0 {
				w.t.Fatalf("fetch at %d: %s", from, kafka.ErrorCode(p.ErrorCode))
			}
			if len(p.RecordBatches) == 0 {
				return false
			}
			for _, v := range values(w.t, p.RecordBatches) {
				if v != fmt.Sprint(from, "=", tieredValue(from)) {
					w.t.Fatalf("offset %d has the value %s", from, v)
				}
				from++
			}
		}
		return true
	})
}

// fetchFailure returns the first error of repeated fetches at an offset.
func (w *tierWorld) fetchFailure(offset int64) (code kafka.ErrorCode) {
	w.t.Helper()
	w.eventually("an error", func() bool {
		p := w.fetch("t", 0, offset)
		if len(p.RecordBatches) > 0 {
			w.t.Fatalf("the fetch at %d returned records", offset)
		}
		code = kafka.ErrorCode(p.ErrorCode)
		return code != kafka.ErrNone
	})
	return code
}

// alterTopic sets properties of "t", and returns the error.
func (w *tierWorld) alterTopic(configs ...string) (kafka.ErrorCode, string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"}
	for _, pair := range configs {
		key, value, _ := strings.Cut(pair, "=")
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: key, Value: &value})
	}
	r := w.roundTrip(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}).(*kmsg.IncrementalAlterConfigsResponse).Resources[0]
	if r.ErrorMessage == nil {
		return kafka.ErrorCode(r.ErrorCode), ""
	}
	return kafka.ErrorCode(r.ErrorCode), *r.ErrorMessage
}

// fetchPartitions reads the partitions of "t" from the given offsets with read_committed.
func (c *client) fetchPartitions(maxBytes, waitMs int32, offsets ...int64) []kmsg.FetchResponseTopicPartition {
	c.t.Helper()
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch, req.IsolationLevel = 11, waitMs, 1, maxBytes, -1, 1
	topic := kmsg.FetchRequestTopic{Topic: "t"}
	for i, offset := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(i), offset, 1<<20
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = append(req.Topics, topic)
	return c.roundTrip(req).(*kmsg.FetchResponse).Topics[0].Partitions
}
