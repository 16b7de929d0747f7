package mqtt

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
	"sync"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tcpclient"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/longlock"
)

const (
	bufferBytes = 64 << 10
	// inFlightMax is the maximum number of unacknowledged messages in each direction with MQTT 5.
	inFlightMax = 1000
	// closeTimeout is how long the client waits for the broker to close the connection.
	closeTimeout = time.Second
)

// session describes the session that a connection requests.
type session struct {
	clientID string
	clean    bool
	expiry   uint32 // in seconds
}

// conn is a connection to a broker. One goroutine may call its methods. It must be closed after any
// error.
type conn struct {
	socket    net.Conn
	in        *bufio.Reader
	v5        bool
	timeout   time.Duration
	keepAlive time.Duration
	silence   time.Duration // how long the client has waited since the last packet

	// The broker reports these values in CONNACK.
	resumed        bool
	qosMax         byte
	retains        bool
	receiveMax     int
	packetBytesMax int

	writing  longlock.Lock
	stopPing context.CancelFunc
	pinging  sync.WaitGroup
}

// connect connects to the first broker of mqtt.server.uri that accepts the connection.
func connect(ctx context.Context, c *sdk.Config, s session) (to *conn, err error) {
	for _, uri := range c.List("mqtt.server.uri") {
		version := c.Lower("mqtt.version")
		if to, err = connectTo(ctx, c, uri, s, version != "3.1.1"); errors.Is(err, reasonVersion) && version == "auto" {
			to, err = connectTo(ctx, c, uri, s, false)
		}
		if err == nil {
			break
		}
	}
	return to, err
}

func dial(ctx context.Context, c *sdk.Config, uri string) (net.Conn, error) {
	address, secure, err := parseURI(uri)
	var config *tls.Config
	if err == nil && secure {
		config, err = tlsConfig(c)
	}
	if err != nil {
		return nil, err
	}
	return tcpclient.Dial(ctx, address, config, seconds(c, "mqtt.connect.timeout.seconds"))
}

func connectTo(ctx context.Context, config *sdk.Config, uri string, s session, v5 bool) (*conn, error) {
	socket, err := dial(ctx, config, uri)
	if err != nil {
		return nil, err
	}
	c := &conn{
		socket: socket, in: bufio.NewReaderSize(socket, bufferBytes), v5: v5, qosMax: 2, retains: true, receiveMax: inFlightMax, packetBytesMax: bodyBytesMax,
		timeout: seconds(config, "mqtt.connect.timeout.seconds"), keepAlive: seconds(config, "mqtt.keepalive.interval.seconds"),
	}
	var response packet
	if err = c.send(ctx, c.connectPacket(config, s)); err == nil {
		response, err = c.receive(ctx)
	}
	if err != nil {
		err = fmt.Errorf("%w; check the scheme and the port, the client certificate and mqtt.version", err)
	} else {
		err = c.parseConnAck(response)
	}
	if err != nil {
		_ = socket.Close() // the connection has already failed
		return nil, fmt.Errorf("%s did not accept the connection: %w", uri, err)
	}
	pinging, stop := context.WithCancel(context.WithoutCancel(ctx))
	c.stopPing = stop
	c.pinging.Go(func() { c.ping(pinging) })
	return c, nil
}

func (c *conn) connectPacket(config *sdk.Config, s session) packet {
	const flagClean, flagPassword, flagUser = 0x02, 0x40, 0x80
	level, flags, payload := byte(4), byte(0), appendString(nil, s.clientID)
	if c.v5 {
		level = 5
	}
	properties := binary.BigEndian.AppendUint16([]byte{propReceiveMaximum}, inFlightMax)
	if s.clean {
		flags |= flagClean
	} else {
		properties = binary.BigEndian.AppendUint32(append(properties, propSessionExpiry), s.expiry)
	}
	user, password := config.Text("mqtt.username"), config.Text("mqtt.password")
	if user != "" || password != "" {
		flags, payload = flags|flagUser, appendString(payload, user)
	}
	if password != "" {
		flags, payload = flags|flagPassword, appendString(payload, password)
	}
	body := binary.BigEndian.AppendUint16(append(appendString(nil, "MQTT"), level, flags), uint16(c.keepAlive/time.Second))
	return packet{kind: typeConnect, body: append(appendProperties(body, c.v5, properties), payload...)}
}

func (c *conn) parseConnAck(p packet) error {
	d := decoder{rest: p.body}
	flags, code := d.number(1), reason(d.number(1))
	if old := []reason{0, reasonVersion, reasonClientID, reasonUnavailable, reasonCredentials, reasonNotAuthorized}; int(code) < len(old) {
		code = old[code] // a return code of MQTT 3.1.1
	}
	switch {
	case p.kind != typeConnAck || d.err != nil:
		return errMalformed
	case code.isTransient():
		return sdk.Retriable(code)
	case code != 0:
		return code
	}
	if c.resumed = flags&1 != 0; !c.v5 {
		return nil
	}
	for _, p := range d.properties() {
		switch {
		case p.id == propMaximumQoS:
			c.qosMax = byte(p.number)
		case p.id == propRetainAvailable:
			c.retains = p.number != 0
		case p.number == 0:
		case p.id == propReceiveMaximum:
			c.receiveMax = min(c.receiveMax, int(p.number))
		case p.id == propPacketSize:
			c.packetBytesMax = int(min(p.number, bodyBytesMax))
		case p.id == propServerKeepAlive:
			c.keepAlive = time.Duration(p.number) * time.Second
		}
	}
	return d.err
}

// ping keeps the connection alive, also while the task waits for Kafka.
func (c *conn) ping(ctx context.Context) {
	ticker := time.NewTicker(c.keepAlive / 2)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if c.send(ctx, packet{kind: typePingReq}) != nil {
				return
			}
		}
	}
}

func lost(err error) error {
	if err == nil {
		return nil
	}
	return sdk.Retriable(fmt.Errorf("lost the connection to the MQTT broker: %w", err))
}

func (c *conn) send(ctx context.Context, packets ...packet) error {
	var out []byte
	for _, p := range packets {
		out = append(out, p.encode()...)
	}
	if len(out) == 0 {
		return nil
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	return lost(tcpclient.Within(ctx, c.socket.SetWriteDeadline, c.timeout, func() error {
		_, err := c.socket.Write(out)
		if err != nil {
			_ = c.socket.Close() // no packet may follow an incomplete packet
		}
		return err
	}))
}

// await waits for data and reports whether any has arrived. It fails if the broker has stopped
// responding to the keep-alive packets.
func (c *conn) await(ctx context.Context, wait time.Duration) (bool, error) {
	err := tcpclient.Within(ctx, c.socket.SetReadDeadline, wait, func() error {
		_, err := c.in.Peek(1)
		return err
	})
	if ctx.Err() != nil {
		return false, nil
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		if c.silence += wait; c.silence < c.keepAlive+c.timeout {
			return false, nil
		}
	}
	return err == nil, lost(err)
}

// receive reads a packet.
func (c *conn) receive(ctx context.Context) (p packet, err error) {
	err = tcpclient.Within(ctx, c.socket.SetReadDeadline, c.timeout, func() (err error) {
		p, err = readPacket(c.in)
		return err
	})
	if c.silence = 0; err == nil && p.kind == typeDisconnect {
		err = (&decoder{rest: p.body}).reason()
	}
	return p, lost(err)
}

// close disconnects. It waits for the broker to close the connection first, because a socket that is
// closed with unread data is reset, and the broker may then miss the last acknowledgements.
func (c *conn) close() {
	c.stopPing()
	c.pinging.Wait()
	if c.socket.SetDeadline(time.Now().Add(closeTimeout)) == nil {
		if _, err := c.socket.Write(packet{kind: typeDisconnect}.encode()); err == nil {
			_, _ = io.Copy(io.Discard, c.in) // the messages are not acknowledged
		}
	}
	_ = c.socket.Close() // the connection may have failed already
}
