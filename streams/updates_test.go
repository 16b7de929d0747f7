package streams_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// withAndWithoutFaults runs f without faults and with several fault schedules.
func withAndWithoutFaults(t *testing.T, topology *streams.Topology, f func(*testing.T, *streamstest.Driver)) {
	t.Run("no faults", func(t *testing.T) { f(t, streamstest.New(t, topology)) })
	for seed := range uint64(5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { f(t, streamstest.New(t, topology, streamstest.Faults(seed))) })
	}
}

func TestRowThatStaysInItsGroupIsOneUpdate(t *testing.T) {
	b := streams.New("app")
	rows := streams.TableFrom(b, "in", text{}, text{})
	streams.GroupTable(rows, func(_, v string) (string, string) { return v[:1], v }).Count("count").To("out")
	withAndWithoutFaults(t, build(t, b), func(t *testing.T, d *streamstest.Driver) {
		in, want := streamstest.Input(d, "in", text{}, text{}), ""
		for i := range 50 {
			in.Send("row", fmt.Sprint("a", i), at(i))
			want += fmt.Sprintf("a=1@%d ", i)
		}
		in.Send("row", "b", at(50))
		in.Delete("row", at(51))
		expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), want+"a=0@50 b=1@50 b=0@51")
	})
}

// A failure in one half of the update does not discard the other half.
func TestFailedAdditionStillRemovesTheOldRow(t *testing.T) {
	b := streams.New("app")
	rows := streams.GroupTable(streams.TableFrom(b, "in", text{}, number{}), func(_ string, v int64) (string, int64) { return "all", v })
	streams.Aggregate(rows, "sum", streams.Fold[string, int64, int64]{
		Add:    func(_ string, v, sum int64) int64 { return sum + 100/v },
		Remove: func(_ string, v, sum int64) int64 { return sum - 100/v },
	}).To("out")
	d := streamstest.New(t, build(t, b), streamstest.OnFailure(func(streams.Failure) streams.Decision { return streams.Skip }))
	in := streamstest.Input(d, "in", text{}, number{})
	in.Send("row", 5, at(1))
	in.Send("row", 0, at(2))
	expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), "all=20@1 all=0@2")
	expect(t, fmt.Sprint(d.Stats().Failed), "1")
}

// countByValue counts the rows of a table by their printed value.
func countByValue[K, V any](t streams.Table[K, V]) {
	streams.GroupTable(t, func(_ K, v V) (string, string) { return fmt.Sprint(v), "" }).Count("by-value").To("out")
}

func TestAggregatorMayModifyInPlace(t *testing.T) {
	type tally = map[string]int
	fold := streams.Fold[string, string, tally]{
		Init:  func() tally { return tally{} },
		Add:   func(_, v string, a tally) tally { a[v]++; return a },
		Merge: func(_ string, a, b tally) tally { a["x"] += b["x"]; return a },
	}
	windows := func(w streams.Windows) func(streams.Grouped[string, string]) {
		return func(g streams.Grouped[string, string]) {
			countByValue(streams.AggregateWindows(g.Windowed(w.Grace(time.Hour)), "a", fold))
		}
	}
	for name, c := range map[string]struct {
		aggregate func(streams.Grouped[string, string])
		want      string
	}{
		"table":    {func(g streams.Grouped[string, string]) { countByValue(streams.Aggregate(g, "a", fold)) }, "map[map[x:1]:0 map[x:2]:0 map[x:3]:0 map[x:4]:1]"},
		"tumbling": {windows(streams.Tumbling(time.Minute)), "map[map[x:1]:0 map[x:2]:0 map[x:3]:0 map[x:4]:1]"},
		"sessions": {windows(streams.Sessions(2 * time.Second)), "map[map[x:1]:0 map[x:3]:0 map[x:4]:1]"},
		"bytes": {func(g streams.Grouped[string, string]) {
			countByValue(streams.Aggregate(g, "a", streams.Fold[string, string, []byte]{
				Init: func() []byte { return []byte{0} },
				Add:  func(_, _ string, a []byte) []byte { a[0]++; return a },
			}))
		}, "map[[1]:0 [2]:0 [3]:0 [4]:1]"},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			streams.Use(b, streams.JSON[tally]{})
			c.aggregate(streams.From(b, "in", text{}, text{}).Group())
			withAndWithoutFaults(t, build(t, b), func(t *testing.T, d *streamstest.Driver) {
				for _, second := range []int{0, 4, 2, 3} {
					streamstest.Input(d, "in", text{}, text{}).Send("k", "x", at(second))
				}
				expect(t, fmt.Sprint(streamstest.Latest(streamstest.Output(d, "out", text{}, number{}))), c.want)
			})
		})
	}
}

func TestNilKeyIsNull(t *testing.T) {
	key := func(v string) []byte {
		if v == "nil" {
			return nil
		}
		return []byte(strings.TrimPrefix(v, "empty"))
	}
	type source = streams.Stream[string, string]
	type group = streams.Grouped[[]byte, string]
	for name, rekey := range map[string]func(source) group{
		"SelectKey": func(s source) group { return streams.GroupBy(s, func(_, v string) []byte { return key(v) }) },
		"Map": func(s source) group {
			return streams.Map(s, func(_, v string) ([]byte, string) { return key(v), v }).Group()
		},
		"GroupTable": func(s source) group {
			return streams.GroupTable(s.ToTable("rows"), func(_, v string) ([]byte, string) { return key(v), v })
		},
		"Process": func(s source) group {
			return streams.Process(s, "p", func(c *streams.Context[[]byte, string]) func(streams.Record[string, string]) error {
				return func(r streams.Record[string, string]) error { c.Forward(key(r.Value), r.Value); return nil }
			}).Group()
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			rekey(streams.From(b, "in", text{}, text{})).Count("count").To("out")
			d := streamstest.New(t, build(t, b))
			for i, v := range []string{"nil", "empty", "a"} {
				streamstest.Input(d, "in", text{}, text{}).Send(v, v, at(i))
			}
			expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), "=1@1 a=1@2")
			expect(t, fmt.Sprint(d.Stats().Dropped), "1")
		})
	}
}

func TestKeyOfAnInterfaceType(t *testing.T) {
	b := streams.New("app")
	streams.Use(b, streams.JSON[any]{})
	keys := map[string]any{"string": "k", "nil": nil, "nil slice": []int(nil)}
	streams.GroupBy(streams.From(b, "in", text{}, text{}), func(_, v string) any { return keys[v] }).Count("count").To("out")
	d := streamstest.New(t, build(t, b))
	for _, v := range []string{"string", "nil", "nil slice"} {
		streamstest.Input(d, "in", text{}, text{}).Send("k", v, at(1))
	}
	expect(t, show(streamstest.Output(d, "out", text{}, number{}).Read()), `"k"=1@1`)
}

func header(key, value string) streams.Header { return streams.Header{Key: key, Value: []byte(value)} }

// showHeaders prints the headers of the records in a topic.
func showHeaders(d *streamstest.Driver, topic string) string {
	var all []string
	for _, r := range streamstest.Output(d, topic, streams.Bytes{}, streams.Bytes{}).Read() {
		all = append(all, fmt.Sprintf("%s", r.Headers))
	}
	return strings.Join(all, " ")
}

func TestBufferedResultsKeepTheirHeaders(t *testing.T) {
	b := streams.New("app").WithoutWatermarks() // the topic other is silent
	in, other := streams.From(b, "in", text{}, text{}), streams.From(b, "other", text{}, text{})
	streams.JoinStreams(in, other, "join", streams.Within(5*time.Second), streams.Left(func(l string, _ *string) string { return l })).To("unmatched")
	streams.CountWindows(in.Group().Windowed(streams.Tumbling(10*time.Second).Suppress()), "tumbling").To("tumbling")
	streams.CountWindows(in.Group().Windowed(streams.Sessions(10*time.Second).Suppress()), "sessions").To("sessions")
	topology := build(t, b)
	for _, between := range []func(*streamstest.Driver){func(*streamstest.Driver) {}, func(d *streamstest.Driver) { d.Stats() }, (*streamstest.Driver).Restart} {
		withAndWithoutFaults(t, topology, func(t *testing.T, d *streamstest.Driver) {
			in := streamstest.Input(d, "in", text{}, text{})
			in.WithHeaders(header("id", "a1")).Send("a", "", at(1))
			in.WithHeaders(header("id", "b1")).Send("b", "", at(2))
			between(d)
			in.WithHeaders(header("id", "a2")).Send("a", "", at(3))
			in.Send("b", "", at(4))
			between(d)
			in.WithHeaders(header("id", "c")).Send("c", "", at(100))
			expect(t, showHeaders(d, "unmatched"), "[{id a1}] [{id b1}] [{id a2}] []")
			expect(t, showHeaders(d, "tumbling"), "[{id a2}] []")
			expect(t, showHeaders(d, "sessions"), "[{id a2}] []")
		})
	}
}

func TestHeaderEditStaysInItsBranch(t *testing.T) {
	b := streams.New("app")
	in := streams.From(b, "in", text{}, text{})
	in.To("before")
	in.Peek(func(r streams.Record[string, string]) { r.Headers[0].Value[0] = 'p' }).To("peek")
	streams.Process(in, "p", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
		return func(r streams.Record[string, string]) error {
			c.Forward(r.Key, r.Value)
			r.Headers[0].Key = "edited"
			c.Forward(r.Key, r.Value)
			return nil
		}
	}).To("process")
	in.To("after")
	d := streamstest.New(t, build(t, b))
	streamstest.Input(d, "in", text{}, text{}).WithHeaders(header("id", "1")).Send("k", "v", at(1))
	expect(t, showHeaders(d, "before"), "[{id 1}]")
	expect(t, showHeaders(d, "peek"), "[{id p}]")
	expect(t, showHeaders(d, "process"), "[{id 1}] [{edited 1}]")
	expect(t, showHeaders(d, "after"), "[{id 1}]")
}

func TestFilteredRowLeavesNoTrace(t *testing.T) {
	b := streams.New("app")
	small := streams.TableFrom(b, "in", text{}, number{}).Filter(func(_ string, v int64) bool { return v < 10 })
	streams.MapValues(small.ToStream(), func(v int64) int64 { return v }).To("values")
	streams.JoinTables(streams.TableFrom(b, "other", text{}, number{}), small, streams.Left(func(l int64, _ *int64) int64 { return l })).To("joined")
	d := streamstest.New(t, build(t, b))
	streamstest.Input(d, "in", text{}, number{}).Send("k", 1, at(1))
	streamstest.Input(d, "in", text{}, number{}).Send("k", 99, at(9))
	streamstest.Input(d, "other", text{}, number{}).Send("k", 5, at(2))
	expect(t, show(streamstest.Output(d, "values", text{}, number{}).Read()), "k=1@1 k=0@9")
	expect(t, show(streamstest.Output(d, "joined", text{}, number{}).Read()), "k=5@2")
}
