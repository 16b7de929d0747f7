package simtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// dialTimeout limits a connection attempt to a broker that does not respond.
const dialTimeout = 10 * time.Second

// DialContext connects to the broker at one of the addresses of [Cluster.Addrs], without a socket.
// Pass it to franz-go's kgo.Dialer or to the Dial field of kafka-go's Transport. The network
// argument is ignored. DialContext also connects to the address of [Cluster.RegistryURL].
func (c *Cluster) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if c.registryPipes != nil && address == registryAddress {
		return c.registryPipes.dial(ctx)
	}
	return c.dial(ctx, address, c.intercept)
}

// dial connects to a broker through a relay.
func (c *Cluster) dial(ctx context.Context, address string, intercept interceptor) (net.Conn, error) {
	failed := func(err error) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: addr(address), Err: err}
	}
	i := slices.Index(c.Addrs(), address)
	if i < 0 {
		return failed(fmt.Errorf("no such broker: the cluster has %s", strings.Join(c.Addrs(), ",")))
	}
	refused := os.NewSyscallError("connect", syscall.ECONNREFUSED)
	upstream, err := c.network.Dial(c.brokers[i].address(), dialTimeout, ctx.Done())
	switch {
	case err != nil && ctx.Err() != nil:
		return failed(ctx.Err())
	case errors.Is(err, transport.ErrTimeout):
		return failed(os.ErrDeadlineExceeded)
	case err != nil:
		return failed(refused)
	}
	near, far := net.Pipe()
	if !c.spawn(func() { c.relay(far, upstream, c.brokers[i], intercept) }) {
		_ = upstream.Close() // unused
		return failed(refused)
	}
	return &clientConn{near, addr(upstream.LocalAddr()), addr(address)}, nil
}

// Dial is like [Cluster.DialContext] without a context. With Dial, a Cluster fits the field
// Net.Proxy.Dialer of Sarama's configuration. Sarama does not work in a synctest bubble.
func (c *Cluster) Dial(network, address string) (net.Conn, error) {
	return c.DialContext(c.ctx, network, address)
}

// clientConn is the client's end of a pipe. It returns the errors of a TCP connection, because
// clients inspect an error to decide whether to retry.
type clientConn struct {
	net.Conn
	local, remote addr
}

func (c *clientConn) LocalAddr() net.Addr  { return c.local }
func (c *clientConn) RemoteAddr() net.Addr { return c.remote }

func (c *clientConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: "read", Net: "tcp", Addr: c.remote, Err: net.ErrClosed}
	}
	return n, err
}

func (c *clientConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if errors.Is(err, io.ErrClosedPipe) {
		err = &net.OpError{Op: "write", Net: "tcp", Addr: c.remote, Err: os.NewSyscallError("write", syscall.EPIPE)}
	}
	return n, err
}

// A pipe rejects a deadline after its peer has closed, but a socket does not.

func (c *clientConn) SetDeadline(t time.Time) error      { _ = c.Conn.SetDeadline(t); return nil }
func (c *clientConn) SetReadDeadline(t time.Time) error  { _ = c.Conn.SetReadDeadline(t); return nil }
func (c *clientConn) SetWriteDeadline(t time.Time) error { _ = c.Conn.SetWriteDeadline(t); return nil }

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

// listen opens the TCP listeners, if any, and returns the addresses that the brokers advertise.
func (c *Cluster) listen() (addresses []string, err error) {
	if c.cfg.Listen == "" {
		if c.cfg.AdvertisedHost != "" {
			return nil, errors.New("an advertised host requires a listen address")
		}
		for i := range brokerCount {
			addresses = append(addresses, brokerHost(i+1)+":9092")
		}
		return addresses, nil
	}
	host, portText, _ := net.SplitHostPort(c.cfg.Listen) // an error leaves portText empty
	first, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || first+brokerCount-1 > math.MaxUint16 {
		return nil, fmt.Errorf("invalid listen address %q: must be host:port, with a port up to %d", c.cfg.Listen, math.MaxUint16-brokerCount+1)
	}
	advertised := cmp.Or(c.cfg.AdvertisedHost, host)
	if advertised == "" || net.ParseIP(advertised).IsUnspecified() {
		return nil, fmt.Errorf("listen address %s names no host that clients can connect to: set the advertised host", c.cfg.Listen)
	}
	for i := range uint64(brokerCount) {
		port := first
		if first != 0 {
			port += i
		}
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.FormatUint(port, 10)))
		if err != nil {
			return nil, err
		}
		c.listeners = append(c.listeners, l)
		addresses = append(addresses, net.JoinHostPort(advertised, strconv.Itoa(l.Addr().(*net.TCPAddr).Port)))
	}
	return addresses, nil
}

// accept serves the TCP clients of a broker. The listener stays open while the broker is down, so
// that no other process can take the port.
func (c *Cluster) accept(l net.Listener, n *node) {
	for {
		client, err := l.Accept()
		if err != nil {
			if c.ctx.Err() == nil {
				c.fail(fmt.Errorf("broker %d cannot accept connections: %w", n.id, err))
			}
			return
		}
		if !c.spawn(func() { c.serve(client, n) }) {
			_ = client.Close() // unused
		}
	}
}

func (c *Cluster) serve(client net.Conn, n *node) {
	upstream, err := c.network.Dial(n.address(), dialTimeout, c.ctx.Done())
	if err != nil {
		_ = client.Close() // the client sees that the broker is down
		return
	}
	c.relay(client, upstream, n, c.intercept)
}
