package mysql

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
)

// anchor identifies the last transaction that the connector has read. A server that is restored or
// reset uses the same positions and GTIDs again, but not with the same time and rows. The checksum
// covers only what replication preserves, so it is also valid on a replica.
//
// If the position's file has no earlier transaction, the anchor is the creation of that file. It then
// has no bytes, and its sum is the time.
type anchor struct {
	server, file string // the server, and the file on it; empty if there is no anchor
	pos          uint64
	gtid         binlog.GTID
	previous     binlog.GTID // the preceding GTID of a MariaDB domain
	bytes        int
	sum          uint32
	timed        bool // sum includes a time
}

// anchorBytesMax is the length of the part of a transaction that an anchor covers.
const anchorBytesMax = 4096

// newAnchor starts the anchor of the transaction that an event begins.
func newAnchor(server string, e *binlog.Event, b binlog.Begin) anchor {
	a := anchor{server: server, file: e.File, pos: e.Start, gtid: b.GTID}
	if b.CommitUs != 0 {
		a.addTime(uint64(b.CommitUs))
	}
	return a
}

func (a *anchor) addTime(value uint64) {
	a.sum, a.timed = crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, value)), true
}

// add adds the rows or the statement of an event, until the anchor has a number of bytes.
func (a *anchor) add(e *binlog.Event, most int) {
	if a.file == "" || a.bytes >= most {
		return
	}
	var data []byte
	if e.Operation() != 0 {
		data = e.RowImages()
	} else if text := statementOf(e); !isControl(text) || bytes.HasPrefix(text, []byte(xaCommit)) {
		data = text
	}
	if len(data) > 0 && !a.timed {
		a.addTime(uint64(e.Time))
	}
	data = data[:min(len(data), most-a.bytes)]
	a.sum, a.bytes = crc32.Update(a.sum, crc32.IEEETable, data), a.bytes+len(data)
}

// field returns the value of the offset field anchorName.
func (a *anchor) field() map[string]any {
	out := map[string]any{"server": a.server, "file": a.file, "pos": int64(a.pos), "bytes": int64(a.bytes), "checksum": int64(a.sum)}
	for name, g := range map[string]binlog.GTID{"gtid": a.gtid, "previous": a.previous} { //det:ok builds a map
		if g.Source != "" {
			out[name] = g.String()
		}
	}
	return out
}

// anchorOf reads the result of field.
func anchorOf(stored any) (a anchor) {
	field, _ := stored.(map[string]any)
	text := func(name string) string {
		value, _ := field[name].(string)
		return value
	}
	a.server, a.file, a.gtid, a.previous = text("server"), text("file"), binlog.ParseGTID(text("gtid")), binlog.ParseGTID(text("previous"))
	a.pos, a.bytes, a.sum = uint64(debezium.Number(field, "pos")), int(debezium.Number(field, "bytes")), uint32(debezium.Number(field, "checksum"))
	return a
}
