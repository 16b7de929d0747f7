package server

import (
	"errors"
	"log/slog"
	"sync"

	"github.com/moldau/moldau/net/transport"
)

// AcceptFailed reports that a listener could not accept a connection. Until it can again, clients
// wait or the operating system rejects them.
type AcceptFailed struct {
	Listener string
	Err      error
	// Failures is the number of failed attempts since the last report. Connections is the number of
	// open connections.
	Failures    int
	Connections int64
}

// Kind implements event.Event.
func (AcceptFailed) Kind() string { return "accept-failed" }

// Level returns slog.LevelWarn.
func (AcceptFailed) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e AcceptFailed) Attrs() []slog.Attr {
	attrs := []slog.Attr{slog.String("listener", e.Listener), slog.Any("error", e.Err), slog.Int("failures", e.Failures), slog.Int64("connections", e.Connections)}
	if errors.Is(e.Err, transport.ErrTooManyFiles) {
		attrs = append(attrs, slog.String("hint", "raise the open file limit (ulimit -n, LimitNOFILE) or lower max.connections"))
	}
	return attrs
}

// AcceptBlocked reports that new connections must wait until others close.
type AcceptBlocked struct {
	// Listener and Host identify the first waiting connection.
	Listener, Host string
	Limits         Limits
	Connections    int64
}

// Kind implements event.Event.
func (AcceptBlocked) Kind() string { return "accept-blocked" }

// Level returns slog.LevelWarn.
func (AcceptBlocked) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e AcceptBlocked) Attrs() []slog.Attr {
	return []slog.Attr{
		slog.String("listener", e.Listener), slog.String("host", e.Host), slog.Int64("connections", e.Connections),
		slog.Int("max", e.Limits.Node), slog.Int("maxOfListener", e.Limits.Listener),
		slog.String("hint", "connections have reached max.connections or their share of the open file limit (ulimit -n, LimitNOFILE); set max.connections.per.ip to limit connections per client address"),
	}
}

// rejectionsReportedMax is the number of rejected connections reported individually per janitor
// round. The rest are only counted, so that a flood of bad clients cannot flood the log.
const rejectionsReportedMax = 4

// rejections tracks the connections rejected since the janitor's last round.
type rejections struct {
	mu       sync.Mutex
	reported int
	more     uint64
	last     ConnectionRefused
}

// reject emits e, or only counts it if too many were emitted in this round.
func (s *Server) reject(e ConnectionRefused) {
	r := &s.rejections
	r.mu.Lock()
	report := r.reported < rejectionsReportedMax
	if report {
		r.reported++
	} else {
		r.more++
		r.last = e
	}
	r.mu.Unlock()
	if report {
		s.cfg.Events.Emit(e)
	}
}

// reportRejections emits the last of the rejections that were only counted.
func (s *Server) reportRejections() {
	r := &s.rejections
	r.mu.Lock()
	more, last := r.more, r.last
	r.reported, r.more, r.last = 0, 0, ConnectionRefused{}
	r.mu.Unlock()
	if more > 0 {
		last.More = more - 1
		s.cfg.Events.Emit(last)
	}
}

// ConnectionRefused reports a connection that was closed because of an invalid request or a
// per-address limit.
type ConnectionRefused struct {
	Listener, Host string
	Err            error
	// More is the number of other connections rejected since the last report.
	More uint64
}

// Kind implements event.Event.
func (ConnectionRefused) Kind() string { return "connection-refused" }

// Level returns slog.LevelInfo, because a misbehaving client is not a fault of the node.
func (ConnectionRefused) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e ConnectionRefused) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("listener", e.Listener), slog.String("host", e.Host), slog.Any("reason", e.Err), slog.Uint64("more", e.More)}
}
