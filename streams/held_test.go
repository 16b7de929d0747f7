package streams_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// failBad forwards records, and fails for the key "bad".
func failBad[V any](s streams.Stream[string, V]) streams.Stream[string, V] {
	return streams.Process(s, "refuse", func(c *streams.Context[string, V]) func(streams.Record[string, V]) error {
		return func(r streams.Record[string, V]) error {
			if r.Key == "bad" {
				return errors.New("a bad key")
			}
			c.Forward(r.Key, r.Value)
			return nil
		}
	})
}

func toDeadLetters(streams.Failure) streams.Decision { return streams.DeadLetter }

// TestHeldRecordFails checks that a buffered record that fails is the only dead letter. The record
// that released it and the other buffered records are still processed.
func TestHeldRecordFails(t *testing.T) {
	sum := func(a, b int64) int64 { return a + b }
	for name, hold := range map[string]func(*streams.Builder, streams.Stream[string, int64]) streams.Stream[string, int64]{
		"Sort": func(_ *streams.Builder, in streams.Stream[string, int64]) streams.Stream[string, int64] {
			return in.Sort("held", 10*time.Second)
		},
		"Suppress": func(_ *streams.Builder, in streams.Stream[string, int64]) streams.Stream[string, int64] {
			sums := streams.ReduceWindows(in.Group().Windowed(streams.Tumbling(10*time.Second).Suppress()), "held", sum)
			return streams.SelectKey(sums.ToStream(), func(w streams.Windowed[string], _ int64) string { return w.Key })
		},
		"a left join": func(b *streams.Builder, in streams.Stream[string, int64]) streams.Stream[string, int64] {
			other := streams.From(b, "other", text{}, number{})
			return streams.JoinStreams(in, other, "held", streams.Within(5*time.Second), streams.Left(func(v int64, _ *int64) int64 { return v }))
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app").WithoutWatermarks() // the topic other is silent
			failBad(hold(b, streams.From(b, "in", text{}, number{}))).To("out")
			d := streamstest.New(t, build(t, b), streamstest.OnFailure(toDeadLetters))
			in := streamstest.Input(d, "in", text{}, number{})
			in.Send("a", 1, at(1))
			in.Send("bad", 2, at(2))
			in.Send("c", 3, at(3))
			in.Send("d", 4, at(30))
			in.Send("e", 5, at(60))
			expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), "a=1@1 c=3@3 d=4@30")
			letters := streamstest.Output(d, "dead-letters", streams.Bytes{}, number{}).Read()
			if len(letters) != 1 || string(letters[0].Key[:min(3, len(letters[0].Key))]) != "bad" || letters[0].Value != 2 {
				t.Errorf("the dead letters are %s", show(letters))
			}
		})
	}
}

// TestFailedRecordMovesNoClock checks that the timestamp of a failed record closes no window.
func TestFailedRecordMovesNoClock(t *testing.T) {
	b := streams.New("app")
	windows := streams.From(b, "in", text{}, number{}).Group().Windowed(streams.Tumbling(10 * time.Second).Suppress())
	streams.AggregateWindows(windows, "shares", streams.Fold[string, int64, int64]{Add: func(_ string, v, sum int64) int64 { return sum + 12/v }}).To("out")
	d := streamstest.New(t, build(t, b), streamstest.OnFailure(toDeadLetters))
	in := streamstest.Input(d, "in", text{}, number{})
	in.Send("a", 1, at(1))
	in.Send("a", 0, at(1000))
	in.Send("a", 2, at(2))
	in.Send("a", 3, at(20))
	expect(t, show(streamstest.Output(d, "out", streams.WindowKeys[string](text{}, 10*time.Second), number{}).Read()), "a[0,10]=18@2")
}

// TestRetainedSessionsStayClosed checks that a record after a closed session starts a new session,
// so that no record is in two final results.
func TestRetainedSessionsStayClosed(t *testing.T) {
	b := streams.New("app")
	sessions := streams.From(b, "in", text{}, text{}).Group().Windowed(streams.Sessions(10 * time.Second).Retention(time.Hour).Suppress())
	streams.CountWindows(sessions, "visits").To("out")
	d := streamstest.New(t, build(t, b))
	in := streamstest.Input(d, "in", text{}, text{})
	in.Send("a", "", at(0))
	in.Send("b", "", at(12))
	in.Send("a", "", at(8))
	in.Send("c", "", at(60))
	expect(t, show(streamstest.Output(d, "out", streams.SessionKeys[string](text{}), number{}).Read()), "a[0,0]=1@0 a[8,8]=1@8 b[12,12]=1@12")
}

// TestSortKeepsHeaders checks that a record leaves Sort with its own headers, not those of the
// record that released it.
func TestSortKeepsHeaders(t *testing.T) {
	b := streams.New("app")
	streams.From(b, "in", text{}, text{}).Sort("sorted", time.Second).To("out")
	d := streamstest.New(t, build(t, b))
	in := streamstest.Input(d, "in", text{}, text{})
	in.Send("a", "1", at(1))
	in.WithHeaders(streams.Header{Key: "trace", Value: []byte("b")}, streams.Header{Key: "none"}).Send("b", "2", at(5))
	in.WithHeaders(streams.Header{Key: "trace", Value: []byte("c")}).Delete("c", at(10))
	in.Send("d", "4", at(15))
	records := streamstest.Output(d, "out", text{}, text{}).Read()
	expect(t, show(records), "a=1@1 b=2@5 c=-@10")
	got := ""
	for _, r := range records {
		got += fmt.Sprintf("%s", r.Headers)
	}
	expect(t, got, "[][{trace b} {none }][{trace c}]")
}
