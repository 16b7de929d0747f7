package streams_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// TestAnotherGrace restarts applications with a different grace period while they buffer records.
// Each result must be emitted exactly once.
func TestAnotherGrace(t *testing.T) {
	type stream = streams.Stream[string, string]
	windows := func(w streams.Windows) func(*streams.Builder, stream, time.Duration) {
		return func(_ *streams.Builder, in stream, grace time.Duration) {
			ends := streams.CountWindows(in.Group().Windowed(w.Grace(grace).Suppress()), "w").ToStream()
			streams.Map(ends, func(w streams.Windowed[string], _ int64) (string, string) {
				return w.Key, fmt.Sprint(w.Start.Sub(at(0)).Seconds())
			}).To("out")
		}
	}
	for name, topology := range map[string]func(*streams.Builder, stream, time.Duration){
		"tumbling":      windows(streams.Tumbling(time.Second)),
		"kept for long": windows(streams.Tumbling(time.Second).Retention(time.Hour)),
		"sessions":      windows(streams.Sessions(time.Second)),
		"sort":          func(_ *streams.Builder, in stream, grace time.Duration) { in.Sort("s", grace).To("out") },
		"windows that tell each update": func(_ *streams.Builder, in stream, grace time.Duration) {
			last := streams.ReduceWindows(in.Group().Windowed(streams.Tumbling(time.Second).Grace(grace)), "w", func(_, v string) string { return v })
			last.ToStream().Filter(func(_ streams.Windowed[string], v string) bool { return v != "1000" }).To("out")
		},
		"left join": func(b *streams.Builder, in stream, grace time.Duration) {
			streams.JoinStreams(in, streams.From(b, "other", text{}, text{}), "j", streams.Within(time.Second).Grace(grace),
				streams.Left(func(l string, _ *string) string { return l })).To("out")
		},
	} {
		for _, graces := range [][2]time.Duration{{time.Minute, time.Second}, {time.Second, time.Minute}} {
			t.Run(fmt.Sprint(name, graces), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster, dialer := virtualCluster(t, "in", "other", "out")
					cl := virtualClient(t, cluster, dialer, "out")
					for i, seconds := range [][]int{{0, 10, 20, 30}, {40, 1000}} {
						if i > 0 && graces[1] > graces[0] {
							seconds = append([]int{5}, seconds...) // its window had closed before the restart
						}
						for _, s := range seconds {
							r := &kgo.Record{Topic: "in", Key: []byte("k"), Value: fmt.Append(nil, s), Timestamp: at(s)}
							if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
								t.Fatal(err)
							}
						}
						b := streams.New("graces")
						if name == "left join" { // the topic other is silent
							b.WithoutWatermarks()
						}
						topology(b, streams.From(b, "in", text{}, text{}), graces[i])
						app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}})
						if err != nil {
							t.Fatal(err)
						}
						stop := start(t, app)
						<-time.After(2 * time.Second) // virtual time
						stop()
					}
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					var got []string
					for ctx.Err() == nil {
						cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
					}
					if want := []string{"0", "10", "20", "30", "40"}; !slices.Equal(got, want) {
						t.Errorf("the results are %v, want %v", got, want)
					}
				})
			})
		}
	}
}
