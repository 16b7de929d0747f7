package coord

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// traced is a scripted state machine that implements all optional interfaces and logs their calls.
type traced struct {
	*scripted
	f *tracedFixture
}

func (m traced) SetMaxMessageBytes(n int)          { m.f.maxMessageBytes = n }
func (m traced) Deleted(list []metaimage.TopicRef) { m.f.note("deleted %s", list[0].Name) }
func (m traced) Changed(topics []string)           { m.f.note("changed %s", topics[0]) }
func (m traced) Census() []Count                   { return []Count{{"groups", 1}} }
func (m traced) Kept(atMost int) []Kept            { return make([]Kept, atMost) }

func (m traced) Replay(rec Record, offset int64) error {
	m.f.note("%d: %s", offset, rec.Key)
	return nil
}

func (m traced) ReplayIn(txn Producer, rec Record, offset int64) error {
	m.f.note("%d: %s in %v", offset, rec.Key, txn)
	return m.scripted.Replay(rec, offset)
}

func (m traced) ReplayMarker(marker Marker, offset int64) {
	m.f.note("%d: commit=%t of %v, coordinator epoch %d", offset, marker.Commit, marker.Producer, marker.CoordinatorEpoch)
}

func (m traced) Answered(_ Times, _ Cluster, id uint64, _ kmsg.Response) Outcome {
	m.f.note("response %d", id)
	return m.take()
}

// tracedFixture is a fixture that logs the calls that its Runtime makes. It is also the Runtime's Log.
type tracedFixture struct {
	*fixture
	*countingLog
	t               *testing.T
	calls           []string
	maxMessageBytes int
	txnCode         kafka.ErrorCode // the result of TakesOf
}

func newTracedFixture(t *testing.T) *tracedFixture {
	log := &countingLog{}
	f := &tracedFixture{t: t, fixture: &fixture{log: log, events: &kinds{}}, countingLog: log}
	var err error
	f.rt, err = NewRuntime(Config{
		New: func() Machine { f.machine = &scripted{}; return traced{f.machine, f} },
		Log: f, Events: f.events, CommitTimeout: 5 * time.Second,
		Send: func(s Send) { f.note("send %d", s.ID) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *tracedFixture) note(format string, args ...any) {
	f.calls = append(f.calls, fmt.Sprintf(format, args...))
}

// wantCalls checks the calls since the previous check.
func (f *tracedFixture) wantCalls(want ...string) {
	f.t.Helper()
	if !slices.Equal(f.calls, want) {
		f.t.Fatalf("calls %q, want %q", f.calls, want)
	}
	f.calls = nil
}

func (f *tracedFixture) TakesOf(p Producer, marker *Marker) kafka.ErrorCode {
	f.note("check %v, marker=%t", p, marker != nil)
	return f.txnCode
}

func (f *tracedFixture) Append(t Times, b Batch) (int64, error) {
	switch {
	case b.Marker != nil:
		f.note("append marker of %v", b.Marker.Producer)
		f.end++
	case b.Txn != nil:
		f.note("append %d in %v", len(b.Records), *b.Txn)
	default:
		f.note("append %d", len(b.Records))
	}
	return f.countingLog.Append(t, b)
}

// TestOnlyActiveMachineIsCalled checks that notifications and queries reach the state machine only
// after it has loaded the log.
func TestOnlyActiveMachineIsCalled(t *testing.T) {
	f := newTracedFixture(t)
	for _, enter := range []func(){
		func() {},
		func() { f.rt.Begin(0) },
		func() { f.rt.Loaded(Times{}, nil, 0, 0) },
		func() { f.rt.Fail(errors.New("disk")) },
	} {
		enter()
		f.rt.Deleted([]metaimage.TopicRef{{Name: "a"}})
		f.rt.Changed([]string{"b"})
		f.rt.Answered(Times{}, nil, 1, nil)
		counts, offsets := len(f.rt.Census()), len(f.rt.Kept(2))
		if f.rt.State() == Active {
			f.wantCalls("deleted a", "changed b", "response 1")
			counts, offsets = counts-1, offsets-2
		}
		if f.wantCalls(); counts != 0 || offsets != 0 {
			t.Errorf("%s: counts %v, offsets %v", f.rt.State(), f.rt.Census(), f.rt.Kept(2))
		}
	}
}

// TestMaxMessageBytesReachesEveryMachine covers the running state machine and a reloaded one.
func TestMaxMessageBytesReachesEveryMachine(t *testing.T) {
	f := newTracedFixture(t)
	f.rt.SetMaxMessageBytes(100)
	if f.active(); f.maxMessageBytes != 100 {
		t.Errorf("a new state machine has the limit %d", f.maxMessageBytes)
	}
	if f.rt.SetMaxMessageBytes(200); f.maxMessageBytes != 200 {
		t.Errorf("the running state machine has the limit %d", f.maxMessageBytes)
	}
}
