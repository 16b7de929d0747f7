package streams_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/streams"
)

// brokers returns a cluster with the given topics. STREAMS_BROKERS selects a real cluster.
func brokers(t *testing.T, partitions int32, topics ...string) []string {
	t.Helper()
	seeds := strings.Split(os.Getenv("STREAMS_BROKERS"), ",")
	if seeds[0] == "" {
		c, err := kfake.NewCluster(kfake.NumBrokers(1))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		seeds = c.ListenAddrs()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := kadm.NewClient(cl).CreateTopics(t.Context(), partitions, 1, nil, topics...); err != nil {
		t.Fatal(err)
	}
	return seeds
}

func send(t *testing.T, seeds []string, topic string, from, to int) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i := from; i < to; i++ {
		cl.Produce(t.Context(), &kgo.Record{Topic: topic, Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, "v", i%7), Timestamp: at(i)}, nil)
	}
	if err := cl.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// await reads a topic of counts until its latest values equal want.
func await(t *testing.T, seeds []string, topic, want string) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	rows := map[string]int64{}
	for sortedText(rows) != want {
		f := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%s never reached\n%s, got\n%s", topic, want, sortedText(rows))
		}
		f.EachRecord(func(r *kgo.Record) {
			n, err := number{}.Decode(r.Value)
			if err != nil {
				t.Error(err)
			}
			rows[string(r.Key)] = n
		})
	}
}

func start(t *testing.T, app *streams.App) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- app.Run(ctx) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func counting(t *testing.T, id string) *streams.Topology {
	b := streams.New(id)
	in := streams.From(b, id+"-in", text{}, text{})
	streams.GroupBy(in, func(_, v string) string { return v }).Count("counts").To(id + "-out")
	return build(t, b)
}

func wants(n int) string {
	rows := map[string]int{}
	for i := range n {
		rows[fmt.Sprint("v", i%7)]++
	}
	return sortedText(rows)
}

// awaitQuery repeats a query until it returns want. Tasks move, and queries see only committed
// state.
func ask(t *testing.T, url string, want any) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for last := ""; ; {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatalf("%v; the last response was %s", err, last)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		last = string(body)
		var rows []streams.Row
		if err == nil && json.Unmarshal(body, &rows) == nil && len(rows) == 1 && rows[0].Value == want {
			return
		}
	}
}

func body(t *testing.T, url string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: status %d, %v", url, resp.StatusCode, err)
	}
	return string(b)
}

func logger(t *testing.T) *slog.Logger {
	return slog.New(slog.NewTextHandler(t.Output(), nil))
}

func TestRun(t *testing.T) {
	for name, atLeastOnce := range map[string]bool{"exactly once": false, "at least once": true} {
		t.Run(name, func(t *testing.T) {
			id := fmt.Sprint("run-", atLeastOnce, "-", time.Now().UnixNano())
			seeds := brokers(t, 4, id+"-in", id+"-out")
			front := httptest.NewUnstartedServer(nil)
			other := httptest.NewUnstartedServer(nil)
			config := streams.Config{Brokers: seeds, AtLeastOnce: atLeastOnce, Standbys: 1, Logger: logger(t)}
			instance := func(s *httptest.Server) *streams.App {
				c := config
				c.Advertise = s.Listener.Addr().String()
				app, err := streams.NewApp(counting(t, id), c)
				if err != nil {
					t.Fatal(err)
				}
				s.Config.Handler = app.Handler()
				s.Start()
				t.Cleanup(s.Close)
				return app
			}
			send(t, seeds, id+"-in", 0, 300)
			stop := start(t, instance(front))
			await(t, seeds, id+"-out", wants(300))
			start(t, instance(other))
			send(t, seeds, id+"-in", 300, 500)
			await(t, seeds, id+"-out", wants(500))
			ask(t, other.URL+"/stores/counts/v3", float64(71))
			ask(t, front.URL+"/stores/counts/v4", float64(71))
			for path, want := range map[string]string{
				"/status?all=1": other.Listener.Addr().String(), "/metrics": fmt.Sprintf("moldau_streams_running{application=%q} 1\n", id), "/": "<title>",
			} {
				awaitBody(t, front.URL+path, want) // the second instance may still be joining
			}
			stop()
			send(t, seeds, id+"-in", 500, 700)
			await(t, seeds, id+"-out", wants(700))
		})
	}
}

// awaitBody requests url until the response contains want.
func awaitBody(t *testing.T, url, want string) {
	t.Helper()
	wait.Contains(t, time.Minute, want, func() string { return body(t, url) })
}
