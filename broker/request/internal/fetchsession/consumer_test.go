package fetchsession

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock/manual"
)

// Partitions that returned records move to the end, so that a busy partition cannot keep the others
// out of full responses.
func TestPartitionsWithRecordsMoveToTheEnd(t *testing.T) {
	var order []*Partition
	for i := range int32(4) {
		sp := &Partition{Key: Key{Topic: "t", Index: i}}
		order = append(order, sp)
	}
	before := slices.Clone(order)
	x := Context{session: &fetchSession{order: order}, incremental: true}
	x.Rotate(func(i int) (*Partition, bool) { return before[i], i == 0 || i == 2 })
	for i, want := range []int32{1, 3, 0, 2} {
		if got := x.session.order[i].Key.Index; got != want {
			t.Errorf("position %d has partition %d, want %d", i, got, want)
		}
	}
}

// A new session evicts the least recently used session if that session has been idle long enough.
// Eviction does not scan the other sessions, because a full cache has thousands.
func TestOldestSessionIsEvicted(t *testing.T) {
	clk := manual.New()
	s := NewCache(2, 0, clk, manual.NewEntropy(1))
	begin := func(id, epoch int32) (*fetchSession, kafka.ErrorCode) {
		x, code := s.Begin(&Request{Version: 13, SessionID: id, SessionEpoch: epoch})
		x.End()
		return x.session, code
	}
	first, _ := begin(0, sessionEpochFirst)
	second, _ := begin(0, sessionEpochFirst)
	if third, _ := begin(0, sessionEpochFirst); third != nil {
		t.Fatal("a session that was just used lost its slot")
	}
	clk.Advance(sessionEvictAfter)
	if _, code := begin(first.id, 1); code != kafka.ErrNone {
		t.Fatal(code)
	}
	third, _ := begin(0, sessionEpochFirst)
	if _, code := begin(second.id, 1); third == nil || code != kafka.ErrFetchSessionIDNotFound {
		t.Fatalf("new session created: %t; the idle session returns %s", third != nil, code)
	}
	third.used = 0 // not at the front of the LRU list
	if fourth, _ := begin(0, sessionEpochFirst); fourth != nil {
		t.Error("eviction scanned all sessions")
	}
}

// A changed log start offset is sent to the client even if nothing else changed.
func TestChangedLogStartIsSent(t *testing.T) {
	sp := &Partition{}
	result := &replica.FetchAnswer{}
	result.HighWatermark, result.Diverging.Epoch = 9, -1
	if !sp.hasUpdate(kafka.ErrNone, result) || sp.hasUpdate(kafka.ErrNone, result) {
		t.Fatal("want exactly one update")
	}
	result.LogStart = 4
	if !sp.hasUpdate(kafka.ErrNone, result) {
		t.Error("the new log start offset is not sent to the client")
	}
}
