package sequences

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// writeLarge writes a batch that fills a segment of partition 0, and waits for the upload of the earlier ones.
func (r *run) writeLarge(p *producer, name string) {
	r.writeBatch(p, written{topic: name, records: []record{{key: "k", value: strings.Repeat("x", int(tuning.SegmentBytesMax)-100)}}})
	time.Sleep(time.Second) // virtual time
}

func TestVerificationMarksItsRestorePoint(t *testing.T) {
	inBubble(t, 1, map[string]int{}, func(r *run) {
		r.found(1, nil, state{}, nil)
		r.writeLarge(r.producer(nil), r.create(plain))
		r.backUp()
		names := r.objectsWith("/backup/data/")
		r.store.bucket.Corrupt(names[len(names)-1], 0)
		r.verifyAll()
		r.kill(true, r.all()...)
		r.checkStore(r.store)
	})
}

// The lost object has the marker of a transaction, and the producer's next one has the other outcome.
func TestRebuildKeepsTheOutcomeOfTransactions(t *testing.T) {
	for _, commit := range []bool{false, true} {
		t.Run(fmt.Sprint("commit=", commit), func(t *testing.T) {
			inBubble(t, 1, map[string]int{}, func(r *run) {
				r.found(1, &masterKey{}, state{}, nil)
				name, filler := r.create(tiered), r.producer(nil)
				for _, outcome := range []bool{commit, !commit} {
					r.transaction = r.producer(new("writer"))
					r.writeLarge(r.transaction, name)
					r.endTransaction(outcome)
					r.writeLarge(filler, name)
					r.writeLarge(filler, name)
				}
				r.backUp()
				r.store.harmed = true
				r.store.bucket.Lose(r.objectsWith("-1.data")[0])
				r.losing([]string{name}, func(next state) { r.rebuildAll(next, false) })
				r.verifyAll()
				r.healed()
				r.exportAndImport()
				r.backUp()
				r.check()
			})
		})
	}
}

func TestVerificationReplacesACorruptKeyRing(t *testing.T) {
	inBubble(t, 1, map[string]int{}, func(r *run) {
		r.found(1, &masterKey{}, state{}, nil)
		r.writeLarge(r.producer(nil), r.create(plain))
		r.backUp()
		for _, name := range r.objectsWith("/keys/") {
			r.store.bucket.Corrupt(name, 0)
		}
		r.verifyAll()
		r.checkStore(r.store)
	})
}

func TestExportAfterARecovery(t *testing.T) {
	inBubble(t, 1, map[string]int{}, func(r *run) {
		r.found(3, nil, state{}, nil)
		r.writeLarge(r.producer(nil), r.create(plain))
		r.loseMajority()
		r.exportAndImport()
		r.backUp()
		r.check()
	})
}

// Node 0 coordinates the backups, and node 1 deletes the tiered objects on its own schedule.
func TestExpiredRestorePointsGoBeforeTheirObjects(t *testing.T) {
	inBubble(t, 1, map[string]int{}, func(r *run) {
		r.found(1, nil, state{}, nil)
		name, p := r.create(tiered), r.producer(nil)
		time.Sleep(retention / 6) // virtual time
		r.join(0, backedUp)
		for range 2 * retention / time.Second {
			r.writeLarge(p, name)
			r.checkStore(r.store)
		}
	})
}

// The survivor misses the first upload of records that were written before or after tiering began.
func TestRecoveryMissesAnUpload(t *testing.T) {
	for _, before := range []bool{false, true} {
		t.Run(fmt.Sprint("before=", before), func(t *testing.T) {
			inBubble(t, 1, map[string]int{}, func(r *run) {
				r.found(3, nil, state{}, nil)
				name, p := r.create(plain), r.producer(nil)
				if before {
					r.writeLarge(p, name)
				}
				r.store.ledger.change(func(next state) { next[name].kind = tiered })
				r.configure(name, topicProperties[tiered]...)
				time.Sleep(time.Second) // virtual time
				if !before {
					r.writeLarge(p, name)
				}
				r.kill(false, r.nodes[1])
				r.settle()
				r.writeLarge(p, name)
				time.Sleep(time.Second) // virtual time
				r.recoverQuorum(r.nodes[1], false)
				time.Sleep(2 * backupInterval) // virtual time
				r.checkStore(r.store)
				r.rebuildWithoutLoss()
				r.backUp()
				r.check()
			})
		})
	}
}
