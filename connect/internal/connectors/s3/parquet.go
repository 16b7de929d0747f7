package s3

import (
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/moldau/moldau/connect/sdk"
)

// rowsPerCheck is the number of rows between checks of the row group size.
const rowsPerCheck = 128

// parquetFormat returns the format that writes Parquet files with row groups of about groupBytes
// bytes.
func parquetFormat(codec string, groupBytes int64) *format {
	extensions := map[string]string{"snappy": ".snappy.parquet", "gzip": ".gz.parquet", "zstd": ".zstd.parquet", "none": ".parquet"}
	codecs := map[string]compress.Codec{"snappy": &parquet.Snappy, "gzip": &parquet.Gzip, "zstd": &parquet.Zstd, "none": &parquet.Uncompressed}
	return &format{extension: extensions[codec], typed: true, open: func(to io.Writer, _ string, s *sdk.Schema) (encoder, error) {
		if s == nil || s.Type != sdk.Object {
			return nil, errNoSchema
		}
		row := *s
		row.Optional = false // tombstones are filtered out earlier
		root, err := nodeOf(&row)
		if err != nil {
			return nil, err
		}
		made := parquet.NewSchema("row", root)
		w := parquet.NewGenericWriter[any](to, made, parquet.Compression(codecs[codec]), parquet.CreatedBy("moldau", "1", ""))
		return &parquetFile{w: w, schema: &row, columns: make([][]parquet.Value, len(made.Columns())), groupBytes: groupBytes}, nil
	}}
}

// ordered is a group that preserves the order of its fields.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

func (o ordered) Fields() []parquet.Field { return o.fields }

func group(fields []sdk.Field) (parquet.Node, error) {
	if len(fields) == 0 {
		return nil, errors.New("Parquet does not support structs without fields")
	}
	nodes, at := parquet.Group{}, map[string]int{}
	for i, f := range fields {
		n, err := nodeOf(f.Schema)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		nodes[f.Name], at[f.Name] = n, i
	}
	if len(nodes) != len(fields) {
		return nil, errors.New("two fields have the same name")
	}
	out := ordered{nodes, make([]parquet.Field, len(fields))}
	for _, f := range nodes.Fields() { // sorted by name
		out.fields[at[f.Name()]] = f
	}
	return out, nil
}

// nodeOf returns the Parquet representation of a schema.
func nodeOf(s *sdk.Schema) (n parquet.Node, err error) {
	switch s.Name {
	case sdk.DecimalName:
		var scale, precision int
		if scale, precision, err = decimalOf(s); err == nil {
			n = parquet.Decimal(scale, precision, parquet.FixedLenByteArrayType(decimalBytes(precision)))
		}
	case sdk.DateName:
		n = parquet.Date()
	case sdk.TimeName:
		n = parquet.Time(parquet.Millisecond)
	case sdk.TimestampName:
		n = parquet.Timestamp(parquet.Millisecond)
	default:
		n, err = plainNode(s)
	}
	if err == nil && s.Optional {
		n = parquet.Optional(n)
	}
	return n, err
}

func plainNode(s *sdk.Schema) (parquet.Node, error) {
	switch s.Type {
	case sdk.Int8:
		return parquet.Int(8), nil
	case sdk.Int16:
		return parquet.Int(16), nil
	case sdk.Int32:
		return parquet.Int(32), nil
	case sdk.Int64:
		return parquet.Int(64), nil
	case sdk.Float32:
		return parquet.Leaf(parquet.FloatType), nil
	case sdk.Float64:
		return parquet.Leaf(parquet.DoubleType), nil
	case sdk.Boolean:
		return parquet.Leaf(parquet.BooleanType), nil
	case sdk.String:
		return parquet.String(), nil
	case sdk.Bytes:
		return parquet.Leaf(parquet.ByteArrayType), nil
	case sdk.Object:
		return group(s.Fields)
	}
	elem, err := nodeOf(s.Elem)
	if err != nil {
		return nil, err
	}
	if s.Type == sdk.Map {
		return parquet.Map(parquet.String(), elem), nil
	}
	return parquet.List(elem), nil
}

// decimalOf returns the scale and precision of a decimal. If the schema has no precision, it
// returns one that common readers support.
func decimalOf(s *sdk.Schema) (scale, precision int, err error) {
	number := func(name string, or int) int {
		n, failed := sdk.Cast(s.Parameters[name], sdk.Int32)
		if failed != nil {
			return or
		}
		return int(n.(int32))
	}
	const most, digitsMax = 38, 2000 // PostgreSQL allows a precision of 1000 with a scale of -1000
	scale = number("scale", 0)
	precision = max(number("connect.decimal.precision", most), scale, 1)
	if scale < 0 { // Parquet has no negative scale, so the trailing zeros become digits
		if s.Parameters["connect.decimal.precision"] != "" {
			precision -= scale
		}
		scale = 0
	}
	if precision > digitsMax {
		return 0, 0, fmt.Errorf("Parquet does not support decimals with precision %d and scale %d", precision, scale)
	}
	return scale, precision, nil
}

// decimalBytes returns the number of bytes needed for a signed number with the given precision.
func decimalBytes(precision int) int {
	return int(math.Ceil((float64(precision)*math.Log2(10) + 1) / 8))
}

type parquetFile struct {
	w          *parquet.GenericWriter[any]
	schema     *sdk.Schema
	columns    [][]parquet.Value // values of the row being built
	rows       int64
	groupBytes int64
	grouped    int64 // bytes written up to the end of the last row group
}

func (f *parquetFile) add(d sdk.Data) error {
	for i := range f.columns {
		f.columns[i] = f.columns[i][:0]
	}
	if _, err := f.put(f.schema, d.Value, 0, levels{}); err != nil {
		return err
	}
	var row parquet.Row
	for _, c := range f.columns {
		row = append(row, c...)
	}
	if _, err := f.w.WriteRows([]parquet.Row{row}); err != nil {
		return err
	}
	if f.rows++; f.rows%rowsPerCheck == 0 && f.w.Size()-f.grouped >= f.groupBytes {
		if err := f.w.Flush(); err != nil {
			return err
		}
		f.grouped = f.w.Size()
	}
	return nil
}

func (f *parquetFile) close() error { return f.w.Close() }

// levels holds the Parquet levels of a value. The repetition level identifies the enclosing list in
// which the value starts a new element. The definition level counts the enclosing optional and
// repeated nodes that are present.
type levels struct {
	repetition, definition int
	lists                  int // number of enclosing lists
}

func (f *parquetFile) leaf(at int, v parquet.Value, l levels) int {
	f.columns[at] = append(f.columns[at], v.Level(l.repetition, l.definition, at))
	return at + 1
}

// put adds a value to its columns, starting with column at, and returns the index of the next
// column.
func (f *parquetFile) put(s *sdk.Schema, value any, at int, l levels) (int, error) {
	if value == nil && !s.Optional { // a null in an optional field is data
		value = s.Default
	}
	switch {
	case value == nil && !s.Optional:
		return at, errors.New("the value is null, but its schema is not optional")
	case value == nil:
		return f.null(s, at, l), nil
	case s.Optional:
		l.definition++
	}
	if s.Name == sdk.DecimalName {
		return f.decimal(s, value, at, l)
	}
	var err error
	switch v := value.(type) {
	case *sdk.Struct:
		if s.Type != sdk.Object || len(v.Values) != len(s.Fields) {
			return at, errors.New("the struct does not match its schema")
		}
		for i, field := range s.Fields {
			if at, err = f.put(field.Schema, v.Values[i], at, l); err != nil {
				return at, fmt.Errorf("%s: %w", field.Name, err)
			}
		}
		return at, nil
	case []any:
		if s.Type != sdk.Array {
			return at, errors.New("the value is an array, but its schema is not")
		}
		next := at
		if len(v) == 0 {
			next = f.null(s.Elem, at, l)
		}
		for i, e := range v {
			if next, err = f.put(s.Elem, e, at, l.element(i)); err != nil {
				return at, err
			}
		}
		return next, nil
	case map[string]any:
		if s.Type != sdk.Map {
			return at, errors.New("the value is a map, but its schema is not")
		}
		next := at
		if len(v) == 0 {
			next = f.null(s.Elem, f.leaf(at, parquet.NullValue(), l), l)
		}
		for i, name := range sdk.SortedKeys(v) {
			e := l.element(i)
			if next, err = f.put(s.Elem, v[name], f.leaf(at, parquet.ByteArrayValue([]byte(name)), e), e); err != nil {
				return at, err
			}
		}
		return next, nil
	}
	v, err := plainValue(s, value)
	if err != nil {
		return at, err
	}
	return f.leaf(at, v, l), nil
}

// element returns the levels of element i of a list.
func (l levels) element(i int) levels {
	l.definition++
	l.lists++
	if i > 0 {
		l.repetition = l.lists
	}
	return l
}

// null adds a null to every column of a schema.
func (f *parquetFile) null(s *sdk.Schema, at int, l levels) int {
	switch s.Type {
	case sdk.Object:
		for _, field := range s.Fields {
			at = f.null(field.Schema, at, l)
		}
		return at
	case sdk.Map:
		return f.null(s.Elem, f.leaf(at, parquet.NullValue(), l), l)
	case sdk.Array:
		return f.null(s.Elem, at, l)
	}
	return f.leaf(at, parquet.NullValue(), l)
}

func (f *parquetFile) decimal(s *sdk.Schema, value any, at int, l levels) (int, error) {
	v, ok := value.(sdk.Decimal)
	scale, precision, err := decimalOf(s)
	if !ok || err != nil {
		return at, errors.Join(err, fmt.Errorf("a value of type %T does not match the decimal schema", value))
	}
	size := decimalBytes(precision)
	scaled := v.Rescale(int32(scale))
	if v.Scale > scaled.Scale && scaled.Rescale(v.Scale).Unscaled.Cmp(v.Unscaled) != 0 {
		return at, fmt.Errorf("%s has more than %d digits after the decimal point", v, scale)
	}
	short := sdk.TwosComplement(scaled.Unscaled)
	if len(short) > size {
		return at, fmt.Errorf("%s has more than %d digits", v, precision)
	}
	b := make([]byte, size)
	if v.Unscaled.Sign() < 0 {
		for i := range b {
			b[i] = 0xff
		}
	}
	copy(b[size-len(short):], short)
	return f.leaf(at, parquet.FixedLenByteArrayValue(b), l), nil
}

func plainValue(s *sdk.Schema, value any) (parquet.Value, error) {
	if t, ok := value.(time.Time); ok {
		value = sdk.TimeNumber(s, t)
	}
	to := s.Type
	switch to {
	case sdk.Int8, sdk.Int16:
		to = sdk.Int32
	case sdk.String:
		to = sdk.Bytes
	}
	v, err := sdk.Cast(value, to)
	if err != nil {
		return parquet.Value{}, err
	}
	switch v := v.(type) {
	case bool:
		return parquet.BooleanValue(v), nil
	case int32:
		return parquet.Int32Value(v), nil
	case int64:
		return parquet.Int64Value(v), nil
	case float32:
		return parquet.FloatValue(v), nil
	case float64:
		return parquet.DoubleValue(v), nil
	case []byte:
		return parquet.ByteArrayValue(v), nil
	}
	return parquet.Value{}, fmt.Errorf("a value of type %T does not match the schema type %s", value, s.Type)
}
