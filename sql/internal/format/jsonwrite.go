package format

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"strconv"

	"github.com/moldau/moldau/internal/codec/jsonscan"
	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// newJSONWriter returns a function that writes values of a type. shape is the JSON Schema to
// follow, or nil for plain JSON.
func newJSONWriter(t *types.Type, shape *jsonShape) (writeFunc, error) {
	write, err := jsonValueWriter(t, shape)
	nullable := shape == nil || shape.nullable
	return func(dst []byte, v row.Value) ([]byte, error) {
		switch {
		case !v.IsNull():
			return write(dst, v)
		case nullable:
			return append(dst, "null"...), nil
		}
		return dst, errRequired
	}, err
}

// jsonValueWriter is like newJSONWriter, but its function does not accept NULL.
func jsonValueWriter(t *types.Type, shape *jsonShape) (writeFunc, error) {
	if shape != nil && !shape.accepts(t) {
		return nil, fmt.Errorf("the schema has another type than %s", t.Kind)
	}
	var write writeFunc
	switch t.Kind {
	case types.KindArray, types.KindMap:
		return jsonContainerWriter(t, shape)
	case types.KindStruct:
		return jsonObjectWriter(t, shape)
	case types.KindString:
		write = func(dst []byte, v row.Value) ([]byte, error) { return appendJSONString(dst, v), nil }
	case types.KindBytes:
		write = func(dst []byte, v row.Value) ([]byte, error) {
			return append(base64.StdEncoding.AppendEncode(append(dst, '"'), v.Bytes()), '"'), nil
		}
	case types.KindDouble:
		write = func(dst []byte, v row.Value) ([]byte, error) {
			if f := v.Double(); math.IsNaN(f) || math.IsInf(f, 0) { // JSON has no such numbers
				return append(row.AppendDouble(append(dst, '"'), f), '"'), nil
			}
			return row.AppendDouble(dst, v.Double()), nil
		}
	case types.KindBoolean, types.KindDecimal:
		write = func(dst []byte, v row.Value) ([]byte, error) { return appendField(dst, v, t), nil }
	default:
		write = func(dst []byte, v row.Value) ([]byte, error) { return appendInteger(dst, v.Int()), nil }
	}
	return write, nil
}

// appendInteger is like strconv.AppendInt with base 10, but converts eight digits at a time.
func appendInteger(dst []byte, n int64) []byte {
	switch {
	case n <= 0:
		return strconv.AppendInt(dst, n, 10)
	case n >= 1e8:
		return binary.LittleEndian.AppendUint64(appendInteger(dst, n/1e8), eightDigits(uint64(n%1e8))+ones*'0')
	}
	digits := eightDigits(uint64(n))
	zeros := bits.TrailingZeros64(digits) / 8
	return binary.LittleEndian.AppendUint64(dst, (digits+ones*'0')>>(8*zeros))[:len(dst)+8-zeros]
}

// eightDigits returns one byte for each digit of n < 1e8, with the first digit in the lowest byte. Each step
// splits all parts of the word in two. A multiplication and a shift divide these small parts exactly.
func eightDigits(n uint64) uint64 {
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x0000007f0000007f
	pairs := hundreds | (fours-100*hundreds)<<16
	tens := pairs * 103 >> 10 & 0x000f000f000f000f
	return tens | (pairs-10*tens)<<8
}

func appendJSONString(dst []byte, v row.Value) []byte {
	if text := v.Bytes(); jsonscan.PlainEnd(text, 0) == len(text) {
		return append(append(append(dst, '"'), text...), '"')
	}
	return tree.AppendQuote(dst, v.Str())
}

func jsonContainerWriter(t *types.Type, shape *jsonShape) (writeFunc, error) {
	var elemShape *jsonShape
	if shape != nil {
		elemShape = shape.elem
	}
	elem, err := newJSONWriter(t.Elem, elemShape)
	brackets, step := "[]", 1
	item := func(dst []byte, v []row.Value) ([]byte, error) { return elem(dst, v[0]) }
	switch {
	case t.Kind == types.KindMap && shape != nil && shape.entries:
		step, item = 2, func(dst []byte, v []row.Value) ([]byte, error) {
			if dst = append(dst, `{"key":`...); v[0].IsNull() {
				dst = append(dst, "null"...)
			} else {
				dst = appendJSONString(dst, v[0])
			}
			dst, err := elem(append(dst, `,"value":`...), v[1])
			return append(dst, '}'), err
		}
	case t.Kind == types.KindMap:
		brackets, step, item = "{}", 2, func(dst []byte, v []row.Value) ([]byte, error) {
			if v[0].IsNull() { // ksqlDB writes this name for a NULL key
				return elem(append(dst, `"null":`...), v[1])
			}
			return elem(append(appendJSONString(dst, v[0]), ':'), v[1])
		}
	}
	return func(dst []byte, v row.Value) (_ []byte, err error) {
		dst = append(dst, brackets[0])
		for i, elems := 0, v.Elems(); i < len(elems) && err == nil; i += step {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst, err = item(dst, elems[i:])
		}
		return append(dst, brackets[1]), err
	}, err
}

// jsonField writes one member of an object.
type jsonField struct {
	name, prefix string // prefix is a comma, the quoted name and a colon
	index        int    // in the struct, or -1
	write        writeFunc
	absent       string // the text for NULL; empty if the member is then omitted
	required     bool
}

func jsonFields(t *types.Type, shape *jsonShape) ([]jsonField, error) {
	var properties []jsonProperty
	if shape != nil {
		properties = shape.properties
	} else {
		for _, f := range t.Fields {
			properties = append(properties, jsonProperty{name: f.Name})
		}
	}
	names := make([]string, len(properties))
	for i, p := range properties {
		names[i] = p.name
	}
	indexes, err := fieldsFor(t, names)
	if err != nil {
		return nil, err
	}
	fields := make([]jsonField, len(properties))
	for i, p := range properties {
		f := jsonField{name: p.name, prefix: "," + string(tree.AppendQuote(nil, p.name)) + ":", index: indexes[i], required: p.required}
		if p.fallback != nil && (f.index < 0 || !p.shape.nullable) {
			f.absent = p.fallback.String()
		} else if p.shape == nil || p.shape.nullable && p.shape.kind != types.KindNull {
			f.absent = "null"
		}
		if f.index >= 0 {
			if f.write, err = jsonValueWriter(t.Fields[f.index].Type, p.shape); err != nil {
				return nil, inField(p.name, err)
			}
		}
		fields[i] = f
	}
	return fields, nil
}

func jsonObjectWriter(t *types.Type, shape *jsonShape) (writeFunc, error) {
	fields, err := jsonFields(t, shape)
	if shape != nil && shape.union {
		return func(dst []byte, v row.Value) ([]byte, error) {
			for _, f := range fields {
				if f.index >= 0 && !v.Elems()[f.index].IsNull() {
					return f.write(dst, v.Elems()[f.index])
				}
			}
			if !shape.nullable {
				return dst, errors.New("no branch of the oneOf has a value")
			}
			return append(dst, "null"...), nil
		}, err
	}
	return func(dst []byte, v row.Value) (_ []byte, err error) {
		start, cells := len(dst), v.Elems()
		for i := range fields {
			switch f := &fields[i]; {
			case f.index >= 0 && !cells[f.index].IsNull():
				if dst, err = f.write(append(dst, f.prefix...), cells[f.index]); err != nil {
					return dst, inField(f.name, err)
				}
			case f.absent != "":
				dst = append(append(dst, f.prefix...), f.absent...)
			case f.required:
				return dst, inField(f.name, errRequired)
			}
		}
		if len(dst) == start {
			return append(dst, "{}"...), nil
		}
		dst[start] = '{' // it replaces the comma of the first member
		return append(dst, '}'), nil
	}, err
}

// ones repeats a byte in each byte of a word when it is multiplied by that byte.
const ones = 0x0101010101010101
