package broker_test

import (
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func replicaDirRequest(dir, topic string, partition int32) *kmsg.AlterReplicaLogDirsRequest {
	return &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
		{Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: topic, Partitions: []int32{partition}}}},
	}}
}

func scriptAlterReplicaLogDirs(_ int16, s *session) {
	s.fill()
	s.do("unknown directory", replicaDirRequest("/absent", "t", 0))
	if *peerKafka != "" { // the name of Kafka's directory differs
		return
	}
	s.do("current directory", replicaDirRequest("data", "t", 0))
	s.do("no such replica", replicaDirRequest("data", "t", 2))
	s.do("unknown topic", replicaDirRequest("data", "u", 0))
}

// movingDirs describes where partition 0 of topic t is, such as "a" or "a future:b".
func (c *client) movingDirs() string {
	var current, future string
	for _, d := range c.roundTrip(&kmsg.DescribeLogDirsRequest{Version: 4}).(*kmsg.DescribeLogDirsResponse).Dirs {
		for _, t := range d.Topics {
			if t.Partitions[0].IsFuture {
				future += " future:" + path.Base(d.Dir)
			} else {
				current += path.Base(d.Dir)
			}
		}
	}
	return current + future
}

func (c *client) moveTo(dir string, want kafka.ErrorCode) {
	c.t.Helper()
	resp := c.roundTrip(replicaDirRequest(dir, "t", 0)).(*kmsg.AlterReplicaLogDirsResponse)
	if got := kafka.ErrorCode(resp.Topics[0].Partitions[0].ErrorCode); got != want {
		c.t.Fatalf("move to %s: got %s, want %s", dir, got, want)
	}
}

func (c *client) awaitDirs(want string) {
	c.t.Helper()
	c.eventually("the replica in "+want, func() bool { return c.movingDirs() == want })
}

// awaitOnly waits until dir holds the partition directory, and no marker or copy is left.
func (c *client) awaitOnly(fsys vfs.FS, dir string) {
	c.t.Helper()
	c.eventually("the end of the move", func() bool {
		var found []string
		for _, root := range []string{"a", "b"} {
			list, _ := fsys.List(root)
			for _, info := range list {
				if info.Name == "t-0" || strings.HasSuffix(info.Name, "-future") || strings.HasPrefix(info.Name, "moldau.move-") {
					found = append(found, root+"/"+info.Name)
				}
			}
		}
		return slices.Equal(found, []string{dir + "/t-0"})
	})
}

const moveRate = "replica.alter.log.dirs.io.max.bytes.per.second"

// A throttled move is reported as a future replica, can be canceled, survives a restart, and
// completes when the throttle is raised. The replica accepts appends all the time.
func TestReplicaMovesBetweenDirectories(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n := startNode(t, fsys, twoDirs)
	c := n.client()
	c.createTopic("t", 1)
	c.setBroker("1", moveRate, "1")
	c.appendValues("t", "one", "two")
	c.moveTo("b", kafka.ErrNone) // the first piece of a copy is free
	c.awaitDirs("b")
	c.awaitOnly(fsys, "b")
	c.moveTo("a", kafka.ErrNone)
	if got := c.movingDirs(); got != "b future:a" {
		t.Fatalf("during the move: %s", got)
	}
	c.appendValues("t", "three")
	c.moveTo("b", kafka.ErrNone)
	c.awaitDirs("b")
	c.awaitOnly(fsys, "b")

	c.setBroker("1", "cordoned.log.dirs", "a")
	c.moveTo("a", kafka.ErrInvalidReplicaAssignment)
	c.setBroker("1", "cordoned.log.dirs", "")
	c.appendValues("t", strings.Repeat("x", 300<<10)) // more than one piece
	c.moveTo("a", kafka.ErrNone)
	c.eventually("the copy", func() bool {
		list, _ := fsys.List("a")
		return slices.ContainsFunc(list, func(info vfs.Info) bool { return strings.HasSuffix(info.Name, "-future") })
	})
	n.stop()

	n = startIncarnation(t, fsys, 2, twoDirs)
	defer n.stop()
	c = n.client()
	c.awaitDirs("b future:a")
	c.setBroker("1", moveRate, "1000000000")
	c.awaitDirs("a")
	c.awaitOnly(fsys, "a")
	c.appendValues("t", "five")
	c.requireValues("t", "one", "two", "three", "x", "five")
}

// A target that fails or is full ends the move, and the replica stays in service where it is.
func TestFailedMoveKeepsTheReplica(t *testing.T) {
	t.Parallel()
	for _, fault := range []error{vfs.ErrNoSpace, io.ErrClosedPipe} {
		fsys := faultfs.New(memfs.New(), sysclock.New())
		n := startNode(t, fsys, twoDirs)
		c := n.client()
		c.createTopic("t", 1)
		c.appendValues("t", "one")
		fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRename}, Pattern: "*-future", Err: fault})
		c.moveTo("b", kafka.ErrNone)
		c.awaitDirs("a")
		if fault == vfs.ErrNoSpace {
			c.awaitOnly(fsys, "a")
		} else {
			c.moveTo("b", kafka.ErrKafkaStorageError)
		}
		c.appendValues("t", "two")
		c.requireValues("t", "one", "two")
		_ = n.quit() // an offline directory makes the shutdown unclean
	}
}

// A replica can be removed from a broker that is offline after a move. Its marker is then obsolete.
func TestMarkerOfAnUnassignedReplicaIsRemoved(t *testing.T) {
	t.Parallel()
	fsys := memfs.New()
	n := startNode(t, fsys, twoDirs)
	c := n.client()
	c.createTopic("t", 1)
	c.appendValues("t", "one")
	dir := c.movingDirs()
	n.stop()
	id := strings.Repeat("ab", len(kafka.UUID{}))
	marker, err := fsys.Create("a/moldau.move-out." + id + ".0." + id)
	if err != nil {
		t.Fatal(err)
	}
	if err := marker.Close(); err != nil {
		t.Fatal(err)
	}

	n = startIncarnation(t, fsys, 2, twoDirs)
	defer n.stop()
	n.client().awaitOnly(fsys, dir)
}
