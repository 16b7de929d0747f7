package streams_test

import (
	"fmt"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/streamstest"
)

// Stateless operators filter and transform one record at a time.
func Example_stateless() {
	b := streams.New("words")
	lines := streams.From(b, "lines", streams.String{}, streams.String{})
	words := streams.FlatMapValues(lines, func(line string, yield func(string)) {
		for _, word := range strings.Fields(line) {
			yield(word)
		}
	})
	long := words.Filter(func(_, word string) bool { return len(word) > 3 })
	streams.MapValues(long, strings.ToUpper).To("words")

	d := newExampleDriver(b)
	streamstest.Input(d, "lines", streams.String{}, streams.String{}).Send("ann", "the quick red panda", time.Unix(1, 0))
	printTopic(d, "words", streams.String{})
	// Output:
	// ann QUICK
	// ann PANDA
}

// Branch splits a stream, and Merge combines streams.
func ExampleStream_Branch() {
	b := streams.New("payments")
	cards := streams.From(b, "cards", streams.String{}, streams.Int64{})
	transfers := streams.From(b, "transfers", streams.String{}, streams.Int64{})
	branches := cards.Merge(transfers).Branch(func(_ string, amount int64) bool { return amount >= 1000 })
	branches[0].To("review")
	branches[1].To("approved")

	d := newExampleDriver(b)
	streamstest.Input(d, "cards", streams.String{}, streams.Int64{}).Send("ann", 20, time.Unix(1, 0))
	streamstest.Input(d, "transfers", streams.String{}, streams.Int64{}).Send("bob", 5000, time.Unix(2, 0))
	printTopic(d, "review", streams.Int64{})
	// Output:
	// bob 5000
}

// An aggregation emits the new result of a key for each record.
func ExampleAggregate() {
	b := streams.New("revenue")
	orders := streams.From(b, "orders", streams.String{}, streams.Int64{})
	sum := streams.Fold[string, int64, int64]{
		Add: func(_ string, amount, total int64) int64 { return total + amount },
	}
	streams.Aggregate(orders.Group(), "totals", sum).To("totals")

	d := newExampleDriver(b)
	in := streamstest.Input(d, "orders", streams.String{}, streams.Int64{})
	in.Send("tea", 3, time.Unix(1, 0))
	in.Send("milk", 2, time.Unix(2, 0))
	in.Send("tea", 4, time.Unix(3, 0))
	printTopic(d, "totals", streams.Int64{})
	// Output:
	// tea 3
	// milk 2
	// tea 7
}

// A table has one row for each key. A row that changes leaves its old group.
func ExampleGroupTable() {
	b := streams.New("residents")
	cities := streams.TableFrom(b, "cities", streams.String{}, streams.String{})
	byCity := streams.GroupTable(cities, func(user, city string) (string, string) { return city, user })
	byCity.Count("residents").To("residents")

	d := newExampleDriver(b)
	in := streamstest.Input(d, "cities", streams.String{}, streams.String{})
	in.Send("ann", "Prague", time.Unix(1, 0))
	in.Send("bob", "Prague", time.Unix(2, 0))
	in.Send("ann", "Brno", time.Unix(3, 0))
	fmt.Println(streamstest.Latest(streamstest.Output(d, "residents", streams.String{}, streams.Int64{})))
	// Output:
	// map[Brno:1 Prague:1]
}

// A co-group aggregates several streams in one table.
func ExampleCogroup() {
	b := streams.New("accounts")
	deposits := streams.From(b, "deposits", streams.String{}, streams.Int64{})
	withdrawals := streams.From(b, "withdrawals", streams.String{}, streams.Int64{})
	changes := streams.Cogroup(
		streams.Part(deposits.Group(), "deposits", func(_ string, amount, balance int64) int64 { return balance + amount }),
		streams.Part(withdrawals.Group(), "withdrawals", func(_ string, amount, balance int64) int64 { return balance - amount }),
	)
	streams.Aggregate(changes, "balances", streams.Steps[string](func() int64 { return 0 }, nil)).To("balances")

	d := newExampleDriver(b)
	streamstest.Input(d, "deposits", streams.String{}, streams.Int64{}).Send("ann", 100, time.Unix(1, 0))
	streamstest.Input(d, "withdrawals", streams.String{}, streams.Int64{}).Send("ann", 30, time.Unix(2, 0))
	printTopic(d, "balances", streams.Int64{})
	// Output:
	// ann 100
	// ann 70
}

// With Suppress, a window emits one result when a later record closes it.
func ExampleCountWindows() {
	b := streams.New("views")
	views := streams.From(b, "views", streams.String{}, streams.String{})
	minutes := streams.Tumbling(time.Minute).Grace(10 * time.Second).Suppress()
	streams.CountWindows(views.Group().Windowed(minutes), "counts").To("counts")

	d := newExampleDriver(b)
	in := streamstest.Input(d, "views", streams.String{}, streams.String{})
	in.Send("/home", "ann", time.Unix(5, 0))
	in.Send("/home", "bob", time.Unix(65, 0))
	in.Send("/home", "eve", time.Unix(50, 0)) // within the grace period
	in.Send("/home", "ann", time.Unix(75, 0)) // closes the first window
	counts := streamstest.Output(d, "counts", streams.WindowKeys(streams.String{}, time.Minute), streams.Int64{})
	for _, r := range counts.Read() {
		fmt.Printf("%s from %d s to %d s: %d\n", r.Key.Key, r.Key.Start.Unix(), r.Key.End.Unix(), r.Value)
	}
	// Output:
	// /home from 0 s to 60 s: 2
}

// Each order is joined with the current price of its product.
func ExampleJoinTable() {
	b := streams.New("shop")
	orders := streams.From(b, "orders", streams.String{}, streams.Int64{})
	prices := streams.TableFrom(b, "prices", streams.String{}, streams.Int64{})
	amount := streams.Inner(func(quantity, price int64) int64 { return quantity * price })
	streams.JoinTable(orders, "amounts", prices, amount).To("amounts")

	d := newExampleDriver(b)
	streamstest.Input(d, "prices", streams.String{}, streams.Int64{}).Send("tea", 3, time.Unix(1, 0))
	in := streamstest.Input(d, "orders", streams.String{}, streams.Int64{})
	in.Send("tea", 4, time.Unix(2, 0))
	in.Send("milk", 1, time.Unix(3, 0)) // has no price
	printTopic(d, "amounts", streams.Int64{})
	// Output:
	// tea 12
}

// Every instance has all rows of a global table, so the stream can have any key.
func ExampleJoinGlobal() {
	b := streams.New("visits")
	visits := streams.From(b, "visits", streams.String{}, streams.String{})
	countries := streams.GlobalFrom(b, "countries", streams.String{}, streams.String{})
	countryCode := func(_, code string) string { return code }
	streams.JoinGlobal(visits, countries, countryCode, streams.Inner(func(_, name string) string { return name })).To("located")

	d := newExampleDriver(b)
	streamstest.Input(d, "countries", streams.String{}, streams.String{}).Send("cz", "Czechia", time.Unix(1, 0))
	streamstest.Input(d, "visits", streams.String{}, streams.String{}).Send("ann", "cz", time.Unix(2, 0))
	printTopic(d, "located", streams.String{})
	// Output:
	// ann Czechia
}

// Two streams are joined if their records have the same key and are close in time.
func ExampleJoinStreams() {
	b := streams.New("ads")
	views := streams.From(b, "views", streams.String{}, streams.String{})
	clicks := streams.From(b, "clicks", streams.String{}, streams.String{})
	describe := streams.Inner(func(ad, button string) string { return ad + ": " + button })
	streams.JoinStreams(views, clicks, "clicked", streams.Within(time.Minute), describe).To("clicked")

	d := newExampleDriver(b)
	streamstest.Input(d, "views", streams.String{}, streams.String{}).Send("ann", "tea", time.Unix(1, 0))
	in := streamstest.Input(d, "clicks", streams.String{}, streams.String{})
	in.Send("ann", "buy", time.Unix(30, 0))
	in.Send("ann", "share", time.Unix(300, 0)) // outside the window
	printTopic(d, "clicked", streams.String{})
	// Output:
	// ann tea: buy
}

// A change in either table updates the result. In a left join, the right row can be nil.
func ExampleJoinTables() {
	b := streams.New("profiles")
	names := streams.TableFrom(b, "names", streams.String{}, streams.String{})
	cities := streams.TableFrom(b, "cities", streams.String{}, streams.String{})
	streams.JoinTables(names, cities, streams.Left(func(name string, city *string) string {
		if city == nil {
			return name
		}
		return name + " in " + *city
	})).To("profiles")

	d := newExampleDriver(b)
	streamstest.Input(d, "names", streams.String{}, streams.String{}).Send("user-1", "Ann", time.Unix(1, 0))
	streamstest.Input(d, "cities", streams.String{}, streams.String{}).Send("user-1", "Prague", time.Unix(2, 0))
	printTopic(d, "profiles", streams.String{})
	// Output:
	// user-1 Ann
	// user-1 Ann in Prague
}

// Each order refers to a customer. A change of the customer updates the order's result.
func ExampleJoinForeign() {
	b := streams.New("delivery")
	orders := streams.TableFrom(b, "orders", streams.String{}, streams.String{})
	cities := streams.TableFrom(b, "cities", streams.String{}, streams.String{})
	customerOf := func(_, customer string) (string, bool) { return customer, true }
	destination := streams.Inner(func(_, city string) string { return city })
	streams.JoinForeign(orders, cities, "destinations", customerOf, destination).To("destinations")

	d := newExampleDriver(b)
	moves := streamstest.Input(d, "cities", streams.String{}, streams.String{})
	moves.Send("ann", "Prague", time.Unix(1, 0))
	streamstest.Input(d, "orders", streams.String{}, streams.String{}).Send("order-1", "ann", time.Unix(2, 0))
	moves.Send("ann", "Brno", time.Unix(3, 0))
	printTopic(d, "destinations", streams.String{})
	// Output:
	// order-1 Prague
	// order-1 Brno
}

// Sort holds each record for the grace period, and forwards the records in timestamp order.
func ExampleStream_Sort() {
	b := streams.New("parcels")
	streams.From(b, "scans", streams.String{}, streams.String{}).Sort("sorted", time.Minute).To("sorted")

	d := newExampleDriver(b)
	in := streamstest.Input(d, "scans", streams.String{}, streams.String{})
	in.Send("parcel-1", "shipped", time.Unix(20, 0))
	in.Send("parcel-1", "packed", time.Unix(10, 0))
	in.Send("parcel-1", "delivered", time.Unix(300, 0)) // is still held
	printTopic(d, "sorted", streams.String{})
	// Output:
	// parcel-1 packed
	// parcel-1 shipped
}

// This processor uses a state store to drop the records whose key it has seen before.
func ExampleProcess() {
	b := streams.New("deduplicate")
	events := streams.From(b, "events", streams.String{}, streams.String{})
	store := streams.NewStore("seen", streams.String{}, streams.Int64{})
	streams.Process(events, "first", func(c *streams.Context[string, string]) func(streams.Record[string, string]) error {
		seen := streams.Open(c, store)
		return func(r streams.Record[string, string]) error {
			_, duplicate := seen.Get(r.Key)
			if !duplicate {
				seen.Put(r.Key, r.Time.UnixMilli())
				c.Forward(r.Key, r.Value)
			}
			return nil
		}
	}, store).To("unique")

	d := newExampleDriver(b)
	in := streamstest.Input(d, "events", streams.String{}, streams.String{})
	in.Send("event-1", "paid", time.Unix(1, 0))
	in.Send("event-1", "paid", time.Unix(2, 0))
	in.Send("event-2", "shipped", time.Unix(3, 0))
	printTopic(d, "unique", streams.String{})
	// Output:
	// event-1 paid
	// event-2 shipped
}

// newExampleDriver runs a topology without a broker. A test passes its *testing.T to streamstest.New instead.
func newExampleDriver(b *streams.Builder) *streamstest.Driver {
	topology, err := b.Build()
	if err != nil {
		log.Panic(err)
	}
	return streamstest.New(exampleT{}, topology)
}

// printTopic prints the key and the value of each record in a topic.
func printTopic[V any](d *streamstest.Driver, topic string, value streams.Codec[V]) {
	for _, r := range streamstest.Output(d, topic, streams.String{}, value).Read() {
		fmt.Println(r.Key, r.Value)
	}
}

// exampleT implements the methods of testing.TB that the driver calls.
type exampleT struct{ testing.TB }

func (exampleT) Helper()                           {}
func (exampleT) Fatal(args ...any)                 { log.Panic(args...) }
func (exampleT) Fatalf(format string, args ...any) { log.Panicf(format, args...) }
