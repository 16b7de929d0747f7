package logging

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/config"
)

// gatedWriter blocks each write until the gate is closed.
type gatedWriter struct {
	entered chan struct{} // signals that a write is blocked
	gate    chan struct{} // closed: writes pass

	mu  sync.Mutex
	got bytes.Buffer
}

func (w *gatedWriter) Write(p []byte) (int, error) {
	select {
	case w.entered <- struct{}{}:
	default:
	}
	<-w.gate
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.got.Write(p)
}

// Logging does not block while stderr is stalled. Dropped lines are counted and reported at their
// position, in the log's format.
func TestLogNeverWaits(t *testing.T) {
	cfg := config.Default()
	cfg.LogFormat, cfg.LogLevel = "json", "error"
	w := &gatedWriter{entered: make(chan struct{}, 1), gate: make(chan struct{})}
	q := NewQueue(w, cfg)
	logger := NewLogger(q, cfg)
	logger.Error("first")
	<-w.entered // the queue's goroutine is blocked in Write
	const many = 20_000
	for range many {
		logger.Error("a line of the log", "filler", strings.Repeat("x", 100))
	}
	dropped := q.Dropped()
	if dropped == 0 || dropped == many {
		t.Fatalf("%d lines of %d dropped", dropped, many)
	}
	close(w.gate)
	q.Close()
	lines := strings.Split(strings.TrimSuffix(w.got.String(), "\n"), "\n")
	if want := 1 + many - int(dropped) + 1; len(lines) != want {
		t.Errorf("%d lines written, want %d", len(lines), want)
	}
	var last struct {
		Msg   string
		Lines uint64
	}
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &last); err != nil || last.Msg != "log lines dropped" || last.Lines != dropped {
		t.Errorf("the last line is %s (%v)", lines[len(lines)-1], err)
	}
}

// Close writes every line that was logged before it.
func TestLogIsFlushed(t *testing.T) {
	var out bytes.Buffer
	cfg := config.Default()
	q := NewQueue(&out, cfg)
	logger := NewLogger(q, cfg)
	for range 1000 {
		logger.Info("line")
	}
	q.Close()
	q.Close()
	if n := strings.Count(out.String(), "msg=line"); n != 1000 || q.Dropped() != 0 {
		t.Errorf("%d lines written, %d dropped", n, q.Dropped())
	}
	logger.Info("too late")
	if q.Dropped() != 1 {
		t.Errorf("%d lines dropped", q.Dropped())
	}
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestFailedWritesAreCounted(t *testing.T) {
	cfg := config.Default()
	q := NewQueue(brokenWriter{}, cfg)
	logger := NewLogger(q, cfg)
	for range 3 {
		logger.Info("line")
	}
	q.Close()
	if q.Dropped() != 3 {
		t.Errorf("%d lines dropped", q.Dropped())
	}
}

func TestLogFormats(t *testing.T) {
	for format, holds := range map[string]func(string) bool{
		"text": func(line string) bool { return strings.Contains(line, `level=INFO msg=stopping signal=x`) },
		"json": func(line string) bool {
			var got struct{ Level, Msg, Signal string }
			return json.Unmarshal([]byte(line), &got) == nil && got.Level == "INFO" && got.Msg == "stopping" && got.Signal == "x"
		},
	} {
		cfg, _, err := config.Load([]config.Property{{Name: "moldau.log.format", Value: format}, {Name: "moldau.log.level", Value: "INFO"}})
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		logger := NewLogger(&out, cfg)
		logger.Debug("not at this level")
		logger.Info("stopping", "signal", "x")
		if strings.Count(out.String(), "\n") != 1 || !holds(out.String()) {
			t.Errorf("%s: got %q", format, out.String())
		}
	}
}
