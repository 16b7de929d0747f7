package pgvalue

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// Compare orders two values of one type. NULL is larger than all other values, and NaN is larger than all
// numbers. Text is ordered by its bytes, as in the collation C.
func Compare(a, b any) int {
	if a == nil || b == nil {
		return compareBools(a == nil, b == nil)
	}
	switch a := a.(type) {
	case int64:
		return cmp.Compare(a, b.(int64))
	case string:
		return strings.Compare(a, b.(string))
	case float64:
		return cmp.Compare(-b.(float64), -a) // cmp puts NaN first
	case bool:
		return compareBools(a, b.(bool))
	case Decimal:
		return a.Cmp(b.(Decimal))
	case Span:
		x, y := a.normal(), b.(Span).normal()
		return slices.Compare(x[:], y[:])
	case Object:
		return cmp.Compare(a.OID, b.(Object).OID)
	}
	return slices.CompareFunc(a.([]any), b.([]any), Compare)
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// AppendKey appends bytes that are equal exactly if Compare finds the values equal.
func AppendKey(key []byte, values ...any) []byte {
	for _, v := range values {
		if v == nil {
			key = append(key, 0)
		} else {
			key = appendKey(append(key, 1), v)
		}
	}
	return key
}

func appendKey(key []byte, v any) []byte {
	switch v := v.(type) {
	case int64:
		return binary.AppendVarint(key, v)
	case string:
		return append(binary.AppendUvarint(key, uint64(len(v))), v...)
	case float64:
		if math.IsNaN(v) {
			v = math.NaN()
		} else if v == 0 {
			v = 0
		}
		return binary.BigEndian.AppendUint64(key, math.Float64bits(v))
	case bool:
		return append(key, byte(compareBools(v, false)))
	case Decimal:
		if v.Scale == 0 {
			return appendKey(key, v.String())
		}
		return appendKey(key, strings.TrimSuffix(strings.TrimRight(v.String(), "0"), "."))
	case Span:
		parts := v.normal()
		return binary.AppendVarint(binary.AppendVarint(key, parts[0]), parts[1])
	case Object:
		return binary.AppendVarint(key, v.OID)
	}
	elements := v.([]any)
	return AppendKey(binary.AppendUvarint(key, uint64(len(elements))), elements...)
}

// Size estimates the memory of values in bytes.
func Size(values ...any) int {
	const overhead = 32
	size := overhead * len(values)
	for _, v := range values {
		switch v := v.(type) {
		case string:
			size += len(v)
		case Decimal:
			size += overhead + v.Unscaled.BitLen()/8
		case []any:
			size += Size(v...)
		}
	}
	return size
}
