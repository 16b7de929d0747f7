package streams_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

func byValue(s streams.Stream[string, string]) streams.Stream[string, string] {
	return streams.SelectKey(s, func(_, v string) string { return v })
}

func finalCounts(s streams.Stream[string, string], name string, size time.Duration) streams.Stream[string, int64] {
	counts := streams.CountWindows(s.Group().Windowed(streams.Tumbling(size).Suppress()), name).ToStream()
	return streams.SelectKey(counts, func(w streams.Windowed[string], _ int64) string { return w.Key })
}

// TestNoOperatorIsLateAfterABacklog sends one ordered record per second, without any grace period.
func TestNoOperatorIsLateAfterABacklog(t *testing.T) {
	const records = 120
	type stream = streams.Stream[string, string]
	count := func(s stream) streams.Stream[string, int64] {
		return streams.MapValues(s, func(string) int64 { return 1 })
	}
	windows := func(w streams.Windows) func(stream) streams.Stream[string, int64] {
		return func(s stream) streams.Stream[string, int64] {
			counts := streams.CountWindows(s.Group().Windowed(w.Suppress()), "w").ToStream()
			return streams.SelectKey(counts, func(w streams.Windowed[string], _ int64) string { return w.Key })
		}
	}
	for name, c := range map[string]struct {
		apply func(stream) streams.Stream[string, int64]
		sum   int64
	}{
		"tumbling": {windows(streams.Tumbling(5 * time.Second)), records},
		"sessions": {windows(streams.Sessions(2 * time.Second)), records},
		"sliding":  {windows(streams.Sliding(time.Second)), records},
		"sort":     {func(s stream) streams.Stream[string, int64] { return count(s.Sort("sort", time.Second)) }, records},
		"windows of windows": {func(s stream) streams.Stream[string, int64] {
			all := streams.SelectKey(finalCounts(s, "small", 7*time.Second), func(string, int64) string { return "all" })
			sums := streams.ReduceWindows(all.Group().Windowed(streams.Tumbling(3*time.Second).Suppress()), "large", func(a, b int64) int64 { return a + b })
			return streams.SelectKey(sums.ToStream(), func(w streams.Windowed[string], _ int64) string { return w.Key })
		}, records},
		"windows of an outer join": {func(s stream) streams.Stream[string, int64] {
			none := s.Filter(func(string, string) bool { return false })
			alone := streams.JoinStreams(s, none, "join", streams.Within(4*time.Second), streams.Left(func(l string, _ *string) string { return l }))
			return finalCounts(byValue(alone), "w", time.Second)
		}, records},
	} {
		for seed := range uint64(4) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				b := streams.New("app").UseWatermarks(streams.Watermarks{})
				c.apply(byValue(streams.From(b, "in", text{}, text{}).Present())).To("out")
				options := []streamstest.Option{streamstest.Partitions(4)}
				if seed > 0 {
					options = append(options, streamstest.Faults(seed))
				}
				d := streamstest.New(t, build(t, b), options...)
				in := streamstest.Input(d, "in", text{}, text{})
				d.Backlog(func() {
					for i := range records {
						in.Send(fmt.Sprint("k", i%17), fmt.Sprint("v", i%3), at(i))
					}
					in.Delete("end", at(1000))
				})
				d.Advance(time.Minute)
				var sum int64
				for _, r := range streamstest.Output(d, "out", text{}, streams.Int64{}).Read() {
					sum += r.Value
				}
				if late := d.Stats().Late; sum != c.sum || late > 0 {
					t.Errorf("the results add up to %d instead of %d, and %d records were late", sum, c.sum, late)
				}
			})
		}
	}
}

func TestIdlePartition(t *testing.T) {
	b := streams.New("app").UseWatermarks(streams.Watermarks{Idle: time.Minute})
	finalCounts(byValue(streams.From(b, "in", text{}, text{})), "w", time.Second).To("out")
	d := streamstest.New(t, build(t, b), streamstest.Partitions(2), streamstest.OnLate(func(streams.Failure) streams.Decision { return streams.DeadLetter }))
	in, out := streamstest.Input(d, "in", text{}, text{}), streamstest.Output(d, "out", text{}, streams.Int64{})
	in.Send("a", "v", at(1))
	in.Send("a", "v", at(5))
	d.Advance(time.Minute - time.Millisecond)
	if got := out.Read(); len(got) > 0 {
		t.Fatalf("the window closed before the other partition was idle: %v", got)
	}
	d.Advance(time.Millisecond)
	if got := out.Read(); len(got) != 1 {
		t.Fatalf("the results are %v", got)
	}
	d.Restart()
	in.Send("a", "v", at(1))
	letters := streamstest.Output(d, "dead-letters", text{}, text{}).Read()
	if len(letters) != 1 || !strings.Contains(fmt.Sprintf("%s", letters[0].Headers), "late") || d.Stats().Late != 1 {
		t.Errorf("the dead letters are %v", letters)
	}
}

func TestRecordThatMissesSomeWindowsIsLate(t *testing.T) {
	b := streams.New("app").UseWatermarks(streams.Watermarks{})
	streams.CountWindows(streams.From(b, "in", text{}, text{}).Group().Windowed(streams.Hopping(10*time.Second, 5*time.Second)), "w")
	d := streamstest.New(t, build(t, b))
	for _, second := range []int{11, 10, 9} {
		streamstest.Input(d, "in", text{}, text{}).Send("a", "v", at(second))
	}
	if late := d.Stats().Late; late != 1 {
		t.Errorf("%d records were late", late)
	}
}

func TestWatermarksNeedOneEventTime(t *testing.T) {
	b := streams.New("app").UseWatermarks(streams.Watermarks{})
	streams.From(b, "in", text{}, text{}).Repartition("r", 0).ExtractTimestamp(func(string, string) time.Time { return noon }).To("out")
	if _, err := b.Build(); err == nil || !strings.Contains(err.Error(), "directly after From") {
		t.Errorf("Build returned %v", err)
	}
}

// TestFastPartitionWaits has one partition far ahead of another one, whose producer is slow.
func TestFastPartitionWaits(t *testing.T) {
	const records = 140_000
	var seen atomic.Int64
	topology := func() *streams.Topology {
		b := streams.New("app").UseWatermarks(streams.Watermarks{Idle: 5 * time.Second})
		in := streams.From(b, "in", text{}, text{}).Filter(func(_, v string) bool { return v == "slow" || seen.Add(1) == records })
		finalCounts(byValue(in), "w", time.Second).To("out")
		return build(t, b)
	}
	for name, run := range map[string]func(context.Context, []string, kgo.Opt) error{
		"application": func(ctx context.Context, brokers []string, dialer kgo.Opt) error {
			app, err := streams.NewApp(topology(), streams.Config{
				Brokers: brokers, Client: []kgo.Opt{dialer}, Threads: 2, Copy: func() (*streams.Topology, error) { return topology(), nil },
			})
			if err != nil {
				return err
			}
			return app.Run(ctx)
		},
		"transient": func(ctx context.Context, brokers []string, dialer kgo.Opt) error {
			return streams.RunTransient(ctx, topology(), streams.Transient{Brokers: brokers, Client: []kgo.Opt{dialer}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				seen.Store(0)
				cluster, dialer := virtualCluster(t, "in", "out")
				grow(t, virtualClient(t, cluster, dialer, "out"), "in")
				cl := virtualClient(t, cluster, dialer, "out")
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error)
				go func() { ended <- run(ctx, cluster.ListenAddrs(), dialer) }()
				for i := range 8 {
					cl.Produce(ctx, &kgo.Record{Topic: "in", Value: []byte("slow"), Timestamp: at(i)}, nil)
					for n := 0; i == 2 && n < records; n++ {
						cl.Produce(ctx, &kgo.Record{Topic: "in", Partition: 1, Value: []byte("fast"), Timestamp: at(1000 + n)}, nil)
					}
					<-time.After(time.Second) // virtual time
				}
				if n := seen.Load(); n == 0 || n == records {
					t.Errorf("%d of %d records ran ahead", n, records)
				}
				<-time.After(10 * time.Second)
				if n := seen.Load(); n != records {
					t.Errorf("%d of %d records were processed after the slow partition became idle", n, records)
				}
				cancel()
				<-ended
			})
		})
	}
}

func TestDeletedInputStopsTheApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "out")
		b := streams.New("app")
		streams.From(b, "in", text{}, text{}).To("out")
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan error)
		go func() { ended <- app.Run(ctx) }()
		go func() {
			ended <- streams.RunTransient(ctx, build(t, b), streams.Transient{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}})
		}()
		<-time.After(time.Second) // virtual time
		if _, err := kadm.NewClient(virtualClient(t, cluster, dialer, "out")).DeleteTopic(ctx, "in"); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := <-ended; err == nil || ctx.Err() != nil {
				t.Errorf("the run returned %v", err)
			}
		}
	})
}

// TestThreadsRunConcurrently blocks the first record of each task until the other task has one too.
func TestThreadsRunConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "out")
		grow(t, virtualClient(t, cluster, dialer, "out"), "in")
		cl := virtualClient(t, cluster, dialer, "out")
		for i := range int32(1000) {
			cl.Produce(t.Context(), &kgo.Record{Topic: "in", Partition: i % 2, Value: []byte("v")}, nil)
		}
		var inside, overlaps atomic.Int32
		topology := func() (*streams.Topology, error) {
			b, first := streams.New("app"), true
			streams.From(b, "in", text{}, text{}).Peek(func(streams.Record[string, string]) {
				if first {
					first = false
					overlaps.Add(inside.Add(1) - 1)
					<-time.After(time.Millisecond) // virtual time
					inside.Add(-1)
				}
			}).To("out")
			return b.Build()
		}
		first, _ := topology() // NewApp rejects nil
		app, err := streams.NewApp(first, streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}, Threads: 2, Copy: topology})
		if err != nil {
			t.Fatal(err)
		}
		app.Pause() // both tasks start with the same fetch
		start(t, app)
		<-time.After(5 * time.Second)
		app.Resume()
		<-time.After(5 * time.Second)
		if overlaps.Load() != 1 {
			t.Error("the tasks ran one after the other")
		}
	})
}

// Each update of the table has the timestamp of a record of the stream, and was produced before that record.
func TestJoinSeesUpdatesWithItsOwnTimestamp(t *testing.T) {
	const keys, times = 8, 3
	type stream = streams.Stream[string, string]
	same := func(s stream) stream { return s }
	moved := func(s stream) stream { return s.Repartition("moved", 0) }
	for name, sides := range map[string][2]func(stream) stream{"in place": {same, same}, "stream repartitioned": {moved, same}, "table repartitioned": {same, moved}} {
		for seed := range uint64(4) {
			t.Run(fmt.Sprint(name, seed), func(t *testing.T) {
				b := streams.New("app").UseWatermarks(streams.Watermarks{})
				left := sides[0](streams.From(b, "stream", text{}, text{}))
				right := sides[1](streams.From(b, "table", text{}, text{})).ToTable("rows")
				streams.JoinTable(left, "join", right, streams.Inner(func(l, r string) string { return fmt.Sprint(l == r) })).To("out")
				options := []streamstest.Option{streamstest.Partitions(2)}
				if seed > 0 {
					options = append(options, streamstest.Faults(seed))
				}
				d := streamstest.New(t, build(t, b), options...)
				d.Backlog(func() {
					for i := range keys * times {
						for _, topic := range []string{"table", "stream"} {
							streamstest.Input(d, topic, text{}, text{}).Send(fmt.Sprint("k", i%keys), fmt.Sprint(i), at(i/keys))
						}
					}
				})
				d.Advance(time.Second)
				var got string
				for _, r := range streamstest.Output(d, "out", text{}, text{}).Read() {
					got += r.Value + " "
				}
				if got != strings.Repeat("true ", keys*times) {
					t.Errorf("these records saw their updates: %s", got)
				}
			})
		}
	}
}

func TestJoinWithoutEarlierRowsIsRejected(t *testing.T) {
	type table = streams.Table[string, string]
	concat := streams.Inner(func(l, r string) string { return l + r })
	last := func(_, v string) string { return v }
	moved := func(t table, name string) table { return byValue(t.ToStream()).ToTable(name) }
	foreign := func(l, r table) table {
		return streams.JoinForeign(l, r, "foreign", func(_, v string) (string, bool) { return v, true }, concat).With(text{}, text{})
	}
	for name, c := range map[string]struct {
		derive func(l, r table) table
		cause  string
	}{
		"foreign key":          {foreign, "JoinForeign"},
		"behind a foreign key": {func(l, r table) table { return moved(foreign(l, r), "moved") }, "JoinForeign"},
		"repartitioned side":   {func(l, r table) table { return streams.JoinTables(moved(l, "moved"), r, concat) }, "JoinTables"},
		"sides in place":       {func(l, r table) table { return streams.JoinTables(l, r, concat) }, ""},
		"moved table":          {func(l, _ table) table { return moved(l, "moved") }, "ToTable"},

		"aggregate": {func(l, _ table) table { return byValue(l.ToStream()).Group().Reduce("last", last) }, "Reduce"},
		"ordered aggregate": {func(l, _ table) table {
			return byValue(l.ToStream()).Group().InOrder("order").Reduce("last", last)
		}, ""},
		"ordered sides from one source": {func(l, _ table) table {
			l = byValue(l.ToStream()).Repartition("again", 0).InOrder("order").ToTable("moved")
			return streams.JoinTables(l, l, concat)
		}, ""},
	} {
		for _, inexact := range []bool{false, true} {
			b := streams.New("app").UseWatermarks(streams.Watermarks{InexactJoins: inexact})
			derived := c.derive(streams.TableFrom(b, "l", text{}, text{}), streams.TableFrom(b, "r", text{}, text{}))
			streams.JoinTable(streams.From(b, "in", text{}, text{}), "join", derived, concat).To("out")
			_, err := b.Build()
			rejected := c.cause != "" && !inexact
			if rejected != (err != nil) || (rejected && !strings.Contains(err.Error(), "depends on "+c.cause)) {
				t.Errorf("%s, with InexactJoins %t: got %v", name, inexact, err)
			}
		}
	}
}

func TestRecordOutOfOrderJoinsItsRowByDefault(t *testing.T) {
	b := streams.New("app")
	orders, prices := streams.From(b, "orders", text{}, text{}), streams.TableFrom(b, "prices", text{}, text{})
	streams.JoinTable(orders, "price", prices, streams.Inner(func(_, p string) string { return p })).To("out")
	d := streamstest.New(t, build(t, b))
	order, price := streamstest.Input(d, "orders", text{}, text{}), streamstest.Input(d, "prices", text{}, text{})
	price.Send("k", "old", at(0))
	price.Send("k", "new", at(10))
	order.Send("k", "", at(20))
	order.Send("k", "", at(5))
	price.Send("k", "newest", at(7200))
	order.Send("k", "", at(7200))
	order.Send("k", "", at(6)) // its row is forgotten
	var got []string
	for _, r := range streamstest.Output(d, "out", text{}, text{}).Read() {
		got = append(got, r.Value)
	}
	expect(t, fmt.Sprint(got, d.Stats().Late), "[new old newest] 1")
}
