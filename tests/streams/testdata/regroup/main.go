// Command regroup is a Streams application that must keep its topology, because it continues the state
// of earlier releases. It prints a line when it processes its first record.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"time"

	"github.com/moldau/moldau/streams"
	"github.com/moldau/moldau/streams/disk"
)

func main() {
	b := streams.New("regroup").WithoutWatermarks() // as in the releases, which permits a rolling upgrade
	in := streams.From(b, "in", streams.String{}, streams.String{})
	working := sync.OnceFunc(func() { fmt.Println("working") })
	in.Peek(func(streams.Record[string, string]) { working() })
	groups := streams.GroupTable(in.ToTable("rows"), func(k, v string) (string, string) { return k[:1], v })
	streams.Aggregate(groups, "count", streams.Fold[string, string, int64]{ // 1000 times the additions, plus the rows
		Add:    func(_, _ string, n int64) int64 { working(); return n + 1001 },
		Remove: func(_, _ string, n int64) int64 { return n - 1 },
	}).To("counts")
	streams.CountWindows(in.Group().Windowed(streams.Tumbling(time.Hour).Suppress()), "windows").To("windows")
	other := streams.From(b, "other", streams.String{}, streams.String{})
	streams.JoinStreams(in, other, "join", streams.Within(time.Second), streams.Left(func(l string, _ *string) string { return l })).To("unmatched")
	topology, err := b.Build()
	if err != nil {
		log.Fatal(err)
	}
	app, err := streams.NewApp(topology, streams.Config{Brokers: os.Args[1:2], Stores: disk.In(os.Args[2])})
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := app.Run(ctx); err != nil {
		log.Fatal(err)
	}
}
