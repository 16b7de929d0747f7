// Package pgwire serves PostgreSQL's wire protocol over the engine, for statements that end.
//
// Each connection has one goroutine and one engine session. This package executes the statements on the
// session, and package pgquery runs the queries that are valid in PostgreSQL. Any other statement is
// translated from PostgreSQL's spelling to that of streaming SQL.
//
// Every statement is authenticated again through package service, which caches callers. A changed
// password or ACL therefore also affects open connections. There are no transactions: BEGIN is accepted
// because drivers send it, and a statement that could not be rolled back is rejected after it.
package pgwire

import (
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/setting"
)

const (
	defaultPort = 5433
	// connectionsMax is the maximum number of authenticated connections. As many more may be starting,
	// so that a full server can still report its limit and receive cancel requests.
	connectionsMax = 500
	// acceptBackoff is the delay after a failure to accept a connection.
	acceptBackoff = 100 * time.Millisecond
)

// Server accepts connections.
type Server struct {
	host     *service.Host
	engine   *engine.Engine
	endpoint *service.Endpoint

	mu     sync.Mutex
	conns  map[uint32]*conn // the authenticated connections, by process ID
	lastID uint32
}

// Listen opens the configured listener. It returns a nil Server if the protocol is disabled.
func Listen(h *service.Host, e *engine.Engine) (*Server, error) {
	address := h.Settings.Text(setting.PostgresListener)
	switch strict := h.Settings.Bool(setting.Strict); {
	case strings.EqualFold(address, "none"), strict && address == "":
		return nil, nil
	case strict:
		return nil, fmt.Errorf("setting %s conflicts with %s, which disables PostgreSQL's protocol", setting.PostgresListener, setting.Strict)
	}
	if _, _, err := net.SplitHostPort(address); err != nil && address != "" {
		return nil, fmt.Errorf("invalid value %q for setting %s: must be host:port or none", address, setting.PostgresListener)
	}
	endpoint, err := h.ListenEndpoint("postgresql", address, defaultPort)
	if err != nil {
		return nil, fmt.Errorf("setting %s: %w", setting.PostgresListener, err)
	}
	if endpoint.RequiresTLS && endpoint.TLS == nil {
		h.Logger.Warn("PostgreSQL clients cannot authenticate, because the cluster requires TLS for passwords; add an https listener")
	}
	h.Logger.Info("listening for PostgreSQL clients", "address", endpoint.Addr().String())
	return &Server{host: h, engine: e, endpoint: endpoint, conns: map[uint32]*conn{}}, nil
}

// Address returns the host and port of the listener, or "" for a nil Server.
func (s *Server) Address() string {
	if s == nil {
		return ""
	}
	return s.endpoint.Addr().String()
}

// Start serves connections until ctx is done or the caller calls stop. stop returns when all
// connections are closed. A nil Server does nothing.
func (s *Server) Start(ctx context.Context) (stop func()) {
	if s == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	all.Go(func() { s.accept(ctx, &all) })
	return func() {
		cancel()
		_ = s.endpoint.Close() // the only purpose is to interrupt Accept
		all.Wait()
	}
}

func (s *Server) accept(ctx context.Context, all *sync.WaitGroup) {
	slots := make(chan struct{}, 2*connectionsMax)
	for ctx.Err() == nil {
		socket, err := s.endpoint.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			s.host.Clock.Sleep(acceptBackoff, ctx.Done())
			continue
		}
		select {
		case slots <- struct{}{}:
			all.Go(func() {
				defer func() { <-slots }()
				s.serve(ctx, socket)
			})
		default:
			_ = socket.Close()
		}
	}
}

// serve runs a connection. A panic ends only that connection.
func (s *Server) serve(ctx context.Context, socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	defer func() {
		if p := recover(); p != nil {
			s.host.Logger.Error("a PostgreSQL connection panicked", "panic", fmt.Sprint(p))
		}
	}()
	c := newConn(ctx, s, socket)
	defer s.unregister(c)
	defer c.close()
	err := c.start()
	if err == nil {
		err = c.run()
	}
	if _, ok := errors.AsType[*pgError](err); ok {
		response := errorResponse(err)
		response.Severity, response.SeverityUnlocalized = "FATAL", "FATAL"
		c.wire.Send(response)
		_ = c.flush() // the connection ends in any case
	}
}

func (s *Server) register(c *conn) error {
	s.host.Entropy.Read(c.secret[:])
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= connectionsMax {
		return errorf(codeTooManyConnections, "the server already has %d connections", connectionsMax)
	}
	for c.id == 0 || s.conns[c.id] != nil {
		s.lastID = (s.lastID + 1) & (1<<31 - 1)
		c.id = s.lastID
	}
	s.conns[c.id] = c
	return nil
}

func (s *Server) unregister(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c.id)
}

// cancel stops the current statement of the connection that a request identifies.
func (s *Server) cancel(request *pgproto3.CancelRequest) {
	s.mu.Lock()
	c := s.conns[request.ProcessID]
	s.mu.Unlock()
	if c == nil || subtle.ConstantTimeCompare(c.secret[:], request.SecretKey) != 1 {
		return
	}
	if p := c.running.Load(); p != nil {
		p.cancel(errorf(codeCanceled, "the client canceled the statement"))
	}
}
