package coord

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
)

// replay loads an encoded batch at a base offset.
func (f *tracedFixture) replay(base int64, raw []byte) {
	f.t.Helper()
	h, err := batch.ParseHeader(raw)
	if err == nil {
		h.BaseOffset = base
		err = f.rt.ReplayBatch(h, raw[batch.HeaderSize:])
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// TestReplayTransactions checks that a load passes transactional records and markers to the state
// machine with their producer. It skips everything below the log start offset.
func TestReplayTransactions(t *testing.T) {
	f, producer := newTracedFixture(t), Producer{ID: 7, Epoch: 2}
	load := func(base int64, b Batch, keys ...string) {
		for _, key := range keys {
			b.Records = append(b.Records, Record{Key: []byte(key)})
		}
		raw, err := new(Encoder).Encode(Times{}, b, 1000)
		if err != nil {
			t.Fatal(err)
		}
		f.replay(base, raw)
	}
	f.rt.Begin(2)
	load(0, Batch{Marker: &Marker{Producer: producer, Commit: true}})
	load(1, Batch{Txn: &producer}, "deleted", "a", "bad")
	load(4, Batch{Marker: &Marker{Producer: producer, CoordinatorEpoch: 5, Commit: true}})
	load(5, Batch{}, "b")
	load(9, Batch{Marker: &Marker{Producer: producer, CoordinatorEpoch: 6}})
	f.wantCalls("2: a in {7 2}", "3: bad in {7 2}", "4: commit=true of {7 2}, coordinator epoch 5", "5: b", "9: commit=false of {7 2}, coordinator epoch 6")
	if got := fmt.Sprint(f.events.seen); got != "[coordinator-record-unreadable]" {
		t.Errorf("events %s", got)
	}
}

// TestReplayIgnoresOtherControlRecords checks that only a complete marker ends a transaction.
func TestReplayIgnoresOtherControlRecords(t *testing.T) {
	f := newTracedFixture(t)
	f.rt.Begin(0)
	for offset, rec := range []batch.NewRecord{
		{Key: []byte{0, 0, 0, 2}, Value: make([]byte, 6)}, // a leader change
		{Key: []byte{0, 0, 0}, Value: make([]byte, 6)},
		{Key: []byte{0, 0, 0, 1}, Value: make([]byte, 5)},
	} {
		b := batch.NewBuilder(batch.BuilderOptions{Control: true})
		if err := b.Append(rec); err != nil {
			t.Fatal(err)
		}
		raw, err := b.Build(nil)
		if err != nil {
			t.Fatal(err)
		}
		f.replay(int64(offset), raw)
	}
	f.wantCalls()
}
