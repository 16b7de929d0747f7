package coord

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
)

// scripted is a state machine that returns the outcomes that the test supplies.
type scripted struct {
	next     Outcome
	replayed []string
	loaded   bool
	reads    bool // requests produce no records
	deadline clock.Mono
}

func (s *scripted) take() Outcome {
	out := s.next
	s.next = Outcome{}
	return out
}

func (s *scripted) Handle(Times, Cluster, Request) Outcome { return s.take() }
func (s *scripted) Deleted([]metaimage.TopicRef)           {}
func (s *scripted) Writes(kmsg.Request) bool               { return !s.reads }
func (s *scripted) Tick(Times, Cluster) Outcome            { return s.take() }
func (s *scripted) SetMaxMessageBytes(int)                 {}
func (s *scripted) Loaded(Times, Cluster)                  { s.loaded = true }
func (s *scripted) Deadline() (clock.Mono, bool)           { return s.deadline, s.deadline != 0 }

func (s *scripted) Replay(rec Record, offset int64) error {
	if string(rec.Key) == "bad" {
		return errors.New("no such record")
	}
	s.replayed = append(s.replayed, fmt.Sprintf("%d:%s=%s", offset, rec.Key, rec.Value))
	return nil
}

func (s *scripted) Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
	resp.ErrorCode = int16(code)
	return resp
}

// countingLog is a Log that only counts the appended records.
type countingLog struct {
	end      int64
	refuse   error
	closed   bool   // rejects appends, and Takes returns false
	callBack func() // called inside Append
}

func (l *countingLog) Takes() bool { return !l.closed }

func (l *countingLog) TakesOf(Producer, *Marker) kafka.ErrorCode { return kafka.ErrNone }

func (l *countingLog) Append(_ Times, b Batch) (int64, error) {
	records := b.Records
	if l.refuse != nil {
		return 0, l.refuse
	}
	l.end += int64(len(records))
	if l.callBack != nil {
		l.callBack()
	}
	return l.end - 1, nil
}

type kinds struct{ seen []string }

func (k *kinds) Emit(ev event.Event) { k.seen = append(k.seen, ev.Kind()) }

type fixture struct {
	rt      *Runtime
	machine *scripted
	log     *countingLog
	events  *kinds
}

func newFixture() *fixture {
	f := &fixture{log: &countingLog{}, events: &kinds{}}
	rt, err := NewRuntime(Config{
		New:    func() Machine { f.machine = &scripted{}; return f.machine },
		Log:    f.log,
		Events: f.events, CommitTimeout: 5 * time.Second,
	})
	if err != nil {
		panic(err)
	}
	f.rt = rt
	return f
}

func (f *fixture) active() *fixture {
	f.rt.Begin(0)
	f.rt.Loaded(Times{}, nil, 0, 0)
	return f
}

func (f *fixture) handle(token Token, out Outcome) []Reply {
	if f.machine != nil {
		f.machine.next = out
	}
	return slices.Clone(f.rt.Handle(Times{}, nil, Request{Token: token, Body: kmsg.NewPtrHeartbeatRequest()}))
}

func newResponse() kmsg.Response { return kmsg.NewPtrHeartbeatResponse() }

func code(r Reply) kafka.ErrorCode {
	return kafka.ErrorCode(r.Response.(*kmsg.HeartbeatResponse).ErrorCode)
}

func records(n int) []Record { return make([]Record, n) }

func TestConfigIsComplete(t *testing.T) {
	for _, cfg := range []Config{
		{}, {New: func() Machine { return nil }, Log: &countingLog{}},
		{Log: &countingLog{}, Events: event.Discard{}, CommitTimeout: 1}, {New: func() Machine { return nil }, Events: event.Discard{}, CommitTimeout: 1},
		{New: func() Machine { return nil }, Log: &countingLog{}, Events: event.Discard{}},
	} {
		if _, err := NewRuntime(cfg); err == nil {
			t.Errorf("%+v was accepted", cfg)
		}
	}
}

// TestRejectedByState checks the error that a request gets in each state.
func TestRejectedByState(t *testing.T) {
	f := newFixture()
	expect := func(want kafka.ErrorCode) {
		t.Helper()
		got := f.handle(1, Outcome{Immediate: []Reply{{1, newResponse()}}})
		if len(got) != 1 || code(got[0]) != want {
			t.Fatalf("%s: %v, want %s", f.rt.State(), got, want)
		}
	}
	expect(kafka.ErrNotCoordinator)
	f.rt.Begin(0)
	expect(kafka.ErrCoordinatorLoadInProgress)
	f.rt.Loaded(Times{}, nil, 0, 0)
	expect(kafka.ErrNone)
	f.rt.Fail(errors.New("disk"))
	expect(kafka.ErrCoordinatorNotAvailable)
	if f.rt.Err() == nil || f.rt.Machine() != nil {
		t.Fatal("a failed Runtime must have an error and no state machine")
	}
	f.rt.Begin(0)
	expect(kafka.ErrCoordinatorLoadInProgress)
	f.rt.Unload()
	expect(kafka.ErrNotCoordinator)
}

// TestLoadedAboveHighWatermark checks that loaded records are treated as uncommitted until the high
// watermark passes them.
func TestLoadedAboveHighWatermark(t *testing.T) {
	f := newFixture()
	f.rt.Begin(3)
	if err := f.rt.Replay(Record{Key: []byte("k"), Value: []byte("v")}, 3); err != nil {
		t.Fatal(err)
	}
	f.rt.Loaded(Times{}, nil, 7, 5)
	f.log.end = 7
	if got := f.handle(1, Outcome{Replies: []Reply{{1, newResponse()}}, Barrier: true}); len(got) != 0 {
		t.Fatalf("a reply with uncommitted state was sent: %v", got)
	}
	if got := f.handle(2, Outcome{Replies: []Reply{{2, newResponse()}}}); len(got) != 1 {
		t.Fatalf("a reply without a barrier waits")
	}
	if got := f.rt.Committed(6); len(got) != 0 {
		t.Fatalf("replied at high watermark 6 of 7: %v", got)
	}
	if got := f.rt.Committed(7); len(got) != 1 || got[0].Token != 1 {
		t.Fatalf("at 7: %v", got)
	}
}

func second(s int) Times { return Times{Mono: clock.Mono(time.Duration(s) * time.Second)} }

// TestCommitTimeout checks that a reply fails if its records are not committed within
// CommitTimeout. Each reply fails at its own time, which Deadline reports.
func TestCommitTimeout(t *testing.T) {
	f := newFixture().active()
	for i, out := range []Outcome{
		{Records: records(1), Replies: []Reply{{1, newResponse()}}}, {Replies: []Reply{{2, newResponse()}}, Barrier: true},
	} {
		f.machine.next = out
		if got := f.rt.Handle(second(i), nil, Request{Token: Token(i + 1), Body: kmsg.NewPtrHeartbeatRequest()}); len(got) != 0 {
			t.Fatalf("replied before the commit: %v", got)
		}
	}
	if got := f.rt.Tick(second(4), nil); len(got) != 0 {
		t.Fatalf("timed out after only 4 s: %v", got)
	}
	for i, token := range []Token{1, 2} {
		due, ok := f.rt.Deadline()
		if !ok || due != second(5+i).Mono {
			t.Fatalf("deadline %d, %t", due, ok)
		}
		got := f.rt.Tick(second(5+i), nil)
		if len(got) != 1 || got[0].Token != token || code(got[0]) != kafka.ErrCoordinatorNotAvailable {
			t.Fatalf("at %d s: %v", 5+i, got)
		}
	}
	if due, ok := f.rt.Deadline(); ok || f.rt.Waiting() != 0 || len(f.rt.Committed(1)) != 0 {
		t.Fatalf("deadline %d, %d waiting", due, f.rt.Waiting())
	}
}

// TestFailedAppend checks that all pending requests fail, in token order.
func TestFailedAppend(t *testing.T) {
	f := newFixture().active()
	f.handle(5, Outcome{})
	f.handle(3, Outcome{Records: records(1), Replies: []Reply{{3, newResponse()}}})
	f.log.refuse = ErrTooLarge
	got := f.handle(7, Outcome{Records: records(1), Replies: []Reply{{7, newResponse()}}})
	if len(got) != 3 || got[0].Token != 3 || got[1].Token != 5 || got[2].Token != 7 {
		t.Fatalf("%v", got)
	}
	for _, r := range got {
		if code(r) != kafka.ErrCoordinatorNotAvailable {
			t.Errorf("token %d got %s", r.Token, code(r))
		}
	}
	if f.rt.State() != Failed || !errors.Is(f.rt.Err(), ErrTooLarge) {
		t.Fatalf("%s: %v", f.rt.State(), f.rt.Err())
	}
	if got := f.rt.Committed(100); len(got) != 0 {
		t.Fatalf("a failed coordinator returned %v", got)
	}
	if _, ok := f.rt.Deadline(); ok {
		t.Fatal("a failed coordinator has a deadline")
	}
}

// TestClosedLog checks that requests that may need an append are rejected before they reach the
// state machine, that the state machine's clock is paused, and that other requests are still
// handled.
func TestClosedLog(t *testing.T) {
	f := newFixture().active()
	machine := f.machine
	f.handle(1, Outcome{}) // stays pending
	machine.deadline = second(1).Mono
	f.log.closed, f.log.refuse = true, errors.New("too few replicas")
	machine.reads = true
	if got := f.handle(2, Outcome{Immediate: []Reply{{2, newResponse()}}}); len(got) != 1 || code(got[0]) != kafka.ErrNone {
		t.Fatalf("a read: %v", got)
	}
	unconfirmed := Request{Token: 2, Body: kmsg.NewPtrHeartbeatRequest(), Unconfirmed: true}
	if got := f.rt.Handle(Times{}, nil, unconfirmed); len(got) != 1 || code(got[0]) != kafka.ErrCoordinatorNotAvailable {
		t.Fatalf("an unconfirmed read: %v", got)
	}
	machine.reads = false
	write := Outcome{Records: records(1), Replies: []Reply{{1, newResponse()}}}
	if got := f.handle(3, write); len(got) != 1 || got[0].Token != 3 || code(got[0]) != kafka.ErrCoordinatorNotAvailable {
		t.Fatalf("a write: %v", got)
	}
	if at, ok := f.rt.Deadline(); ok || len(f.rt.Tick(second(5), nil)) != 0 {
		t.Fatalf("deadline %d, although the log is closed", at)
	}
	f.log.closed, f.log.refuse = false, nil
	f.rt.Tick(second(10), nil)
	if got := f.rt.Committed(1); len(got) != 1 || got[0].Token != 1 || code(got[0]) != kafka.ErrNone || f.rt.Machine() != machine {
		t.Fatalf("once it is open: %v, %s", got, f.rt.State())
	}
	if at, ok := f.rt.Deadline(); !ok || at != second(10+1).Mono {
		t.Fatalf("deadline %d, %t", at, ok)
	}
}

// TestCallsFromAppend checks that the log may call Committed or Fail from inside Append.
func TestCallsFromAppend(t *testing.T) {
	f := newFixture().active()
	f.handle(1, Outcome{Records: records(1), Replies: []Reply{{1, newResponse()}}})
	f.log.callBack = func() { f.rt.Committed(f.log.end) }
	got := f.handle(2, Outcome{Immediate: []Reply{{2, newResponse()}}, Records: records(1)})
	if len(got) != 2 || got[0].Token != 2 || got[1].Token != 1 {
		t.Fatalf("%v", got)
	}
	if got := f.handle(3, Outcome{Records: records(2), Replies: []Reply{{3, newResponse()}}}); len(got) != 1 {
		t.Fatalf("%v", got)
	}
	f.log.callBack = func() { f.rt.Fail(errors.New("disk")) }
	got = f.handle(4, Outcome{Records: records(1), Replies: []Reply{{4, newResponse()}}})
	if len(got) != 1 || code(got[0]) != kafka.ErrCoordinatorNotAvailable || f.rt.State() != Failed {
		t.Fatalf("%v in %s: %v", got, f.rt.State(), f.rt.Err())
	}
}

// TestReplayBatch loads batches with records, a control batch, gaps and an unreadable record.
func TestReplayBatch(t *testing.T) {
	f := newFixture()
	f.rt.Begin(0)
	var enc Encoder
	load := func(base int64, b []byte) {
		t.Helper()
		h, _, _, err := batch.Next(b)
		if err != nil {
			t.Fatal(err)
		}
		h.BaseOffset = base
		if err := f.rt.ReplayBatch(h, b[batch.HeaderSize:]); err != nil {
			t.Fatal(err)
		}
	}
	b, err := enc.Encode(Times{Wall: 9}, Batch{Records: []Record{{Key: []byte("a"), Value: []byte("1")}, {Key: []byte("bad")}, {Key: []byte("b")}}}, 1000)
	if err != nil {
		t.Fatal(err)
	}
	load(4, b)
	c, err := batch.EncodeControl(batch.BuilderOptions{}, 9, batch.Control{Type: batch.ControlCommit, EndTxn: &batch.EndTxnMarker{}})
	if err != nil {
		t.Fatal(err)
	}
	load(10, c)
	f.rt.Loaded(Times{}, nil, 11, 11)
	if got := fmt.Sprint(f.machine.replayed); got != "[4:a=1 6:b=]" {
		t.Errorf("replayed %s", got)
	}
	if !f.machine.loaded || fmt.Sprint(f.events.seen) != "[coordinator-record-unreadable]" {
		t.Errorf("loaded %t, events %v", f.machine.loaded, f.events.seen)
	}
	h, _, _, _ := batch.Next(b)
	h.BaseOffset = 20
	f.rt.Begin(0)
	if err := f.rt.ReplayBatch(h, b[batch.HeaderSize:len(b)-1]); err == nil {
		t.Error("a corrupt batch was loaded")
	}
}

// TestEncodeLimit checks that Fits predicts exactly which batches the log accepts, regardless of
// the codec and of the encoder's earlier use.
func TestEncodeLimit(t *testing.T) {
	recs := []Record{{Key: []byte("key"), Value: make([]byte, 300)}, {Key: []byte("k2")}}
	short := recs[1:] // no codec can shrink these records
	for codec := batch.CodecNone; codec.Valid(); codec++ {
		enc := Encoder{Codec: codec}
		if _, err := enc.Encode(Times{}, Batch{Records: short}, BatchSize(short)); err != nil {
			t.Errorf("%s: %v", codec, err)
		}
		b, err := enc.Encode(Times{Wall: 1}, Batch{Records: recs}, 10_000)
		if err != nil {
			t.Fatal(err)
		}
		if plain := BatchSize(recs); len(b) > plain || (len(b) == plain) != (codec == batch.CodecNone) {
			t.Errorf("%s: %d bytes of %d", codec, len(b), plain)
		}
		for _, limit := range []int{len(b), len(b) - 1} {
			_, err := enc.Encode(Times{}, Batch{Records: recs}, limit)
			fits := Fits(recs, limit, codec)
			if fits != (limit == len(b)) || fits == errors.Is(err, ErrTooLarge) {
				t.Errorf("%s: %d bytes where %d are allowed: fits %t, %v", codec, len(b), limit, fits, err)
			}
		}
	}
}

// TestRuntimeModel runs random outcomes, high watermark changes, failures and leadership changes.
// It checks that every token gets exactly one reply, that no reply is sent early, and that waiting
// replies stay in order.
func TestRuntimeModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := newFixture().active()
		type expectedReply struct{ after int64 }
		open := map[Token]*expectedReply{} // nil until the state machine replies
		var order []Token                  // replies that wait for the high watermark
		token, hw := Token(0), int64(0)
		took := func(replies []Reply, dropped kafka.ErrorCode) {
			for _, r := range replies {
				p, ok := open[r.Token]
				if !ok {
					t.Fatalf("token %d got two replies or was never used", r.Token)
				}
				delete(open, r.Token)
				if c := code(r); c != kafka.ErrNone {
					if c != dropped {
						t.Fatalf("token %d got %s, want %s", r.Token, c, dropped)
					}
					continue
				}
				if p == nil || p.after > hw {
					t.Fatalf("token %d got its reply at high watermark %d, expected %+v", r.Token, hw, p)
				}
				if i := slices.Index(order, r.Token); i > 0 {
					t.Fatalf("token %d got its reply before %v", r.Token, order[:i])
				} else if i == 0 {
					order = order[1:]
				}
			}
		}
		forget := func() {
			if len(open) != 0 {
				t.Fatalf("%d tokens have no reply after the state machine was dropped", len(open))
			}
			order = nil
		}
		decide := func(self Token) Outcome {
			var out Outcome
			out.Records = records(rapid.IntRange(0, 2).Draw(t, "records"))
			out.Barrier = rapid.Bool().Draw(t, "barrier")
			after := hw
			if end := f.log.end + int64(len(out.Records)); len(out.Records) > 0 || out.Barrier {
				after = end
			}
			for tok := Token(1); tok <= token; tok++ {
				if p, ok := open[tok]; !ok || p != nil || !rapid.Bool().Draw(t, "replied") {
					continue
				}
				if tok == self && rapid.Bool().Draw(t, "immediate") {
					open[tok] = &expectedReply{}
					out.Immediate = append(out.Immediate, Reply{tok, newResponse()})
					continue
				}
				open[tok] = &expectedReply{after}
				if after > hw {
					order = append(order, tok)
				}
				out.Replies = append(out.Replies, Reply{tok, newResponse()})
			}
			return out
		}
		t.Repeat(map[string]func(*rapid.T){
			"handle": func(*rapid.T) {
				if f.rt.State() != Active {
					return
				}
				token++
				open[token] = nil
				out := decide(token)
				took(f.handle(token, out), kafka.ErrNone)
			},
			"tick": func(*rapid.T) {
				if f.rt.State() == Active {
					f.machine.next = decide(0)
					took(f.rt.Tick(Times{}, nil), kafka.ErrNone)
				}
			},
			"commit": func(t *rapid.T) {
				if f.rt.State() == Active {
					hw = rapid.Int64Range(hw, f.log.end).Draw(t, "hw")
					took(f.rt.Committed(hw), kafka.ErrNone)
				}
			},
			"refuse": func(*rapid.T) {
				if f.rt.State() != Active {
					return
				}
				f.log.refuse = errors.New("no")
				f.machine.next = Outcome{Records: records(1)}
				took(f.rt.Tick(Times{}, nil), kafka.ErrCoordinatorNotAvailable)
				f.log.refuse = nil
				forget()
			},
			"fail": func(*rapid.T) {
				took(f.rt.Fail(errors.New("x")), kafka.ErrCoordinatorNotAvailable)
				forget()
			},
			"unload": func(*rapid.T) {
				took(f.rt.Unload(), kafka.ErrNotCoordinator)
				forget()
			},
			"begin": func(*rapid.T) {
				took(f.rt.Begin(0), kafka.ErrNotCoordinator)
				forget()
				f.rt.Loaded(Times{}, nil, f.log.end, hw)
			},
			"": func(t *rapid.T) {
				if f.rt.Waiting() != len(open) {
					t.Fatalf("%d wait, %d expected", f.rt.Waiting(), len(open))
				}
			},
		})
	})
}

// TestWaitingIsBounded checks that the queue space of sent replies is reclaimed.
func TestWaitingIsBounded(t *testing.T) {
	f := newFixture().active()
	for i := range Token(10_000) {
		f.handle(i+1, Outcome{Records: records(1), Replies: []Reply{{i + 1, newResponse()}}})
		if i >= 10 {
			f.rt.Committed(int64(i) - 9)
		}
	}
	if n := cap(f.rt.waiting); n > 100 {
		t.Errorf("capacity for %d waiting replies, although at most 11 waited", n)
	}
	if f.rt.Waiting() != 10 {
		t.Errorf("%d wait", f.rt.Waiting())
	}
}

func BenchmarkHandleCommitted(b *testing.B) {
	f := newFixture().active()
	body, resp := kmsg.NewPtrHeartbeatRequest(), newResponse()
	recs := records(1)
	for i := 0; b.Loop(); i++ {
		f.machine.next = Outcome{Records: recs, Replies: []Reply{{Token(i), resp}}}
		f.rt.Handle(Times{Mono: clock.Mono(time.Second)}, nil, Request{Token: Token(i), Body: body})
		if i%16 == 15 {
			f.rt.Committed(f.log.end)
		}
	}
}

func (m *scripted) Census() []Count { return nil }
