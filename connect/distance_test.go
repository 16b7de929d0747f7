package connect_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/sdk"
)

// fill creates a topic in which each partition has the values "PARTITION OFFSET".
func (r *rig) fill(topic string, partitions int32, each, keyBytes int) {
	r.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.ListenAddrs()...),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := errors.Join(err, r.cluster.CreateTopic(topic, partitions, nil)); err != nil {
		r.t.Fatal(err)
	}
	defer client.Close()
	var records []*kgo.Record
	for p := range partitions {
		for offset := range each {
			records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Append(nil, p, offset),
				Key: []byte(noise(keyBytes))})
		}
	}
	if err := client.ProduceSync(r.t.Context(), records...).FirstErr(); err != nil {
		r.t.Fatal(err)
	}
}

// arrivals checks that the values of fill arrive once, and in the order of their partition.
type arrivals struct {
	t    *testing.T
	mu   sync.Mutex
	next map[int]int
	all  int
}

func (a *arrivals) add(value string) {
	var partition, offset int
	_, err := fmt.Sscan(value, &partition, &offset)
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil || offset != a.next[partition] {
		a.t.Errorf("%q has arrived instead of offset %d", value, a.next[partition])
	}
	a.next[partition] = offset + 1
	a.all++
}

func (a *arrivals) count() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return fmt.Sprint(a.all)
}

// The server is slow until it has a request of each partition at the same time. One partition also fails a few times.
func TestPartitionsProceedConcurrently(t *testing.T) {
	const partitions, each = 4, 300
	r, got := newRig(t), &arrivals{t: t, next: map[int]int{}}
	var waiting, failures atomic.Int32
	all := make(chan struct{})
	hurry := sync.OnceFunc(func() { close(all) })
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		defer waiting.Add(-1)
		if waiting.Add(1) == partitions {
			hurry()
		}
		select {
		case <-all:
		case <-time.After(500 * time.Millisecond): // at this pace, the records would need minutes
		}
		if string(body) == "1 7" && failures.Add(1) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		got.add(string(body))
	}))
	t.Cleanup(server.Close)
	r.fill("wide", partitions, each, 1000) // the first response has only one partition
	r.put("connector.class=http-sink", "topics=wide", "http.api.url="+server.URL, "request.body.format=string",
		"max.retries=0",
		"key.converter=string", "consumer.override.max.poll.records=8")
	eventually(t, fmt.Sprint(partitions*each), got.count)
}

// A task holds more records than a batch. A rebalance must neither wait for them, nor lose or repeat them.
func TestRebalanceWithHeldRecords(t *testing.T) {
	const each = 4000
	got := &arrivals{t: t, next: map[int]int{}}
	var isShared atomic.Bool
	r := newRig(t, &sdk.Connector{Name: "paced", Kind: sdk.Sink,
		OpenSink: func(ctx context.Context, task *sdk.Task) (sdk.SinkTask, error) {
			return faultySink{put: func(records []sdk.Record) error {
				if task.ID == 1 {
					isShared.Store(true)
				}
				if !isShared.Load() && !task.Sleep(ctx, 100*time.Millisecond) { // alone, the task would need minutes
					return ctx.Err()
				}
				for _, record := range records {
					got.add(record.Value.Value.(string))
				}
				return nil
			}}, awaitFirstRecord(ctx, task, got)
		}})
	r.fill("wide", 2, each, 0)
	r.put("connector.class=paced", "topics=wide", "tasks.max=2", "consumer.override.max.poll.records=2")
	eventually(t, fmt.Sprint(2*each), got.count)
}

// awaitFirstRecord delays the second task until the first has received records.
func awaitFirstRecord(ctx context.Context, task *sdk.Task, got *arrivals) error {
	for task.ID == 1 && got.count() == "0" && task.Sleep(ctx, 10*time.Millisecond) {
	}
	return ctx.Err()
}

// The window of a source grows while the broker is slow. Its batches must still fit the topic, and a record that
// fits only after compression must keep its place.
func TestWideWindowKeepsLimits(t *testing.T) {
	const limit, lines = 20_000, 3000
	r, in := newRig(t), filepath.Join(t.TempDir(), "in")
	r.limit("far", limit)
	var text strings.Builder
	for i := range lines {
		padding := noise(200)
		if i == lines-500 {
			padding = strings.Repeat("a", 5*limit)
		}
		fmt.Fprintln(&text, 0, i, padding)
	}
	write(t, in, text.String())
	r.cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		r.cluster.KeepControl()
		// A window widens only behind a slow broker. Nothing asserts how long the copy takes.
		r.cluster.SleepControl(func() { time.Sleep(20 * time.Millisecond) })
		return nil, nil, false
	})
	r.put("connector.class=file-source", "file="+in, "topic=far")
	eventually(t, fmt.Sprint(lines), func() string { return r.count("far") })
	got := &arrivals{t: t, next: map[int]int{}}
	r.client.AddConsumeTopics("far")
	for got.all < lines && t.Context().Err() == nil {
		r.client.PollFetches(t.Context()).EachRecord(func(record *kgo.Record) { got.add(string(record.Value)) })
	}
	if failures := r.metric("task_failures_total")(); failures != "0" {
		t.Errorf("the task has failed %s times", failures)
	}
}
