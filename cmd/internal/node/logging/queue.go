package logging

import (
	"bytes"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/security/redact"
)

const (
	// queueBytesMax limits the size of the lines that are waiting to be written.
	queueBytesMax = 1 << 20
	// flushTimeout limits how long Close waits for them.
	flushTimeout = 2 * time.Second
)

// Queue is an io.Writer that writes log lines from a separate goroutine. Callers, including shards
// and disk workers, never wait for the reader of stderr.
//
// When the queue is full, lines are dropped. Their number appears in the metrics, and in the log as
// soon as writing resumes. Close flushes the queue, also when the process exits after an error or a
// second signal. A panic loses the queued lines.
type Queue struct {
	out         io.Writer
	droppedLine func(dropped uint64) []byte // formats the line that reports dropped lines
	wake        chan struct{}               // has a capacity of one
	closing     chan struct{}
	done        chan struct{}
	closeOnce   sync.Once

	mu         sync.Mutex
	pending    []byte // whole lines
	closed     bool
	dropped    uint64 // the total
	unreported uint64 // dropped lines that have not been reported in the log yet
}

// NewQueue starts a queue that writes to out. The queue formats its own messages as cfg specifies.
func NewQueue(out io.Writer, cfg *config.Broker) *Queue {
	q := &Queue{
		out: out, wake: make(chan struct{}, 1), closing: make(chan struct{}), done: make(chan struct{}),
		droppedLine: func(dropped uint64) []byte {
			var line bytes.Buffer
			slog.New(NewHandler(&line, cfg, slog.LevelDebug)).Warn("log lines dropped", "lines", dropped)
			return line.Bytes()
		},
	}
	go q.run()
	return q
}

// Write queues one line. It never blocks and never fails.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	if q.closed || len(q.pending)+len(line) > queueBytesMax {
		q.dropped++
		q.unreported++
	} else {
		q.pending = append(q.pending, line...)
	}
	q.mu.Unlock()
	select {
	case q.wake <- struct{}{}:
	default:
	}
	return len(line), nil
}

// Dropped returns the number of lines that have been dropped.
func (q *Queue) Dropped() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}

// run writes the queued lines, and then reports the lines that were dropped after them.
func (q *Queue) run() {
	defer close(q.done)
	var lines []byte
	for closing := false; !closing; {
		select {
		case <-q.wake:
		case <-q.closing:
			closing = true
		}
		var unreported uint64
		q.mu.Lock()
		lines, q.pending = q.pending, lines[:0]
		unreported, q.unreported = q.unreported, 0
		q.mu.Unlock()
		if len(lines) > 0 {
			q.write(lines)
		}
		if unreported > 0 {
			q.write(q.droppedLine(unreported))
		}
	}
}

// write writes lines to the output. It counts failed lines as dropped, because the error cannot be
// logged.
func (q *Queue) write(lines []byte) {
	if n, err := q.out.Write(lines); err != nil {
		q.mu.Lock()
		q.dropped += uint64(bytes.Count(lines[n:], []byte{'\n'}))
		q.mu.Unlock()
	}
}

// Close writes the queued lines, waiting at most flushTimeout. Later lines are dropped.
func (q *Queue) Close() {
	q.closeOnce.Do(func() {
		q.mu.Lock()
		q.closed = true
		q.mu.Unlock()
		close(q.closing)
	})
	timer := time.NewTimer(flushTimeout)
	defer timer.Stop()
	select {
	case <-q.done:
	case <-timer.C:
	}
}

// NewLogger returns a logger that writes to w with the format and level of cfg.
func NewLogger(w io.Writer, cfg *config.Broker) *slog.Logger {
	return slog.New(NewHandler(w, cfg, cfg.NewLogLevel()))
}

// NewHandler returns a text or JSON handler, as cfg specifies.
func NewHandler(w io.Writer, cfg *config.Broker, level slog.Leveler) slog.Handler {
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: maskURLs}
	if cfg.LogFormat == "json" {
		return slog.NewJSONHandler(w, options)
	}
	return slog.NewTextHandler(w, options)
}

// maskURLs masks the secrets within the URLs of a message or an attribute. Libraries quote URLs in their errors.
func maskURLs(_ []string, a slog.Attr) slog.Attr {
	if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
		return a
	}
	text := a.Value.String()
	if masked := redact.URLs(text); masked != text {
		return slog.String(a.Key, masked)
	}
	return a
}
