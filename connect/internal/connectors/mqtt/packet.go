package mqtt

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// The packet types.
const (
	typeConnect = iota + 1
	typeConnAck
	typePublish
	typePubAck
	typePubRec
	typePubRel
	typePubComp
	typeSubscribe
	typeSubAck
	typeUnsubscribe
	typeUnsubAck
	typePingReq
	typePingResp
	typeDisconnect
)

// The identifiers of the MQTT 5 properties that the client uses.
const (
	propContentType     = 0x03
	propResponseTopic   = 0x08
	propCorrelationData = 0x09
	propSessionExpiry   = 0x11
	propServerKeepAlive = 0x13
	propReceiveMaximum  = 0x21
	propMaximumQoS      = 0x24
	propRetainAvailable = 0x25
	propUser            = 0x26
	propPacketSize      = 0x27
)

const (
	// bodyBytesMax is the maximum size of a packet after its fixed header.
	bodyBytesMax = 1<<28 - 1
	// stringBytesMax is the maximum size of a string in a packet.
	stringBytesMax = 1<<16 - 1
)

var errMalformed = errors.New("the server sent a malformed MQTT packet")

// packet is an MQTT control packet.
type packet struct {
	kind, flags byte
	body        []byte
}

func (p packet) encode() []byte {
	return append(binary.AppendUvarint([]byte{p.kind<<4 | p.flags}, uint64(len(p.body))), p.body...)
}

func readPacket(r *bufio.Reader) (packet, error) {
	first, err := r.ReadByte()
	if err != nil {
		return packet{}, err
	}
	size, err := binary.ReadUvarint(r)
	if err != nil {
		return packet{}, err
	}
	if size > bodyBytesMax {
		return packet{}, errMalformed
	}
	p := packet{kind: first >> 4, flags: first & 15}
	if int(size) <= r.Size() {
		p.body = make([]byte, size)
		_, err = io.ReadFull(r, p.body)
		return p, err
	}
	var body bytes.Buffer // grows only as the data arrives
	_, err = io.CopyN(&body, r, int64(size))
	p.body = body.Bytes()
	return p, err
}

// acknowledgement returns a successful PUBACK, PUBREC, PUBREL or PUBCOMP packet.
func acknowledgement(kind byte, id uint16) packet {
	p := packet{kind: kind, body: binary.BigEndian.AppendUint16(nil, id)}
	if kind == typePubRel {
		p.flags = 2
	}
	return p
}

func appendString(to []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(to, uint16(len(s))), s...)
}

// appendProperties appends encoded properties, which only MQTT 5 has.
func appendProperties(to []byte, v5 bool, properties []byte) []byte {
	if !v5 {
		return to
	}
	return append(binary.AppendUvarint(to, uint64(len(properties))), properties...)
}

// decoder reads the body of a packet. After an error, it returns zero values.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) take(n int) []byte {
	if n < 0 || n > len(d.rest) {
		d.rest, d.err = nil, errMalformed
		return nil
	}
	taken := d.rest[:n:n]
	d.rest = d.rest[n:]
	return taken
}

// number reads a big-endian integer of size bytes.
func (d *decoder) number(size int) (n uint32) {
	for _, b := range d.take(size) {
		n = n<<8 | uint32(b)
	}
	return n
}

func (d *decoder) varint() int {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 || n > bodyBytesMax {
		n, size = 0, -1
	}
	d.take(size)
	return int(n)
}

func (d *decoder) text() string { return string(d.take(int(d.number(2)))) }

// reason reads a reason code. MQTT 3.1.1 has none, and MQTT 5 may omit a zero.
func (d *decoder) reason() reason { return reason(d.number(min(len(d.rest), 1))) }

// property is an MQTT 5 property. Only a user property has a name.
type property struct {
	id         byte
	number     uint32
	name, text string
}

func (d *decoder) properties() (all []property) {
	for in := (decoder{rest: d.take(d.varint())}); len(in.rest) > 0 && d.err == nil; d.err = in.err {
		p := property{id: byte(in.number(1))}
		switch p.id {
		case 0x01, 0x17, 0x19, propMaximumQoS, propRetainAvailable, 0x28, 0x29, 0x2a:
			p.number = in.number(1)
		case propServerKeepAlive, propReceiveMaximum, 0x22, 0x23:
			p.number = in.number(2)
		case 0x02, propSessionExpiry, 0x18, propPacketSize:
			p.number = in.number(4)
		case 0x0b:
			p.number = uint32(in.varint())
		case propUser:
			p.name, p.text = in.text(), in.text()
		case propContentType, propResponseTopic, propCorrelationData, 0x12, 0x15, 0x16, 0x1a, 0x1c, 0x1f:
			p.text = in.text()
		default:
			in.err = errMalformed
		}
		all = append(all, p)
	}
	return all
}

// message is the content of a PUBLISH packet.
type message struct {
	topic               string
	id                  uint16
	qos                 byte
	retained, duplicate bool
	properties          []property
	payload             []byte
}

func parseMessage(p packet, v5 bool) (message, error) {
	d := decoder{rest: p.body}
	m := message{topic: d.text(), qos: p.flags >> 1 & 3, retained: p.flags&1 != 0, duplicate: p.flags&8 != 0}
	if m.qos > 0 {
		m.id = uint16(d.number(2))
	}
	if v5 {
		m.properties = d.properties()
	}
	if m.payload = d.rest; m.qos > 2 || m.topic == "" { // the client allows no topic aliases
		return m, errMalformed
	}
	return m, d.err
}

// packet returns the PUBLISH packet of a message that has only user properties.
func (m *message) packet(v5 bool) packet {
	p := packet{kind: typePublish, flags: m.qos << 1, body: appendString(nil, m.topic)}
	if m.retained {
		p.flags |= 1
	}
	if m.qos > 0 {
		p.body = binary.BigEndian.AppendUint16(p.body, m.id)
	}
	var properties []byte
	for _, user := range m.properties {
		properties = appendString(appendString(append(properties, propUser), user.name), user.text)
	}
	p.body = append(appendProperties(p.body, v5, properties), m.payload...)
	return p
}

// reason is an MQTT 5 reason code.
type reason byte

const (
	reasonFailure         reason = 0x80 // the lowest code that is an error
	reasonVersion         reason = 0x84
	reasonClientID        reason = 0x85
	reasonCredentials     reason = 0x86
	reasonNotAuthorized   reason = 0x87
	reasonUnavailable     reason = 0x88
	reasonBusy            reason = 0x89
	reasonTakenOver       reason = 0x8e
	reasonTopicName       reason = 0x90
	reasonTooLarge        reason = 0x95
	reasonQuota           reason = 0x97
	reasonPayloadFormat   reason = 0x99
	reasonNoSharedFilters reason = 0x9e
	reasonConnectionRate  reason = 0x9f
)

func (r reason) Error() string {
	text := map[reason]string{
		reasonVersion:         "unsupported protocol version: check mqtt.version",
		reasonClientID:        "invalid client identifier: set mqtt.client.id",
		reasonCredentials:     "wrong user name or password: check mqtt.username and mqtt.password",
		reasonNotAuthorized:   "not authorized: check mqtt.username, mqtt.password and the broker's ACLs",
		reasonUnavailable:     "server unavailable",
		reasonBusy:            "server busy",
		reasonTakenOver:       "another client has the same identifier: set mqtt.client.id",
		reasonTopicName:       "invalid topic name",
		reasonTooLarge:        "packet too large",
		reasonQuota:           "quota exceeded",
		reasonPayloadFormat:   "invalid payload format",
		reasonNoSharedFilters: "shared subscriptions are not supported",
		reasonConnectionRate:  "connection rate exceeded",
	}[r]
	if text == "" {
		return fmt.Sprintf("reason code 0x%02X", byte(r))
	}
	return text
}

// isTransient reports whether the same request may succeed later.
func (r reason) isTransient() bool {
	return r == reasonUnavailable || r == reasonBusy || r == reasonQuota || r == reasonConnectionRate
}
