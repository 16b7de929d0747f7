package server

import (
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/clock/manual"
)

// TestWriterOfAnAbandonedConnectionExits covers a reader that reserves its first response after the
// node was abandoned. That reader may never clean up.
func TestWriterOfAnAbandonedConnectionExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Conn{srv: &Server{cfg: Config{Clock: manual.New()}}}
		c.endWriter()
		(&Request{Conn: c}).Slot()
		synctest.Wait()
		select {
		case <-c.finished:
		default:
			t.Error("the writer is still running")
			c.wakeWriter()
		}
	})
}
