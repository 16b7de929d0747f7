//go:build (!linux || race) && !wasip1

package tcp

import (
	"io"
	"net"
	"syscall"
)

// newSocket returns the connection itself. The race detector must see its reads and writes.
func newSocket(c *net.TCPConn, _ syscall.RawConn) io.ReadWriter { return c }
