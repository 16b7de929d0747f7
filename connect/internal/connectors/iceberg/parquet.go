package iceberg

import (
	"bytes"
	"errors"
	"strings"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"github.com/moldau/moldau/connect/sdk"
)

// The highest precisions of the decimals that Parquet stores as 32-bit and 64-bit integers.
const int32Digits, int64Digits = 9, 18

// orderedGroup is a group that preserves the order of its fields.
type orderedGroup struct {
	parquet.Group
	fields []parquet.Field
}

func (o orderedGroup) Fields() []parquet.Field { return o.fields }

func parquetGroup(t *dataType) parquet.Node {
	nodes, at := parquet.Group{}, map[string]int{}
	for i, f := range t.fields {
		nodes[f.Name], at[f.Name] = parquetField(f), i
	}
	out := orderedGroup{nodes, make([]parquet.Field, len(t.fields))}
	for _, f := range nodes.Fields() { // sorted by name
		out.fields[at[f.Name()]] = f
	}
	return out
}

func parquetField(f *field) (n parquet.Node) {
	switch t := f.Type; t.kind {
	case kindStruct:
		n = parquetGroup(t)
	case kindList:
		n = parquet.List(parquetField(t.fields[0]))
	case kindMap:
		n = parquet.Map(parquetField(t.fields[0]), parquetField(t.fields[1]))
	default:
		n = parquetLeaf(t)
	}
	if f.ID == pathFieldID {
		n = parquet.Encoded(parquet.String(), &parquet.RLEDictionary)
	}
	if !f.Required {
		n = parquet.Optional(n)
	}
	return parquet.FieldID(n, f.ID)
}

// parquetLeaf returns the Parquet representation of a primitive type, or nil if there is none.
func parquetLeaf(t *dataType) parquet.Node {
	switch t.kind {
	case kindBoolean:
		return parquet.Leaf(parquet.BooleanType)
	case kindInt:
		return parquet.Leaf(parquet.Int32Type)
	case kindLong:
		return parquet.Leaf(parquet.Int64Type)
	case kindFloat:
		return parquet.Leaf(parquet.FloatType)
	case kindDouble:
		return parquet.Leaf(parquet.DoubleType)
	case kindDate:
		return parquet.Date()
	case kindTime:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case kindTimestamp, kindTimestampTZ:
		return parquet.TimestampAdjusted(parquet.Microsecond, t.kind == kindTimestampTZ)
	case kindString:
		return parquet.Encoded(parquet.String(), &parquet.Plain) // Spark's vectorized reader does not support the default encoding
	case kindBinary:
		return parquet.Encoded(parquet.Leaf(parquet.ByteArrayType), &parquet.Plain)
	case kindUUID:
		return parquet.UUID()
	}
	switch {
	case t.size < 1:
		return nil
	case t.kind == kindFixed:
		return parquet.Leaf(parquet.FixedLenByteArrayType(t.size))
	case t.size <= int32Digits:
		return parquet.Decimal(t.scale, t.size, parquet.Int32Type)
	case t.size <= int64Digits:
		return parquet.Decimal(t.scale, t.size, parquet.Int64Type)
	}
	return parquet.Decimal(t.scale, t.size, parquet.FixedLenByteArrayType(t.fixedBytes()))
}

func parquetValue(t *dataType, kind parquet.Kind, value []byte) parquet.Value {
	switch {
	case value == nil:
		return parquet.NullValue()
	case t.kind != kindDecimal:
		return kind.Value(value)
	case kind == parquet.Int32:
		return parquet.Int32Value(int32(sdk.FromTwosComplement(value).Int64()))
	case kind == parquet.Int64:
		return parquet.Int64Value(sdk.FromTwosComplement(value).Int64())
	}
	return parquet.FixedLenByteArrayValue(signExtend(value, t.fixedBytes()))
}

// codecOf returns the codec for the table property write.parquet.compression-codec.
func codecOf(name string) compress.Codec {
	switch strings.ToLower(name) {
	case "snappy":
		return &parquet.Snappy
	case "gzip":
		return &parquet.Gzip
	case "uncompressed":
		return &parquet.Uncompressed
	}
	return &parquet.Zstd
}

// fileWriter writes one Parquet file in memory.
type fileWriter struct {
	layout *layout
	kinds  []parquet.Kind
	file   bytes.Buffer
	to     *parquet.GenericWriter[any] // Reset would erase the column paths, which Java's reader requires
	// The library is faster with several rows at a time. batch holds them, and values and cells hold their memory.
	batch   []parquet.Row
	values  []parquet.Value
	cells   []byte
	rows    int64
	columns []stats // for each leaf
}

func newFileWriter(l *layout, codec string) *fileWriter {
	w := &fileWriter{layout: l, columns: make([]stats, len(l.leaves))}
	for _, c := range l.leaves {
		w.kinds = append(w.kinds, parquetLeaf(c.Type).Type().Kind())
	}
	schema := parquet.NewSchema("table", parquetGroup(l.root))
	options := []parquet.WriterOption{
		schema, parquet.Compression(codecOf(codec)), parquet.DataPageVersion(1), parquet.CreatedBy("moldau", "1", ""),
		parquet.DataPageStatistics(false), // readers use the page index instead
	}
	for i, path := range schema.Columns() {
		// The library would store the whole bounds, however large they are. The manifest has shortened ones.
		if w.kinds[i] == parquet.ByteArray {
			options = append(options, parquet.SkipPageBounds(path...))
		}
	}
	w.to = parquet.NewGenericWriter[any](&w.file, options...)
	return w
}

// add writes the encoded cells of a row. It does not keep the slice.
func (w *fileWriter) add(cells []byte) error {
	const batchRows, batchBytes = 64, 64 << 10
	first := len(w.values)
	w.cells = append(w.cells, cells...)
	cells = w.cells[len(w.cells)-len(cells):]
	for len(cells) > 0 {
		var c cell
		c, cells = nextCell(cells)
		t := w.layout.leaves[c.leaf].Type
		w.columns[c.leaf].add(t, c.value)
		value := parquetValue(t, w.kinds[c.leaf], c.value)
		w.values = append(w.values, value.Level(int(c.repetition), int(c.definition), c.leaf))
	}
	w.batch = append(w.batch, w.values[first:])
	w.rows++
	if len(w.batch) < batchRows && len(w.cells) < batchBytes {
		return nil
	}
	return w.writeBatch()
}

func (w *fileWriter) writeBatch() error {
	_, err := w.to.WriteRows(w.batch)
	w.batch, w.values, w.cells = w.batch[:0], w.values[:0], w.cells[:0]
	return err
}

// close returns the complete file.
func (w *fileWriter) close() ([]byte, error) {
	err := errors.Join(w.writeBatch(), w.to.Close())
	return w.file.Bytes(), err
}
