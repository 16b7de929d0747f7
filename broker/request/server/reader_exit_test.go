package server

import (
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/net/transport"
)

// killedConn ends its reader, as the simulated network of a killed node does.
type killedConn struct{ transport.Conn }

func (killedConn) Read([]byte) (int, error) {
	runtime.Goexit()
	return 0, nil
}

// A node can be killed while Close waits for its readers. The bubble fails on a deadlock.
func TestKilledReaderIsNotAwaited(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		c := &Conn{srv: &Server{}, tc: killedConn{}}
		c.srv.wg.Add(1)
		go c.rest()
		c.srv.wg.Wait()
	})
}
