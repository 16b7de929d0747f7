// Command sensors averages temperatures per minute, with readings that arrive out of order.
package main

import (
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/examples/internal/demo"
)

var (
	minutes = streams.WindowKeys[string](streams.String{}, time.Minute)
	result  = demo.Print("means", minutes, streams.JSON[mean]{})
	late    = demo.Print("too-late", streams.String{}, streams.JSON[float64]{})
)

type mean struct {
	Sum      float64 `json:"sum"`
	Readings int     `json:"readings"`
}

func topology() (*streams.Topology, error) {
	b := streams.New("sensors")
	streams.Use(b, streams.JSON[mean]{})
	readings := streams.From(b, "readings", streams.String{}, streams.JSON[float64]{})
	byMinute := readings.Group().Windowed(streams.Tumbling(time.Minute).Grace(30 * time.Second).Suppress())
	streams.AggregateWindows(byMinute, "means", streams.Fold[string, float64, mean]{
		Add: func(_ string, celsius float64, m mean) mean { return mean{m.Sum + celsius, m.Readings + 1} },
	}).To("means")
	byMinute.Late().To("too-late")
	// Behind a repartition topic, a window closes later, and could still include the late reading.
	return b.KeepPartitions().Build()
}

func input() []demo.Event {
	noon := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	read := func(second int, value string) demo.Event {
		return demo.Event{Topic: "readings", Key: "cellar", Value: value, At: noon.Add(time.Duration(second) * time.Second)}
	}
	return []demo.Event{
		read(10, "11.5"), read(70, "12"), read(50, "12.5"), // 20 seconds out of order: within the grace period
		read(95, "12"), read(20, "30"), // late: its window closed at second 90
		read(200, "12"),
	}
}

func main() {
	t, err := topology()
	demo.Main(t, err, input(), result, late)
}
