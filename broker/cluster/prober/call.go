package prober

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/net/transport"
)

// callTimeout applies to each step of a call: connecting, authenticating and waiting for the response.
const callTimeout = time.Second

// Call sends one request on a new connection. Closing stop interrupts it.
func Call(network transport.Network, address string, req kmsg.Request, stop <-chan struct{}) (kmsg.Response, error) {
	var resp kmsg.Response
	err := converse(network, address, stop, func(c *uplink.Client) (err error) {
		resp, err = c.RoundTrip(req, callTimeout)
		return err
	})
	return resp, err
}

// probeLink succeeds only if large requests and responses pass. The small probe tells a wrong MTU from other faults.
func probeLink(network transport.Network, address string, stop <-chan struct{}) error {
	return converse(network, address, stop, func(c *uplink.Client) error {
		_, err := c.RoundTrip(peerhealth.NewProbe(0), callTimeout)
		if err != nil {
			return err
		}
		_, err = c.RoundTrip(peerhealth.NewProbe(peerhealth.ProbePaddingBytes), callTimeout)
		if err != nil {
			return fmt.Errorf("small packets pass but large ones do not, so check the MTU: %w", err)
		}
		return nil
	})
}

// converse calls talk with a new connection.
func converse(network transport.Network, address string, stop <-chan struct{}, talk func(*uplink.Client) error) error {
	conn, err := network.Dial(address, callTimeout, stop)
	if err != nil {
		return err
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
	return talk(uplink.NewClient(conn))
}
