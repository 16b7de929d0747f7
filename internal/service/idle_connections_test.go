package service

import (
	"net"
	"net/http"
	"testing"
)

// fakeConn is a connection from an IP address.
type fakeConn struct {
	net.Conn
	ip     string
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

func (c *fakeConn) Close() error {
	c.closed = true
	return nil
}

func TestOneHostDisplacesOnlyItsOwnConnections(t *testing.T) {
	server := &http.Server{}
	limit := limitIdle(server, 3)
	var conns []*fakeConn
	for _, ip := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.2", "192.0.2.2", "192.0.2.2"} {
		conn := &fakeConn{ip: ip}
		conns = append(conns, conn)
		server.ConnContext(t.Context(), conn)
		server.ConnState(conn, http.StateNew)
	}
	for i, conn := range conns {
		if conn.closed != (i == 1 || i == 2) {
			t.Errorf("connection %d: closed is %v", i, conn.closed)
		}
		server.ConnState(conn, http.StateClosed)
	}
	if len(limit.open)+limit.idle.Len()+len(limit.byHost) > 0 {
		t.Error("closed connections are still tracked")
	}
}
