package streams_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/streams"
)

// TestLookupWaitsForASlowerBroker delays the fetches of one side of a stream-table join.
func TestLookupWaitsForASlowerBroker(t *testing.T) {
	for _, slow := range []string{"table", "stream"} {
		for _, kind := range []string{"application", "transient"} {
			t.Run(slow+" of "+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { lookUpWithSlowBroker(t, slow, kind == "transient") })
			})
		}
	}
}

func lookUpWithSlowBroker(t *testing.T, slow string, transient bool) {
	var network kfake.VirtualNetwork // its ports are private
	cluster, err := kfake.NewCluster(kfake.Ports(1, 2), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "stream", "table", "out"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	for _, topic := range []string{"stream", "table"} {
		if err := cluster.MoveTopicPartition(topic, 0, map[bool]int32{true: 1}[topic == slow]); err != nil {
			t.Fatal(err)
		}
	}
	dialer, results := kgo.Dialer(network.DialContext), make(chan string, 1)
	b := streams.New("app").UseWatermarks(streams.Watermarks{})
	rows := streams.TableFrom(b, "table", text{}, text{})
	streams.JoinTable(streams.From(b, "stream", text{}, text{}), "join", rows, streams.Inner(func(_, row string) string { return row })).
		Peek(func(r streams.Record[string, string]) { results <- r.Value }).To("out")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if transient {
		topology, ended := build(t, b), make(chan error)
		go func() {
			ended <- streams.RunTransient(ctx, topology, streams.Transient{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}})
		}()
		t.Cleanup(func() { <-ended })
	} else {
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: cluster.ListenAddrs(), Client: []kgo.Opt{dialer}})
		if err != nil {
			t.Fatal(err)
		}
		start(t, app)
	}
	cl := virtualClient(t, cluster, dialer, "out")
	produce := func(topic, value string, second int) {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte(value), Timestamp: at(second)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce("table", "earlier", 1)
	<-time.After(10 * time.Second) // virtual time
	resume := make(chan struct{})
	cluster.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if cluster.CurrentNode() == 1 {
			cluster.SleepControl(func() { <-resume })
		}
		return nil, nil, false
	})
	<-time.After(6 * time.Second) // the pending fetch ends
	produce("table", "current", 2)
	produce("stream", "v", 3)
	produce("table", "later", 4)
	<-time.After(time.Second)
	close(resume)
	select {
	case got := <-results:
		if got != "current" {
			t.Errorf("the record joined the %s row", got)
		}
	case <-time.After(time.Minute):
		t.Error("the record has no result")
	}
}
