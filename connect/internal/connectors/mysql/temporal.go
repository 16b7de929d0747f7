package mysql

import (
	"errors"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/internal/connectors/mysql/ddl"
	"github.com/moldau/moldau/connect/sdk"
)

const dayMicros = 24 * 60 * 60 * 1_000_000

// temporal returns the schema and the converter for dates and times.
func (s *source) temporal(c *ddl.Column) (*sdk.Schema, converter) {
	named := func(t sdk.Type, name string) *sdk.Schema { return debezium.Named(t, "io.debezium.time."+name) }
	asMicros := func(v *binlog.Value) (any, error) { return v.Int, nil }
	switch {
	case c.Type == "TIMESTAMP":
		layout := "2006-01-02T15:04:05Z"
		if c.Length() > 0 {
			layout = "2006-01-02T15:04:05." + "000000"[:min(c.Length(), 6)] + "Z"
		}
		return named(sdk.String, "ZonedTimestamp"), func(v *binlog.Value) (any, error) { return time.UnixMicro(v.Int).UTC().Format(layout), nil }
	case s.Config.Lower("time.precision.mode") == "connect":
		return connectTemporal(c.Type)
	case c.Type == "DATE":
		return named(sdk.Int32, "Date"), func(v *binlog.Value) (any, error) { return int32(v.Int / dayMicros), nil }
	case c.Type == "TIME":
		return named(sdk.Int64, "MicroTime"), asMicros
	case c.Length() > 3:
		return named(sdk.Int64, "MicroTimestamp"), asMicros
	}
	return named(sdk.Int64, "Timestamp"), func(v *binlog.Value) (any, error) { return v.Int / 1000, nil }
}

func connectTemporal(kind string) (*sdk.Schema, converter) {
	schema, isTime := sdk.TimestampSchema(), kind == "TIME"
	if isTime {
		schema = sdk.TimeSchema()
	} else if kind == "DATE" {
		schema = sdk.DateSchema()
	}
	return schema, func(v *binlog.Value) (any, error) {
		if isTime && (v.Int < 0 || v.Int >= dayMicros) {
			return nil, errors.New("the value is not a time of day: set time.precision.mode=adaptive_time_microseconds")
		}
		return time.UnixMicro(v.Int).UTC().Truncate(time.Millisecond), nil
	}
}

// parseTemporal parses YYYY-MM-DD hh:mm:ss.ffffff, a prefix of it, or a signed time.
func parseTemporal(text []byte, isTime bool) (binlog.Value, bool) {
	var fields [6]int64 // year, month, day, hour, minute, second
	var micros int64
	at, sign, unit := 0, int64(1), int64(0)
	if isTime {
		if at = 3; len(text) > 0 && text[0] == '-' {
			sign, text = -1, text[1:]
		}
	}
	for _, c := range text {
		switch digit := int64(c - '0'); {
		case digit <= 9 && unit > 0:
			unit /= 10
			micros += digit * unit
		case digit <= 9:
			fields[at] = fields[at]*10 + digit
		case c == '.':
			unit = 1_000_000
		case at == len(fields)-1:
			return binlog.Value{}, false
		default:
			at++
		}
	}
	if micros += (fields[3]*3600 + fields[4]*60 + fields[5]) * 1_000_000; isTime {
		return binlog.Value{Int: sign * micros}, at > 3
	}
	return binlog.DateValue(int(fields[0]), int(fields[1]), int(fields[2]), micros), at >= 2
}
