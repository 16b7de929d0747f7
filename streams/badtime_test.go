package streams_test

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// TestExtractTimestampOfTombstone checks that a tombstone gets the time in its key, or else keeps
// its timestamp.
func TestExtractTimestampOfTombstone(t *testing.T) {
	type row struct{ At time.Time }
	for name, c := range map[string]struct {
		of   func(string, *row) time.Time
		want time.Time
	}{
		"a panic":       {func(_ string, r *row) time.Time { return r.At }, at(2)},
		"the zero time": {func(string, *row) time.Time { return time.Time{} }, at(2)},
		"1970":          {func(string, *row) time.Time { return time.UnixMilli(0) }, at(2)},
		"the key":       {func(k string, _ *row) time.Time { return at(len(k)) }, at(3)},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			streams.From(b, "in", text{}, streams.JSON[*row]{}).ExtractTimestamp(c.of).To("out")
			d := streamstest.New(t, build(t, b))
			streamstest.Input(d, "in", text{}, text{}).Delete("key", at(2))
			expect(t, fmt.Sprint(streamstest.Output(d, "out", text{}, text{}).Read()[0].Time), fmt.Sprint(c.want))
		})
	}
}

// TestExtractTimestampReplacesBadTimestamps checks that invalid timestamps are accepted, unless
// another operator uses them.
func TestExtractTimestampReplacesBadTimestamps(t *testing.T) {
	for alsoPlain, want := range map[bool]string{false: "k=1@1 k=2@2", true: ""} {
		b := streams.New("app")
		from := streams.From(b, "in", text{}, number{})
		from.Present().ExtractTimestamp(secondsInValue).To("out")
		if alsoPlain {
			from.Group().Count("n")
		}
		d := streamstest.New(t, build(t, b), streamstest.OnFailure(toDeadLetters))
		in := streamstest.Input(d, "in", text{}, number{})
		in.Send("k", 1, time.UnixMilli(-1))
		in.Send("k", 2, time.UnixMilli(math.MaxInt64))
		expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), want)
		for _, letter := range streamstest.Output(d, "dead-letters", text{}, number{}).Read() {
			expect(t, fmt.Sprint(letter.Time.UnixMilli()), "-1")
		}
	}
}

// TestExtremeTimes checks that a timestamp beyond the limits fails its record, regardless of its
// origin, and that all operators work at the limits.
func TestExtremeTimes(t *testing.T) {
	type stream = streams.Stream[string, int64]
	const limit, ages = 1 << 62, time.Duration(math.MaxInt64)
	for name, timed := range map[string]func(stream) stream{
		"timestamp": func(s stream) stream { return s },
		"ExtractTimestamp": func(s stream) stream {
			return s.ExtractTimestamp(func(_ string, ms int64) time.Time { return time.UnixMilli(ms) })
		},
		"ForwardAt": func(s stream) stream {
			return streams.Process(s, "at", func(c *streams.Context[string, int64]) func(streams.Record[string, int64]) error {
				return func(r streams.Record[string, int64]) error {
					c.ForwardAt(r.Key, r.Value, time.UnixMilli(r.Value))
					return nil
				}
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			if name == "ForwardAt" { // a watermark follows the times of the input
				b.WithoutWatermarks()
			}
			s := timed(streams.From(b, "in", text{}, number{}))
			add := func(_ string, ms, n int64) int64 {
				if ms > limit {
					t.Fatalf("a record of the time %d is in a window", ms)
				}
				return n + 1
			}
			for i, w := range []streams.Windows{streams.Tumbling(time.Minute), streams.Hopping(ages, ages/2), streams.Sliding(ages), streams.Sessions(ages)} {
				fold := streams.Fold[string, int64, int64]{Add: add, Merge: func(_ string, a, b int64) int64 { return a + b }}
				streams.AggregateWindows(s.Group().Windowed(w.Grace(ages).Retention(ages).Suppress()), fmt.Sprint("w", i), fold).To(fmt.Sprint("w", i))
			}
			streams.JoinStreams(s, s, "join", streams.Within(ages).Grace(ages), streams.Inner(func(a, _ int64) int64 { return a })).To("joined")
			s.Sort("sort", ages).To("sorted")
			ticking(s, false)
			var failed []string
			d := streamstest.New(t, build(t, b), streamstest.OnFailure(func(f streams.Failure) streams.Decision {
				failed = append(failed, f.Err.Error())
				return streams.Skip
			}))
			for _, ms := range []int64{0, math.MaxInt64, math.MinInt64, limit} {
				stamp := noon
				if name == "timestamp" {
					stamp = time.UnixMilli(ms)
				}
				streamstest.Input(d, "in", text{}, number{}).Send("k", ms, stamp)
			}
			expect(t, fmt.Sprint(failed), "[the timestamp of the record is 9223372036854775807 ms after 1970, and the limit is 2^62 ms "+
				"the timestamp of the record is before 1970 (-9223372036854775808 ms)]")
			for topic, want := range map[string]int{"w0": 1, "w1": 1, "w2": 1, "w3": 1, "joined": 2, "sorted": 1} {
				if n := len(streamstest.Output(d, topic, streams.Bytes{}, number{}).Read()); n != want {
					t.Errorf("%s has %d records, not %d", topic, n, want)
				}
			}
		})
	}
}
