package raftmeta

import (
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.uber.org/goleak"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/net/memnet"
)

// ended is the clock of a simulated process that has exited. Reading it terminates the goroutine.
type ended struct{ *manual.Clock }

func (ended) Mono() clock.Mono {
	runtime.Goexit()
	return 0
}

// TestProcessEndsWhileATransportIsMade checks that no goroutine of the transport keeps running.
func TestProcessEndsWhileATransportIsMade(t *testing.T) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, err := NewTransport(TransportConfig{
			Network: memnet.New(sysclock.New()), Self: peer(1), Resolve: peerAddress, Timeout: time.Second, Logger: hclog.NewNullLogger(),
			Silence: time.Second, Clock: ended{manual.New()}, Store: new(Store),
		})
		t.Errorf("the transport was created: %v", err)
	}()
	<-done
	goleak.VerifyNone(t)
}
