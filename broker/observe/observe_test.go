package observe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/histogram"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/net/memnet"
	"github.com/moldau/moldau/net/transport"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type source Snapshot

func (s *source) Snapshot(out *Snapshot) { *out = Snapshot(*s) }

// sample returns a snapshot with a distinct value in every field.
func sample() *source {
	return &source{
		Version: "v1.2.3", BrokerState: 3, BytesRejected: 11, FailedProduce: 12, FailedFetch: 13, FetchSessions: 14,
		Topics:          []Topic{{"b", 1, 2, 3, 4, 5}, {"a", 10, 20, 30, 40, 50}},
		OtherTopics:     Topic{"", 100, 200, 300, 400, 500},
		Authentications: []Authentications{{"CLIENTS", "GSSAPI", 40, 2}}, DelegationTokens: 3,
		Listeners:  []Listener{{"PLAINTEXT", 2, 100, 3, 15, 16_000_000, 2_500_000_000, 4000, 5000}},
		Requests:   []Request{{"Produce", 7, 700, sampleTimes()}},
		MemoryUsed: 1000, MemoryMax: 5000, MemoryEvicted: 6,
		Partitions: []Partition{
			{Topic: "a", Partition: 0, Leader: true, Replicas: 3, InSync: 2, MinInSync: 2, LogStart: 5, LogEnd: 50, HeldUp: 7, OpenSeconds: 1.5, Segments: 2, Bytes: 999},
			{Topic: "a", Partition: 1, Offline: true, Replicas: 3, InSync: 0, MinInSync: 2},
			{Topic: "b", Partition: 0, Leader: true, Replicas: 3, InSync: 1, MinInSync: 2, LogEnd: 1, Segments: 1},
		},
		Dirs:          []Dir{{"/d1", false, 1, 2, 3, 4, 5, 6, 7, 8, 9, 41, 42, 10, true}, {Path: "/d2", Offline: true}},
		Controller:    Controller{true, 3, 1, 4, 9, 2, 1, 8},
		Raft:          Raft{"leader", 1, 4, 77, 78, 3},
		GroupsByState: []GroupCount{{"PreparingRebalance", 3}, {"CompletingRebalance", 4}, {"Stable", 2}, {"Empty", 1}}, GroupsByType: []TypedGroupCount{{"consumer", "Reconciling", 0}}, GroupOffsets: 21, ImageOffset: 76,
		Clients: ClientTelemetry{Pushes: 3, Metrics: []ClientMetric{
			{[]string{"metric", "a", "client_id", "c", "client_instance_id", "i", "principal", "User:u"}, 1.5, false},
			{[]string{"metric", "b", "client_id", "c", "client_instance_id", "i", "principal", "User:u"}, 2, true},
		}},
		Backup: Backup{Enabled: true, Age: 4 * time.Second, Interval: 10 * time.Second, UploadedBytes: 500, RetentionPaused: true},
		StorePath: &StorePath{
			Topics: []CrossRackTopic{{Name: "orders", NetworkBytes: 10, StoreBytes: 990, SmallBatchRate: 20}}, Active: true, PendingBytes: 64, Failures: 2,
			Requests:  []StoreRequests{{Operation: "put", Requests: 8, Errors: 1, Bytes: 990}},
			Fallbacks: []Fallback{{Leader: 2, Seconds: 3}},
		},
		Tier: &Tier{
			Up: true, CacheHits: 9, CacheMisses: 1, CacheBytes: 4096, Requests: []StoreRequests{{Operation: "put", Requests: 3, Errors: 1, Bytes: 700}},
			Topics: []TierTopic{{Name: "orders", LocalBytes: 100, RemoteBytes: 600, BacklogBytes: 50, BacklogSegments: 1, LagSeconds: 2, SetAsideObjects: 1}},
			Disks:  []TierDisk{{Path: "/data", SecondsLeft: 3600}},
		},
		Moves: Moves{Reassigning: 2, LogDirs: 1, RemainingBytes: 4000},
		Host: healthapi.Host{
			Brokers: make([]healthapi.Link, 2), Controllers: make([]healthapi.Link, 1), Avoided: true,
			Demotion: healthapi.Disk,
			Mixed:    &healthapi.Mixed{Brokers: 3, KafkaBrokers: []int32{2}},
		},
		Waits:      []waits.Wait{{Cause: waits.Cause{Reason: waits.Broker, Topic: "orders", Peer: "2"}, Duration: time.Minute}},
		Encryption: Encryption{Configured: true, Active: true, RingVersion: 2, Scanned: true},
		Tenants:    []Tenant{{Name: "payments", Bytes: 50, MaxBytes: 100, Partitions: 3, Produced: 70, RejectedBatches: 2}},
		Schemas:    []schemaapi.Report{{Topic: "orders", Rejected: 3, Clients: []schemaapi.Violations{{Client: schemaapi.Client{ID: "app", Principal: "User:ann", Host: "h"}, Rejected: 3}}}},
		Groups:     []Group{{"near", 5, 0.5}, {"far", 9, 720}}, LogLinesDropped: 5,
		Shares: Shares{Waiting: 1000}, ShareStalls: []ShareStall{{"workers", "jobs", 2, 17, 90_500}},
	}
}

// sampleTimes returns the times of four requests, with a distinct duration for each phase.
func sampleTimes() (t Times) {
	for i, c := range []*histogram.Counts{&t.Total, &t.RequestQueue, &t.Local, &t.Remote, &t.ResponseQueue, &t.ResponseSend} {
		var h histogram.Histogram
		for n := range 4 {
			h.Observe(time.Duration((n+1)*(6-i)) * time.Millisecond)
		}
		h.AddTo(c)
	}
	return t
}

// serve starts a server on an in-process network and returns a client for it.
func serve(t *testing.T, cfg Config) *http.Client {
	t.Helper()
	network := memnet.New(sysclock.New())
	l, err := network.Listen("node:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveOn(t, network, l, cfg)
}

func serveOn(t *testing.T, network transport.Network, l transport.Listener, cfg Config) *http.Client {
	t.Helper()
	cfg.Listener = l
	if cfg.Clock == nil {
		cfg.Clock = manual.New()
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Serve() }()
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		c, err := network.Dial(s.Addr(), time.Second, nil)
		if err != nil {
			return nil, err
		}
		return &conn{inner: c, listener: &listener{}}, nil
	}}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return &http.Client{Transport: transport}
}

func fetch(t *testing.T, c *http.Client, path string) (int, string) {
	t.Helper()
	resp, err := c.Get("http://node" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func TestMetrics(t *testing.T) {
	counter := NewCounter(event.Discard{})
	counter.Emit(happened("segment-rolled"))
	counter.Emit(happened("segment-rolled"))
	counter.Emit(happened("isr-shrunk"))
	status, got := fetch(t, serve(t, Config{Source: sample(), Events: counter}), "/metrics")
	if status != http.StatusOK {
		t.Fatalf("status %d: %s", status, got)
	}
	const path = "testdata/metrics.golden"
	if os.Getenv("REWRITE") != "" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("metrics changed (set REWRITE=1 to update the golden):\n%s", got)
	}
}

// Quantiles cover the last few minutes, not the node's whole uptime.
func TestQuantilesAreRecent(t *testing.T) {
	clk, s := manual.New(), sample()
	client := serve(t, Config{Source: s, Clock: clk})
	median := func() (ms float64) {
		t.Helper()
		_, got := fetch(t, client, "/metrics")
		const series = `kafka_network_requestmetrics_totaltimems{quantile="0.50",request="Produce"} `
		_, rest, _ := strings.Cut(got, series)
		if _, err := fmt.Sscan(rest, &ms); err != nil {
			t.Fatalf("%v after %s", err, series)
		}
		return ms
	}
	if got := median(); got < 10 || got > 15 {
		t.Errorf("the median of 6, 12, 18 and 24 ms is %v", got)
	}
	var slow histogram.Histogram
	for range 3 {
		slow.Observe(time.Second)
	}
	slow.AddTo(&s.Requests[0].Times.Total)
	if got := median(); got < 18 || got > 28 {
		t.Errorf("the median with three of a second is %v", got)
	}
	for range 2 {
		clk.Advance(recentMin)
		median()
	}
	if got := median(); got != 0 {
		t.Errorf("no request in %v, and their median is %v", recentMin, got)
	}
	slow.AddTo(&s.Requests[0].Times.Total)
	if got := median(); got < 800 || got > 1200 {
		t.Errorf("the median of three of a second is %v", got)
	}
}

type happened string

func (h happened) Kind() string     { return string(h) }
func (happened) Level() slog.Level  { return slog.LevelInfo }
func (happened) Attrs() []slog.Attr { return nil }

func TestManyPartitionsShowSumsOnly(t *testing.T) {
	s := &source{}
	for i := range partitionsShownMax + 1 {
		s.Partitions = append(s.Partitions, Partition{Topic: "t", Partition: int32(i)})
	}
	_, got := fetch(t, serve(t, Config{Source: s}), "/metrics")
	if !strings.Contains(got, "kafka_server_replicamanager_partitioncount 20001\n") || strings.Contains(got, "kafka_log_log_size") {
		t.Errorf("got %d bytes", len(got))
	}
}

// The number of groups with series is limited to those with the highest lag.
func TestManyGroupsShowTheFurthest(t *testing.T) {
	s := &source{}
	for i := range groupsShownMax + 10 {
		s.Groups = append(s.Groups, Group{Name: fmt.Sprint("g", i), Seconds: float64(i)})
	}
	_, got := fetch(t, serve(t, Config{Source: s}), "/metrics")
	if n := strings.Count(got, "\nmoldau_group_behind_seconds{"); n != groupsShownMax || strings.Contains(got, `"g9"`) || !strings.Contains(got, `{group="g10"} 10`) {
		t.Errorf("%d groups are shown, want the last %d", n, groupsShownMax)
	}
}

func TestCounterIsBounded(t *testing.T) {
	c := NewCounter(event.Discard{})
	for i := range 2 * kindsMax {
		c.Emit(happened(fmt.Sprint(i)))
	}
	if len(c.counts) > kindsMax+1 || c.counts["other"] != kindsMax {
		t.Errorf("%d kinds, %d others", len(c.counts), c.counts["other"])
	}
}

func TestProbes(t *testing.T) {
	var ready atomic.Bool
	c := serve(t, Config{Source: &source{}, Ready: func() error {
		if !ready.Load() {
			return errors.New("recovering 3 partitions")
		}
		return nil
	}})
	for _, want := range []struct {
		path, body string
		status     int
	}{
		{"/healthz", "ok\n", 200}, {"/readyz", "recovering 3 partitions\n", 503}, {"/nothing", "404 page not found\n", 404},
	} {
		if status, body := fetch(t, c, want.path); status != want.status || body != want.body {
			t.Errorf("%s: got %d %q", want.path, status, body)
		}
	}
	ready.Store(true)
	if status, body := fetch(t, c, "/readyz"); status != 200 || body != "ok\n" {
		t.Errorf("got %d %q", status, body)
	}
	if status, body := fetch(t, c, "/debug/pprof/goroutine?debug=1"); status != 200 || !strings.Contains(body, "goroutine profile") {
		t.Errorf("got %d %q", status, body)
	}
	if status, _ := fetch(t, c, "/debug/pprof/"); status != 200 {
		t.Errorf("got %d", status)
	}
	if status, body := fetch(t, c, "/debug/pprof/cmdline"); status != 404 {
		t.Errorf("the command line, which may have passwords: got %d %q", status, body)
	}
	if status, body := fetch(t, c, "/"); status != 200 || !strings.Contains(body, "/metrics") {
		t.Errorf("got %d %q", status, body)
	}
}

func TestReadinessWaitsForTheFirstSync(t *testing.T) {
	var stopping, behind atomic.Bool
	check := func(failing *atomic.Bool, reason string) func() error {
		return func() error {
			if failing.Load() {
				return errors.New(reason)
			}
			return nil
		}
	}
	c := serve(t, Config{Source: &source{}, Ready: check(&stopping, "stopping"), Synced: check(&behind, "behind")})
	for i, step := range []struct {
		stopping, behind bool
		path, want       string
	}{
		{false, true, "/readyz", "ok\n"}, {false, true, "/readyz?synced", "behind\n"}, {false, false, "/readyz?synced", "ok\n"},
		{false, true, "/readyz?synced", "ok\n"}, {true, false, "/readyz?synced", "stopping\n"},
	} {
		stopping.Store(step.stopping)
		behind.Store(step.behind)
		if status, body := fetch(t, c, step.path); body != step.want || (status == 200) != (body == "ok\n") {
			t.Errorf("step %d: got %d %q, want %q", i, status, body, step.want)
		}
	}
}

func TestReadinessDelaysTheFirstSuccessAndThenReportsLag(t *testing.T) {
	c := serve(t, Config{Source: &source{}, Synced: func() error { return nil }, InSync: func() error { return errors.New("behind") }})
	for _, step := range [][2]string{
		{"?synced&delay=5", "must be a duration"}, {"?synced&delay=1h", "less than 1h"}, {"?synced", "ok"}, {"?synced&delay=1h", "behind"}, {"", "ok"},
	} {
		if status, body := fetch(t, c, "/readyz"+step[0]); !strings.Contains(body, step[1]) || (status == 200) != (step[1] == "ok") {
			t.Errorf("%s: got %d %q, want %q", step[0], status, body, step[1])
		}
	}
}

func TestReadinessForKubernetes(t *testing.T) {
	pass, fail := func() error { return nil }, func() error { return errors.New("no") }
	c := serve(t, Config{Source: &source{}, Synced: pass, PeersUp: fail, CaughtUp: fail})
	for _, step := range [][2]string{
		{"?insync", "no\n"}, {"?synced&rollout", "no\n"}, {"?synced", "ok\n"},
		{"?synced&rollout", "ok\n"}, // another node's failure does not remove a ready node from its Service
	} {
		if _, body := fetch(t, c, "/readyz"+step[0]); body != step[1] {
			t.Errorf("%s: got %q, want %q", step[0], body, step[1])
		}
	}
}

// exhausted is a listener in a process that initially has no file descriptors left.
type exhausted struct {
	transport.Listener
	failed atomic.Bool
}

func (l *exhausted) Accept() (transport.Conn, error) {
	if !l.failed.Swap(true) {
		return nil, fmt.Errorf("accept: %w", transport.ErrTooManyFiles)
	}
	return l.Listener.Accept()
}

func TestServesAfterAFailedAccept(t *testing.T) {
	network := memnet.New(sysclock.New())
	l, err := network.Listen("node:0")
	if err != nil {
		t.Fatal(err)
	}
	if status, body := fetch(t, serveOn(t, network, &exhausted{Listener: l}, Config{Source: &source{}}), "/healthz"); status != 200 {
		t.Errorf("got %d %q", status, body)
	}
}

func TestConnectionsAreBounded(t *testing.T) {
	network := memnet.New(sysclock.New())
	inner, err := network.Listen("node:0")
	if err != nil {
		t.Fatal(err)
	}
	l := newListener(inner)
	defer l.Close()
	var clients []transport.Conn
	dial := func() transport.Conn {
		c, err := network.Dial(inner.Addr(), time.Second, nil)
		if err != nil {
			t.Fatal(err)
		}
		clients = append(clients, c)
		return c
	}
	var last net.Conn
	for range connectionsMax {
		dial()
		if last, err = l.Accept(); err != nil {
			t.Fatal(err)
		}
	}
	over := dial()
	accepted := make(chan net.Conn, 1)
	go func() {
		c, _ := l.Accept()
		accepted <- c
	}()
	if _, err := over.Read(make([]byte, 1)); err == nil {
		t.Error("the connection above the limit was not closed")
	}
	if err := last.Close(); err != nil {
		t.Fatal(err)
	}
	_ = last.Close() // closing twice frees only one slot
	dial()
	if c := <-accepted; c == nil {
		t.Error("no connection was accepted after one had ended")
	}
	if got := l.open.Load(); got != connectionsMax {
		t.Errorf("%d open, want %d", got, connectionsMax)
	}
	for _, c := range clients {
		_ = c.Close()
	}
}

func TestDeadlines(t *testing.T) {
	for _, c := range []struct {
		t    time.Time
		want time.Duration
	}{{time.Time{}, 0}, {time.Unix(1, 0), time.Nanosecond}, {time.Unix(2_000_000_000, 0), time.Minute}} {
		if got := timeout(c.t, time.Minute); got != c.want {
			t.Errorf("%v: got %v", c.t, got)
		}
	}
	var ne net.Error
	if err := stdError(fmt.Errorf("read: %w", transport.ErrTimeout)); !errors.As(err, &ne) || !ne.Timeout() || !errors.Is(err, transport.ErrTimeout) {
		t.Errorf("got %v", err)
	}
	if err := stdError(transport.ErrClosed); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

// idle is a connection whose peer reads one piece and then stops.
type idle struct {
	transport.Conn
	timeout time.Duration // of the next write
	taken   int
}

func (c *idle) SetWriteTimeout(d time.Duration) error {
	c.timeout = d
	return nil
}

func (c *idle) Write(p []byte) (int, error) {
	switch {
	case c.timeout == 0:
		return 0, errors.New("this write would never end")
	case c.taken > 0:
		return 0, transport.ErrTimeout
	}
	c.timeout, c.taken = 0, len(p)
	return len(p), nil
}

// A client that stops reading a response does not hold a scrape slot indefinitely.
func TestUnreadResponsesTimeOut(t *testing.T) {
	inner := &idle{}
	n, err := (&conn{inner: inner}).Write(make([]byte, 10*pieceBytes))
	if n != pieceBytes || inner.taken != pieceBytes || !errors.Is(err, transport.ErrTimeout) || inner.timeout != writeTimeout {
		t.Errorf("%d bytes written, %d taken: %v", n, inner.taken, err)
	}
}

func TestConfigIsChecked(t *testing.T) {
	if _, err := New(Config{Source: &source{}, Clock: manual.New()}); err == nil {
		t.Error("no listener was accepted")
	}
}

func BenchmarkScrape(b *testing.B) {
	s := &source{}
	for i := range 2000 {
		s.Partitions = append(s.Partitions, Partition{Topic: "t", Partition: int32(i), Leader: true})
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(newCollector(s, manual.New()))
	for b.Loop() {
		if _, err := registry.Gather(); err != nil {
			b.Fatal(err)
		}
	}
}
