package iceberg

import (
	"encoding/binary"
	"math"
	"time"
	"unicode/utf8"

	"github.com/moldau/moldau/connect/sdk"
)

// appendPlain is a shortcut for convert that does not allocate. It appends a value that already has the column's type,
// and reports false for any other value.
func (t *dataType) appendPlain(to []byte, d sdk.Data) (_ []byte, isPlain bool) {
	if at, isTime := d.Value.(time.Time); isTime {
		isInstant := t.kind == kindTimestampTZ && d.Schema != nil && d.Schema.Name == sdk.TimestampName
		isExact := at.Nanosecond()%int(time.Microsecond) == 0 && !at.Before(timeLimits[0]) && !at.After(timeLimits[1])
		return binary.LittleEndian.AppendUint64(to, uint64(at.UnixMicro())), isInstant && isExact
	}
	if d.Schema != nil && (d.Schema.Name != "" || len(d.Schema.Parameters) > 0) { // a logical type
		return to, false
	}
	switch v := d.Value.(type) {
	case int32:
		return binary.LittleEndian.AppendUint32(to, uint32(v)), t.kind == kindInt
	case int64:
		return binary.LittleEndian.AppendUint64(to, uint64(v)), t.kind == kindLong
	case float64:
		return binary.LittleEndian.AppendUint64(to, math.Float64bits(v)), t.kind == kindDouble
	case string:
		if t.kind == kindString && utf8.ValidString(v) {
			return append(to, v...), true
		}
	case []byte:
		if t.kind == kindBinary {
			return append(to, v...), true
		}
	}
	return to, false
}
