// Command counter is a Streams application whose state is in the samples. It must compile with the
// latest release too, and must keep its topology.
//
// Usage: counter BROKERS STATE-DIRECTORY
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/disk"
)

func main() {
	b := streams.New("counter")
	clicks := streams.From(b, "clicks", streams.String{}, streams.String{})
	text := func(n int64) string { return strconv.FormatInt(n, 10) }

	totals := streams.GroupBy(clicks, func(_, page string) string { return page }).Count("totals")
	streams.MapValues(totals.ToStream(), text).To("totals")

	hourly := streams.CountWindows(clicks.Group().Windowed(streams.Tumbling(time.Hour).Suppress()), "hourly")
	streams.Map(hourly.ToStream(), func(w streams.Windowed[string], n int64) (string, string) {
		return w.Key + "@" + w.Start.UTC().Format("15:04"), text(n)
	}).To("hourly")

	topology, err := b.Build()
	if err != nil {
		log.Fatal(err)
	}
	open := func(app, store string, partition int32) (streams.KV, error) {
		kv, err := disk.In(os.Args[2])(app, store, partition)
		if err == nil {
			fmt.Printf("opened %s, has state: %t\n", store, kv.Offset() > 0)
		}
		return kv, err
	}
	app, err := streams.NewApp(topology, streams.Config{Brokers: []string{os.Args[1]}, Stores: open})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := app.Run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}
