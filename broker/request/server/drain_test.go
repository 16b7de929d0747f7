package server

import (
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// sentAway returns a server that is draining a client with a pending Produce.
func sentAway(t *testing.T) (*rig, transport.Conn) {
	r := newRig(t, 64<<20)
	c := r.dial(t)
	if _, err := c.Write(frame(keyProduce, 3, 1, "p")); err != nil {
		t.Fatal(err)
	}
	<-r.echo.seen
	synctest.Wait()
	if n := r.srv.SendAway(); n != 1 {
		t.Errorf("%d clients are drained", n)
	}
	synctest.Wait()
	return r, c
}

func awaitEOF(t *testing.T, c transport.Conn) {
	t.Helper()
	if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read: %v, want EOF", err)
	}
}

// A draining connection gets the responses to its accepted requests, and no further request is
// read.
func TestDrainSendsPendingResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := sentAway(t)
		if _, err := c.Write(frame(keyProduce, 3, 2, "late")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		r.echo.slot(0).Complete(raw("answer"))
		if id, body := readResponse(t, c); id != 1 || body != "answer" {
			t.Errorf("response %d %q", id, body)
		}
		awaitEOF(t, c)
		if len(r.echo.seen) > 0 {
			t.Error("another request was taken")
		}
	})
}

// A draining connection is closed within a bounded time even if its response never completes.
func TestDrainTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := sentAway(t)
		began := time.Now()
		awaitEOF(t, c)
		if took := time.Since(began); took < drainTimeout || took > drainTimeout+janitorEvery {
			t.Errorf("it took %s of virtual time", took)
		}
	})
}

func TestCutOffBrokerDoesNotWaitForFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := sentAway(t)
		began := time.Now()
		r.srv.CutOff()
		awaitEOF(t, c)
		if took := time.Since(began); took < cutOffDrainTimeout || took > cutOffDrainTimeout+janitorEvery {
			t.Errorf("it took %s of virtual time", took)
		}
	})
}

func TestHandshakeIsNotDrained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 64<<20)
		c := r.dial(t)
		for i, key := range []int16{keyAPIVersions, keyAPIVersions, keyMetadata} {
			synctest.Wait()
			if n := r.srv.SendAway(); n != 0 {
				t.Fatalf("%d clients are drained before request %d", n, i)
			}
			if _, err := c.Write(frame(key, 0, int32(i), "")); err != nil {
				t.Fatal(err)
			}
			<-r.echo.seen
			readResponse(t, c)
		}
		r.srv.SendAway()
		awaitEOF(t, c)
	})
}

// A follower's connection stays open when clients are drained.
func TestFollowerIsNotDrained(t *testing.T) {
	srv, f, c := followed(t)
	if _, err := c.Write(frame(keyFetch, 4, 1, "")); err != nil {
		t.Fatal(err)
	}
	<-f.seen
	f.responses <- "first" // this marks the connection as a follower's
	readResponse(t, c)
	if n := srv.SendAway(); n != 0 {
		t.Errorf("%d clients are drained", n)
	}
	if _, err := c.Write(frame(keyFetch, 4, 2, "")); err != nil {
		t.Fatal(err)
	}
	<-f.seen
	f.responses <- "second"
	readResponse(t, c)
}
