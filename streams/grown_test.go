package streams_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams"
)

// virtualCluster returns a cluster without sockets for tests that use virtual time. Each topic has
// one partition.
func virtualCluster(t *testing.T, topics ...string) (*kfake.Cluster, kgo.Opt) {
	t.Helper()
	var network kfake.VirtualNetwork
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, topics...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster, kgo.Dialer(network.DialContext)
}

// virtualClient returns a client that consumes a topic and uses manual partitioning.
func virtualClient(t *testing.T, cluster *kfake.Cluster, dialer kgo.Opt, topic string) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), dialer, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// TestMorePartitions checks that the new partitions of an input or a global table are read.
func TestMorePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "names", "out")
		b := streams.New("grown")
		names := streams.GlobalFrom(b, "names", text{}, text{})
		streams.JoinGlobal(streams.From(b, "in", text{}, text{}), names, func(k, _ string) string { return k },
			streams.Inner(func(_, name string) string { return name })).To("out")
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}, Logger: logger(t)})
		if err != nil {
			t.Fatal(err)
		}
		start(t, app)
		reader := virtualClient(t, cluster, dialer, "out")
		for p := range int32(2) {
			name := fmt.Sprint("name", p)
			for _, topic := range []string{"names", "in"} {
				if p > 0 {
					grow(t, reader, topic)
				}
				r := &kgo.Record{Topic: topic, Partition: p, Key: fmt.Append(nil, p), Value: []byte(name)}
				if err := virtualClient(t, cluster, dialer, "out").ProduceSync(t.Context(), r).FirstErr(); err != nil {
					t.Fatal(err)
				}
				<-time.After(15 * time.Second) // virtual time
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			got := reader.PollFetches(ctx).Records()
			cancel()
			if len(got) != 1 || string(got[0].Value) != name {
				t.Fatalf("the record of partition %d gave %d results", p, len(got))
			}
		}
	})
}

// TestMorePartitionsThanState checks that the application fails with an explanation if keys would
// no longer find their state.
func TestMorePartitionsThanState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "out")
		b := streams.New("grown")
		streams.From(b, "in", text{}, text{}).Group().Count("counts").To("out")
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}, Logger: logger(t)})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ended := make(chan error)
		go func() { ended <- app.Run(ctx) }()
		<-time.After(time.Second) // virtual time
		grow(t, virtualClient(t, cluster, dialer, "out"), "in")
		if err := <-ended; err == nil || !strings.Contains(err.Error(), "its input gained partitions") {
			t.Errorf("Run returned %v", err)
		}
	})
}

// franz-go rejects a MetadataMinAge above the MetadataMaxAge, which the application lowers by default.
func TestLongMetadataMinAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, dialer := virtualCluster(t, "in", "out")
		b := streams.New("patient")
		streams.From(b, "in", text{}, text{}).To("out")
		options := []kgo.Opt{dialer, kgo.MetadataMinAge(8 * time.Second)}
		config := streams.Config{Brokers: cluster.ListenAddrs(), Client: options, Logger: logger(t)}
		app, err := streams.NewApp(build(t, b), config)
		if err != nil {
			t.Fatal(err)
		}
		start(t, app)
		client := virtualClient(t, cluster, dialer, "out")
		err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "in", Value: []byte("a")}).FirstErr()
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got := client.PollFetches(ctx).Records()
		if len(got) != 1 {
			t.Fatalf("got %d results, want 1", len(got))
		}
	})
}

func grow(t *testing.T, cl *kgo.Client, topic string) {
	t.Helper()
	done, err := kadm.NewClient(cl).CreatePartitions(t.Context(), 1, topic)
	if err != nil || done.Error() != nil {
		t.Fatal(err, done.Error())
	}
}
