package uplink

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/net/transport"
)

const (
	// responseBytesMax is the maximum size of a controller's response.
	responseBytesMax = 64 << 20
	// readChunkBytes is the number of response bytes after which the read timeout restarts.
	readChunkBytes = 64 << 10
	// dialTimeout is the timeout for opening a connection.
	dialTimeout = time.Second

	apiVersionsKey = 18
)

// client is a connection with one request in flight at a time. One goroutine uses it, but any
// goroutine may close the connection.
type client struct {
	conn   transport.Conn
	format *kmsg.RequestFormatter
	next   int32
	out    []byte
	in     bytes.Buffer
}

func newClient(conn transport.Conn) *client {
	return &client{conn: conn, format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(kafka.BrokerClientID))}
}

// roundTrip sends req in its set version and reads the response. The connection is unusable after
// an error.
func (c *client) roundTrip(req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	c.next++
	c.out = c.format.AppendRequest(c.out[:0], req, c.next)
	if err := c.conn.SetWriteTimeout(timeout); err != nil {
		return nil, err
	}
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, fmt.Errorf("send %s: %w", kmsg.NameForKey(req.Key()), err)
	}
	body, err := c.readFrame(timeout)
	if err != nil {
		return nil, fmt.Errorf("read %s response: %w", kmsg.NameForKey(req.Key()), err)
	}
	resp := req.ResponseKind()
	if body, err = c.header(body, resp); err == nil {
		err = resp.ReadFrom(body)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s response: %w", kmsg.NameForKey(req.Key()), err)
	}
	return resp, nil
}

// readFrame reads a length-prefixed frame. The timeout applies to the start of the response and
// then to each chunk, because the response may be large and the link slow. Memory is allocated as
// data arrives.
func (c *client) readFrame(limit time.Duration) ([]byte, error) {
	if err := c.conn.SetReadTimeout(limit); err != nil {
		return nil, err
	}
	var length [4]byte
	if _, err := io.ReadFull(c.conn, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > responseBytesMax {
		return nil, fmt.Errorf("response has %d bytes, but the limit is %d", n, responseBytesMax)
	}
	// The decoded response aliases the buffer, so the buffer is not reused.
	c.in = bytes.Buffer{}
	for left := int64(n); left > 0; {
		if err := c.conn.SetReadTimeout(limit); err != nil {
			return nil, err
		}
		k, err := io.CopyN(&c.in, c.conn, min(left, readChunkBytes))
		if err != nil {
			return nil, err
		}
		left -= k
	}
	return c.in.Bytes(), nil
}

var errHeader = errors.New("bad response header")

// header checks the correlation id and skips the header's tagged fields.
func (c *client) header(b []byte, resp kmsg.Response) ([]byte, error) {
	if len(b) < 4 || int32(binary.BigEndian.Uint32(b)) != c.next {
		return nil, errHeader
	}
	b = b[4:]
	if !resp.IsFlexible() || resp.Key() == apiVersionsKey { // ApiVersions response headers never have tags (KIP-511)
		return b, nil
	}
	uvarint := func() (uint64, bool) {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return 0, false
		}
		b = b[n:]
		return v, true
	}
	tags, ok := uvarint()
	for ; ok && tags > 0; tags-- {
		var size uint64
		if _, ok = uvarint(); !ok {
			break
		}
		if size, ok = uvarint(); !ok || size > uint64(len(b)) {
			return nil, errHeader
		}
		b = b[size:]
	}
	if !ok {
		return nil, errHeader
	}
	return b, nil
}

// Client is a connection to a node, with one request in flight at a time.
type Client struct{ c *client }

// NewClient returns a client for an open connection.
func NewClient(conn transport.Conn) *Client { return &Client{newClient(conn)} }

// Conn returns the connection. Closing it interrupts RoundTrip.
func (c *Client) Conn() transport.Conn { return c.c.conn }

// RoundTrip sends a request in its set version and reads the response, which must start within the
// timeout. The connection is unusable after an error.
func (c *Client) RoundTrip(req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	return c.c.roundTrip(req, timeout)
}
