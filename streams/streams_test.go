package streams_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// noon precedes the virtual time of synctest, so that no record is in the future.
var noon = time.Date(1999, 6, 1, 12, 0, 0, 0, time.UTC)

func at(seconds int) time.Time { return noon.Add(time.Duration(seconds) * time.Second) }

type (
	text   = streams.String
	number = streams.Int64
)

func build(t testing.TB, b *streams.Builder) *streams.Topology {
	t.Helper()
	topology, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return topology
}

// show prints records as key=value@second.
func show[K, V any](records []streams.Record[K, V]) string {
	var out []string
	for _, r := range records {
		key := fmt.Sprint(r.Key)
		if w, ok := any(r.Key).(streams.Windowed[string]); ok {
			key = fmt.Sprintf("%s[%d,%d]", w.Key, w.Start.Sub(noon)/time.Second, w.End.Sub(noon)/time.Second)
		}
		if r.NoKey {
			key = "-"
		}
		value := fmt.Sprint(r.Value)
		if r.Null {
			value = "-"
		}
		out = append(out, fmt.Sprintf("%s=%s@%d", key, value, r.Time.Sub(noon)/time.Second))
	}
	return strings.Join(out, " ")
}

func expect(t testing.TB, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestStateless(t *testing.T) {
	b := streams.New("app")
	in := streams.From(b, "in", text{}, text{})
	longer := in.Filter(func(_, v string) bool { return len(v) > 1 })
	words := streams.FlatMapValues(longer, func(v string, yield func(string)) {
		for w := range strings.FieldsSeq(v) {
			yield(w)
		}
	})
	sides := words.Branch(func(_, v string) bool { return v < "m" })
	swapped := streams.Map(sides[0], func(k, v string) (string, string) { return v, k })
	swapped.Merge(sides[1]).To("out")
	d := streamstest.New(t, build(t, b))
	src, out := streamstest.Input(d, "in", text{}, text{}), streamstest.Output(d, "out", text{}, text{})
	src.Send("a", "tea wine", at(1))
	src.Send("b", "x", at(2))
	src.Send("c", "beer", at(3))
	src.SendBytes(nil, []byte("oak"), at(4))
	expect(t, show(out.Read()), "a=tea@1 a=wine@1 beer=c@3 -=oak@4")
}

func TestCountByOtherKey(t *testing.T) {
	b := streams.New("app")
	in := streams.From(b, "in", text{}, text{})
	streams.GroupBy(in, func(_, v string) string { return v }).Count("counts").To("out")
	topology := build(t, b)
	d := streamstest.New(t, topology, streamstest.Partitions(3))
	src, out := streamstest.Input(d, "in", text{}, text{}), streamstest.Output(d, "out", text{}, number{})
	for i, v := range []string{"x", "y", "x", "x"} {
		src.Send(fmt.Sprint(i), v, at(i))
	}
	expect(t, fmt.Sprint(streamstest.Latest(out)), "map[x:3 y:1]")
	d.Restart()
	src.Send("9", "x", at(9))
	expect(t, fmt.Sprint(streamstest.Latest(out)), "map[x:4 y:1]")
	if !strings.Contains(topology.String(), "app-counts-repartition") {
		t.Error(topology)
	}
}

// windowed runs a windowed count over records at the given seconds.
func windowed(t *testing.T, w streams.Windows, key streams.Codec[streams.Windowed[string]], seconds ...int) (results, late string) {
	b := streams.New("app")
	g := streams.From(b, "in", text{}, text{}).Group().Windowed(w)
	streams.CountWindows(g, "counts").To("out")
	g.Late().To("late")
	d := streamstest.New(t, build(t, b))
	src, out := streamstest.Input(d, "in", text{}, text{}), streamstest.Output(d, "out", key, number{})
	behind := streamstest.Output(d, "late", text{}, text{})
	for _, s := range seconds {
		src.Send("k", fmt.Sprint(s), at(s))
	}
	return show(out.Read()), show(behind.Read())
}

func TestWindows(t *testing.T) {
	ten := streams.WindowKeys[string](text{}, 10*time.Second)
	out, late := windowed(t, streams.Tumbling(10*time.Second).Grace(5*time.Second), ten, 1, 11, 9, 16, 8, 12)
	expect(t, out, "k[0,10]=1@1 k[10,20]=1@11 k[0,10]=2@9 k[10,20]=2@16 k[10,20]=3@16")
	expect(t, late, "k=8@8")
	out, _ = windowed(t, streams.Tumbling(10*time.Second).Suppress(), ten, 1, 2, 11, 12, 35)
	expect(t, out, "k[0,10]=2@2 k[10,20]=2@12")
	out, _ = windowed(t, streams.Hopping(10*time.Second, 5*time.Second).Suppress(), ten, 7, 12, 40)
	expect(t, out, "k[0,10]=1@7 k[5,15]=2@12 k[10,20]=1@12")
	out, late = windowed(t, streams.Sessions(5*time.Second).Grace(time.Minute), streams.SessionKeys[string](text{}), 1, 10, 5, 90, 2)
	expect(t, out, "k[1,1]=1@1 k[10,10]=1@10 k[1,1]=-@1 k[10,10]=-@10 k[1,10]=3@10 k[90,90]=1@90")
	expect(t, late, "k=2@2")
	out, _ = windowed(t, streams.Sliding(10*time.Second).Grace(time.Minute).Suppress(), ten, 5, 12, 30, 200)
	first, _ := windowed(t, streams.Sliding(10*time.Second).Grace(time.Minute).Suppress(), ten, 30, 12, 5, 200)
	expect(t, first, out)
	expect(t, out, "k[-5,5]=1@5 k[2,12]=2@12 k[5,15]=1@12 k[20,30]=1@30")
}

func TestJoinStreams(t *testing.T) {
	b := streams.New("app").WithoutWatermarks() // one input advances the time
	l, r := streams.From(b, "l", text{}, text{}), streams.From(b, "r", text{}, text{})
	name := func(s *string) string {
		if s == nil {
			return "?"
		}
		return *s
	}
	streams.JoinStreams(l, r, "both", streams.Within(5*time.Second), streams.Outer(func(l, r *string) string { return name(l) + name(r) })).To("out")
	d := streamstest.New(t, build(t, b))
	left, right := streamstest.Input(d, "l", text{}, text{}), streamstest.Input(d, "r", text{}, text{})
	out := streamstest.Output(d, "out", text{}, text{})
	left.Send("k", "a", at(0))
	right.Send("k", "x", at(4))
	right.Send("other", "y", at(5))
	left.Send("k", "b", at(9))
	left.Send("k", "c", at(30))
	expect(t, show(out.Read()), "k=ax@4 k=bx@9 other=?y@5")
}

func TestTables(t *testing.T) {
	b := streams.New("app")
	people := streams.TableFrom(b, "people", text{}, text{}) // name: town
	towns := streams.TableFrom(b, "towns", text{}, text{})   // town: country
	ages := streams.TableFrom(b, "ages", text{}, number{})
	streams.JoinForeign(people, towns, "land", func(_, town string) (string, bool) { return town, town != "" },
		streams.Inner(func(town, country string) string { return town + "/" + country })).To("lands")
	streams.JoinTables(people, ages, streams.Left(func(town string, age *int64) string {
		if age == nil {
			return town
		}
		return fmt.Sprint(town, *age)
	})).To("aged")
	streams.GroupTable(people, func(name, town string) (string, string) { return town, name }).Count("per-town").To("sizes")
	d := streamstest.New(t, build(t, b), streamstest.Partitions(2))
	person, town, age := streamstest.Input(d, "people", text{}, text{}), streamstest.Input(d, "towns", text{}, text{}), streamstest.Input(d, "ages", text{}, number{})
	lands, aged := streamstest.Output(d, "lands", text{}, text{}), streamstest.Output(d, "aged", text{}, text{})
	sizes := streamstest.Output(d, "sizes", text{}, number{})
	person.Send("ada", "Brno", at(1))
	person.Send("bob", "Brno", at(1))
	town.Send("Brno", "CZ", at(2))
	person.Send("cy", "Graz", at(3))
	town.Send("Graz", "AT", at(3))
	age.Send("ada", 36, at(4))
	person.Send("bob", "Graz", at(5))
	expect(t, fmt.Sprint(streamstest.Latest(lands)), "map[ada:Brno/CZ bob:Graz/AT cy:Graz/AT]")
	expect(t, fmt.Sprint(streamstest.Latest(aged)), "map[ada:Brno36 bob:Graz cy:Graz]")
	expect(t, fmt.Sprint(streamstest.Latest(sizes)), "map[Brno:1 Graz:2]")
	person.Delete("ada", at(6))
	town.Delete("Graz", at(7))
	expect(t, fmt.Sprint(streamstest.Latest(lands)), "map[]")
	expect(t, fmt.Sprint(streamstest.Latest(sizes)), "map[Brno:0 Graz:2]")
}

func TestLookups(t *testing.T) {
	b := streams.New("app")
	prices := streams.VersionedTableFrom(b, "prices", text{}, number{}, time.Hour)
	rates := streams.GlobalFrom(b, "rates", text{}, number{})
	orders := streams.From(b, "orders", text{}, number{})
	cost := streams.JoinTable(orders, "cost", prices, streams.Inner(func(n, price int64) int64 { return n * price }))
	streams.JoinGlobal(cost, rates, func(string, int64) string { return "EUR" }, streams.Left(func(n int64, rate *int64) int64 {
		if rate == nil {
			return -n
		}
		return n * *rate
	})).To("out")
	d := streamstest.New(t, build(t, b))
	price, rate, order := streamstest.Input(d, "prices", text{}, number{}), streamstest.Input(d, "rates", text{}, number{}), streamstest.Input(d, "orders", text{}, number{})
	out := streamstest.Output(d, "out", text{}, number{})
	price.Send("tea", 2, at(1))
	price.Send("tea", 3, at(10))
	order.Send("tea", 5, at(5))
	rate.Send("EUR", 100, at(0))
	order.Send("tea", 5, at(11))
	price.Send("tea", 4, at(6)) // out of order: inserted into the history
	order.Send("tea", 5, at(7))
	expect(t, show(out.Read()), "tea=-10@5 tea=1500@11 tea=2000@7")
}

// TestHistory checks that a versioned table keeps tombstones and old values across a restart,
// accepts out-of-order updates, and drops versions beyond its retention.
func TestHistory(t *testing.T) {
	b := streams.New("app")
	prices := streams.VersionedTableFrom(b, "prices", text{}, number{}, time.Minute)
	orders := streams.From(b, "orders", text{}, number{})
	streams.JoinTable(orders, "cost", prices, streams.Left(func(n int64, price *int64) int64 {
		if price == nil {
			return -n
		}
		return n * *price
	})).To("out")
	d := streamstest.New(t, build(t, b))
	price, order, out := streamstest.Input(d, "prices", text{}, number{}), streamstest.Input(d, "orders", text{}, number{}), streamstest.Output(d, "out", text{}, number{})
	price.Send("tea", 2, at(10))
	price.Send("tea", 5, at(30))
	price.Delete("tea", at(20)) // late
	for range 2 {
		for _, second := range []int{5, 15, 25, 35} {
			order.Send("tea", 10, at(second))
		}
		expect(t, show(out.Read()), "tea=-10@5 tea=20@15 tea=-10@25 tea=50@35")
		d.Restart()
	}
	price.Send("tea", 7, at(200))
	order.Send("tea", 10, at(15))
	order.Send("tea", 10, at(150))
	expect(t, show(out.Read()), "tea=-10@15 tea=50@150")
}

func TestCogroupAndProcess(t *testing.T) {
	b := streams.New("app").WithoutWatermarks() // the punctuation follows the record
	clicks, buys := streams.From(b, "clicks", text{}, text{}), streams.From(b, "buys", text{}, number{})
	all := streams.Cogroup(
		streams.Part(clicks.Group(), "c", func(_, _ string, n int64) int64 { return n + 1 }),
		streams.Part(buys.Group(), "b", func(_ string, v, n int64) int64 { return n + 100*v }))
	streams.Aggregate(all, "score", streams.Steps[string](func() int64 { return 0 }, nil)).To("scores")
	seen := streams.NewStore("seen", text{}, number{})
	streams.Process(clicks, "dedupe", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
		state := streams.Open(c, seen)
		c.Punctuate(time.Minute, func(now time.Time) error {
			for k := range state.All() {
				state.Delete(k)
				c.Forward("forgot", k)
			}
			return nil
		})
		return func(r streams.Record[string, string]) error {
			if _, ok := state.Get(r.Value); !ok {
				state.Put(r.Value, 1)
				c.Forward(r.Key, r.Value)
			}
			return nil
		}
	}, seen).To("new")
	d := streamstest.New(t, build(t, b))
	click, buy := streamstest.Input(d, "clicks", text{}, text{}), streamstest.Input(d, "buys", text{}, number{})
	scores, fresh := streamstest.Output(d, "scores", text{}, number{}), streamstest.Output(d, "new", text{}, text{})
	click.Send("a", "/", at(1))
	click.Send("a", "/", at(2))
	buy.Send("a", 3, at(3))
	click.Send("a", "/", at(61))
	expect(t, fmt.Sprint(streamstest.Latest(scores)), "map[a:303]")
	expect(t, show(fresh.Read()), "a=/@1 forgot=/@61")
}

func TestMistakesAreNamed(t *testing.T) {
	type odd struct{ A int }
	b := streams.New("my app")
	in := streams.From(b, "in", text{}, text{})
	streams.From(b, "in", text{}, text{})
	streams.MapValues(in, func(string) odd { return odd{} }).To("out")
	in.Group().Count("n")
	in.Group().Count("n")
	in.Group().Windowed(streams.Tumbling(0))
	in.Merge(streams.From(streams.New("other"), "elsewhere", text{}, text{}))
	streams.FromMatching(b, "(", text{}, text{})
	idle := func(*streams.Context[string, string]) func(streams.Record[string, string]) error { return nil }
	streams.Process(in, "one", idle, streams.NewStore("own", text{}, number{}), streams.NewStore[string, string]("bare", text{}, nil))
	streams.Process(in, "two", idle, streams.NewStore("own", text{}, text{}))
	_, err := b.Build()
	if err == nil {
		t.Fatal("Build succeeded")
	}
	for _, want := range []string{
		`New at streams_test.go:`, `invalid application id "my app"`, `the topic "in" is already read at streams_test.go:`,
		`no codec for its values of type streams_test.odd: add streams.Use`, `Count at streams_test.go:`, `the store "n" is already declared at`, `a size of at least one millisecond`,
		`belongs to another streams.New`, `the pattern is not a valid regular expression`, `the store "own" is already declared at`, `the store "bare" needs codecs`,
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q is missing in:\n%v", want, err)
		}
	}
}

func TestLoopsAreRefused(t *testing.T) {
	upper := func(v string) string { return strings.ToUpper(v) }
	for name, c := range map[string]struct {
		build func(b *streams.Builder)
		loop  bool
	}{
		"directly": {func(b *streams.Builder) {
			streams.MapValues(streams.From(b, "in", text{}, text{}), upper).To("in")
		}, true},
		"by way of others": {func(b *streams.Builder) {
			streams.From(b, "in", text{}, text{}).Group().Count("n").To("counts")
			streams.MapValues(streams.From(b, "counts", text{}, text{}), upper).Repartition("again", 0).To("in")
		}, true},
		"a pattern": {func(b *streams.Builder) { streams.FromMatching(b, "in-.*", text{}, text{}).To("in-all") }, true},
		"a chain": {func(b *streams.Builder) {
			streams.From(b, "in", text{}, text{}).To("middle")
			streams.From(b, "middle", text{}, text{}).To("out")
		}, false},
		"a table that is written": {func(b *streams.Builder) {
			prices := streams.TableFrom(b, "prices", text{}, text{})
			streams.JoinTable(streams.From(b, "in", text{}, text{}), "new", prices, streams.Inner(func(a, _ string) string { return a })).To("prices")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := streams.New("app")
			c.build(b)
			_, err := b.Build()
			if got := err != nil && strings.Contains(err.Error(), "To at streams_test.go:") && strings.Contains(err.Error(), "loop indefinitely"); got != c.loop || !c.loop && err != nil {
				t.Errorf("Build returned %v", err)
			}
		})
	}
}

func sortedText[K comparable, V any](m map[K]V) string {
	var lines []string
	for k, v := range maps.All(m) {
		lines = append(lines, fmt.Sprint(k, "=", v))
	}
	slices.Sort(lines)
	return strings.Join(lines, " ")
}
