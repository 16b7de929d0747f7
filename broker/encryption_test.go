package broker_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// Producers, coordinators, the cleaner, dead letters and the metadata write only ciphertext, and
// every reader gets plaintext, also after a crash.
func TestEncryptionCoversAllPaths(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.giveKeys(1)
	w.tuning = tune.Params{SegmentBytesMax: 2000}
	properties := shareProperties(config.Property{Name: "log.cleaner.backoff.ms", Value: "0"}, config.Property{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: "true"})
	n := w.begin(1, properties...)
	n.awaitReady()
	c := n.queue("errors.deadletterqueue.topic.name=dlq.t", "errors.deadletterqueue.copy.record.enable=true")
	if s := c.keyStatus(); s.State != encryption.On || s.Mixed {
		t.Fatalf("a new cluster has the status %+v", s)
	}
	large := planted + strings.Repeat("x", 100)
	c.enqueue(records(t, batch.CodecNone, planted+"a", planted+"b"))
	c.enqueue(records(t, batch.CodecZstd, large))
	if p := c.listOffset("t", 0, 1_700_000_000_001); p.ErrorCode != 0 || p.Offset != 1 {
		t.Errorf("search by time: %+v", p)
	}

	m := c.joinShare("g", "a", "t")
	resp := m.roundTrip(m.fetchRequest()).(*kmsg.ShareFetchResponse)
	if got, _, err := parseRun(resp.Topics[0].Partitions[0].Records); err != nil || len(got) != 3 || !strings.HasSuffix(got[2], large) {
		t.Fatalf("share fetch: %q, %v", got, err)
	}
	m.ack(acks(0, 2, ackAccept, ackReject, ackAccept))
	c.eventually("the dead letter", func() bool { return strings.Contains(fmt.Sprint(c.deadLetters()), planted+"b") })

	if code := c.commit(planted, "t", 0, 2); code != kafka.ErrNone {
		t.Fatal(code)
	}
	c.createTopic(planted[:7], 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
	c.configureGroup(planted, "share.auto.offset.reset=earliest") // the name is in the metadata
	c.produce(planted[:7], 0, -1, records(t, batch.CodecLZ4, "replaced", planted+"kept"))
	for i := 0; !n.events.has("log-cleaned topic=" + planted[:7]); i++ {
		c.plant(planted[:7], i)
	}
	if got, _, err := parseRun(c.fetch(planted[:7], 0, 0).RecordBatches); err != nil || !strings.HasSuffix(got[0], planted+"kept") {
		t.Errorf("the compacted log starts with %q: %v", got, err)
	}
	w.requireNoPlaintext()

	killed := w.disks[1].Clone()
	w.stop(1)
	w.requireNoPlaintext() // now with a checkpoint
	for range 2 {
		w.begin(1, properties...).awaitReady()
		c = w.nodes[1].client()
		c.requireValues("t", planted+"a", planted+"b", large)
		if at, err := c.committed(planted, "t", 0); at != 2 {
			t.Errorf("committed offset %d: %v", at, err)
		}
		w.stop(1)
		w.disks[1] = killed
	}
}

func TestMissingOrWrongKeyIsNotCorruption(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	server := w.giveKeys(1)[1]
	w.begin(1).awaitReady()
	w.nodes[1].client().createTopic("t", 1)
	value := w.nodes[1].client().plant("t", 0)
	w.stop(1)

	w.masters[1] = nil
	w.failsToStart(1, "moldau.encryption.key is not set; master key test:1 is required")
	w.masters[1] = server
	server.set(false, 2)
	w.failsToStart(1, "master key test:1: no such key")
	server.set(false, 1)
	const file = "data/__cluster_metadata-0/moldau.keys"
	if err := w.disks[1].Rename(file, "keys"); err != nil {
		t.Fatal(err)
	}
	w.failsToStart(1, "moldau.keys is missing")
	if err := w.disks[1].Rename("keys", file); err != nil {
		t.Fatal(err)
	}

	server.set(true, 1)
	n := w.begin(1)
	w.await("the report of the outage", func() bool { return n.events.has("encryption-key-unavailable") })
	server.set(false, 1)
	n.awaitReady()
	server.set(true, 1) // a running node needs the master key only for a rotation
	c := n.client()
	c.requireValues("t", value, c.plant("t", 1))
	c.createTopic("u", 1)
	c.requireValues("u", c.plant("u", 0))
	if code := c.tryKeys(encryption.RotateRing, ""); code != kafka.ErrKafkaStorageError {
		t.Errorf("rotation without a key server: %s", code)
	}

	// A broker without a metadata log must have the key too.
	w.masters[2] = &keyServer{versions: []byte{2}}
	for _, want := range []string{"master key test:1: no such key", "the cluster is encrypted"} {
		if err := <-w.begin(2, joinFirst, config.Property{Name: "process.roles", Value: "broker"}, config.Property{Name: "listeners", Value: "PLAINTEXT://n2:9092"}).ended; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the broker failed with %v, want %q", err, want)
		}
		delete(w.nodes, 2)
		w.masters[2] = nil
	}
	w.stopAll()
}

// A segment of another partition cannot be decrypted. That is an error for the consumer, but it
// does not damage the replica. A flipped bit does.
func TestUndecryptableBatchIsNotDamage(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.giveKeys(1)
	n := w.begin(1)
	n.awaitReady()
	defer w.stopAll()
	c := n.client()
	c.createTopic("t", 2)
	for partition := range int32(2) {
		c.produce("t", partition, -1, records(t, batch.CodecNone, planted))
	}
	const name = "/00000000000000000000.log"
	overwrite := func(data []byte) {
		f, err := w.disks[1].Open("data/t-1" + name)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.WriteAt(data, 0)
	}
	foreign, _ := vfs.ReadFile(w.disks[1], "data/t-0"+name, 1<<20)
	overwrite(foreign)
	if code := kafka.ErrorCode(c.fetch("t", 1, 0).ErrorCode); code != kafka.ErrKafkaStorageError || !n.events.has("encryption key is not available") || n.events.has("corruption-found") || !n.events.has("keep the disk") {
		t.Errorf("fetch with a wrong key: %s", code)
	}
	if code := kafka.ErrorCode(c.listOffset("t", 1, 1).ErrorCode); code != kafka.ErrKafkaStorageError {
		t.Errorf("search with a wrong key: %s", code)
	}
	var s observe.Snapshot
	if n.broker.Snapshot(&s); s.Encryption.Failures != 2 || !s.Encryption.Active {
		t.Errorf("metrics %+v", s.Encryption)
	}
	foreign[len(foreign)-1] ^= 1
	overwrite(foreign)
	if code := kafka.ErrorCode(c.fetch("t", 1, 0).ErrorCode); code != kafka.ErrCorruptMessage {
		t.Errorf("fetch of a corrupt batch: %s", code)
	}
	n.awaitEvent(c, "corruption-found")
}

// Encryption starts when the last node has the key, and a rewrite converts the old records.
func TestEncryptionOfARunningCluster(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	w.tuning = tune.Params{SegmentBytesMax: 300}
	voters := config.Property{Name: "controller.quorum.voters", Value: threeVoters}
	w.voters()
	w.nodes[1].client().createTopicRF("t", 3)
	w.nodes[1].client().configureGroup(planted, "share.auto.offset.reset=earliest")
	var values []string
	for i := range 8 {
		values = append(values, w.leaderOf("t").plant("t", i))
	}
	w.giveKeys(1, 2, 3)
	for id := int32(1); id <= 3; id++ {
		if s := w.nodes[1].client().keyStatus(); id > 1 && (s.State != encryption.Pending || !strings.Contains(fmt.Sprint(s.Waiting), "node 3 has not reported")) {
			t.Errorf("status before node %d has the key: %+v", id, s)
		}
		w.stop(id)
		w.begin(id, voters).awaitReady()
	}
	for id := int32(1); id <= 3; id++ {
		if s := w.nodes[id].client().awaitKeys(); !s.Mixed {
			t.Errorf("status %+v", s)
		}
	}
	w.await("a full ISR", func() bool { return len(w.nodes[1].broker.Image().TopicByName("t").Partition(0).ISR) == 3 })
	values = append(values, w.leaderOf("t").plant("t", 8))
	w.leaderOf("t").requireValues("t", values...)
	for id := int32(1); id <= 3; id++ {
		c := w.nodes[id].client()
		if l := c.awaitLogs(encryption.DescribeScan); l.PlainBytes == 0 || l.PlainTopics["t"] != l.PlainBytes {
			t.Errorf("node %d before the rewrite: %+v", id, l)
		}
		c.rewriteLogs()
	}
	w.requireNoPlaintext()
	w.stopAll()
	w.voters()
	w.leaderOf("t").requireValues("t", values...)
	w.stopAll()
}

func TestRotationAndShredding(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	servers := w.giveKeys(1, 2, 3)
	w.voters()
	c := w.nodes[1].client()
	c.createTopicRF("kept", 3)
	c.createTopicRF("gone", 3)
	c.createTopicRF("empty", 3)
	var values []string
	for i, operation := range []string{encryption.RotateTopic, encryption.RotateTopics, encryption.RotateRing} {
		values = append(values, w.leaderOf("kept").plant("kept", i))
		c.awaitKeys()
		c.changeKeys(operation, "kept")
	}
	c.awaitKeys()
	for topic, want := range map[string]kafka.ErrorCode{"gone": kafka.ErrInvalidRequest, "typo": kafka.ErrUnknownTopicOrPartition} { //det:ok independent
		if code := c.tryKeys(encryption.Shred, topic); code != want {
			t.Errorf("shred %s: %s, want %s", topic, code, want)
		}
	}
	c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"gone"}, TimeoutMillis: 10_000})
	c.changeKeys(encryption.Shred, "gone")
	c.createTopicRF("during", 3)
	during := w.leaderOf("during").plant("during", 0)
	if s := c.awaitKeys(); len(s.Shredded) != 1 || s.Shredded[0].State != encryption.NeedsMasterKey {
		t.Fatalf("status after shredding: %+v", s)
	}

	// The new ring waits for the broker that does not have the new master key.
	servers[1].set(false, 1, 2)
	servers[2].set(false, 1, 2)
	c.changeKeys(encryption.RotateRing, "")
	c.eventually("the report of node 3", func() bool { return strings.Contains(fmt.Sprint(c.keyStatus().Waiting), "node 3 reports: ") })
	var metrics observe.Snapshot
	if w.nodes[3].broker.Snapshot(&metrics); metrics.Encryption.Waiting == 0 && !metrics.Encryption.Failing {
		t.Errorf("metrics %+v", metrics.Encryption)
	}
	if s := c.keyStatus(); s.MasterKey != "test:1" || c.tryKeys(encryption.RotateTopics, "") != kafka.ErrInvalidUpdateVersion {
		t.Errorf("status while node 3 has no new key: %+v", s)
	}
	values = append(values, w.leaderOf("kept").plant("kept", 3))
	servers[3].set(false, 1, 2)
	if s := c.awaitKeys(); s.MasterKey != "test:2" || s.Shredded[0].State != encryption.Dropped || !slices.Equal(s.Shredded[0].Destroy, []string{"test:1"}) {
		t.Fatalf("status after the rotation: %+v", s)
	}

	// The nodes start without the old master key, although their logs contain rings that need it.
	killed := []*memfs.FS{nil, w.disks[1].Clone(), w.disks[2].Clone(), w.disks[3].Clone()}
	w.stopAll()
	for id := int32(1); id <= 3; id++ {
		servers[id].set(false, 2)
		w.disks[id] = killed[id]
	}
	w.voters()
	w.leaderOf("kept").requireValues("kept", values...)
	w.leaderOf("during").requireValues("during", during)
	c = w.leaderOf("kept")
	c.rewriteLogs()
	c.requireValues("kept", values...)
	w.requireNoPlaintext()
	w.stopAll()
}

// The operator repeats an incomplete shredding, possibly after the name has been used again.
func TestShreddingIsRepeatedAfterTheTopicIsCreatedAgain(t *testing.T) {
	t.Parallel()
	w := newCluster(t)
	t.Cleanup(w.stopAll)
	servers := w.giveKeys(1)
	c := w.single()
	c.createTopic("t", 1)
	c.awaitKeys()
	c.roundTrip(&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"t"}, TimeoutMillis: 10_000})
	c.createTopic("t", 1)
	value := c.plant("t", 0)
	for range 2 {
		c.changeKeys(encryption.Shred, "t")
		if s := c.awaitKeys(); len(s.Shredded) != 1 {
			t.Fatalf("status after shredding: %+v", s)
		}
	}
	servers[1].set(false, 1, 2)
	c.changeKeys(encryption.RotateRing, "")
	c.awaitKeys()
	if code := c.tryKeys(encryption.Shred, "t"); code != kafka.ErrInvalidRequest {
		t.Errorf("shredding the existing topic: %s", code)
	}
	c.requireValues("t", value)
}
