package broker

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/uplink"
	"github.com/moldau/moldau/broker/kafka"
)

// controllers implements api.Controllers on top of the uplink.
type controllers struct {
	up      *uplink.Uplink
	timeout time.Duration
	stop    <-chan struct{}
}

// Forward implements api.Controllers.
func (c controllers) Forward(req kmsg.Request) (kmsg.Response, error) {
	timeout := c.timeout
	if t, ok := req.(kmsg.TimeoutRequest); ok && t.Timeout() > 0 {
		timeout = min(timeout, time.Duration(t.Timeout())*time.Millisecond)
	}
	resp, err := c.up.Forward(req, timeout)
	if errors.Is(err, uplink.ErrTimeout) {
		return nil, fmt.Errorf("no active controller responded within %s: %w", timeout, kafka.ErrRequestTimedOut)
	}
	return resp, err
}

// producerIDWaitMax is how long InitProducerId waits for a block of producer IDs. Clients retry
// automatically.
const producerIDWaitMax = time.Second

// NextProducerID implements api.Controllers.
func (c controllers) NextProducerID() (int64, error) {
	return c.up.NextProducerID(producerIDWaitMax, c.stop)
}

func (b *Broker) controllers() controllers {
	return controllers{b.uplink, b.cfg.Settings.RequestTimeout, b.stop}
}
