package mixed

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// storedBatch describes a batch in a segment file.
type storedBatch struct {
	first, last int64
	epoch       int32
	records     int32
	checksum    uint32 // of the records
}

// stored reads the batches of a replica from its files, without code of either product.
func (c *cluster) stored(id int32, partition string) (batches []storedBatch, err error) {
	const headerBytes, prefixBytes = 61, 12
	for _, path := range must(filepath.Glob(filepath.Join(c.Dir, c.Node(id).Data(), partition, "*.log"))) {
		rest, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for len(rest) >= headerBytes {
			var b kmsg.RecordBatch
			if b.ReadFrom(rest) != nil || b.Length == 0 { // the end of an active segment
				break
			}
			batches = append(batches, storedBatch{
				b.FirstOffset, b.FirstOffset + int64(b.LastOffsetDelta), b.PartitionLeaderEpoch, b.NumRecords,
				crc32.ChecksumIEEE(b.Records),
			})
			rest = rest[prefixBytes+b.Length:]
		}
	}
	return batches, nil
}

// compareReplicas pauses the load, and waits until all replicas of the topics without compaction have the same batches.
// The replicas can differ in the deleted segments that they still have.
func (c *cluster) compareReplicas(l *ledger.Ledger) {
	c.T.Helper()
	l.Run()
	defer l.Run(ledger.All()...)
	brokers := slices.DeleteFunc(slices.Clone(c.Members), func(m *member) bool { return m.Address == "" })
	c.Await("equal replicas", func() error {
		total := 0
		for _, dir := range must(filepath.Glob(filepath.Join(c.Dir, brokers[0].Data(), "ledger-*-[0-9]*"))) {
			partition := filepath.Base(dir)
			if strings.Contains(partition, "compaction") || strings.Contains(partition, "temporary") {
				continue
			}
			first, firstErr := c.stored(brokers[0].ID, partition)
			for _, m := range brokers[1:] {
				other, err := c.stored(m.ID, partition)
				n := min(len(first), len(other))
				if !slices.Equal(first[len(first)-n:], other[len(other)-n:]) {
					err = fmt.Errorf("%s differs on the brokers %d and %d", partition, brokers[0].ID, m.ID)
				}
				if err := errors.Join(firstErr, err); err != nil {
					return err
				}
				total += n
			}
		}
		return wait.Expect(total > 0, "no batch was compared")
	})
}

// TestCompactionWhileFollowerIsOffline lets the leader of each product clean a transactional topic past the end of a
// stopped follower of the other product. The follower must catch up, and serve the same records.
func TestCompactionWhileFollowerIsOffline(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka, Roles: []string{controller, broker, broker}, Dynamic: true})
		c.StartKafka(1, 2)
		c.Join(3)
		c.awaitBrokers(2, 3)
		for _, direction := range []struct {
			topic            string
			leader, follower int32
			restart          func()
		}{
			{"led-by-kafka", 2, 3, func() { c.StartMoldau(3) }},
			{"led-by-moldau", 3, 2, func() { c.StartKafka(2) }},
		} {
			topic, leader, follower := direction.topic, direction.leader, direction.follower
			c.create(topic, []int32{leader, follower}, "cleanup.policy=compact", "segment.ms=100",
				"min.cleanable.dirty.ratio=0.01")
			c.transact(topic, "aborted", kgo.TryAbort)
			c.transact(topic, "committed", kgo.TryCommit)
			c.produce(topic, "kept=1", "a=1", "a=2")
			const followerEnd = 7
			c.Stop(syscall.SIGTERM, c.Node(follower))
			c.produce(topic, "a=3", "a=4", "b=1", "a=5", "b=2")
			c.Await("compaction past the follower's end", func() error {
				c.produce(topic, "last=1")
				batches, err := c.stored(leader, topic+"-0")
				return errors.Join(err, wait.Expect(!slices.ContainsFunc(batches, func(b storedBatch) bool {
					return b.first == followerEnd || b.first == followerEnd-1
				}), "the leader has %v", batches))
			})
			direction.restart()
			c.awaitPartition(topic, leader, leader, follower)
			isEmpty := func(b storedBatch) bool { return b.records == 0 && b.first >= followerEnd }
			batches := must(c.stored(2, topic+"-0"))
			if follower == 2 && slices.ContainsFunc(batches, isEmpty) {
				t.Errorf("Kafka has copied an empty batch, on which clients can stall: %v", batches)
			}
			for _, replicas := range [][]int32{{leader, follower}, {follower, leader}} {
				c.place(replicas...)
				c.Await("the newest records", func() error {
					lines, err := c.read(c.context(), topic)
					newest := map[string]string{}
					for _, line := range lines {
						key, value, _ := strings.Cut(line, "=")
						newest[key] = value
					}
					return errors.Join(err,
						wait.Expect(fmt.Sprint(newest) == "map[a:5 b:2 committed: kept:1 last:1]", "got %q", lines))
				})
			}
		}
	})
}

// transact writes one record with a key in a transaction.
func (c *cluster) transact(topic, key string, outcome kgo.TransactionEndTry) {
	c.T.Helper()
	client := c.newClient(kgo.TransactionalID("writer"), kgo.RetryTimeout(time.Minute))
	defer client.Close()
	check(c.T, client.BeginTransaction())
	check(c.T, client.ProduceSync(c.context(), &kgo.Record{Topic: topic, Key: []byte(key)}).FirstErr())
	check(c.T, client.EndTransaction(c.context(), outcome))
}
