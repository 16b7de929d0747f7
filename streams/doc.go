// Package streams is stream processing in Go, as Kafka Streams is in Java: a program
// that reads topics, keeps state and writes topics, on any number of instances,
// against any Kafka cluster.
//
//	b := streams.New("shop")
//	orders := streams.From(b, "orders", streams.String{}, streams.JSON[Order]{})
//	prices := streams.TableFrom(b, "prices", streams.String{}, streams.Float64{})
//	priced := streams.JoinTable(orders, "priced", prices, streams.Inner(func(o Order, price float64) float64 {
//		return float64(o.Pieces) * price
//	}))
//	priced.Group().Reduce("revenue", func(a, b float64) float64 { return a + b }).To("revenue")
//	topology, err := b.Build()
//
// Where types stay, operators are methods (Filter, Merge, To); where they change, they
// are functions (Map, JoinTable, Aggregate), since Go's methods have no type
// parameters of their own. What leaves a topic behind has a name that you give, so
// that a new version of a program finds the state of the old one.
//
//	Stream   records           From, Filter, Map, SelectKey, Branch, Merge, Sort, Process
//	Table    value by key      TableFrom, ToTable, Count, Aggregate, JoinTables
//	Global   a whole copy      GlobalFrom, JoinGlobal
//	Grouped  to be combined    Group, GroupBy, Windowed, Cogroup
//
// A record without a value stays one through Filter, SelectKey, MapPresent and To; functions
// see the zero value. In a table it deletes the key. Aggregates and joins pass over records
// without key or value, and count them.
//
// Package streamstest runs a topology in a test, without a broker and with faults.
// Nothing here imports the broker or a service.
package streams
