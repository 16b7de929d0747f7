package service

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// frameBytesMax is the smallest limit on a frame that HTTP/2 permits. A connection keeps a buffer of
// the size of its largest frame.
const frameBytesMax = 16 << 10

// idleLimit limits the number of connections that have no request in the service's handler, so that
// their memory is limited. Unlike http.StateIdle, that includes a connection that stalls in its
// handshake, in its headers, or in the body of a rejected request.
type idleLimit struct {
	max int

	mu     sync.Mutex
	open   map[net.Conn]*trackedConn
	idle   list.List      // of *trackedConn, least recently used first
	byHost map[string]int // the number of idle connections
}

type trackedConn struct {
	conn     net.Conn
	host     string
	requests int           // in the service's handler
	element  *list.Element // in idleLimit.idle, or nil
}

type connKey struct{}

// limitIdle applies a limit to a server. The service's handler must be wrapped with exempt.
func limitIdle(server *http.Server, limit int) *idleLimit {
	l := &idleLimit{max: max(limit, 1), open: map[net.Conn]*trackedConn{}, byHost: map[string]int{}}
	server.HTTP2 = &http.HTTP2Config{MaxReadFrameSize: frameBytesMax}
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		c := &trackedConn{conn: conn}
		c.host, _, _ = net.SplitHostPort(conn.RemoteAddr().String()) // clients without an address count as one
		l.mu.Lock()
		defer l.mu.Unlock()
		l.open[conn] = c
		return context.WithValue(ctx, connKey{}, conn)
	}
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateClosed || state == http.StateHijacked {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.forget(l.open[conn])
			return
		}
		l.use(conn, 0)
	}
	return l
}

// exempt returns a handler whose connections do not count as idle while it runs. l may be nil.
func (l *idleLimit) exempt(handler http.Handler) http.Handler {
	if l == nil {
		return handler
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, _ := r.Context().Value(connKey{}).(net.Conn)
		l.use(conn, 1)
		defer l.use(conn, -1)
		handler.ServeHTTP(w, r)
	})
}

// use records activity on a connection, and adds to the number of its requests. It closes another
// connection if too many are idle.
func (l *idleLimit) use(conn net.Conn, requests int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.open[conn]
	if c == nil {
		return
	}
	l.unlist(c)
	c.requests += requests
	if c.requests == 0 {
		c.element = l.idle.PushBack(c)
		l.byHost[c.host]++
	}
	if l.idle.Len() <= l.max {
		return
	}
	oldest := l.oldestOfLargestHost()
	l.forget(oldest)
	conn = oldest.conn
	if secured, ok := conn.(*tls.Conn); ok { // its Close would wait to send an alert
		conn = secured.NetConn()
	}
	_ = conn.Close() // the server's next read or write reports the closed connection
}

// oldestOfLargestHost selects the connection to close. A client with many connections therefore
// displaces only its own.
func (l *idleLimit) oldestOfLargestHost() (oldest *trackedConn) {
	most := 0
	for e := l.idle.Front(); e != nil; e = e.Next() {
		c := e.Value.(*trackedConn)
		if count := l.byHost[c.host]; count > most {
			oldest = c
			most = count
		}
	}
	return oldest
}

// forget stops tracking a connection. c may be nil.
func (l *idleLimit) forget(c *trackedConn) {
	if c != nil {
		l.unlist(c)
		delete(l.open, c.conn)
	}
}

func (l *idleLimit) unlist(c *trackedConn) {
	if c.element == nil {
		return
	}
	l.idle.Remove(c.element)
	c.element = nil
	l.byHost[c.host]--
	if l.byHost[c.host] == 0 {
		delete(l.byHost, c.host)
	}
}
