package broker_test

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/faultfs"
)

// If one of a follower's two log directories stops writing, the replicas in the other directory
// continue, however much data is queued.
func TestHungDirectoryHoldsUpOneDirectory(t *testing.T) {
	tr := newTrio(t, 10)
	const well, hung, behind = 0, 3, 9 // broker 0 leads them; the last two are in the second directory
	c, m := tr.client(0), tr.members[1]
	end := func(p int32) int64 {
		s, _ := m.manager.Find(kafka.TopicPartition{Topic: tr.topic, Partition: p}).Status()
		return s.LEO
	}
	follows := func(p int32, value string) {
		for at := tr.append(c, p, value); end(p) <= at; { // loops forever if the record is not fetched
			tr.clock.Sleep(time.Millisecond, nil)
		}
	}
	for _, p := range []int32{well, hung, behind} {
		follows(p, "a")
	}
	hold := make(chan struct{})
	remove := m.faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpWrite}, Pattern: "e/t-3/*.log", Hold: hold})
	const bytes = 65 << 20
	if a := c.produce(trioTopic, hung, 1, records(t, batch.CodecNone, strings.Repeat("b", bytes))); a.ErrorCode != 0 {
		t.Fatal(kafka.ErrorCode(a.ErrorCode))
	}
	for m.fetcher.Stats().BytesIn < bytes {
		tr.clock.Sleep(time.Millisecond, nil)
	}
	for range 5 { // more than the fetches in flight
		follows(well, "c")
	}
	remove()
	close(hold)
	follows(behind, "d")
	follows(hung, "d")
}

// If a leader cannot read some records that a follower needs, the follower still receives the other
// partitions.
func TestUnreadableRecordsHoldUpOnePartition(t *testing.T) {
	tr := newTrio(t, 2)
	const bad, well = 0, 1
	c := tr.client(0)
	tr.append(c, bad, "a")
	tr.stop(2)
	for p := range int32(2) {
		tr.elect(p, 0, 0, 1)
	}
	for range 5 {
		tr.append(c, bad, strings.Repeat("b", 50_000))
	}
	leader := tr.members[0]
	leader.faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead}, Pattern: "d/t-0/*.log", Byte: 120_000, Err: errors.New("bad sector")})
	end := tr.append(c, well, "c") + 1
	tr.start(2)
	tr.awaitEnd(2, well, end)
}

// If one of a leader's directories hangs and a follower is behind in both, the follower still
// receives the records of the other directory.
func TestLeaderSkipsHungDirectory(t *testing.T) {
	tr := newTrio(t, 4)
	const well, hung = 0, 3 // hung is in the second directory
	c := tr.client(0)
	tr.append(c, hung, "a")
	tr.append(c, well, "a")
	tr.stop(2)
	for _, p := range []int32{well, hung} {
		tr.elect(p, 0, 0, 1)
	}
	tr.append(c, hung, "b")
	end := tr.append(c, well, "b") + 1
	leader, hold, other := tr.members[0], make(chan struct{}), tr.client(0)
	leader.faults.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpRead, faultfs.OpWrite}, Pattern: "e/t-3/*.log", Hold: hold})
	var written sync.WaitGroup
	written.Go(func() { other.produce(trioTopic, hung, 1, records(t, batch.CodecNone, "c")) })
	defer written.Wait()
	defer close(hold)
	for leader.dirs[1].Stalled() <= config.Default().DiskStall {
		tr.clock.Sleep(time.Millisecond, nil)
	}
	tr.start(2)
	tr.awaitEnd(2, well, end)
}

// awaitEnd waits, without a timeout, until a member's log of partition p ends at end.
func (tr *trio) awaitEnd(member int, p int32, end int64) {
	for leo := int64(0); leo < end; tr.clock.Sleep(time.Millisecond, nil) {
		if h := tr.members[member].manager.Find(kafka.TopicPartition{Topic: tr.topic, Partition: p}); h != nil {
			s, _ := h.Status()
			leo = s.LEO
		}
	}
}
