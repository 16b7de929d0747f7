package fetchsession

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/clock/manual"
)

// sessionOf runs the fetches of one session.
type sessionOf struct {
	t     *testing.T
	cache *Cache
	next  Request
	view  View
}

// fetch requests some partitions and settles all active ones with the given outcomes, or else as Watched.
// It returns those in the order of the response.
func (s *sessionOf) fetch(outcomes map[int32]Outcome, requested ...int32) (examined []int32) {
	r := s.next
	r.Version = 13
	r.Topics = []Topic{{ID: kafka.UUID{1}}}
	for _, index := range requested {
		r.Partitions = append(r.Partitions, Requested{Index: index})
	}
	x, code := s.cache.Begin(&r)
	if code != kafka.ErrNone {
		s.t.Fatal(code)
	}
	defer x.End()
	parts := slices.SortedFunc(slices.Values(x.Update(&r, s.view)), Compare)
	x.Settle(func(i int) (*Partition, Outcome) {
		examined = append(examined, parts[i].Key.Index)
		if outcome, given := outcomes[parts[i].Key.Index]; given {
			return parts[i], outcome
		}
		return parts[i], Watched
	})
	s.next = Request{SessionID: x.ID(), SessionEpoch: r.SessionEpoch + 1}
	return examined
}

// A fetch examines only the partitions that may have changed. Those that returned records move to the end,
// so that a busy partition cannot keep the others out of full responses.
func TestFetchesExamineActivePartitionsInTurn(t *testing.T) {
	s := &sessionOf{t: t, cache: NewCache(1, 0, manual.New(), manual.NewEntropy(1))}
	expect := func(step string, got []int32, want ...int32) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Fatalf("%s: examined %v, want %v", step, got, want)
		}
	}
	expect("full fetch", s.fetch(map[int32]Outcome{0: Pending, 1: Pending, 2: Pending}, 0, 1, 2, 3, 4), 0, 1, 2, 3, 4)
	expect("backlog", s.fetch(map[int32]Outcome{0: Served, 1: Pending, 2: Served}), 0, 1, 2)
	expect("after records, with a new offset", s.fetch(nil, 3), 1, 3, 0, 2)
	expect("all idle", s.fetch(nil))
	s.view.ACLs++
	s.next.Forgotten = []Forgotten{{Index: 3}}
	expect("new ACLs", s.fetch(nil), 1, 4, 0, 2)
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
