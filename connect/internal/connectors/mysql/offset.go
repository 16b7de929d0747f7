package mysql

import (
	"errors"
	"maps"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/sdk"
)

// The offset fields that Debezium does not have.
const (
	// serverName identifies the server to which file and pos apply.
	serverName = "binlog_server"
	// deliveredName holds, for each transaction that is partly delivered, the number of delivered rows
	// of each table. Debezium's fields event and row count binlog events, which differ between servers.
	deliveredName = "delivered_rows"
	// filterName holds the lists of tableFilter.
	filterName = "table_filter"
	// rowFilterName holds the lists of rowFilter.
	rowFilterName = "row_filter"
	// anchorName holds the anchor.
	anchorName = "last_transaction"
	// revisionsName holds the revisions of the history that may not be stored yet.
	revisionsName = "history_revisions"
)

// offsetEvery is the number of records after which a record gets an offset. An offset costs as much
// to build as a record. The last record of a batch always has an offset.
const offsetEvery = 256

// offset returns the offset from which to resume after everything that the source has processed.
func (s *source) offset() map[string]any {
	out := positionFields(s.at)
	out[serverName], out[filterName] = s.server.id, s.filterLists
	out[rowFilterName] = s.rowLists
	if last := s.log.lastAnchor(); last.file != "" {
		out[anchorName] = last.field()
	}
	if s.log.timeSec != 0 {
		out["ts_sec"], out["server_id"] = int64(s.log.timeSec), int64(s.log.serverID)
	}
	if delivered := s.log.deliveredField(); len(delivered) > 0 {
		out[deliveredName] = delivered
	}
	if revisions := s.history.unconfirmedField(); len(revisions) > 0 {
		out[revisionsName] = revisions
	}
	maps.Copy(out, s.incremental.Fields)
	s.coverage.AddTo(out)
	s.signalTopic.AddOffsets(out)
	return out
}

// lastAnchor returns the anchor of the last transaction that is at least partly delivered.
func (l *logState) lastAnchor() anchor {
	if t := &l.transaction; len(t.rows) > 0 && t.anchor.bytes > 0 {
		return t.anchor
	}
	return l.anchor
}

func positionFields(p binlog.Position) map[string]any {
	out := map[string]any{"file": p.File, "pos": int64(p.Pos)}
	if p.GTIDs != nil {
		out["gtids"] = p.GTIDs.String()
	}
	return out
}

// positionOf reads the position from an offset of this connector or of Debezium.
func positionOf(stored map[string]any) (p binlog.Position, err error) {
	file, hasFile := stored["file"].(string)
	p.File, p.Pos = file, uint64(debezium.Number(stored, "pos"))
	if text, ok := stored["gtids"].(string); ok {
		p.GTIDs, err = binlog.ParseSet(text)
	} else if !hasFile {
		err = errors.New("it must have file and pos, or gtids")
	}
	return p, err
}

// setOffset gives the last record the current offset, or appends a record that has only the offset.
func (s *source) setOffset(records []sdk.Record) []sdk.Record {
	if len(records) == 0 {
		records = append(records, sdk.Record{})
	}
	last := &records[len(records)-1]
	last.SourcePartition, last.SourceOffset = s.partition, s.offset()
	s.incremental.Unsaved = false
	return records
}

// deliveredField returns the value of the offset field deliveredName.
func (l *logState) deliveredField() map[string]any {
	t := &l.transaction
	if len(t.rows) == 0 {
		return l.delivered
	}
	counts, out := map[string]any{}, map[string]any{}
	maps.Copy(counts, t.skip)
	for _, c := range t.rows {
		counts[c.table] = max(c.read, c.skip)
	}
	maps.Copy(out, l.delivered)
	out[t.identifier()] = counts
	return out
}
