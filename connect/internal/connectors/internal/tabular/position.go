package tabular

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"log/slog"

	"github.com/moldau/moldau/connect/sdk"
)

// Route identifies the records that go from one topic partition to one table.
type Route struct {
	Table string
	From  sdk.TopicPartition
}

// Compare orders routes by table, topic and partition.
func (r Route) Compare(o Route) int {
	return cmp.Or(cmp.Compare(r.Table, o.Table), cmp.Compare(r.From.Topic, o.From.Topic), cmp.Compare(r.From.Partition, o.From.Partition))
}

// Position describes the records of a Route that a table holds. A sink stores it atomically with
// the rows. The zero Position includes no record.
//
// Offsets alone do not identify records: they restart when a topic is recreated, and they differ in
// a mirror of the cluster. A record that is newer than every written record cannot be a duplicate,
// whatever its offset. An older record is known to be a duplicate only if it is from the same topic.
type Position struct {
	// Next is the offset after the last record.
	Next int64
	// Time is the largest timestamp of all records so far, in milliseconds.
	Time int64
	// Topic is a digest of the ID of the last record's topic, or 0 if the ID is unknown.
	Topic int64
}

// PositionOf returns the position that includes a record and no newer or later record.
func PositionOf(r *sdk.Record) Position {
	digest := binary.BigEndian.Uint64(r.TopicID[:8]) ^ binary.BigEndian.Uint64(r.TopicID[8:])
	return Position{r.Offset + 1, max(r.Time.UnixMilli(), 0), int64(digest >> 1)}
}

// Includes reports whether a table at position p holds the records of position o, provided that both
// positions are in the same topic.
func (p Position) Includes(o Position) bool { return o.Next <= p.Next && o.Time <= p.Time }

// Compare orders the positions of a Route by the order in which a sink reaches them.
func (p Position) Compare(o Position) int {
	return cmp.Or(cmp.Compare(p.Time, o.Time), cmp.Compare(p.Next, o.Next))
}

// Sequence returns a string of two hexadecimal numbers that sorts like Compare.
func (p Position) Sequence() string { return fmt.Sprintf("%016X/%016X", p.Time, p.Next) }

// Progress is the position of a Route while a sink adds records.
type Progress struct {
	Position
	reported bool
}

// Admit advances the position past a record, which is given by its PositionOf. It returns false if
// the table already holds the record. It fails if the record is neither newer than the position nor
// from the same topic, because the record may then be either new or a mirrored duplicate.
func (p *Progress) Admit(log *slog.Logger, route Route, record Position) (bool, error) {
	report := func(text string) {
		log.Warn(text, "table", route.Table, "topic", route.From.Topic, "partition", route.From.Partition, "offset", record.Next-1, "written", p.Next-1)
	}
	if p.Includes(record) {
		if p.Topic != record.Topic && p.Topic != 0 && record.Topic != 0 {
			return false, fmt.Errorf("topic %s was recreated or is in another cluster, and offset %d of partition %d is not newer than the rows of table %s: "+
				"to load the records, drop the table or write to another table; if the table already holds them, set the connector's offset for the partition to %d",
				route.From.Topic, record.Next-1, route.From.Partition, route.Table, p.Next)
		}
		if !p.reported {
			report("skipping records that the table already holds; to load them again, drop the table or write to another table")
		}
		p.reported = true
		return false, nil
	}
	if record.Next <= p.Next {
		report("the offsets of the partition have restarted; writing its records as new records")
	}
	p.Position = Position{record.Next, max(p.Time, record.Time), record.Topic}
	return true, nil
}
