package broker_test

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
)

// A leader sends corrupt records without checking them. The follower requests them repeatedly,
// which makes the leader verify them and find the corruption.
func TestFollowerFindsRot(t *testing.T) {
	tr, c := newTrioWithoutThird(t)
	end := tr.append(c, 0, "b") + 1
	leader := tr.members[0]
	for !tr.corruptRecord(leader.fs, end) {
		tr.clock.Sleep(time.Millisecond, nil)
	}
	tallyVoters := func() bool { return slices.Contains(filesIn(t, leader.fs, "d/t-0"), "d/t-0/moldau.corrupt") }
	if tallyVoters() {
		t.Fatal("corruption is reported before any read")
	}
	tr.start(2)
	for !tallyVoters() { // loops forever if the log is not verified
		tr.clock.Sleep(time.Millisecond, nil)
	}
}

// A follower that must truncate its log in the middle of corrupt bytes stops serving, and is not elected
// when the leader stops. After a restart it fetches the missing records.
func TestReplicaThatCannotTruncateIsNotElected(t *testing.T) {
	c := replicated(t)
	defer c.stopAll()
	c.createLedBy("t", []int32{1, 2}, "min.insync.replicas=2") // an offline replica stays eligible
	c.append("t", "first")
	p := c.seen("t")
	rotten, other := p.Leader, p.Replicas[0]+p.Replicas[1]-p.Leader
	c.stop(other)
	cl := c.nodes[rotten].client()
	if code := cl.produce("t", 0, 1, records(t, batch.CodecNone, "alone")).ErrorCode; code != 0 {
		t.Fatal(kafka.ErrorCode(code))
	}
	c.stop(rotten)
	err := change(c.disks[rotten], rottenSegment, func(f vfs.File, size int64) error {
		_, err := f.WriteAt(make([]byte, size), 0) // both batches
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	c.comeBack(other).awaitReady()
	c.await("the other leader", func() bool { return c.seen("t").Leader == other })
	c.comeBack(rotten).awaitReady()
	c.await("the damage", func() bool { return c.nodes[rotten].events.has("damage-found") })
	c.await("its loss", func() bool { return slices.Contains(c.seen("t").OfflineReplicas, rotten) })
	c.stop(other)
	c.await("the end of the lead", func() bool { return c.seen("t").Leader != other })
	if leader := c.seen("t").Leader; leader != -1 {
		t.Errorf("node %d leads, whose log is damaged", leader)
	}
	c.comeBack(other).awaitReady()
	c.stop(rotten)
	c.comeBack(rotten).awaitReady()
	c.await("ISR of two", func() bool { return len(c.seen("t").ISR) == 2 })
	c.await("the record", func() bool { return slices.Equal(c.nodes[rotten].readAll("t"), []string{"0=first"}) })
}

// A broker that is elected for an offsets partition and cannot load the log hands the leadership to
// another ISR member and repairs its log. The groups continue without a restart.
func TestDamagedCoordinatorResigns(t *testing.T) {
	c := replicated(t)
	defer c.stopAll()
	c.any().client().createTopicRF("t", 1)
	commit := func(offset int64) {
		t.Helper()
		c.await("a commit", func() bool {
			n := c.nodes[c.coordinator()]
			return n != nil && n.commit(offset) == kafka.ErrNone
		})
	}
	for i := range int64(repairCommits) {
		commit(i)
	}
	whole := func() bool { return len(c.seen(kafka.OffsetsTopicName).ISR) == 3 }
	c.await("ISR of three", whole)
	rotten := c.seen(kafka.OffsetsTopicName).Replicas[0]
	c.stop(rotten)
	flipInBatch(t, c.disks[rotten], offsetsSegment, 0.5)
	c.comeBack(rotten).awaitReady()
	c.await("ISR of three again", whole)
	c.any().client().roundTrip(&kmsg.ElectLeadersRequest{ // a preferred election
		Version: 2, TimeoutMillis: 10_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: kafka.OffsetsTopicName, Partitions: []int32{0}}},
	})
	c.await("the repair", func() bool { return c.nodes[rotten].events.has("corruption-repaired") })
	c.await("another coordinator", func() bool { return c.seen(kafka.OffsetsTopicName).Leader != rotten })
	commit(repairCommits)
	if !whole() || c.nodes[rotten].events.has("damage-found") {
		t.Errorf("node %d needs a restart", rotten)
	}
}

// corruptRecord changes the last byte of the record before end, if the file already contains it.
func (tr *trio) corruptRecord(fsys vfs.FS, end int64) (done bool) {
	tr.t.Helper()
	err := change(fsys, "d/t-0/00000000000000000000.log", func(f vfs.File, size int64) error {
		raw := make([]byte, size)
		if _, err := f.ReadAt(raw, 0); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		for at := int64(0); at < size; {
			h, b, _, err := batch.Next(raw[at:])
			if err != nil {
				return nil // not written yet
			}
			if at += int64(len(b)); h.NextOffset() == end {
				done = true
				_, err = f.WriteAt([]byte{b[len(b)-1] ^ 1}, at-1)
				return err
			}
		}
		return nil
	})
	if err != nil {
		tr.t.Fatal(err)
	}
	return done
}
