package streams_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

var errUnreachable = errors.New("the database is unreachable")

// shaky is a string codec that calls fail before it decodes.
type shaky struct {
	text
	fail func(value string) error
}

func (c shaky) Decode(b []byte) (string, error) { return string(b), c.fail(string(b)) }

func neverCalled(t *testing.T) func(streams.Failure) streams.Decision {
	return func(f streams.Failure) streams.Decision {
		t.Errorf("OnFailure was called for %v", f)
		return streams.Skip
	}
}

// TestTemporaryFailures makes a codec fail three times in the middle of the input; each record must
// still be counted once. The codec then fails permanently, and the instance must still stop on
// request.
func TestTemporaryFailures(t *testing.T) {
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			id := fmt.Sprint("temporary-", atLeastOnce, "-", time.Now().UnixNano())
			seeds := brokers(t, 2, id+"-in", id+"-out")
			var failures atomic.Int32
			stuck := make(chan bool, 1)
			keys := shaky{fail: func(key string) error {
				if key == "k50" {
					select {
					case stuck <- true:
					default:
					}
				}
				if key == "k50" || key == "k30" && failures.Add(1) <= 3 {
					return streams.Temporary(errUnreachable)
				}
				return nil
			}}
			b := streams.New(id)
			streams.From(b, id+"-in", keys, text{}).With(text{}, text{}).Group().Count("counts").To(id + "-out")
			app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, AtLeastOnce: atLeastOnce, Logger: logger(t), OnFailure: neverCalled(t)})
			if err != nil {
				t.Fatal(err)
			}
			send(t, seeds, id+"-in", 0, 50)
			send(t, seeds, id+"-in", 0, 50)
			stop := start(t, app)
			want := map[string]int{}
			for i := range 50 {
				want[fmt.Sprint("k", i)] = 2
			}
			await(t, seeds, id+"-out", sortedText(want))
			send(t, seeds, id+"-in", 50, 51)
			<-stuck
			stop()
		})
	}
}

func TestFatalFailure(t *testing.T) {
	t.Parallel()
	id := fmt.Sprint("fatal-", time.Now().UnixNano())
	seeds := brokers(t, 1, id+"-in", id+"-out")
	b := streams.New(id)
	streams.From(b, id+"-in", text{}, shaky{fail: func(string) error { return streams.Fatal(errUnreachable) }}).To(id + "-out")
	app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, OnFailure: neverCalled(t)})
	if err != nil {
		t.Fatal(err)
	}
	send(t, seeds, id+"-in", 0, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := app.Run(ctx); !errors.Is(err, errUnreachable) || !strings.Contains(err.Error(), "at offset 0") {
		t.Errorf("Run returned %v", err)
	}
}

// TestTemporaryFailuresEverywhere makes each value fail once in every place that runs user code:
// where sources are ordered by timestamp, in a global table, and downstream of an operator that
// buffers records.
func TestTemporaryFailuresEverywhere(t *testing.T) {
	once := func() func(string) error {
		seen := map[string]bool{}
		return func(value string) error {
			if seen[value] {
				return nil
			}
			seen[value] = true
			return fmt.Errorf("cannot look up the key: %w", streams.Temporary(errUnreachable))
		}
	}
	b := streams.New("app").WithoutWatermarks() // one input advances the time
	byLength := func(_, v string) time.Time { return at(len(v)) }
	left := streams.From(b, "left", text{}, shaky{fail: once()}).ExtractTimestamp(byLength)
	right := streams.From(b, "right", text{}, shaky{fail: once()}).ExtractTimestamp(byLength)
	names := streams.GlobalFrom(b, "names", text{}, shaky{fail: once()})
	held := once()
	sorted := left.Merge(right).With(text{}, text{}).Sort("sorted", time.Second).Peek(func(r streams.Record[string, string]) {
		if err := held(r.Value); err != nil {
			panic(err)
		}
	})
	streams.JoinGlobal(sorted, names, func(k, _ string) string { return k }, streams.Inner(func(v, name string) string { return name + v })).To("out")
	d := streamstest.New(t, build(t, b), streamstest.OnFailure(neverCalled(t)))
	streamstest.Input(d, "names", text{}, text{}).Send("k", "Ada", at(0))
	l, r := streamstest.Input(d, "left", text{}, text{}), streamstest.Input(d, "right", text{}, text{})
	r.Send("k", "1", at(0))
	r.Send("k", "123", at(0))
	l.Send("k", "1234567", at(0))
	expect(t, show(streamstest.Output(d, "out", text{}, text{}).Read()), "k=Ada1@1 k=Ada123@3")
}
