// Package binlog reads the binary log of MySQL and MariaDB as a replica does, and decodes its
// events and row values.
//
// The log describes only the storage format of a column. Its name, character set and signedness
// come from package ddl.
package binlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// Position is a position in the log. File and Pos are specific to one server. GTIDs is valid on all
// servers of a replication topology.
type Position struct {
	File  string
	Pos   uint64
	GTIDs Set
}

// Compare compares the file positions of one server. File names end with a number that has no fixed
// width.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(len(p.File), len(q.File)), cmp.Compare(p.File, q.File), cmp.Compare(p.Pos, q.Pos))
}

// Includes reports whether p is at or after q.
func (p Position) Includes(q Position) bool {
	if p.GTIDs != nil && q.GTIDs != nil {
		return p.GTIDs.Contains(q.GTIDs)
	}
	return p.Compare(q) >= 0
}

func (p Position) String() string {
	if len(p.GTIDs) > 0 {
		return fmt.Sprintf("%s:%d (GTIDs %s)", p.File, p.Pos, p.GTIDs)
	}
	return fmt.Sprintf("%s:%d", p.File, p.Pos)
}

// Request describes the part of the log to read.
type Request struct {
	// From is the start. Its GTIDs take precedence.
	From    Position
	MariaDB bool
	// ServerID identifies the replica. With 0, the Reader returns io.EOF at the end of the log.
	ServerID uint32
	// Statements requests the statements that precede row events in MariaDB.
	Statements bool
	// Timeout is how long the server may remain silent.
	Timeout time.Duration
}

const (
	headerBytes   = 19
	checksumBytes = 4
	// eventMax is the maximum size of an event after decompression.
	eventMax = 1 << 30
	// heartbeatsPerTimeout is how often an idle server sends a heartbeat within Request.Timeout.
	heartbeatsPerTimeout = 6

	flagArtificial = 0x20
	flagIgnorable  = 0x80
)

// Reader reads events from a connection.
type Reader struct {
	conn     *wire.Conn
	file     string
	pos      uint64
	checksum bool
	received time.Time

	payload *Event // the compressed transaction that is being read, or nil
	zstd    *zstd.Decoder
	buffer  bytes.Buffer
}

// Open requests the log. The Reader owns the connection, even if Open fails. The server reports an
// invalid position in response to the first reads.
func Open(conn *wire.Conn, q Request) (*Reader, error) {
	conn.ReadTimeout, conn.Busy = q.Timeout, nil
	setup := fmt.Sprintf("SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @master_heartbeat_period = %d, @source_heartbeat_period = %[1]d, @mariadb_slave_capability = 4",
		int64(q.Timeout/heartbeatsPerTimeout))
	if q.MariaDB && q.From.GTIDs != nil {
		setup += ", @slave_connect_state = '" + q.From.GTIDs.String() + "'"
	}
	command, body, err := q.encode()
	if err == nil {
		err = conn.Exec(setup)
	}
	if err == nil {
		err = conn.Command(command, body)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return &Reader{conn: conn, received: time.Now()}, nil
}

func (q Request) encode() (command byte, body []byte, err error) {
	const dump, dumpGTID, nonBlocking, annotate = 0x12, 0x1e, 1, 2
	var flags uint16
	if q.ServerID == 0 {
		flags |= nonBlocking
	}
	if q.MariaDB && q.Statements {
		flags |= annotate
	}
	le, from := binary.LittleEndian, q.From
	if from.GTIDs != nil {
		from.File, from.Pos = "", 4
	}
	if from.GTIDs != nil && !q.MariaDB {
		set := from.GTIDs.encode()
		body = le.AppendUint64(le.AppendUint32(le.AppendUint32(le.AppendUint16(nil, flags), q.ServerID), 0), from.Pos)
		return dumpGTID, append(le.AppendUint32(body, uint32(len(set))), set...), nil
	}
	if from.Pos > math.MaxUint32 {
		return 0, nil, fmt.Errorf("the protocol cannot address the position %s beyond 4 GiB: set the connector's offset to position 4 of the next file", from)
	}
	return dump, append(le.AppendUint32(le.AppendUint16(le.AppendUint32(nil, uint32(max(from.Pos, 4))), flags), q.ServerID), from.File...), nil
}

// Close closes the connection. r may be nil.
func (r *Reader) Close() {
	if r != nil {
		if r.conn.Close(); r.zstd != nil {
			r.zstd.Close()
		}
	}
}

// Ready reports whether an event starts to arrive within a time.
func (r *Reader) Ready(wait time.Duration) (bool, error) {
	if r.payload != nil {
		return true, nil
	}
	ready, err := r.conn.Ready(wait)
	switch {
	case ready:
		r.received = time.Time{}
	case r.received.IsZero():
		r.received = time.Now()
	case err == nil && time.Since(r.received) > r.conn.ReadTimeout:
		err = fmt.Errorf("the server has sent no heartbeat for %v", r.conn.ReadTimeout)
	}
	return ready, err
}

// Next returns the next event. Its body is valid until the next call. The events of a compressed
// transaction all have the position of the transaction's payload.
func (r *Reader) Next() (Event, error) {
	if r.payload != nil {
		return r.nextInPayload()
	}
	packet, err := r.conn.ReadPacket()
	switch {
	case err != nil:
		return Event{}, err
	case wire.IsEOF(packet):
		return Event{}, io.EOF
	}
	return r.decode(packet[1:])
}

func parseHeader(b []byte) Event {
	le := binary.LittleEndian
	return Event{Type: EventType(b[4]), Time: le.Uint32(b), ServerID: le.Uint32(b[5:]), flags: le.Uint16(b[17:]), Body: b[headerBytes:]}
}

func (r *Reader) decode(b []byte) (Event, error) {
	if len(b) < headerBytes {
		return Event{}, wire.ErrMalformed
	}
	e := parseHeader(b)
	if end := len(b) - checksumBytes; e.Type == formatEvent && end > headerBytes {
		r.checksum = b[end-1] == 1
	} else if r.checksum {
		if end < headerBytes || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
			return e, fmt.Errorf("the event after %s:%d has an invalid checksum: %w", r.file, r.pos, wire.ErrMalformed)
		}
		e.Body = b[headerBytes:end]
	}
	switch next := uint64(binary.LittleEndian.Uint32(b[13:])); {
	case e.Type == RotateEvent:
		c := wire.Cursor{B: e.Body}
		if r.pos = c.Uint(8); c.Failed {
			return e, c.Err()
		}
		r.file = string(c.B)
	case e.Type == formatEvent, e.Type == heartbeatEvent, e.Type == heartbeatEvent2:
	case next != 0: // the header has 32 bits, and a file may exceed 4 GiB
		if next |= r.pos &^ math.MaxUint32; next+1<<31 < r.pos {
			next += 1 << 32
		}
		r.pos = next
	case e.flags&flagArtificial == 0: // MariaDB 11.4 omits the position within transactions
		r.pos += uint64(len(b))
	}
	e.File, e.Start, e.End = r.file, r.pos-min(r.pos, uint64(len(b))), r.pos
	if e.Type == payloadEvent {
		return e, r.openPayload(e)
	}
	return e, nil
}

// openPayload starts to decompress a transaction, which may be larger than the memory.
func (r *Reader) openPayload(e Event) (err error) {
	const compressionField, zstdCompression = 2, 0
	c := wire.Cursor{B: e.Body}
	for field := c.Length(); field != 0; field = c.Length() {
		if value := (wire.Cursor{B: c.Bytes()}); field == compressionField && value.Length() != zstdCompression {
			return errors.New("a transaction has an unknown compression")
		}
	}
	if r.zstd == nil {
		if r.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1)); err != nil {
			return err
		}
	}
	r.payload = &e
	return errors.Join(c.Err(), r.zstd.Reset(bytes.NewReader(c.B)))
}

func (r *Reader) nextInPayload() (Event, error) {
	outer := *r.payload
	r.buffer.Reset()
	n, err := io.CopyN(&r.buffer, r.zstd, headerBytes)
	if n == 0 && err == io.EOF {
		r.payload, r.buffer = nil, bytes.Buffer{}
		return outer, nil // the caller ignores this type
	}
	if err == nil {
		size := int64(binary.LittleEndian.Uint32(r.buffer.Bytes()[9:]))
		if size < headerBytes || size > eventMax {
			return outer, wire.ErrMalformed
		}
		_, err = io.CopyN(&r.buffer, r.zstd, size-headerBytes)
	}
	if err != nil {
		return outer, fmt.Errorf("decompress the transaction at %s:%d: %v", outer.File, outer.Start, err)
	}
	e := parseHeader(r.buffer.Bytes())
	e.File, e.Start, e.End = outer.File, outer.Start, outer.End
	return e, nil
}
