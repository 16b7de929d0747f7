package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// TestStaleAdmissionIsRejected checks that a coordinator's confirmation admits no batch if the
// producer's transaction has since ended in the partition, even if that happens on every attempt.
func TestStaleAdmissionIsRejected(t *testing.T) {
	for _, c := range []struct {
		stale int // number of stale responses
		asked int
		want  kafka.ErrorCode
	}{{0, 1, kafka.ErrNone}, {1, 2, kafka.ErrNone}, {admissionAttemptsMax, admissionAttemptsMax, kafka.ErrNotEnoughReplicas}} {
		w := newWorld(t, memfs.New(), 1)
		h := w.create(1, 1)[0]
		asked, got := 0, make(chan kafka.ErrorCode, 1)
		h.inTurn(func(s *Shard) {
			s.admitter = func(of Admission) {
				if asked++; asked <= c.stale {
					h.ended(of.Producer.ID)
				}
				of.Done(kafka.ErrNone)
			}
			s.admit(h, &seglog.Batch{ProducerID: 9, Transactional: true}, &Admission{TransactionalID: "x"}, func(code kafka.ErrorCode) { got <- code })
		})
		if code := <-got; code != c.want || asked != c.asked {
			t.Errorf("%d stale responses: %s after %d requests, want %s after %d", c.stale, code.Name(), asked, c.want.Name(), c.asked)
		}
		w.close()
	}
}

// TestAdmissionWaitsForAFailover checks that a leader retries while the coordinator is unavailable, but not forever.
func TestAdmissionWaitsForAFailover(t *testing.T) {
	for outage, want := range map[time.Duration]kafka.ErrorCode{
		failoverWait / 2: kafka.ErrNone,
		2 * failoverWait: kafka.ErrNotCoordinator,
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, memfs.New(), 1)
			defer w.close()
			h := w.create(1, 1)[0]
			began, got := time.Now(), make(chan kafka.ErrorCode, 1)
			h.inTurn(func(s *Shard) {
				s.admitter = func(of Admission) {
					if time.Since(began) < outage {
						of.Done(kafka.ErrNotCoordinator)
					} else {
						of.Done(kafka.ErrNone)
					}
				}
				batch := &seglog.Batch{ProducerID: 9, Transactional: true}
				s.admit(h, batch, &Admission{TransactionalID: "x"}, func(code kafka.ErrorCode) { got <- code })
			})
			if code := <-got; code != want {
				t.Errorf("an outage of %v: got %s, want %s", outage, code.Name(), want.Name())
			}
		})
	}
}

// TestAdmissionOfAnEarlierEpochIsRepeated covers a confirmation that arrives after the replica has
// lost and regained its leadership. The other leader may have written the transaction's marker.
func TestAdmissionOfAnEarlierEpochIsRepeated(t *testing.T) {
	w := newWorld(t, memfs.New(), 1)
	defer w.close()
	h := w.create(1, 1)[0]
	requests, got := make(chan Admission, 2), make(chan kafka.ErrorCode, 1)
	h.inTurn(func(s *Shard) {
		s.admitter = func(of Admission) { requests <- of }
		s.admit(h, &seglog.Batch{ProducerID: 9, Transactional: true}, &Admission{TransactionalID: "x"}, func(code kafka.ErrorCode) { got <- code })
	})
	first := <-requests
	for _, leader := range []int32{metaimage.NoLeader, testNode} {
		change := metarecord.NewPartitionChange()
		change.TopicID, change.PartitionID, change.Leader = h.ID.Topic, 0, leader
		w.apply(change)
	}
	h.inTurn(func(*Shard) { first.Done(kafka.ErrNone) })
	select {
	case code := <-got:
		t.Errorf("the stale confirmation was used: %s", code.Name())
	case second := <-requests:
		second.Done(kafka.ErrTransactionAbortable)
		if code := <-got; code != kafka.ErrTransactionAbortable {
			t.Errorf("got %s, want the coordinator's second response", code.Name())
		}
	}
}
