package receive

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/relay/bundle"
	"github.com/moldau/moldau/clock"
)

const timeout = 1500 * time.Millisecond

// follower drives a Machine. Each bundle's content is its number, repeated.
type follower struct {
	*Machine[string]
	t   *testing.T
	now clock.Mono
}

func content(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 4) }

func id(n int) bundle.ID { return bundle.ID{Number: uint64(n)} }

func reference(bundles ...int) *bundle.Reference {
	if len(bundles) == 0 {
		return nil
	}
	ref := &bundle.Reference{}
	var parts [][]byte
	for _, n := range bundles {
		ref.Pieces = append(ref.Pieces, bundle.Piece{Bundle: id(n), Offset: 1, Length: 2})
		parts = append(parts, content(n)[1:3])
	}
	ref.Checksum = bundle.Checksum(parts...)
	return ref
}

func newFollower(t *testing.T) *follower {
	f := &follower{Machine: New[string](timeout), t: t}
	f.probes()
	return f
}

func (f *follower) probes() {
	f.t.Helper()
	f.wantMode(bundle.ModeProbe)
	f.Probe(f.now, reference(0))
	f.arrives(0)
	f.want("")
	f.wantMode(bundle.ModeStore)
}

// receives adds a response, whose name starts with the letter of its partition.
func (f *follower) receives(name string, bundles ...int) {
	f.Receive(f.now, Response[string]{Partition: kafka.TopicPartition{Partition: int32(name[0])}, Reference: reference(bundles...), Value: name})
}

func (f *follower) arrives(n int) {
	f.Uploaded(f.now, bundle.Whole(id(n), 4))
	f.Downloaded(f.now, id(n), [][]byte{content(n)}, nil)
}

// want runs a step and checks its deliveries. A lost response has a question mark.
func (f *follower) want(names string) Ready[string] {
	f.t.Helper()
	ready := f.Step(f.now)
	var got []string
	for _, d := range ready.Deliveries {
		if d.Reference != nil && d.Records == nil {
			d.Value += "?"
		}
		got = append(got, d.Value)
	}
	if strings.Join(got, " ") != names {
		f.t.Fatalf("delivered %q, want %q", got, names)
	}
	return ready
}

func (f *follower) wantMode(mode bundle.Mode) {
	f.t.Helper()
	if f.Fallback().Grant().Mode != mode {
		f.t.Fatalf("the grant is %+v, want the mode %d", f.Fallback().Grant(), mode)
	}
}

func TestOrder(t *testing.T) {
	f := newFollower(t)
	f.receives("a1", 1)
	f.receives("a2")
	f.receives("a3", 2)
	f.receives("b1", 2)
	f.receives("c1")
	f.receives("d1", 1, 2)
	f.want("c1")
	f.arrives(2)
	ready := f.want("b1")
	if len(ready.Downloads) != 1 {
		t.Errorf("one bundle has the downloads %v", ready.Downloads)
	}
	f.arrives(1)
	f.want("a1 a2 a3 d1")
}

func TestEachFailureReleasesAllResponses(t *testing.T) {
	errStore := errors.New("unavailable")
	download := func(size uint32, data []byte, err error) func(*follower) {
		return func(f *follower) {
			f.Uploaded(f.now, bundle.Whole(id(1), size))
			f.Downloaded(f.now, id(1), [][]byte{data}, err)
		}
	}
	for _, c := range []struct {
		name string
		fail func(*follower)
		want error
	}{
		{"upload", download(0, nil, nil), ErrUpload},
		{"download", download(4, nil, errStore), errStore},
		{"short", download(4, []byte{1}, nil), ErrCorrupt},
		{"flipped", download(4, []byte{1, 0, 1, 1}, nil), ErrCorrupt},
		{"out of range", download(2, []byte{1, 1}, nil), ErrCorrupt},
		{"budget", download(budgetBytes+1, nil, nil), ErrBudget},
		{"late", func(f *follower) { f.now = f.now.Add(timeout) }, ErrLate},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFollower(t)
			f.receives("a1", 1)
			f.receives("a2")
			f.receives("b1", 2)
			if f.want("").Wait != timeout {
				t.Error("the wait is not the timeout")
			}
			c.fail(f)
			ready := f.want("a1? a2 b1?")
			if ready.Failure != c.want {
				t.Errorf("the cause is %v", ready.Failure)
			}
			f.wantMode(bundle.ModeNetwork)
			f.receives("a3", 3) // the leader has not seen the new grant yet
			f.want("a3?")
		})
	}
}

func TestBackoff(t *testing.T) {
	f := &follower{Machine: New[string](timeout), t: t}
	fail := func() time.Duration {
		f.Probe(f.now, reference(1))
		f.receives("a", 1)
		f.Uploaded(f.now, bundle.Upload{Bundle: id(1)})
		wait := f.want("a?").Wait
		f.now = f.now.Add(wait)
		f.want("")
		return wait
	}
	var waits []time.Duration
	for range 5 {
		waits = append(waits, fail())
	}
	f.probes()
	waits = append(waits, fail()) // a good probe alone does not end the outage
	lasted, failing := f.Fallback().Outage(f.now)
	if !failing || lasted != 52500*time.Millisecond || f.Fallback().Grant().Attempt != 7 {
		t.Errorf("the outage has lasted %v, with the state %+v", lasted, f.Fallback())
	}
	_, failing = f.Fallback().Outage(f.now.Add(time.Minute))
	if failing {
		t.Error("the outage continues without probes")
	}
	f.probes()
	f.now = f.now.Add(time.Minute)
	waits = append(waits, fail())
	if fmt.Sprint(waits) != "[1.5s 3s 6s 12s 15s 15s 1.5s]" {
		t.Errorf("the backoffs are %v", waits)
	}
}

// In any order of events, each response is delivered once, in order, within the timeout, and with its own
// records or none.
func TestRandomEvents(t *testing.T) {
	for seed := range uint64(300) {
		draw := rand.New(rand.NewPCG(seed, 0))
		f := newFollower(t)
		waiting := map[byte][]string{}
		arrival := map[string]clock.Mono{}
		for i := range 300 {
			n := i/20 + draw.IntN(2)
			switch draw.IntN(8) {
			case 0:
				f.Probe(f.now, reference(n))
			case 1, 2, 3:
				f.arrives(n)
			case 4:
				f.Uploaded(f.now, bundle.Whole(id(n), 4))
				f.Downloaded(f.now, id(n), [][]byte{content(n + draw.IntN(8)/7)}, nil)
			default:
				name := fmt.Sprintf("%c%d", 'a'+draw.IntN(3), i)
				waiting[name[0]] = append(waiting[name[0]], name)
				arrival[name] = f.now
				f.receives(name, []int{n, n + 1}[:draw.IntN(3)]...)
			}
			wait := f.check(seed, waiting, arrival)
			f.now = f.now.Add(min(wait, time.Duration(draw.IntN(100))*time.Millisecond))
			f.check(seed, waiting, arrival)
		}
		for len(arrival) > 0 {
			f.now = f.now.Add(f.check(seed, waiting, arrival))
		}
		if len(f.queues)+len(f.order) > 0 || f.probe == nil && len(f.bundles) > 0 {
			t.Fatalf("seed %d: the machine keeps %+v", seed, f.Machine)
		}
	}
}

func (f *follower) check(seed uint64, waiting map[byte][]string, arrival map[string]clock.Mono) time.Duration {
	ready := f.Step(f.now)
	for _, d := range ready.Deliveries {
		queue := waiting[d.Value[0]]
		if slices.Index(queue, d.Value) != 0 || f.now.Sub(arrival[d.Value]) > timeout {
			f.t.Fatalf("seed %d: %s is delivered after %v, while %v wait", seed, d.Value, f.now.Sub(arrival[d.Value]), queue)
		}
		if d.Records != nil && bundle.Checksum(d.Records...) != d.Reference.Checksum {
			f.t.Fatalf("seed %d: %s has other records", seed, d.Value)
		}
		waiting[d.Value[0]] = queue[1:]
		delete(arrival, d.Value)
	}
	return ready.Wait
}

func TestWaitingRecordsCountTowardsTheLimit(t *testing.T) {
	f := newFollower(t)
	f.Limit(100)
	records := func(name string) {
		f.Receive(f.now, Response[string]{Partition: kafka.TopicPartition{Partition: 'a'}, Bytes: 60, Value: name})
	}
	f.receives("a1", 1)
	records("a2")
	f.arrives(1)
	f.want("a1 a2")
	f.receives("a3", 2)
	records("a4")
	f.want("")
	records("a5")
	if ready := f.want("a3? a4 a5"); !errors.Is(ready.Failure, ErrBudget) {
		t.Errorf("the cause is %v", ready.Failure)
	}
}
