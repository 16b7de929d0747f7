package consumer

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/rest/internal/wire"
)

// sizeBytes is the length of the size that precedes each request and response.
const sizeBytes = 4

// meter reserves the memory of a client's Fetch responses before the client allocates it.
//
// The size in a request cannot be reserved instead. A broker exceeds it for a large first batch, and
// polls that wait for records would hold memory that they do not use.
type meter struct {
	// reservations holds the *wire.Reservation of the latest fetch from each broker, by node ID.
	reservations sync.Map
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// options returns the options of a metered client that connects like base. The dialer of base
// applies TLS, and can enforce the caller's ACLs.
func (m *meter) options(base *kgo.Client) []kgo.Opt {
	dial := base.OptValue(kgo.Dialer).(dialFunc)
	return []kgo.Opt{kgo.WithHooks(m), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &meteredConn{Conn: conn, meter: m}, nil
	})}
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (*meter) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if c, ok := fetchlimit.Dialed(conn).(*meteredConn); ok {
		c.broker.Store(broker.NodeID)
	}
}

// meteredConn is a broker connection. The client uses a separate connection for fetches.
type meteredConn struct {
	net.Conn
	meter  *meter
	broker atomic.Int32

	reservation atomic.Pointer[wire.Reservation] // nil unless the last request is a fetch
	left        int64                            // unread bytes of the current response
}

// Write sends one request.
func (c *meteredConn) Write(request []byte) (int, error) {
	var reservation *wire.Reservation
	if len(request) >= sizeBytes+2 && kmsg.Key(binary.BigEndian.Uint16(request[sizeBytes:])) == kmsg.Fetch {
		latest, _ := c.meter.reservations.Load(c.broker.Load())
		reservation, _ = latest.(*wire.Reservation)
	}
	c.reservation.Store(reservation)
	return c.Conn.Write(request)
}

// Read returns the size of a Fetch response only if that much memory could be reserved.
func (c *meteredConn) Read(p []byte) (int, error) {
	if c.left > 0 {
		n, err := c.Conn.Read(p[:min(int64(len(p)), c.left)])
		c.left -= int64(n)
		return n, err
	}
	if len(p) < sizeBytes {
		return 0, io.ErrShortBuffer
	}
	n, err := io.ReadFull(c.Conn, p[:sizeBytes])
	if err != nil {
		return n, err
	}
	c.left = int64(binary.BigEndian.Uint32(p))
	if reservation := c.reservation.Load(); reservation != nil {
		err := reservation.Grow(c.left)
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}
