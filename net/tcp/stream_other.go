//go:build (!linux || race) && !wasip1

package tcp

import (
	"io"
	"net"
	"syscall"
)

// newStream returns the socket itself. The race detector learns the order of reads and writes only from
// ordinary system calls.
func newStream(c *net.TCPConn, _ syscall.RawConn) io.ReadWriter { return c }
