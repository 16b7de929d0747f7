package streams_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

type textItem = streams.Item[string, string]

// concatenate emits the values of each run. check may fail for a value.
func concatenate(s streams.Stream[string, string], check func(value string)) streams.Stream[string, string] {
	return streams.Gather(s, streams.Runs{}, func(_ streams.Task, emit func(textItem)) func([]textItem) {
		return func(run []textItem) {
			var values []string
			for _, it := range run {
				check(it.Value)
				values = append(values, it.Value)
			}
			emit(textItem{Key: run[0].Key, Value: strings.Join(values, " "), Time: run[0].Time})
		}
	}).With(text{}, text{})
}

func failOn(bad string) func(string) {
	return func(value string) {
		if value == bad {
			panic(bad)
		}
	}
}

func TestGatheredRecordsFailAlone(t *testing.T) {
	b := streams.New("app")
	in := streams.From(b, "in", text{}, text{})
	concatenate(in, failOn("later")).To("out")
	in.Peek(func(r streams.Record[string, string]) { failOn("sibling")(r.Value) }) // after the record was gathered
	d := streamstest.New(t, build(t, b), streamstest.OnFailure(func(streams.Failure) streams.Decision { return streams.DeadLetter }))
	d.Backlog(func() {
		for i, r := range [][2]string{{"a", "1"}, {"b", "2"}, {"a", "sibling"}, {"b", "later"}, {"a", "3"}, {"b", "4"}} {
			streamstest.Input(d, "in", text{}, text{}).SendBytes([]byte(r[0]), []byte(r[1]), at(i))
		}
	})
	for topic, want := range map[string][]string{"out": {"1 3", "2", "4"}, "dead-letters": {"sibling", "later"}} {
		var got []string
		for _, r := range streamstest.Output(d, topic, text{}, text{}).Read() {
			got = append(got, r.Value)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has %q, want %q", topic, got, want)
		}
	}
}

func TestGatherLimitsItsMemory(t *testing.T) {
	b := streams.New("app")
	concatenate(streams.From(b, "in", text{}, text{}), func(string) {}).To("out")
	d := streamstest.New(t, build(t, b))
	d.Backlog(func() {
		for i := range 20 {
			streamstest.Input(d, "in", text{}, text{}).SendBytes([]byte("k"), make([]byte, 1<<20), at(i))
		}
	})
	for _, r := range streamstest.Output(d, "out", text{}, text{}).Read() {
		if len(r.Value) > 9<<20 {
			t.Errorf("the task held %d bytes", len(r.Value))
		}
	}
}

// TestPacksUnderFaults commits and crashes within packs, and compares the results with those of single records.
func TestPacksUnderFaults(t *testing.T) {
	run := func(packed bool, options ...streamstest.Option) (results []string, records int) {
		b := streams.New("app")
		in := streams.From(b, "in", streams.Bytes{}, streams.Bytes{})
		repartition := in.Repartition
		if packed {
			repartition = in.RepartitionPacked
		}
		repartition("r", 3).To("out")
		d := streamstest.New(t, build(t, b), options...)
		d.Backlog(func() {
			for i := range 300 {
				fields := [][]byte{nil, {}, fmt.Append(nil, i), fmt.Append(nil, i%4), make([]byte, 300*i)}
				streamstest.Input(d, "in", streams.Bytes{}, streams.Bytes{}).WithHeaders(slices.Repeat([]streams.Header{{Key: "h", Value: fields[i%3]}}, i%2)...).
					SendBytes(fields[i%4], fields[i%5], at(i*37%101))
			}
		})
		for _, r := range streamstest.Output(d, "out", streams.Bytes{}, streams.Bytes{}).Read() {
			results = append(results, fmt.Sprintf("%q %t %d %.9q %t %d %#v", r.Key, r.NoKey, len(r.Value), r.Value, r.Null, r.Time.UnixMilli(), append([]streams.Header{}, r.Headers...)))
		}
		slices.Sort(results)
		return results, len(streamstest.Output(d, "app-r-repartition", streams.Bytes{}, streams.Bytes{}).Read())
	}
	want, singles := run(false)
	for seed := range uint64(10) {
		got, packs := run(true, streamstest.Faults(seed))
		if len(got) != len(want) || packs >= singles {
			t.Fatalf("seed %d: got %d results from %d packs, want %d results", seed, len(got), packs, len(want))
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d: got %.200s, want %.200s", seed, got[i], want[i])
			}
		}
	}
}

// TestRejectedRowOfAPack lets the cluster reject the result of one row, and lets another row fail temporarily when
// it is forwarded before a commit. Only the first one is missing from the results.
func TestRejectedRowOfAPack(t *testing.T) {
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		t.Run(name, func(t *testing.T) {
			id := fmt.Sprint("pack-", atLeastOnce, "-", time.Now().UnixNano())
			seeds, b := brokers(t, 1, id+"-in", id+"-out"), streams.New(id)
			in := streams.Map(streams.From(b, id+"-in", text{}, text{}), func(k, _ string) (string, string) { return "all", k })
			var failed atomic.Bool
			runs := concatenate(in.With(text{}, text{}).RepartitionPacked("r", 0), func(value string) {
				if value == "k25" && !failed.Swap(true) {
					panic(streams.Temporary(errors.New("not yet")))
				}
			})
			streams.MapValues(runs, func(values string) string {
				if strings.Contains(values, "k13") { // just below the limit, so only a bisection finds it
					return values + strings.Repeat(" ", 1_048_588-61-len("all")-1-len(values))
				}
				return values
			}).With(text{}, text{}).To(id + "-out")
			app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, AtLeastOnce: atLeastOnce, Logger: logger(t),
				Client:    []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())},
				OnFailure: func(streams.Failure) streams.Decision { return streams.Skip }})
			if err != nil {
				t.Fatal(err)
			}
			send(t, seeds, id+"-in", 0, 30)
			start(t, app)
			var got []string
			for n := 1; !slices.Contains(got, "k29"); n++ {
				got = nil
				records := read(t, seeds, n, id+"-out")
				for _, r := range records {
					got = append(got, strings.Fields(string(r.Value))...)
				}
				n = len(records)
			}
			slices.Sort(got)
			if atLeastOnce {
				got = slices.Compact(got)
			}
			if len(got) != 29 || slices.Contains(got, "k13") || len(slices.Compact(slices.Clone(got))) != 29 {
				t.Errorf("got %q", got)
			}
		})
	}
}

// TestGatherLimitsTheWritesOfADrain gathers small records that each write 1 MiB. No commit can interrupt a drain.
func TestGatherLimitsTheWritesOfADrain(t *testing.T) {
	b, store := streams.New("app"), streams.RawStore{Name: "large"}
	held, heldMax, state := 0, 0, make([]byte, 1<<20)
	in := streams.From(b, "in", text{}, text{}).Peek(func(streams.Record[string, string]) {
		held++
		heldMax = max(heldMax, held)
	})
	streams.Gather(in, streams.Runs{}, func(task streams.Task, _ func(textItem)) func([]textItem) {
		return func(run []textItem) {
			held -= len(run)
			task.Open(store).Put([]byte("k"), state)
		}
	}, store)
	d := streamstest.New(t, build(t, b))
	d.Backlog(func() {
		for i := range 100 {
			streamstest.Input(d, "in", text{}, text{}).SendBytes(fmt.Append(nil, i), []byte("v"), at(i))
		}
	})
	if held != 0 || heldMax < 2 || heldMax > 16 {
		t.Errorf("the task held up to %d records, and still holds %d", heldMax, held)
	}
}
