package exec

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// year10000Ms is a time that a count of microseconds since 1970 has exceeded since 1978. JSON numbers, and Debezium's
// Avro schemas, have no unit that a decoder knows.
const year10000Ms = 253402300800000

// checkTimestamps returns an error if a decoded row has a TIMESTAMP whose unit cannot have been milliseconds.
func (r *reader) checkTimestamps() error {
	for _, i := range r.timestamps {
		if c := r.n.Columns[i]; hasFarTimestamp(r.row[i], c.Type) {
			return fmt.Errorf("the column %s has a TIMESTAMP after the year 9999: if it counts microseconds, "+
				"declare a BIGINT, and convert it with FROM_UNIXTIME(value / 1000)", c.Name)
		}
	}
	return nil
}

func hasFarTimestamp(v row.Value, t *types.Type) bool {
	if v.IsNull() {
		return false
	}
	switch t.Kind {
	case types.KindTimestamp:
		return v.Int() >= year10000Ms
	case types.KindArray:
		return slices.ContainsFunc(v.Elems(), func(e row.Value) bool { return hasFarTimestamp(e, t.Elem) })
	case types.KindStruct:
		for i, field := range v.Elems() {
			if hasFarTimestamp(field, t.Fields[i].Type) {
				return true
			}
		}
	}
	return false
}
