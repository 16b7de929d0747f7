package iceberg

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

func TestShortcutAgreesWithConversion(t *testing.T) {
	values := []any{
		int32(-7), int64(math.MinInt64), 0.1, math.Inf(1), math.Copysign(0, -1), "", "č\x00", "\xff",
		[]byte{}, []byte{1},
		time.UnixMicro(-1), time.Unix(0, 1), timeLimits[0], timeLimits[1], timeLimits[1].Add(time.Microsecond),
	}
	var shortcuts int
	for _, kind := range []string{kindInt, kindLong, kindDouble, kindString, kindBinary, kindTimestampTZ, kindDate} {
		for _, value := range values {
			inferred, _ := sdk.Infer(value)
			for _, s := range []*sdk.Schema{nil, inferred, {Type: inferred.Type, Name: "io.debezium.time.Date"}} {
				column, d := &dataType{kind: kind}, sdk.Data{Schema: s, Value: value}
				got, isPlain := column.appendPlain(nil, d)
				if !isPlain {
					continue
				}
				shortcuts++
				if want, err := column.convert(d); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%v in a column of type %s is %x, want %x: %v", value, kind, got, want, err)
				}
			}
		}
	}
	if shortcuts < len(values) {
		t.Errorf("only %d values took the shortcut", shortcuts)
	}
}
