package connect_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/internal/java/properties"
)

// ticking returns a progress callback, which a run calls every second, and a function that waits
// for three such calls. Three seconds exceed the idle time of the runs in these tests.
func ticking() (progress func(map[string]int64), three func(ended <-chan struct{})) {
	ticks := make(chan struct{})
	return func(map[string]int64) {
			select {
			case ticks <- struct{}{}:
			default:
			}
		}, func(ended <-chan struct{}) {
			for range 3 {
				select {
				case <-ticks:
				case <-ended:
				}
			}
		}
}

// A run continues while a sink has lag, even if no record was processed for longer than the idle
// time.
func TestUntilIdleLag(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	progress, three := ticking()
	var once sync.Once
	topic := cluster.TopicInfo("t").TopicID
	cluster.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if f := r.(*kmsg.FetchRequest); f.MaxWaitMillis > 0 && len(f.Topics) == 1 && f.Topics[0].TopicID == topic && f.Topics[0].Partitions[0].FetchOffset == 1 {
			once.Do(func() { cluster.SleepControl(func() { three(t.Context().Done()) }) })
		}
		return nil, nil, false
	})
	for _, value := range []string{"first", "second"} { // in two batches
		if err := client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	out := filepath.Join(t.TempDir(), "out")
	err = runStandalone(t, cluster.ListenAddrs()[0], &connect.Standalone{
		Idle: time.Second, Progress: progress,
		Configs: []map[string]string{{"name": "w", "connector.class": "file-sink", "file": out, "topics": "t", "value.converter": "string", "consumer.override.max.partition.fetch.bytes": "1"}},
	})
	if got := contents(out)(); !errors.Is(err, connect.ErrIdle) || got != "first\nsecond\n" {
		t.Errorf("it ended with %v, and the file has %q", err, got)
	}
}

// A run waits for a source that has not reached its end, here because its server is slow. With
// exactly-once semantics, the run ends even though transaction markers follow the last record.
func TestUntilIdleSource(t *testing.T) {
	brokers, out := fakeCluster(t), filepath.Join(t.TempDir(), "out")
	progress, three := ticking()
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		three(r.Context().Done())
		if r.URL.Query().Get("page") == "" {
			fmt.Fprint(w, `{"items":["first"],"next":2}`)
		} else {
			fmt.Fprint(w, `{"items":["second"]}`)
		}
	}))
	defer slow.Close()
	err := runStandalone(t, brokers, &connect.Standalone{
		Idle: time.Second, Progress: progress,
		Configs: []map[string]string{
			{"name": "r", "connector.class": "http-source", "kafka.topic": "t", "http.request.url": slow.URL, "value.converter": "string",
				"http.request.params": "page=${offset.next}", "http.response.list.pointer": "/items", "http.response.next.pointer": "/next"},
			{"name": "w", "connector.class": "file-sink", "file": out, "topics": "t", "value.converter": "string"},
		},
	}, properties.Property{Name: "exactly.once.source.support", Value: "enabled"})
	if got := contents(out)(); !errors.Is(err, connect.ErrIdle) || got != "first\nsecond\n" {
		t.Errorf("it ended with %v, and the file has %q", err, got)
	}
}
