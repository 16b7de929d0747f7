package format

import (
	"errors"
	"math"
	"testing"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

func TestReadBackRejectsOnlyAlteredValues(t *testing.T) {
	csv := Spec{Name: Delimited}
	plain := Spec{Name: ProtobufNoSR}
	optional := Spec{Name: ProtobufNoSR, Nullable: NullableOptional}
	pair := types.Struct(types.Field{Name: "A", Type: types.Int}, types.Field{Name: "B", Type: types.String})
	for i, x := range []struct {
		spec    Spec
		t       *types.Type
		v       row.Value
		altered bool
	}{
		{csv, types.String, row.String(""), true},
		{csv, types.Bytes, row.Bytes([]byte{}), true},
		{csv, types.String, row.String(" a,\"b\"\n"), false},
		{csv, types.String, row.String("\ufeffa"), false},
		{csv, types.Double, row.Double(math.NaN()), false},
		{csv, types.Double, row.Double(math.Inf(-1)), false},
		{csv, types.Double, row.Double(math.Copysign(0, -1)), false},
		{csv, types.Timestamp, row.Int(-1), false},
		{csv, types.Date, row.Int(20000), false},
		{csv, types.Time, row.Int(1234), false},
		{csv, types.Int, row.Null, false},
		{plain, types.Int, row.Null, true},
		{plain, types.Int, row.Int(0), false},
		{optional, types.Int, row.Null, false},
		{optional, types.String, row.String(""), false},
		{optional, types.Timestamp, row.Int(-1), false},
		{optional, types.Date, row.Int(0), false},
		{optional, types.Time, row.Int(0), false},
		{optional, types.Decimal(4, 2), row.Int(-150), false},
		{optional, pair, row.List([]row.Value{row.Int(0), row.Null}), false},
		{optional, types.Map(types.String, types.Int), row.Map([]row.Value{row.String(""), row.Null}), false},
		{optional, types.Array(types.Int), row.List(nil), false},
		{optional, types.Array(types.Int), row.Null, true},
	} {
		columns := []types.Column{{Name: "V", Type: x.t}, {Name: "N", Type: types.Int}}
		target := Target{Spec: x.spec, Columns: columns, ReadsBack: true}
		e, err := target.NewEncoder()
		if err != nil {
			t.Fatal(err)
		}
		_, err = e.Append(nil, row.Row{x.v, row.Int(1)})
		if (err != nil) != x.altered || errors.Is(err, ErrAltered) != x.altered {
			t.Errorf("case %d: got %v", i, err)
		}
		if x.spec.Name == ProtobufNoSR { // the check must not call the registry
			target.Spec.Name = Protobuf
			target.Registry = struct{ Registry }{}
		}
		fits, err := target.NewCheck()(row.Row{x.v, row.Int(1)})
		if err != nil || fits == x.altered {
			t.Errorf("case %d: the check returned %t, %v", i, fits, err)
		}
	}
}
