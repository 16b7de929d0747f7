package postgres

import (
	"fmt"

	"github.com/moldau/moldau/connect/sdk"
)

// transactionID returns Debezium's identifier. Only the part before the colon is the same for all
// events of a transaction.
func transactionID(xid uint32, lsn uint64) string { return fmt.Sprintf("%d:%d", xid, lsn) }

// appendEvent appends an event of the current transaction to records. With transaction metadata, it
// adds the event's position, and BEGIN precedes the first event.
func (s *source) appendEvent(records []sdk.Record, collection string, event sdk.Record) []sdk.Record {
	if t, l := s.transactions, &s.log.decodeState; t != nil {
		if t.Count(collection); t.Total() == 1 {
			records = append(records, *t.Boundary("BEGIN", transactionID(l.xid, l.beginLSN), l.when))
		}
		event.Value.Value.(*sdk.Struct).Set("transaction", t.Block(transactionID(l.xid, l.lsn), collection))
	}
	return append(records, event)
}
