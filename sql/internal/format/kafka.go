package format

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// kafkaCodec handles one column as Kafka's built-in serializers do.
type kafkaCodec struct {
	kind  types.Kind
	exact bool // bytes that are not UTF-8 become hexadecimal text
}

func kafkaSupports(t *types.Type) bool {
	switch t.Kind {
	case types.KindInt, types.KindBigInt, types.KindDouble, types.KindString, types.KindBytes:
		return true
	}
	return false
}

func (c kafkaCodec) Decode(data []byte, into row.Row) (bool, error) {
	switch into[0] = row.Null; {
	case data == nil:
		return false, nil
	case c.kind == types.KindString && c.exact && !utf8.Valid(data):
		into[0] = row.String(`\x` + hex.EncodeToString(data))
	case c.kind == types.KindString:
		into[0] = textOf(data)
	case c.kind == types.KindBytes:
		into[0] = row.Bytes(data)
	case c.kind == types.KindInt && len(data) == 4:
		into[0] = row.Int(int64(int32(binary.BigEndian.Uint32(data))))
	case c.kind == types.KindBigInt && len(data) == 8:
		into[0] = row.Int(int64(binary.BigEndian.Uint64(data)))
	case c.kind == types.KindDouble && len(data) == 8:
		into[0] = row.Double(math.Float64frombits(binary.BigEndian.Uint64(data)))
	default:
		return false, fmt.Errorf("%d bytes are not a value of type %s in the KAFKA format", len(data), c.kind)
	}
	return true, nil
}

func (c kafkaCodec) Append(dst []byte, r row.Row) ([]byte, error) {
	switch v := r[0]; {
	case v.IsNull():
		return nil, nil
	case c.kind == types.KindInt:
		return binary.BigEndian.AppendUint32(dst, uint32(v.Int())), nil
	case c.kind == types.KindBigInt:
		return binary.BigEndian.AppendUint64(dst, uint64(v.Int())), nil
	case c.kind == types.KindDouble:
		return binary.BigEndian.AppendUint64(dst, math.Float64bits(v.Double())), nil
	default:
		return append(notNil(dst), v.Bytes()...), nil
	}
}
