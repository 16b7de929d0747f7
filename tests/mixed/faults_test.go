package mixed

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/ledger"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestKillsAndPauses pauses or kills two Moldau brokers, a Kafka broker and the controller, one at a time. Broker 3
// also loses the ends of its logs, as in a power loss. MIXED_FAULTS sets the number of faults.
func TestKillsAndPauses(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{controller, broker, broker, broker},
		Properties: []string{"auto.leader.rebalance.enable=true", "leader.imbalance.check.interval.seconds=2",
			"num.replica.fetchers=2"}})
	c.StartKafka(1, 2)
	c.Join(3)
	c.Join(4)
	c.awaitBrokers(2, 3, 4)
	l := c.load(ledger.All()...)
	faults, err := strconv.Atoi(os.Getenv("MIXED_FAULTS"))
	if err != nil {
		faults = 8
	}
	for i := range faults {
		m := c.Node([]int32{3, 2, 4, 1}[i%4])
		pauses := i%8 < 3
		others := slices.DeleteFunc([]int32{2, 3, 4}, func(id int32) bool { return id == m.ID })
		t.Logf("fault %d: node %d, pause: %t", i, m.ID, pauses)
		if pauses {
			check(t, m.Process.Process.Signal(syscall.SIGSTOP))
			c.awaitBrokers(others...)
			check(t, m.Process.Process.Signal(syscall.SIGCONT))
		} else {
			c.Stop(syscall.SIGKILL, m)
			if m.ID == 3 {
				c.CutLogs(m, rand.New(rand.NewPCG(uint64(i), 0)))
			}
			c.awaitBrokers(others...)
			if m.ID <= 2 {
				c.StartKafka(m.ID)
			} else {
				c.StartMoldau(m.ID)
			}
		}
		c.awaitBrokers(2, 3, 4)
		check(t, l.AwaitInSync())
		c.verify(l)
	}
	c.compareReplicas(l)
}

// TestActiveControllerFails kills each of three controllers in turn. A new broker then starts from a snapshot.
func TestActiveControllerFails(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server43(t),
		Roles:      []string{controller, controller, controller, broker, broker},
		Properties: []string{"metadata.log.max.record.bytes.between.snapshots=2000"}})
	c.StartKafka(1, 2, 3)
	c.Join(4)
	c.Join(5)
	c.awaitBrokers(4, 5)
	l := c.load(ledger.SmallRecords, ledger.Transactions, ledger.Administration)
	for _, id := range []int32{1, 2, 3} {
		c.Stop(syscall.SIGKILL, c.Node(id))
		c.verify(l)
		c.StartKafka(id)
	}
	if len(must(filepath.Glob(filepath.Join(c.Dir, "data-1", "__cluster_metadata-0", "*.checkpoint")))) < 2 {
		t.Error("the controller has written no snapshot")
	}
	c.Stop(syscall.SIGTERM, c.Node(5))
	c.StartMoldau(5)
	c.place(5, 4)
	c.verify(l)
}

// TestDamagedLastLeader cuts the log of a Moldau broker that Kafka's controller then elects as the last known leader.
func TestDamagedLastLeader(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{controller, broker, broker}})
	c.StartKafka(1, 2)
	c.Join(3)
	c.awaitBrokers(2, 3)
	topics := []string{"complete", "rescued", "accepted"}
	for _, topic := range topics {
		c.create(topic, []int32{3, 2})
		c.produce(topic, "a=1", "b=2")
	}
	c.Stop(syscall.SIGTERM, c.Node(2))
	c.Stop(syscall.SIGKILL, c.Node(3))
	for _, topic := range topics[1:] { // a power loss has taken the second batch
		segment := filepath.Join(c.Dir, "data-3", topic+"-0", "00000000000000000000.log")
		check(t, os.Truncate(segment, must(os.Stat(segment)).Size()/2))
	}
	c.StartMoldau(3)
	c.AwaitLog(3, "leadership-held")
	c.cli("Broker 3 serves nothing from partitions of", "doctor")
	c.StartKafka(2)
	c.awaitPartition("complete", 3, 2, 3)
	c.expect("complete", "a=1", "b=2")

	// The hold must outlast a clean restart, after which the controller elects the replica from the ELR.
	for restarts := range 2 {
		for _, topic := range topics[1:] {
			c.Await("the report about "+topic, func() error {
				runs := strings.SplitAfter(c.Log(c.Node(3)), "\nready ")
				if len(runs) < restarts+3 || !strings.Contains(runs[len(runs)-1],
					fmt.Sprintf("topic=%s partition=0 awaited=[2] ahead=[2]", topic)) {
					return errors.New("it is missing")
				}
				return nil
			})
			if batches := must(c.stored(2, topic+"-0")); len(batches) != 2 {
				t.Fatalf("Kafka's replica of %s has %v", topic, batches)
			}
		}
		if restarts == 0 {
			c.Stop(syscall.SIGTERM, c.Node(3))
			c.Fails(3, "did not shut down cleanly", "export-to-kafka")
			c.StartMoldau(3)
		}
	}

	c.administer("accept the loss", func(ctx context.Context, admin *kadm.Client) error {
		_, err := admin.AlterTopicConfigs(ctx,
			[]kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}}, "accepted")
		return err
	})
	c.awaitPartition("accepted", 3, 2, 3)
	c.expect("accepted", "a=1")

	c.Stop(syscall.SIGTERM, c.Node(3))
	c.administer("elect the other replica", func(ctx context.Context, admin *kadm.Client) error {
		results, err := admin.ElectLeaders(ctx, kadm.ElectLiveReplica, kadm.TopicsSet{"rescued": {0: {}}})
		return errors.Join(err, results["rescued"][0].Err)
	})
	c.StartMoldau(3)
	c.awaitPartition("rescued", 2, 2, 3)
	c.place(3, 2)
	c.expect("rescued", "a=1", "b=2")
}

// TestReplicasStartOver gives a follower of each product an empty disk after the leader has deleted records up to the
// middle of a batch.
func TestReplicasStartOver(t *testing.T) {
	c := newCluster(t, layout{Kafka: kafkajvm.Server(t), Roles: []string{controller, broker, broker}})
	c.StartKafka(1, 2)
	c.Join(3)
	c.awaitBrokers(2, 3)
	c.create("empty", []int32{2, 3}, "min.insync.replicas=2")
	for _, topic := range []string{"trimmed", "purged"} {
		c.create(topic, []int32{2, 3}, "min.insync.replicas=2")
		c.produceBatch(topic, "a", "b", "c")
		c.produceBatch(topic, "d", "e", "f")
	}
	c.administer("delete records", func(ctx context.Context, admin *kadm.Client) error {
		var starts kadm.Offsets
		starts.AddOffset("trimmed", 0, 4, -1)
		starts.AddOffset("purged", 0, 6, -1)
		results, err := admin.DeleteRecords(ctx, starts)
		return errors.Join(err, results.Error())
	})
	for _, replicas := range [][]int32{{3, 2}, {2, 3}} {
		emptied := c.Node(replicas[0])
		c.Stop(syscall.SIGTERM, emptied)
		check(t, os.RemoveAll(filepath.Join(c.Dir, emptied.Data())))
		if emptied.ID == 3 {
			c.Join(3)
		} else {
			c.StartKafka(2)
		}
		c.place(replicas...)
		c.expect("trimmed", "e=", "f=")
	}
	c.produce("purged", "g=1")
	c.expect("purged", "g=1")
}
