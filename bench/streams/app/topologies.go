package main

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/streams"
)

// topology builds one of the topologies of ../java/Benchmark.java. The application ID is go-NAME.
func topology(name string) (*streams.Topology, error) {
	app := "go-" + name
	b := streams.New(app)
	from := func() streams.Stream[string, int64] {
		return streams.From(b, "numbers", streams.String{}, streams.Int64{})
	}
	switch name {
	case "count-text":
		b = streams.New("go-count") // used for rolling restarts
		streams.From(b, "in", streams.String{}, streams.String{}).Group().Count("counts").To("go-count")
	case "filter-map":
		streams.MapValues(from().Filter(func(_ string, v int64) bool { return v%2 == 0 }), func(v int64) int64 { return v * 10 }).To(app)
	case "count":
		from().Group().Count("counts").To(app)
	case "windows":
		counts := streams.CountWindows(from().Group().Windowed(streams.Tumbling(10*time.Second)), "counts").ToStream()
		streams.SelectKey(counts, func(w streams.Windowed[string], _ int64) string { return w.Key }).To(app)
	case "join":
		prices := streams.TableFrom(b, "prices", streams.String{}, streams.Int64{})
		streams.JoinTable(from(), "priced", prices, streams.Inner(func(v, price int64) int64 { return v * price })).To(app)
	case "latest":
		streams.From(b, "updates", streams.String{}, streams.Bytes{}).Group().Reduce("latest", func(_, v []byte) []byte { return v })
	default:
		return nil, fmt.Errorf("unknown topology %q", name)
	}
	return b.KeepPartitions().Build() // Kafka Streams does not repartition its inputs either
}
