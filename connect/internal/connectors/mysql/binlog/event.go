package binlog

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"math/bits"
	"strconv"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/wire"
)

// EventType is the type of an event. Types from 160 exist only in MariaDB.
type EventType byte

// Event types.
const (
	queryEvent           EventType = 2
	RotateEvent          EventType = 4
	formatEvent          EventType = 15
	xidEvent             EventType = 16
	loadEvent            EventType = 18
	TableMapEvent        EventType = 19
	IncidentEvent        EventType = 26
	heartbeatEvent       EventType = 27
	rowsQueryEvent       EventType = 29
	gtidEvent            EventType = 33
	anonymousGTIDEvent   EventType = 34
	PreviousGTIDsEvent   EventType = 35
	xaPrepareEvent       EventType = 38
	partialUpdateEvent   EventType = 39
	payloadEvent         EventType = 40
	heartbeatEvent2      EventType = 41
	taggedGTIDEvent      EventType = 42
	annotateEvent        EventType = 160
	mariaGTIDEvent       EventType = 162
	compressedQueryEvent EventType = 165
)

// Event is an event of the log.
type Event struct {
	Type     EventType
	Time     uint32 // in seconds since the epoch
	ServerID uint32
	// File, Start and End are the event's position. Events that are not in the file have the End of
	// the previous event.
	File       string
	Start, End uint64
	Body       []byte
	flags      uint16
}

// IsQuery reports whether ParseQuery applies.
func (e *Event) IsQuery() bool {
	return e.Type == queryEvent || e.Type == compressedQueryEvent || e.Type == loadEvent
}

// IsBegin reports whether ParseBegin applies.
func (e *Event) IsBegin() bool {
	return e.Type == gtidEvent || e.Type == anonymousGTIDEvent || e.Type == taggedGTIDEvent || e.Type == mariaGTIDEvent
}

// IsCommit reports whether the event ends a transaction. A query may also end a transaction.
func (e *Event) IsCommit() bool { return e.Type == xidEvent || e.Type == xaPrepareEvent }

// IsPrepare reports whether the event ends the first part of an XA transaction, whose outcome follows
// in another transaction. IsCommit is also true for such an event.
func (e *Event) IsPrepare() bool {
	return e.Type == xaPrepareEvent && len(e.Body) > 0 && e.Body[0] == 0
}

// IsFormat reports whether the event is the first of its file. Its time is the creation of the file.
func (e *Event) IsFormat() bool { return e.Type == formatEvent }

// Statement returns the statement that caused the following row events, or nil if the event has
// another type.
func (e *Event) Statement() []byte {
	switch {
	case e.Type == annotateEvent:
		return e.Body
	case e.Type == rowsQueryEvent && len(e.Body) > 0:
		return e.Body[1:]
	}
	return nil
}

// Ignorable reports whether the event changes no data.
func (e *Event) Ignorable() bool {
	switch e.Type {
	case RotateEvent, formatEvent, heartbeatEvent, heartbeatEvent2, payloadEvent, PreviousGTIDsEvent, rowsQueryEvent, annotateEvent,
		3, 28, 36, 37, 161, 163, 164, // markers of the server, of group replication and of encryption
		5, 9, 11, 13, 14, 17: // the context of a statement
		return true
	}
	return e.flags&flagIgnorable != 0
}

// Begin is the start of a transaction or of a single statement.
type Begin struct {
	// GTID has no Source if the server assigns no GTIDs.
	GTID GTID
	// CommitUs is the commit time in microseconds, or 0 if the server does not log it.
	CommitUs int64
	// Explicit is set if a commit event ends the transaction. MySQL logs a BEGIN query instead.
	Explicit bool
	// XA marks the first part of an XA transaction. MySQL logs an XA START query instead.
	XA bool
}

// Time returns the commit time, or else the time of the event from which b was parsed.
func (b Begin) Time(e *Event) time.Time {
	if b.CommitUs != 0 {
		return time.UnixMicro(b.CommitUs)
	}
	return time.Unix(int64(e.Time), 0)
}

// Sources caches the text of the last GTID source, because most transactions have the same source.
type Sources struct {
	raw  [16]byte
	text string
}

// ParseBegin decodes a GTID event.
func (s *Sources) ParseBegin(e *Event) (b Begin, err error) {
	c := wire.Cursor{B: e.Body}
	switch e.Type {
	case taggedGTIDEvent:
		return parseTagged(&c), c.Err()
	case mariaGTIDEvent:
		const standalone, preparedXA = 1, 64
		b.GTID.Number = c.Uint(8)
		b.GTID.Source = strconv.FormatUint(c.Uint(4), 10) + "-" + strconv.FormatUint(uint64(e.ServerID), 10)
		flags := c.Uint(1)
		b.Explicit, b.XA = flags&standalone == 0, flags&preparedXA != 0
		return b, c.Err()
	}
	c.Take(1)
	if id := c.Take(16); e.Type == gtidEvent && !c.Failed {
		if s.text == "" || s.raw != [16]byte(id) {
			s.raw, s.text = [16]byte(id), FormatUUID(id)
		}
		b.GTID.Source = s.text
	}
	b.GTID.Number = c.Uint(8)
	const clockBytes, timeBytes, hasOriginal = 17, 7, 1 << 55
	if len(c.B) >= clockBytes+timeBytes {
		c.Take(clockBytes)
		if b.CommitUs = int64(c.Uint(timeBytes)); b.CommitUs&hasOriginal != 0 {
			b.CommitUs = int64(c.Uint(timeBytes))
		}
	}
	return b, c.Err()
}

// parseTagged decodes the numbered fields of a GTID event that has a tag.
func parseTagged(c *wire.Cursor) (b Begin) {
	const uuidField, numberField, tagField, commitField, originalCommitField = 1, 2, 3, 6, 7
	for range 3 { // the version, the size, and the last required field
		varint(c)
	}
	for len(c.B) > 0 {
		switch field := varint(c); field {
		case uuidField:
			var id [16]byte
			for i := range id {
				id[i] = byte(varint(c))
			}
			b.GTID.Source = FormatUUID(id[:])
		case numberField:
			b.GTID.Number = varint(c) >> 1
		case tagField:
			b.GTID.Source = withTag(b.GTID.Source, c)
		case commitField, originalCommitField:
			b.CommitUs = int64(varint(c))
		default:
			if field > originalCommitField {
				return b
			}
			varint(c)
		}
	}
	return b
}

// varint reads an integer whose first byte has a trailing one for each further byte.
func varint(c *wire.Cursor) uint64 {
	first := c.Uint(1)
	more := bits.TrailingZeros8(^uint8(first))
	if more == 8 {
		return c.Uint(8)
	}
	return (first | c.Uint(more)<<8) >> (more + 1)
}

// Query is a statement in the log.
type Query struct {
	Thread   uint32
	Database string
	Text     []byte // in the character set of ClientCollation
	SQLMode  uint64
	// ClientCollation and ServerCollation are 0 if the event does not have them.
	ClientCollation, ServerCollation int
	// NoEffect marks the start or the rollback of an ALTER TABLE that MariaDB logs in two phases.
	NoEffect bool
}

// ParseQuery decodes a query event.
func ParseQuery(e *Event) (q Query, err error) {
	c := wire.Cursor{B: e.Body}
	q.Thread = uint32(c.Uint(4))
	c.Take(4)
	nameBytes := int(c.Uint(1))
	c.Take(2)
	statusBytes := int(c.Uint(2))
	if e.Type == loadEvent {
		c.Take(13)
	}
	q.parseStatus(wire.Cursor{B: c.Take(statusBytes)})
	q.Database = string(c.Take(nameBytes))
	if c.Take(1); c.Failed || e.Type != compressedQueryEvent {
		q.Text = c.B
		return q, c.Err()
	}
	q.Text, err = inflate(c.B)
	return q, err
}

// parseStatus reads the status variables. It stops at an unknown variable, whose size is unknown too.
func (q *Query) parseStatus(c wire.Cursor) {
	const (
		flags, sqlMode, autoIncrement, charsets, timeZone, catalog = 0, 1, 3, 4, 5, 6
		locale, databaseCharset, updatedTables, written, invoker   = 7, 8, 9, 10, 11
		microseconds, xid, alterPhase, collations                  = 128, 129, 130, 131 // MariaDB
		startAlter, rollbackAlter                                  = 2, 8
	)
	for len(c.B) > 0 {
		switch c.Uint(1) {
		case flags, autoIncrement, written:
			c.Take(4)
		case sqlMode:
			q.SQLMode = c.Uint(8)
		case catalog, timeZone:
			c.Take(int(c.Uint(1)))
		case invoker:
			c.Take(int(c.Uint(1)))
			c.Take(int(c.Uint(1)))
		case locale, databaseCharset:
			c.Take(2)
		case microseconds:
			c.Take(3)
		case updatedTables, xid:
			c.Take(8)
		case collations:
			c.Take(4 * int(c.Uint(1)))
		case alterPhase:
			q.NoEffect = c.Uint(1)&(startAlter|rollbackAlter) != 0
			return
		case charsets:
			q.ClientCollation = int(c.Uint(2))
			c.Take(2)
			q.ServerCollation = int(c.Uint(2))
		default:
			return
		}
	}
}

// inflate decompresses a MariaDB event or column value: a header, the size, and a deflate stream.
func inflate(b []byte) ([]byte, error) {
	const sizeBytesMask, raw, zlibHeaderBytes = 7, 8, 2
	c := wire.Cursor{B: b}
	header := c.Uint(1)
	size := c.BigEndian(int(header & sizeBytesMask))
	if header&raw == 0 {
		c.Take(zlibHeaderBytes)
	}
	if c.Failed || size > eventMax {
		return nil, wire.ErrMalformed
	}
	var out bytes.Buffer
	if _, err := io.CopyN(&out, flate.NewReader(bytes.NewReader(c.B)), int64(size)); err != nil {
		return nil, fmt.Errorf("decompress: %v", err)
	}
	return out.Bytes(), nil
}
