package truth

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/records"
)

// node plays one replica of a partition with the ISR {1, 2}.
type node struct {
	probe.Source
	observer  probe.Observer
	state     probe.State
	producers []probe.Producer
	epochs    []probe.Epoch
	segment   []byte
}

func (n *node) Producers() []probe.Producer { return n.producers }
func (n *node) Epochs() []probe.Epoch       { return n.epochs }

func (n *node) ledger() *Ledger { return n.observer.(*observer).replica.p.ledger }

func (n *node) step(ops ...probe.Op) { n.observer.Step(n.state, ops, nil) }

// append appends one record of producer 7, without making it durable.
func (n *node) append(t *testing.T, epoch int32) {
	t.Helper()
	at := n.state.Next
	n.producers[0].Batches = append(n.producers[0].Batches, probe.Batch{First: at, Last: at, LastSequence: int32(at)})
	n.write(t, records.Batch{LeaderEpoch: epoch, ProducerID: 7, BaseSequence: int32(at), Records: make([]records.Record, 1)})
}

// write appends a batch of one record.
func (n *node) write(t *testing.T, b records.Batch) {
	t.Helper()
	b.BaseOffset = n.state.Next
	raw, err := new(records.Writer).Write(&b)
	if err != nil {
		t.Fatal(err)
	}
	if b.Control { // a Writer ignores the field
		const attributesAt, controlBit = checksumAt + 4, 0x20
		raw[attributesAt+1] |= controlBit
		binary.BigEndian.PutUint32(raw[checksumAt:], crc32.Checksum(raw[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
	}
	n.segment = append(n.segment, raw...)
	n.state.Next, n.state.Written, n.state.LastEpoch = b.BaseOffset+1, b.BaseOffset+1, b.LeaderEpoch
	n.step(probe.Op{Kind: probe.Append, Batches: raw})
}

// abort appends a transaction of producer 8 and its abort marker.
func (n *node) abort(t *testing.T) {
	t.Helper()
	n.ledger().ForcedAbort(8, 0)
	n.write(t, records.Batch{ProducerID: 8, Transactional: true, Records: make([]records.Record, 1)})
	n.write(t, records.Batch{ProducerID: 8, Transactional: true, Control: true, Records: []records.Record{{Key: make([]byte, 4), Value: make([]byte, 6)}}})
	n.sync()
}

// checkEmptyIndex checks the node's log with an empty transaction index.
func (n *node) checkEmptyIndex() {
	r := n.observer.(*observer)
	log, _ := r.readLog([][]byte{n.segment}, n.state.Next)
	r.checkAborts(nil, log)
}

func (n *node) sync() {
	n.state.Durable = n.state.Next
	n.step()
}

func (n *node) commit() {
	n.state.HighWatermark, n.state.LastStable = n.state.Next, n.state.Next
	n.step()
}

// commitAlone commits the leader's log without the follower.
func (n *node) commitAlone() {
	n.state.ISR = []int32{1}
	n.commit()
}

// expire removes producer 7, whose timestamp is 0, at a time.
func (n *node) expire(wallMs int64) {
	n.producers, n.state.LeaderEpoch = nil, 1
	n.step(probe.Op{Kind: probe.Expire, Offset: 1, WallMs: wallMs})
}

func (n *node) enter(epoch int32, leads bool) {
	n.state.LeaderEpoch, n.state.Leading = epoch, leads
	n.step()
}

func TestAnomalies(t *testing.T) {
	for _, c := range []struct {
		want string
		play func(t *testing.T, leader, follower *node)
	}{
		{"", func(t *testing.T, leader, follower *node) {
			follower.append(t, 0)
			follower.sync()
			leader.commit()
			follower.commit()
			follower.enter(1, true)
		}},
		{"commit-without-log", func(t *testing.T, leader, follower *node) {
			follower.append(t, 0)
			leader.commit()
		}},
		{"commit-without-log", func(t *testing.T, leader, follower *node) {
			leader.ledger().Corrupted("t-0")
			follower.append(t, 1) // corruption explains the unknown batch, but not the commit
			leader.commit()
		}},
		{"watermark-adopted", func(t *testing.T, _, follower *node) {
			follower.append(t, 0)
			follower.commit()
		}},
		{"watermark-back", func(t *testing.T, leader, follower *node) {
			follower.append(t, 0)
			follower.sync()
			leader.commit()
			follower.commit()
			follower.state.HighWatermark = 0
			follower.step()
		}},
		{"unknown-batch", func(t *testing.T, _, follower *node) { follower.append(t, 1) }},
		{"needless-truncation", func(t *testing.T, _, follower *node) {
			follower.append(t, 0)
			follower.step(probe.Op{Kind: probe.Truncate})
		}},
		{"elected-without-log", func(t *testing.T, leader, follower *node) {
			leader.commitAlone()
			follower.enter(1, true)
		}},
		{"", func(_ *testing.T, leader, follower *node) {
			leader.commitAlone()
			follower.state.Recovering = true
			follower.enter(1, true)
		}},
		{"elected-without-log", func(_ *testing.T, leader, follower *node) {
			leader.state.ISR, leader.state.Recovering = []int32{1}, true
			leader.enter(1, true)
			leader.commit()
			follower.enter(2, true)
		}},
		{"", func(_ *testing.T, leader, follower *node) {
			leader.commitAlone()
			leader.ledger().LostPower(2)
			follower.enter(1, true)
		}},
		{"elected-without-log", func(_ *testing.T, leader, follower *node) {
			leader.commitAlone()
			leader.ledger().LostPower(1)
			leader.ledger().Lost(2, "t-1")
			follower.enter(1, true)
		}},
		{"elected-without-log", func(_ *testing.T, leader, follower *node) {
			leader.ledger().Lost(2, "t-0")
			follower.reopen(0) // no record is committed yet
			leader.commitAlone()
			follower.enter(1, true)
		}},
		{"", func(_ *testing.T, leader, follower *node) {
			leader.commitAlone()
			follower.state.Rewind = &probe.Rewind{Offset: 0}
			follower.enter(1, true)
		}},
		{"elected-without-log", func(_ *testing.T, leader, follower *node) {
			leader.commitAlone()
			follower.state.Rewind = &probe.Rewind{Offset: 1}
			follower.enter(1, true)
		}},
		{"", func(_ *testing.T, leader, _ *node) { leader.expire(10) }},
		{"producer-state", func(_ *testing.T, leader, _ *node) { leader.expire(9) }},
		{"producer-state", func(_ *testing.T, leader, _ *node) {
			leader.producers = nil
			leader.enter(1, false)
		}},
		{"producer-state", func(t *testing.T, leader, _ *node) {
			leader.state.Compacted = true // but no cleaner has run
			leader.append(t, 0)
			leader.producers[0].Batches = leader.producers[0].Batches[1:]
			leader.enter(1, false)
		}},
		{"last-stable", func(t *testing.T, leader, _ *node) {
			leader.abort(t)
			leader.state.ISR, leader.state.HighWatermark, leader.state.LastStable = []int32{1}, 2, 1
			leader.step()
			leader.producers = append(leader.producers, probe.Producer{ID: 8, OpenSince: -1, Batches: []probe.Batch{{First: 1, Last: 1}}})
			leader.state.LastStable = 2
			leader.reopen(0)
		}},
		{"abort-index", func(t *testing.T, leader, _ *node) {
			leader.ledger().IndexRejected(1, "t-0")
			leader.abort(t)
			leader.checkEmptyIndex()
		}},
		{"", func(t *testing.T, leader, _ *node) {
			leader.abort(t)
			leader.ledger().IndexRejected(1, "t-0")
			leader.checkEmptyIndex()
		}},
		{"open-transaction", func(_ *testing.T, leader, _ *node) {
			leader.producers[0].OpenSince = 0
			leader.enter(1, false)
		}},
		{"durable-unwritten", func(_ *testing.T, _, follower *node) {
			follower.state.Durable = 1
			follower.step()
		}},
		{"durable-unsynced", func(_ *testing.T, leader, _ *node) {
			leader.state.Synced = true
			leader.enter(1, false)
			leader.ledger().CheckRecovered(leader.ledger().Claims(1), nil)
		}},
		{"deleted-epoch", func(t *testing.T, leader, _ *node) {
			leader.enter(1, true)
			leader.append(t, 1)
			leader.state.Synced, leader.state.ISR = true, []int32{1}
			leader.sync()
			leader.commit()
			leader.state.Start = 2
			leader.enter(2, false)
			leader.ledger().CheckRecovered(leader.ledger().Claims(1), map[probe.Partition]Recovered{{Topic: "t"}: {Start: 2, End: 2}})
		}},
		{"watermark-stalled", func(_ *testing.T, leader, _ *node) {
			leader.observer.Uncommitted(1, []probe.Follower{{Node: 2, Durable: 1}, {Node: 3}})
		}},
		{"fetch-rejected", func(_ *testing.T, _, follower *node) {
			for range 2 {
				follower.ledger().Rejected(2, "t", 0, "")
			}
		}},
		{"follower-behind", func(t *testing.T, leader, follower *node) {
			follower.append(t, 0)
			follower.sync()
			leader.commit()
			leader.ledger().Rest()
			leader.ledger().CheckRested()
		}},
		{"epoch-cache", func(_ *testing.T, leader, _ *node) {
			leader.epochs = []probe.Epoch{{Epoch: 1}}
			leader.enter(1, false)
		}},
	} {
		t.Run(c.want, func(t *testing.T) { expectAnomaly(t, c.want, c.play) })
	}
}

// expectAnomaly calls play after the leader has one durable record. It requires only the given anomaly, or none if that is empty.
func expectAnomaly(t *testing.T, anomaly string, play func(t *testing.T, leader, follower *node)) {
	t.Helper()
	var got []string
	l := New(Config{Report: func(name, _ string) { got = append(got, name) }, Deleted: func([16]byte) bool { return false }, Now: func() int64 { return 0 }})
	open := func(id int32) *node {
		n := &node{producers: []probe.Producer{{ID: 7, OpenSince: -1}}, epochs: []probe.Epoch{{}}}
		n.state = probe.State{Marks: probe.Marks{Leader: 1, Leading: id == 1, LastEpoch: -1}, ISR: []int32{1, 2}, ProducerExpirationMs: 10}
		n.observer = l.Observe(Process{Node: id, Number: 1, Alive: func() bool { return true }})(probe.Partition{Topic: "t"}, n)
		n.step()
		return n
	}
	leader, follower := open(1), open(2)
	leader.append(t, 0)
	leader.sync()
	play(t, leader, follower)
	if want := slices.DeleteFunc([]string{anomaly}, func(s string) bool { return s == "" }); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
