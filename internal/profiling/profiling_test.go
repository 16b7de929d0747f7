package profiling

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/profilelabel"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

func total(s stacks) (sum int64) {
	for _, value := range s {
		sum += value
	}
	return sum
}

// randomStacks returns stacks that share almost no frames, each with the value 1.
func randomStacks(random *rand.Rand, count int) stacks {
	s := stacks{}
	for range count {
		key := []byte("query" + labelSeparator + string(rune('A'+random.IntN(5000))) + labelSeparator + labelsEnd)
		for range 30 {
			key = binary.BigEndian.AppendUint16(key, uint16(random.IntN(functionsMax)))
		}
		s[string(key)]++
	}
	return s
}

// The history keeps every sample of the last hour within its limit, and recent windows stay apart.
func TestHistoryIsBounded(t *testing.T) {
	const windowMs, perWindow = 20_000, 150
	random := rand.New(rand.NewPCG(1, 2))
	var h history
	var now int64
	for ; now < historyMs+10*60_000; now += windowMs {
		h.add(now, now+windowMs, randomStacks(random, perWindow))
		if h.bytes > historyBytesMax {
			t.Fatalf("the history has %d bytes", h.bytes)
		}
	}
	first, last := h.windows[0], h.windows[len(h.windows)-1]
	if first.fromMs > now-historyMs || first.toMs < now-historyMs || last.toMs-last.fromMs != windowMs {
		t.Errorf("the windows cover %d to %d and %d to %d", first.fromMs, first.toMs, last.fromMs, last.toMs)
	}
	all := sum(h.overlapping(0, now))
	if want := (now - first.fromMs) / windowMs * perWindow; total(all) != want || len(all) > resultStacksMax {
		t.Errorf("%d stacks have %d samples, want %d", len(all), total(all), want)
	}
}

func TestPprofEncoding(t *testing.T) {
	want := &healthapi.Profile{
		Functions: []string{"main.main", "<b>inner</b>"}, LabelSets: []map[string]string{{}, {"query": "Q 1", "room": "sql"}},
		Stacks: []healthapi.Stack{{Frames: []int{0}, Value: 3}, {Frames: []int{0, 1}, Labels: 1, Value: 5}},
	}
	var file bytes.Buffer
	if err := WritePprof(&file, want); err != nil {
		t.Fatal(err)
	}
	s, f, got := stacks{}, newFunctions(), &healthapi.Profile{}
	if err := s.read(file.Bytes(), f); err != nil {
		t.Fatal(err)
	}
	s.export(got, f.names)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

//go:noinline
func burn(done <-chan struct{}) (kept []byte) {
	for {
		select {
		case <-done:
			return kept
		default:
			kept = make([]byte, 1<<16)
		}
	}
}

// One CPU profiler serves a request, the history and Pyroscope at the same time.
func TestConsumersShareTheProfiler(t *testing.T) {
	var mu sync.Mutex
	pushed := stacks{}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		got := strings.Join([]string{r.URL.Path, r.URL.Query().Get("name"), r.Header.Get("X-Scope-OrgID"), user, password}, " ")
		if want := "/ingest moldau{cluster=abc,node=1,zone=a} team ann secret"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		file, _, err := r.FormFile("profile")
		if err != nil {
			t.Error(err)
			return
		}
		profile, err := io.ReadAll(file)
		mu.Lock()
		defer mu.Unlock()
		if r.URL.Query().Get("units") == "samples" {
			err = errors.Join(err, pushed.read(profile, newFunctions()))
		}
		if err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	properties := map[string]string{EnableProperty: "true", URLProperty: server.URL, TenantProperty: "team", UserProperty: "ann", PasswordProperty: "secret", TagsProperty: "zone=a"}
	ctx := profilelabel.Start(t.Context(), "test")
	clk := sysclock.New()
	p, err := Start(ctx, Configure(func(name string) string { return properties[name] }, "moldau", []string{"node=1"}, clk, slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Stop()
	p.SetClusterID("abc")

	done := make(chan struct{})
	go profilelabel.Do(ctx, profilelabel.Query, "Q\x001", func() { burn(done) })
	response := httptest.NewRecorder()
	p.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/debug/pprof/profile?seconds=1", nil))
	close(done)
	requested := stacks{}
	if err := requested.read(response.Body.Bytes(), newFunctions()); err != nil || total(requested) == 0 {
		t.Fatalf("the request has %d ns: %v", total(requested), err)
	}
	runtime.GC()
	p.cut()
	p.Stop()

	for kind, label := range map[healthapi.ProfileKind]string{healthapi.CPUProfile: "Q 1", healthapi.AllocationProfile: ""} {
		kept, err := p.Profile(healthapi.ProfileRequest{Kind: kind, ToMs: clk.Wall() + 1})
		if err != nil {
			t.Fatal(err)
		}
		var amount int64
		burned := false
		for _, s := range kept.Stacks {
			amount += s.Value
			isBurn := func(frame int) bool { return strings.HasSuffix(kept.Functions[frame], ".burn") }
			burned = burned || slices.ContainsFunc(s.Frames, isBurn) && kept.LabelSets[s.Labels][profilelabel.Query] == label
		}
		if !burned {
			t.Errorf("the %s profile has no stack with the function and its label", kind)
		}
		mu.Lock()
		if kind == healthapi.CPUProfile && (amount < total(requested) || amount != total(pushed)) {
			t.Errorf("the request has %d ns, the history %d, and Pyroscope %d", total(requested), amount, total(pushed))
		}
		mu.Unlock()
	}
}

func TestInvalidProperties(t *testing.T) {
	for _, c := range [][3]string{
		{URLProperty, "ann:secret@host", "must be an http or https URL"}, {TagsProperty, "a={b}", "must be name=value"}, {UserProperty, "ann", "must be set together"},
	} {
		properties := map[string]string{URLProperty: "http://127.0.0.1:0"}
		properties[c[0]] = c[1]
		_, err := Start(t.Context(), Configure(func(name string) string { return properties[name] }, "moldau", nil, sysclock.New(), slog.New(slog.DiscardHandler)))
		if err == nil || !strings.Contains(err.Error(), c[2]) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s=%s: %v", c[0], c[1], err)
		}
	}
}

func TestFailedPushesDoNotFloodTheLog(t *testing.T) {
	var logged strings.Builder
	clk := manual.New()
	l := &pushLog{logger: slog.New(slog.NewTextHandler(&logged, nil)), clock: clk}
	for range warningInterval/windowLength + 1 {
		l.Errorf("connection refused")
		clk.Advance(windowLength)
	}
	if strings.Count(logged.String(), "level=WARN") != 2 {
		t.Errorf("got %s", logged.String())
	}
}
