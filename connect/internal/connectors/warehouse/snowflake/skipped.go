package snowflake

import (
	"context"
	"fmt"
	"strconv"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/sdk"
)

// lookupOffsets is the number of offsets that one query looks up.
const lookupOffsets = 100_000

// storedRows holds the records that a table has in a range of offsets of one partition.
type storedRows struct {
	from, end int64
	records   map[storedRecord]bool
	err       error // the reason why records is unknown
}

// storedRecord identifies a record. The timestamp distinguishes the records of a recreated topic.
type storedRecord struct{ offset, millis string }

// checkStored rejects a record that Snowflake may have skipped, unless the table has its row.
func (s *sink) checkStored(ctx context.Context, c *channel, r *sdk.Record) error {
	if o := s.options; !o.all || !o.topic || !o.offset || !o.createTime || r.Topic != r.From.Topic || r.Time.UnixMilli() < 0 {
		return tabular.Invalid("Snowflake skipped this row or a nearby row for table %s: %s", c.Table, c.reason)
	}
	if r.Offset < c.stored.from || r.Offset >= c.stored.end {
		stored := s.lookUp(ctx, c, r.Offset)
		if err := ctx.Err(); err != nil {
			return err
		}
		c.stored = stored
	}
	switch {
	case c.stored.err != nil:
		return tabular.Invalid("Snowflake skipped this row or a nearby row for table %s: %s; cannot query the table for the row: %v", c.Table, c.reason, c.stored.err)
	case !c.stored.records[storedRecord{strconv.FormatInt(r.Offset, 10), strconv.FormatInt(r.Time.UnixMilli(), 10)}]:
		return tabular.Invalid("Snowflake skipped this row for table %s; its last error is: %s", c.Table, c.reason)
	}
	return nil
}

// lookUp queries the records of a channel's table, starting at an offset. The query runs in the user's
// default warehouse. A topic name needs no escaping.
func (s *sink) lookUp(ctx context.Context, c *channel, from int64) storedRows {
	stored := storedRows{from: from, end: min(from+lookupOffsets, c.suspect.Next), records: map[storedRecord]bool{}}
	query := fmt.Sprintf(`SELECT %[1]s:"offset"::NUMBER AS "O", %[1]s:"CreateTime"::NUMBER AS "T" FROM %[2]s `+
		`WHERE %[1]s:"topic"::VARCHAR = '%[3]s' AND %[1]s:"partition"::NUMBER = %[4]d AND %[1]s:"offset"::NUMBER BETWEEN %[5]d AND %[6]d`,
		metadataColumn, s.api.qualified(c.Table), c.From.Topic, c.From.Partition, from, stored.end-1)
	stored.err = s.retry(ctx, func() error {
		rows, err := s.api.execute(ctx, query)
		for _, row := range rows {
			stored.records[storedRecord{row["o"], row["t"]}] = true
		}
		return err
	})
	return stored
}
