package state

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

func batches() *rapid.Generator[[]Batch] {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Batch {
		first := rapid.Int64Range(0, 20).Draw(t, "first")
		return Batch{
			first, first + rapid.Int64Range(0, 9).Draw(t, "more"), rapid.SampledFrom([]Delivery{Available, Acknowledged, Archiving, Archived}).Draw(t, "state"),
			rapid.Int16Range(1, 3).Draw(t, "count"), rapid.Int64Range(0, 1).Draw(t, "due"),
		}
	}), 0, 5)
}

// byOffset returns the most advanced state of each offset.
func byOffset(start int64, list []Batch) map[int64]Batch {
	out := map[int64]Batch{}
	for _, b := range list {
		for o := max(b.First, start); o <= b.Last; o++ {
			if old, ok := out[o]; !ok || progress(b, old) > 0 {
				out[o] = Batch{o, o, b.State, b.Count, b.DueMs}
			}
		}
	}
	return out
}

// The result of writes depends neither on their order nor on repetitions, and it can be stored.
func TestWritesOnlyAdvance(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := Snapshot{Start: rapid.Int64Range(0, 9).Draw(t, "start a"), Batches: batches().Draw(t, "a")}
		b := Snapshot{Start: rapid.Int64Range(0, 9).Draw(t, "start b"), Complete: 3, Batches: batches().Draw(t, "b")}
		ab, bab := Snapshot{}.advanced(a).advanced(b), Snapshot{}.advanced(b).advanced(a).advanced(b)
		if !reflect.DeepEqual(ab, bab) || !reflect.DeepEqual(byOffset(0, ab.Batches), byOffset(ab.Start, append(a.Batches, b.Batches...))) {
			t.Fatalf("%+v, in another order %+v", ab, bab)
		}
		key := Key{Group: "g"}
		e, err := Decode((&stored{Snapshot: ab}).record(key, 1))
		if e.Batches = append([]Batch{}, e.Batches...); err != nil || e.Key != key || !reflect.DeepEqual(e.Snapshot, ab) {
			t.Fatalf("decoded %+v, %v", e, err)
		}
	})
}

func FuzzDecode(f *testing.F) {
	r := (&stored{Snapshot: Snapshot{Batches: []Batch{{Last: 3, DueMs: 7}}}}).record(Key{Group: "g"}, 1)
	f.Add(r.Key, r.Value)
	f.Add(r.Key, r.Value[:41])
	f.Add(r.Key[:3], []byte{})
	f.Fuzz(func(_ *testing.T, key, value []byte) { _ = New().Replay(coord.Record{Key: key, Value: value}, 0) })
}

// oneTopic is a cluster with one topic of one partition, if exists is true.
type oneTopic struct {
	coord.Cluster
	exists bool
}

func (o oneTopic) Name(kafka.UUID) (string, bool) { return "t", o.exists }
func (oneTopic) Partitions(string) int            { return 1 }

func TestFencingAndReplay(t *testing.T) {
	m, replayed := New(), New()
	m.SetMaxMessageBytes(0)
	apply := func(out coord.Outcome) {
		for _, r := range out.Records {
			if err := replayed.Replay(r, 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i, step := range []struct {
		verb  kmsg.Key
		op    Snapshot
		code  kafka.ErrorCode
		start int64
	}{
		{kmsg.InitializeShareGroupState, Snapshot{StateEpoch: 2, Start: None}, kafka.ErrNone, None},
		{kmsg.WriteShareGroupState, Snapshot{StateEpoch: 2, Start: 7}, kafka.ErrNone, 7},
		{kmsg.InitializeShareGroupState, Snapshot{StateEpoch: 2, Start: None}, kafka.ErrNone, 7}, // a delayed repetition
		{kmsg.ReadShareGroupState, Snapshot{LeaderEpoch: 1}, kafka.ErrNone, 7},
		{kmsg.WriteShareGroupState, Snapshot{StateEpoch: 2, Start: 9}, kafka.ErrFencedLeaderEpoch, 7},
		{kmsg.InitializeShareGroupState, Snapshot{StateEpoch: 3, Start: 1}, kafka.ErrNone, 1},
		{kmsg.WriteShareGroupState, Snapshot{StateEpoch: 2, LeaderEpoch: 1, Start: 9}, kafka.ErrFencedStateEpoch, 1},
		{kmsg.WriteShareGroupState, Snapshot{StateEpoch: 3, Start: 9}, kafka.ErrFencedLeaderEpoch, 1},
		{kmsg.WriteShareGroupState, Snapshot{StateEpoch: 3, LeaderEpoch: 1, Batches: []Batch{{State: 9}}}, kafka.ErrInvalidRequest, 1},
	} {
		key := Key{Group: "g"}
		out := m.Handle(coord.Times{}, oneTopic{exists: true}, coord.Request{Body: &Call{Op: Op{step.verb, key, step.op}}})
		apply(out)
		if code := out.Replies[0].Response.(*Reply).Result.Code; code != step.code || m.states[key].Start != step.start || replayed.states[key].Start != step.start {
			t.Fatalf("step %d: %s with state %+v, replayed %+v", i, code, m.states[key], replayed.states[key])
		}
	}
	m.Deleted(nil)
	apply(m.Tick(coord.Times{}, oneTopic{}))
	if _, due := m.Deadline(); due || len(m.states)+len(replayed.states) > 0 {
		t.Error("the state of a deleted topic remains")
	}
}
