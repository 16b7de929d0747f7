package limits

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	containerBytes   = 256 << 20
	tieredPartitions = 8
	// Each tiered partition has tieredRecords records of recordBytes, and each record is one batch.
	tieredRecords = 24
	recordBytes   = 900_000
)

// TestBrokerInASmallContainer runs 100 producers and 700 stalled consumers against a node with tiered storage.
// The kernel does not enforce the limit, so the test compares the node's peak memory with it.
func TestBrokerInASmallContainer(t *testing.T) {
	peer.Heavy(t)
	for _, storage := range []string{"encrypted", "plain"} {
		t.Run(storage, func(t *testing.T) {
			s := startInContainer(t, storage == "encrypted")
			value := make([]byte, recordBytes)
			_, _ = rand.Read(value) // never fails
			s.fillTier(value)
			s.createTopic("live", tieredPartitions)
			for i := range 700 {
				s.stallConsumer(int32(i%tieredPartitions), int64(i%tieredRecords))
			}
			var producers []*kgo.Client
			for range 100 {
				producers = append(producers, s.producer())
			}
			s.concurrently(len(producers)+1, func(i int) error {
				if i == len(producers) {
					return s.consumeTier(value)
				}
				return s.produce(producers[i], "live", int32(i%tieredPartitions), value, 3)
			})
			s.checkPeak()
			if strings.Contains(s.node.Log(), "request evicted") {
				t.Error("the node has closed the connection of a producer")
			}
		})
	}
}

// TestFollowerInASmallContainer lets a node catch up on a backlog of three times its memory, from two leaders.
// Its disk is slower than the network.
func TestFollowerInASmallContainer(t *testing.T) {
	peer.Heavy(t)
	const follower, partitions, records = 3, 32, 28
	strace := peer.Program(t, "strace")
	wrap := append(containerCommand(t), "env", "GOGC=", "GOMEMLIMIT=")
	cluster := node.StartWrapped(t, func(int32) []string { return wrap })
	s := &site{t: t, node: cluster.Node(1)}
	client := s.producer()
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(t.Context(), partitions, node.Nodes, nil, "backlog")
	s.must(err)
	s.must(cluster.Stop(follower))
	value := make([]byte, recordBytes)
	_, _ = rand.Read(value) // never fails
	for partition := range int32(partitions) {
		s.must(s.produce(client, "backlog", partition, value, records))
	}
	s.must(cluster.Launch(follower))
	heal, err := node.SlowDisk(strace, cluster.Node(follower).PID, node.Writes, 20*time.Millisecond)
	if err != nil {
		peer.Skip(t, "strace", err.Error())
	}
	defer func() { s.must(heal()) }()
	s.must(cluster.AwaitReady(follower))
	s.await(func() error {
		topics, err := admin.ListTopics(t.Context(), "backlog")
		inSync := 0
		topics.EachPartition(func(p kadm.PartitionDetail) { inSync += len(p.ISR) })
		return cmp.Or(err, wait.Expect(inSync == partitions*node.Nodes, "%d replicas are in sync", inSync))
	})
	for _, id := range cluster.Up() {
		s.node = cluster.Node(id)
		s.checkPeak()
	}
}

// checkPeak fails the test if the node has used more memory than its container has.
func (s *site) checkPeak() {
	peak := s.nodeBytes("VmHWM") - s.nodeBytes("RssFile") // the kernel can reclaim the pages of the binary
	s.t.Logf("the peak memory is %d MiB", peak>>20)
	if peak > containerBytes {
		s.t.Errorf("the node has exceeded its limit of %d MiB", containerBytes>>20)
	}
}

// nodeBytes returns a size from the status of the node's process.
func (s *site) nodeBytes(name string) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.node.PID))
	s.must(err)
	_, rest, _ := strings.Cut(string(status), "\n"+name+":")
	var kilobytes int
	_, err = fmt.Sscan(rest, &kilobytes)
	s.must(err)
	return kilobytes << 10
}

// containerCommand returns a command prefix for a mount namespace, in which a directory replaces the cgroup
// file system.
func containerCommand(t *testing.T) []string {
	cgroup := t.TempDir()
	wrap := []string{
		peer.Program(t, "unshare"), "--user", "--map-root-user", "--mount",
		"sh", "-c", `mount --bind "$0" /sys/fs/cgroup && exec "$@"`, cgroup,
	}
	if out, err := exec.Command(wrap[0], append(wrap[1:], "true")...).CombinedOutput(); err != nil {
		peer.Skip(t, "unshare", fmt.Sprintf("cannot create a mount namespace: %v: %s", err, out))
	}
	if err := os.Mkdir(filepath.Join(cgroup, "memory"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
		if err := os.WriteFile(filepath.Join(cgroup, name), fmt.Appendln(nil, containerBytes), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return wrap
}

// startInContainer starts a node with tiered storage.
func startInContainer(t *testing.T, encrypted bool) *site {
	s, wrap := &site{t: t}, containerCommand(t)
	flags := node.SetFlags("moldau.store.url=file://"+t.TempDir(), "log.retention.check.interval.ms=1000")
	if encrypted {
		key := filepath.Join(t.TempDir(), "key")
		if out, err := exec.Command(node.Binary(t), "keys", "generate", key).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		flags = append(flags, node.SetFlags("moldau.encryption.key=file://"+key)...)
	}
	s.options = node.Options{Wrap: wrap, Flags: flags, Env: []string{"GOGC=", "GOMEMLIMIT="}}
	s.start()
	return s
}

func (s *site) producer() *kgo.Client {
	return s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

func (s *site) produce(client *kgo.Client, topic string, partition int32, value []byte, count int) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), loadTimeout)
	defer cancel()
	var records []*kgo.Record
	for range count {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: value})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

// fillTier writes a topic, and waits until the first records of its partitions are only in the object store.
func (s *site) fillTier(value []byte) {
	client := s.producer()
	admin := kadm.NewClient(client)
	_, err := admin.CreateTopic(s.t.Context(), tieredPartitions, 1, map[string]*string{
		"remote.storage.enable": new("true"), "local.retention.ms": new("1000"), "segment.bytes": new("16777216"),
	}, "tiered")
	s.must(err)
	for partition := range int32(tieredPartitions) {
		s.must(s.produce(client, "tiered", partition, value, tieredRecords))
	}
	s.await(func() error {
		starts, err := admin.ListLocalLogStartOffsets(s.t.Context(), "tiered")
		if err != nil {
			return err
		}
		moved := 0
		starts.Each(func(start kadm.ListedOffset) {
			if start.Offset > 0 {
				moved++
			}
		})
		return wait.Expect(moved == tieredPartitions, "%d partitions start in the store", moved)
	})
}

// stallConsumer sends enough fetches to fill the buffers of a connection, and never reads a response.
func (s *site) stallConsumer(partition int32, offset int64) {
	conn, err := net.Dial("tcp", s.node.Kafka)
	s.must(err)
	s.t.Cleanup(func() { _ = conn.Close() })
	s.must(conn.(*net.TCPConn).SetReadBuffer(16 << 10))
	fetch := &kmsg.FetchRequest{
		Version: 6, ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20,
		Topics: []kmsg.FetchRequestTopic{{Topic: "tiered", Partitions: []kmsg.FetchRequestTopicPartition{
			{Partition: partition, FetchOffset: offset, LogStartOffset: -1, PartitionMaxBytes: 4 << 20},
		}}},
	}
	_, err = conn.Write(bytes.Repeat(kmsg.NewRequestFormatter().AppendRequest(nil, fetch, 1), 8))
	s.must(err)
}

// consumeTier reads one partition from its start to its end.
func (s *site) consumeTier(value []byte) error {
	ctx, cancel := context.WithTimeout(s.t.Context(), loadTimeout)
	defer cancel()
	start := map[string]map[int32]kgo.Offset{"tiered": {0: kgo.NewOffset().At(0)}}
	client, err := kgo.NewClient(kgo.SeedBrokers(s.node.Kafka), kgo.ConsumePartitions(start))
	if err != nil {
		return err
	}
	defer client.Close()
	for next := int64(0); next < tieredRecords; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("offset %d: %w", next, err)
		}
		for _, record := range fetches.Records() {
			if record.Offset != next || !bytes.Equal(record.Value, value) {
				return fmt.Errorf("the record at offset %d is not the one written at %d", record.Offset, next)
			}
			next++
		}
	}
	return nil
}
