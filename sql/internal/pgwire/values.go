package pgwire

import (
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/moldau/moldau/sql/internal/pgwire/pgrow"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
	"github.com/moldau/moldau/sql/internal/types"
)

func oidOf(t *types.Type) uint32 {
	return uint32(pgrow.Type(t))
}

type namedZone struct {
	name string
	zone *time.Location
}

// location returns the session's time zone. An unknown zone fails only the statements that need it.
func (c *conn) location() *time.Location {
	if name := c.settings.current["timezone"]; c.zone.zone == nil || name != c.zone.name {
		c.zone = namedZone{name, pgvalue.LoadZone(name)}
	}
	return c.zone.zone
}

// appendValue appends a value that is not NULL, in the text or binary format. b must not be nil.
func (c *conn) appendValue(b []byte, v any, t pgvalue.Type, format int16) (_ []byte, err error) {
	defer pgvalue.Catch(&err)
	if format == pgtype.TextFormatCode || t == pgvalue.Text || t == pgvalue.JSON {
		env := pgvalue.Env{Zone: c.location}
		return append(b, env.Format(v, t)...), nil
	}
	return c.types.Encode(uint32(t), format, native(v, t), b)
}

// native returns a value as pgtype encodes it.
func native(v any, t pgvalue.Type) any {
	switch v := v.(type) {
	case pgvalue.Decimal:
		return pgtype.Numeric{Int: v.Unscaled, Exp: int32(-v.Scale), Valid: true}
	case pgvalue.Span:
		return pgtype.Interval{Months: int32(v.Months), Days: int32(v.Days), Microseconds: v.Micros, Valid: true}
	case string:
		if t == pgvalue.Bytea {
			return append([]byte{}, v...)
		}
	case int64:
		switch t {
		case pgvalue.Time:
			return pgtype.Time{Microseconds: v, Valid: true}
		case pgvalue.Date:
			return pgvalue.Civil(v * pgvalue.Day)
		case pgvalue.Timestamp, pgvalue.Timestamptz:
			return pgvalue.Civil(v)
		}
	case []any:
		elements := pgtype.FlatArray[any]{}
		for _, element := range v {
			elements = append(elements, native(element, t.Elem()))
		}
		return elements
	}
	return v
}
