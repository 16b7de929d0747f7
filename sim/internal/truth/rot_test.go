package truth

import (
	"testing"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/records"
)

// storedBatch returns the first batch that node.append appends, with the given leader epoch.
func storedBatch(t *testing.T, epoch int32) []byte {
	t.Helper()
	raw, err := new(records.Writer).Write(&records.Batch{LeaderEpoch: epoch, ProducerID: 7, Records: make([]records.Record, 1)})
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// rot reports that the node's first batch now has the given bytes.
func (n *node) rot(raw []byte) {
	n.ledger().Rotted(n.observer.(*observer).Node, "t-0", 0, raw)
}

// stores checks a segment of the node that has one batch.
func (n *node) stores(raw []byte) {
	n.observer.(*observer).readLog([][]byte{raw}, 1)
}

// reopen replaces the node's replica with one whose leader epoch cache has only the given epoch.
func (n *node) reopen(epoch int32) {
	old := n.observer.(*observer)
	n.state.Leading = false
	n.epochs = []probe.Epoch{{Epoch: epoch}}
	n.observer = n.ledger().Observe(old.Process)(old.p.Partition, n)
	n.step()
}

func TestRotExcusesOnlyItsEffects(t *testing.T) {
	const producerAt = 43
	badProducer := storedBatch(t, 0)
	badProducer[producerAt] ^= 1
	badEpoch := storedBatch(t, 1)
	rejectTwice := func(n *node) {
		for range 2 {
			n.ledger().Rejected(2, "t", 0, "")
		}
	}
	for _, c := range []struct {
		name, want string
		play       func(t *testing.T, leader, follower *node)
	}{
		{"the replica stores the corrupt batches", "", func(_ *testing.T, leader, _ *node) {
			leader.rot(badProducer)
			leader.stores(badProducer)
			leader.rot(badEpoch)
			leader.stores(badEpoch)
		}},
		{"the replica stores another wrong batch", "stored-batch", func(t *testing.T, leader, _ *node) {
			leader.rot(badEpoch)
			leader.stores(storedBatch(t, 2))
		}},
		{"another replica stores the corrupt batch", "stored-batch", func(t *testing.T, leader, follower *node) {
			follower.append(t, 0)
			leader.rot(badProducer)
			follower.stores(badProducer)
		}},
		{"the replica forgets a producer", "producer-state", func(_ *testing.T, leader, _ *node) {
			leader.rot(badProducer)
			leader.producers = nil
			leader.enter(1, false)
		}},
		{"a leader lacks committed records", "elected-without-log", func(_ *testing.T, leader, follower *node) {
			leader.rot(badProducer)
			leader.commitAlone()
			follower.enter(1, true)
		}},
		{"a follower copies the corrupt epoch", "", func(t *testing.T, leader, follower *node) {
			leader.rot(badEpoch)
			follower.append(t, 1)
		}},
		{"a follower invents an epoch", "unknown-batch", func(t *testing.T, leader, follower *node) {
			leader.rot(badEpoch)
			follower.append(t, 2)
		}},
		{"recovery accepts the corrupt epoch", "", func(_ *testing.T, leader, _ *node) {
			leader.rot(badEpoch)
			leader.reopen(1)
		}},
		{"recovery invents an epoch", "epoch-cache", func(_ *testing.T, leader, _ *node) {
			leader.rot(badEpoch)
			leader.reopen(2)
		}},
		{"a follower rejects a corrupt leader", "", func(_ *testing.T, leader, follower *node) {
			leader.rot(badEpoch)
			rejectTwice(follower)
		}},
		{"a follower rejects a repaired leader", "fetch-rejected", func(_ *testing.T, leader, follower *node) {
			leader.rot(badEpoch)
			leader.ledger().Repaired("t-0")
			follower.enter(1, false)
			rejectTwice(follower)
		}},
		{"a follower rejects an intact leader", "fetch-rejected", func(_ *testing.T, _, follower *node) {
			follower.rot(badEpoch)
			rejectTwice(follower)
		}},
	} {
		t.Run(c.name, func(t *testing.T) { expectAnomaly(t, c.want, c.play) })
	}
}

// A recovery cuts the marker of a transaction, and does not reopen the transaction.
func TestCutMarkerNeedsCorruptionAndCleaning(t *testing.T) {
	for _, c := range []struct {
		rotted    bool
		cleanedTo int64
		want      bool
	}{{true, 1, true}, {true, 0, false}, {false, 1, false}} {
		expectAnomaly(t, "", func(t *testing.T, leader, _ *node) {
			r := leader.observer.(*observer).replica
			first := r.tip
			marker := &batch{base: 1, end: 2, producer: 7, control: true, marker: aborted}
			marker.link(first, 0, true)
			marker.first, r.p.cleanedBelow = first, c.cleanedTo
			if c.rotted {
				leader.rot(storedBatch(t, 1))
			}
			r.allowCut(marker)
			if got := r.p.mayBeginAt(first, first, &probe.Producer{ID: 7, OpenSince: -1}); got != c.want {
				t.Errorf("%+v: the transaction may be missing: %t", c, got)
			}
		})
	}
}
