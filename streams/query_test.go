package streams_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/streams"
)

// TestQueries queries one of two instances for a key range, for windows and for sessions. Each
// partition holds more entries than one read returns.
func TestQueries(t *testing.T) {
	const keys = 1500
	id := fmt.Sprint("questions-", time.Now().UnixNano())
	seeds := brokers(t, 4, id+"-in")
	instance := func() *httptest.Server {
		s := httptest.NewUnstartedServer(nil)
		b := streams.New(id)
		in := streams.From(b, id+"-in", text{}, text{}).Group()
		in.Count("all")
		streams.Aggregate(in, "large", streams.Fold[string, string, int64]{Add: func(string, string, int64) int64 { return 1<<62 + 1 }})
		streams.CountWindows(in.Windowed(streams.Tumbling(time.Minute).Retention(time.Hour)), "minutes")
		streams.CountWindows(in.Windowed(streams.Sessions(time.Second).Retention(time.Hour)), "sessions")
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, Advertise: s.Listener.Addr().String(), Logger: logger(t)})
		if err != nil {
			t.Fatal(err)
		}
		s.Config.Handler = app.Handler()
		s.Start()
		t.Cleanup(s.Close)
		start(t, app)
		return s
	}
	send(t, seeds, id+"-in", 0, keys) // one per second: 25 minutes
	front, other := instance(), instance()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ask := func(query string, want int) (response string) {
		t.Helper()
		var last []byte
		for ctx.Err() == nil { // tasks move, and queries see only committed state
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, front.URL+query, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				continue
			}
			last, err = io.ReadAll(resp.Body)
			resp.Body.Close()
			var rows []streams.Row
			if err == nil && json.Unmarshal(last, &rows) == nil && len(rows) == want {
				return string(last)
			}
		}
		t.Errorf("%s never returned %d rows: %.300s", query, want, last)
		return ""
	}
	from, until := url.QueryEscape(at(60).Format(time.RFC3339)), url.QueryEscape(at(180).Format(time.RFC3339))
	for !strings.Contains(body(t, other.URL+"/status"), `"active"`) || !strings.Contains(body(t, front.URL+"/status"), `"active"`) {
		if ctx.Err() != nil {
			t.Fatal("the instances never share the tasks")
		}
	}
	ask("/stores/all?limit=10000", keys)
	first := regexp.MustCompile(`k\d+`).FindAllString(ask("/stores/all?from=k2&limit=6", 6), -1)
	expect(t, strings.Join(first, " "), "k2 k20 k200 k201 k202 k203")
	if large := ask("/stores/large", 100); strings.Count(large, `"value":4611686018427387905,`) != 100 {
		t.Errorf("large numbers are rounded when forwarded: %s", large)
	}
	ask("/stores/all", 100)
	ask("/stores/all?from=k10&to=k11&limit=10000", 111) // k10, k100 to k109, k1000 to k1099
	ask("/stores/minutes?limit=10000&since="+from+"&until="+until, 120)
	ask("/stores/minutes/k61?since="+from, 1)
	ask("/stores/minutes/k61?until="+from, 0)
	ask("/stores/sessions?limit=10000&since="+from+"&until="+until, 120)
	ask("/stores/sessions/k61", 1)
	for query, status := range map[string]int{
		"/stores/none": http.StatusNotFound, "/stores/none/k1": http.StatusNotFound, "/stores/all?limit=0": http.StatusBadRequest, "/stores/minutes?since=noon": http.StatusBadRequest,
	} {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, front.URL+query, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != status {
			t.Errorf("%s: status %d, want %d", query, resp.StatusCode, status)
		}
	}
}

// TestQueriesBeforeTheStart checks that an instance without its state returns an error instead of
// an empty result.
func TestQueriesBeforeTheStart(t *testing.T) {
	b := streams.New("app")
	streams.From(b, "in", text{}, text{}).Group().Count("counts")
	streams.GlobalFrom(b, "names", text{}, text{})
	app, err := streams.NewApp(build(t, b), streams.Config{Brokers: []string{"unused:9092"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"/stores/counts", "/stores/counts/k", "/stores/names", "/stores/names/k"} {
		w := httptest.NewRecorder()
		app.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if w.Code != http.StatusServiceUnavailable {
			t.Errorf("%s: status %d: %s", path, w.Code, w.Body)
		}
	}
}

// TestOddQueries queries both of two instances for keys that are hard to put in a path, for values
// that JSON cannot represent, for a global table and for versions.
func TestOddQueries(t *testing.T) {
	t.Parallel()
	id := fmt.Sprint("odd-", time.Now().UnixNano())
	seeds := brokers(t, 2, id+"-in", id+"-global", id+"-history")
	cl, err := kgo.NewClient(kgo.SeedBrokers(seeds...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	put := func(topic, key, value string, second int) {
		r := &kgo.Record{Topic: id + topic, Key: []byte(key), Value: []byte(value), Timestamp: at(second)}
		if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]string{
		"numbers?from=x": "x=+Inf y=NaN z=1", "numbers/x": "x=+Inf", "numbers/": "=1", "numbers/%2F": "/=1", "numbers/a/b": "a/b=1", id + "-global": "k=v",
		id + "-history/k": "k=0 k=1 k=2", id + "-history/k?limit=1": "k=2", id + "-history/k?since=" + at(1).UTC().Format(time.RFC3339): "k=1 k=2",
		id + "-history/k?limit=1&until=" + at(2).UTC().Format(time.RFC3339): "k=1",
	}
	for _, key := range []string{"", "/", ".", "..", "a/b", "a//b", "?#&%2F", "z"} {
		put("-in", key, "1", 0)
		want["numbers?key="+url.QueryEscape(key)] = key + "=1"
	}
	put("-in", "x", "+Inf", 0)
	put("-in", "y", "NaN", 0)
	put("-global", "k", "v", 0)
	for i := range 3 {
		put("-history", "k", fmt.Sprint(i), i)
	}
	var apps []*streams.App
	for range 2 {
		b := streams.New(id)
		streams.MapValues(streams.From(b, id+"-in", text{}, text{}), func(v string) float64 {
			f, _ := strconv.ParseFloat(v, 64) // the values above are numbers
			return f
		}).ToTable("numbers")
		streams.GlobalFrom(b, id+"-global", text{}, text{})
		streams.VersionedTableFrom(b, id+"-history", text{}, text{}, time.Hour)
		s := httptest.NewUnstartedServer(nil)
		app, err := streams.NewApp(build(t, b), streams.Config{Brokers: seeds, Advertise: s.Listener.Addr().String()})
		if err != nil {
			t.Fatal(err)
		}
		s.Config.Handler = app.Handler()
		s.Start()
		t.Cleanup(s.Close)
		start(t, app)
		apps = append(apps, app)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	eventually := func(what, want string, get func() string) {
		for got := get(); got != want; got = get() { // tasks move, and queries see only committed state
			select {
			case <-ctx.Done():
				t.Errorf("%s: got %s, want %s", what, got, want)
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	}
	for _, app := range apps {
		eventually("instances", "2", func() string { return fmt.Sprint(len(app.Status().Hosts)) })
		for query, rows := range want {
			eventually(query, rows, func() string {
				w := httptest.NewRecorder()
				app.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/stores/"+query, nil))
				var rows []streams.Row
				if json.Unmarshal(w.Body.Bytes(), &rows) != nil {
					return fmt.Sprint(w.Code, " ", w.Body)
				}
				var got []string
				for _, r := range rows {
					got = append(got, fmt.Sprint(r.Key, "=", r.Value))
				}
				return strings.Join(got, " ")
			})
		}
	}
}

// A range query fails while a task is on no instance that responds. The other instance here responds as one
// does that has not yet learned of its new tasks.
func TestQueryOfMovingTasks(t *testing.T) {
	id := fmt.Sprint("moving-", time.Now().UnixNano())
	seeds := brokers(t, 4, id+"-in")
	var unaware atomic.Bool
	instance := func(mayBeUnaware bool) *httptest.Server {
		s := httptest.NewUnstartedServer(nil)
		b := streams.New(id)
		streams.From(b, id+"-in", text{}, text{}).Group().Count("all")
		cfg := streams.Config{Brokers: seeds, Advertise: s.Listener.Addr().String(), Logger: logger(t)}
		app, err := streams.NewApp(build(t, b), cfg)
		if err != nil {
			t.Fatal(err)
		}
		s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if mayBeUnaware && unaware.Load() {
				w.Header().Set("Moldau-Partitions", "null")
				_, _ = io.WriteString(w, "null")
				return
			}
			app.Handler().ServeHTTP(w, r)
		})
		s.Start()
		t.Cleanup(s.Close)
		start(t, app)
		return s
	}
	get := func(url string) string { // whatever the status is
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return string(text)
	}
	send(t, seeds, id+"-in", 0, 50)
	front, other := instance(false), instance(true)
	wait.True(t, time.Minute, "all keys on two instances", func() bool {
		shared := strings.Contains(get(other.URL+"/stores/all?local=1"), `"key"`)
		return shared && strings.Count(get(front.URL+"/stores/all"), `"key"`) == 50
	})
	unaware.Store(true)
	if got := get(front.URL + "/stores/all"); !strings.Contains(got, "retry shortly") {
		t.Errorf("a partial result has %d keys: %.100s", strings.Count(got, `"key"`), got)
	}
}
