package streams_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// TestStartupErrors checks that Run reports problems that only a cluster reveals, each with its
// cause and remedy.
func TestStartupErrors(t *testing.T) {
	for name, c := range map[string]struct {
		before func(t *testing.T, id string, seeds []string)
		build  func(b *streams.Builder, id string)
		want   []string
	}{
		"topics that are joined have different partitions": {
			before: fivePrices,
			build: func(b *streams.Builder, id string) {
				prices := streams.TableFrom(b, id+"-prices", text{}, text{})
				streams.JoinTable(streams.From(b, id+"-in", text{}, text{}), "priced", prices, streams.Inner(func(a, b string) string { return a + b })).To(id + "-out")
			},
			want: []string{"JoinTable at startup_test.go:", "-in has 2", "-prices has 5", "create them with equal counts, or send one through Repartition"},
		},
		"topics that are merged and counted have different partitions": {
			before: fivePrices,
			build: func(b *streams.Builder, id string) {
				streams.From(b, id+"-in", text{}, text{}).Merge(streams.From(b, id+"-prices", text{}, text{})).Group().Count("n")
			},
			want: []string{"Count at startup_test.go:", "-in has 2", "-prices has 5", "create them with equal counts"},
		},
		"another application has the id and writes elsewhere": {
			before: runCounting,
			build: func(b *streams.Builder, id string) {
				streams.GroupBy(streams.From(b, id+"-in", text{}, text{}), func(_, v string) string { return v }).Count("counts")
			},
			want: []string{
				"instances with another topology are running under the id",
				"stop them first, or use a different application id",
			},
		},
		"another application has the id": {
			before: runCounting,
			build: func(b *streams.Builder, id string) {
				streams.From(b, id+"-in", text{}, text{}).Group().Count("others").To(id + "-out")
			},
			want: []string{"the store others is new", "use a different application id"},
		},
		"a plain consumer is in the group": {
			before: func(t *testing.T, id string, seeds []string) {
				joined := make(chan struct{})
				cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumerGroup(id), kgo.ConsumeTopics(id+"-in"),
					kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { close(joined) }))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(cl.Close)
				<-joined
			},
			build: func(b *streams.Builder, id string) { streams.From(b, id+"-in", text{}, text{}).To(id + "-out") },
			want:  []string{"has members that are not instances of this application: stop them, or use a different application id"},
		},
		"a topic is missing": {
			build: func(b *streams.Builder, id string) { streams.From(b, id+"-in", text{}, text{}).To(id + "-nowhere") },
			want:  []string{"-nowhere does not exist, and To at startup_test.go:", "create it before the application starts"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			id := fmt.Sprint("mistake-", time.Now().UnixNano())
			seeds := brokers(t, 2, id+"-in", id+"-out")
			if c.before != nil {
				c.before(t, id, seeds)
			}
			b := streams.New(id)
			c.build(b, id)
			app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, Logger: logger(t)})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			err = app.Run(ctx)
			for _, want := range c.want {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%q is missing in: %v", want, err)
				}
			}
		})
	}
}

func fivePrices(t *testing.T, id string, seeds []string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 5, 1, nil, id+"-prices"); err != nil {
		t.Fatal(err)
	}
}

func runCounting(t *testing.T, id string, seeds []string) {
	app, err := streams.NewApp(counting(t, id), streams.Config{Brokers: seeds, Logger: logger(t)})
	if err != nil {
		t.Fatal(err)
	}
	send(t, seeds, id+"-in", 0, 7)
	start(t, app)
	await(t, seeds, id+"-out", wants(7))
}
