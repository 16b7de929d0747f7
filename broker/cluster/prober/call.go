package prober

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/net/transport"
)

// callTimeout applies to each step of a call: connecting, authenticating and waiting for the response.
const callTimeout = time.Second

// Call sends one request on a new connection. Closing stop interrupts it.
func Call(network transport.Network, address string, req kmsg.Request, stop <-chan struct{}) (kmsg.Response, error) {
	conn, err := network.Dial(address, callTimeout, stop)
	if err != nil {
		return nil, err
	}
	over := make(chan struct{})
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		select {
		case <-stop:
		case <-over:
		}
		_ = conn.Close() // nothing is left to send
	}()
	defer func() { <-closed }()
	defer close(over)
	return uplink.NewClient(conn).RoundTrip(req, callTimeout)
}
