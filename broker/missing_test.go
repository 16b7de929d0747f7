package broker_test

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/memfs"
)

// A broker whose partition directory was removed while it was down reports that and fetches the
// records from the other replicas. No records are lost.
func TestMissingPartitionDirectory(t *testing.T) {
	c := replicated(t)
	c.createLedBy("t", []int32{2, 3, 1})
	c.append("t", "a")
	c.await("all replicas to be in sync", func() bool { return len(c.seen("t").ISR) == 3 })
	c.stop(2)
	if err := c.disks[2].RemoveAll("data/t-0"); err != nil {
		t.Fatal(err)
	}
	c.append("t", "b")
	c.comeBack(2).awaitReady()
	c.await("all replicas to be in sync again", func() bool { return len(c.seen("t").ISR) == 3 })
	if !c.nodes[2].events.has("lost-log-begun-anew dir=data topic=t partition=0") {
		t.Error("the broker does not report the missing partition directory")
	}
	want := c.nodes[c.seen("t").Leader].readAll("t")
	if len(want) < 2 || want[0] != "0=a" {
		t.Errorf("the leader has %q", want)
	}
	c.await("the records at the broker", func() bool { return slices.Equal(c.nodes[2].readAll("t"), want) })
	c.stopAll()
}

// A single node also reports the missing directory, and does not automatically restart the
// partition empty. The operator can restore the directory and elect the replica.
func TestMissingPartitionDirectoryOnSingleNode(t *testing.T) {
	fsys := memfs.New()
	n := startNode(t, fsys)
	n.client().createTopic("t", 1, anyAge)
	if code := kafka.ErrorCode(n.client().produce("t", 0, -1, records(t, batch.CodecNone, "a")).ErrorCode); code != kafka.ErrNone {
		t.Fatal(code)
	}
	n.stop()
	if err := fsys.Rename("data/t-0", "aside"); err != nil {
		t.Fatal(err)
	}
	n = startIncarnation(t, fsys, 8, config.Property{Name: "node.id", Value: "1"})
	if !n.events.has("replica-not-opened topic=t partition=0 error=data: the partition directory is missing") {
		t.Error("the node does not report the missing partition directory")
	}
	if code := kafka.ErrorCode(n.client().produce("t", 0, -1, records(t, batch.CodecNone, "b")).ErrorCode); code == kafka.ErrNone {
		t.Error("the partition restarts empty without an election")
	}
	n.stop()
	if err := fsys.Rename("aside", "data/t-0"); err != nil {
		t.Fatal(err)
	}
	n = startIncarnation(t, fsys, 9)
	n.client().electUnclean("t", 0)
	if got := n.readAll("t"); !slices.Equal(got, []string{"0=a"}) {
		t.Errorf("after the directory was restored: %q", got)
	}
	n.stop()
}
