// Package wire is a client for the MySQL and MariaDB protocol. It supports TLS, authentication,
// queries in the text protocol, and the raw packets that replication needs. The database/sql driver
// exposes no packets, so it cannot read a binlog.
package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"
)

const (
	// frameMax is the maximum payload of a frame. A full frame is continued by the next frame.
	frameMax = 1<<24 - 1
	// packetMax is the maximum size of a packet: the limit of max_allowed_packet, and a header.
	packetMax = 1<<30 + 1<<16
	// bufferBytes is the size of the read buffer. A packet that fits is not copied.
	bufferBytes = 128 << 10
)

// ErrMalformed is returned for data that violates the protocol.
var ErrMalformed = errors.New("the server sent malformed data")

// Error is an error that the server has reported.
type Error struct {
	Code    uint16
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("%s (error %d)", e.Message, e.Code) }

// Code returns the code of the Error that err wraps, or 0.
func Code(err error) uint16 {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

func parseError(packet []byte) error {
	c := Cursor{B: packet[1:]}
	code := uint16(c.Uint(2))
	if len(c.B) >= 6 && c.B[0] == '#' { // the SQL state
		c.Take(6)
	}
	return &Error{code, string(c.B)}
}

// Config holds the settings of a connection.
type Config struct {
	Address, User, Password string
	// TLS is nil if the connection is not encrypted.
	TLS *tls.Config
	// OptionalTLS allows a connection without TLS if the server does not support TLS.
	OptionalTLS bool
	// Timeout limits the time to connect and authenticate.
	Timeout time.Duration
}

// Conn is a connection. It is not safe for concurrent use.
type Conn struct {
	// ID is the number of the session on the server.
	ID uint32
	// ReadTimeout, if set, is how long the server may remain silent while a packet is expected.
	ReadTimeout time.Duration
	// Busy, if set, is called after each ReadTimeout. The wait continues if it reports that the server
	// is still working on the command.
	Busy func() bool

	conn     net.Conn
	close    func()
	in       *bufio.Reader
	sequence byte
	waiting  bool // Ready has set the read deadline
	columns  int  // of the open result; 0 if no result is open
}

// Dial connects and authenticates. The connection closes when ctx is done.
func Dial(ctx context.Context, config Config) (*Conn, error) {
	raw, err := (&net.Dialer{Timeout: config.Timeout}).DialContext(ctx, "tcp", config.Address)
	if err != nil {
		return nil, err
	}
	abort := func() { _ = raw.Close() } // no write is pending
	stop := context.AfterFunc(ctx, abort)
	c := &Conn{conn: raw, close: func() { stop(); abort() }}
	c.in = bufio.NewReaderSize(timedReader{c}, bufferBytes)
	if err = raw.SetDeadline(time.Now().Add(config.Timeout)); err == nil {
		err = c.handshake(config)
	}
	if err == nil {
		err = raw.SetDeadline(time.Time{})
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// Close closes the connection, which releases its locks and ends its transaction. c may be nil.
func (c *Conn) Close() {
	if c != nil {
		const quit = 1 // without this command, the server logs an aborted connection
		if c.conn.SetWriteDeadline(time.Now().Add(time.Second)) == nil {
			_ = c.Command(quit, nil) // the connection may be broken
		}
		c.close()
	}
}

// timedReader applies Conn.ReadTimeout to each read from the network.
type timedReader struct{ *Conn }

func (r timedReader) Read(p []byte) (n int, err error) {
	if r.ReadTimeout == 0 || r.waiting {
		return r.readWithin(p, 0)
	}
	const grace = time.Second // for a response that was sent while Busy ran
	for busy := true; ; {
		limit := r.ReadTimeout
		if !busy {
			limit = grace
		}
		n, err = r.readWithin(p, limit)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		if !busy || r.Busy == nil {
			return n, fmt.Errorf("the server has not responded for %v", r.ReadTimeout)
		}
		busy = r.Busy()
	}
}

// readWithin reads from the network. A limit of 0 leaves the deadline as it is.
func (r timedReader) readWithin(p []byte, limit time.Duration) (int, error) {
	if limit > 0 {
		if err := r.conn.SetReadDeadline(time.Now().Add(limit)); err != nil {
			return 0, err
		}
	}
	n, err := r.conn.Read(p)
	if err == io.EOF {
		err = errors.New("the server closed the connection")
	}
	return n, err
}

// Ready reports whether a packet starts to arrive within a time. It requires a ReadTimeout.
func (c *Conn) Ready(wait time.Duration) (bool, error) {
	if c.in.Buffered() > 0 {
		return true, nil
	}
	if err := c.conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return false, err
	}
	c.waiting = true
	_, err := c.in.Peek(1)
	if c.waiting = false; errors.Is(err, os.ErrDeadlineExceeded) {
		return false, nil
	}
	return err == nil, err
}

// ReadPacket returns the next packet, which is never empty and is valid until the next read. It
// returns an error packet as an Error.
func (c *Conn) ReadPacket() (packet []byte, err error) {
	for size := frameMax; size == frameMax; {
		header, err := c.in.Peek(4)
		if err != nil {
			return nil, err
		}
		size, c.sequence = int(binary.LittleEndian.Uint32(header)&frameMax), header[3]+1
		_, _ = c.in.Discard(4) // the bytes are buffered
		switch at := len(packet); {
		case at == 0 && size <= bufferBytes:
			packet, err = c.in.Peek(size)
			_, _ = c.in.Discard(len(packet))
		case at+size > packetMax:
			err = fmt.Errorf("the server sent a packet of more than %d bytes", packetMax)
		default:
			packet = slices.Grow(packet, size)[:at+size]
			_, err = io.ReadFull(c.in, packet[at:])
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case len(packet) == 0:
		return nil, ErrMalformed
	case packet[0] == 0xff:
		return nil, parseError(packet)
	}
	return packet, nil
}

// IsEOF reports whether a packet ends a result or a binlog.
func IsEOF(packet []byte) bool { return packet[0] == 0xfe && len(packet) < 9 }

func (c *Conn) writePacket(packet []byte) error {
	if len(packet) >= frameMax {
		return errors.New("the request exceeds 16 MiB")
	}
	frame := binary.LittleEndian.AppendUint32(make([]byte, 0, 4+len(packet)), uint32(len(packet))|uint32(c.sequence)<<24)
	c.sequence++
	_, err := c.conn.Write(append(frame, packet...))
	return err
}

// Command sends a command. The caller reads the response.
func (c *Conn) Command(code byte, body []byte) error {
	c.sequence = 0
	return c.writePacket(append([]byte{code}, body...))
}
