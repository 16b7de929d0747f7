package mixed

import (
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// TestShareGroupAfterUncleanElection lets a share group accept records that an unclean election then replaces. Kafka
// has the group's state, and the Moldau leader must deliver the new records.
func TestShareGroupAfterUncleanElection(t *testing.T) {
	eachVersion(t, func(t *testing.T, kafka kafkajvm.Jars) {
		c := newCluster(t, layout{Kafka: kafka, Roles: []string{combined, broker}, Properties: []string{
			"offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
			"share.coordinator.state.topic.replication.factor=1",
		}})
		c.StartKafka(1)
		c.awaitBrokers(1)
		c.createInternalTopics(1)
		c.Join(2)
		c.awaitBrokers(1, 2)
		c.create("jobs", []int32{2}, "unclean.leader.election.enable=true")
		c.setGroupConfig("share", "share.auto.offset.reset", "earliest")
		segment := filepath.Join(c.Dir, "data-2", "jobs-0", "00000000000000000000.log")
		receive := func(want ...string) {
			t.Helper()
			member := c.newClient(kgo.ConsumeTopics("jobs"), kgo.ShareGroup("share"))
			defer member.Close()
			var got []string
			for !slices.Contains(got, want[len(want)-1]) {
				got = append(got, c.consumeOnce("share", member)...)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("the group has received %q, want %q", got, want)
			}
		}
		c.produce("jobs", "kept=")
		receive("kept")

		// In the first round, Kafka has recorded leader epoch 0, which it also does for a reset.
		for _, round := range []string{"1", "2"} {
			size := must(os.Stat(segment)).Size()
			c.produce("jobs", "lost=", "also-lost=")
			receive("lost", "also-lost")
			c.Stop(syscall.SIGKILL, c.Node(2))
			check(t, os.Truncate(segment, size))
			c.awaitBrokers(1)
			c.StartMoldau(2)
			c.awaitPartition("jobs", 2, 2)
			c.produce("jobs", "a"+round+"=", "b"+round+"=", "c"+round+"=")
			receive("a"+round, "b"+round, "c"+round)
		}

		// A clean election repeats nothing.
		c.Stop(syscall.SIGTERM, c.Node(2))
		c.StartMoldau(2)
		c.awaitPartition("jobs", 2, 2)
		c.produce("jobs", "last=")
		receive("last")
	})
}
