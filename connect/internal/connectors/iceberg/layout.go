package iceberg

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/connect/sdk"
)

// layout is a schema and a partition specification. The rows of one data file have one layout. It
// is immutable.
type layout struct {
	schema     schema
	spec       spec
	root       *dataType
	leaves     []leaf      // the Parquet columns
	first      map[int]int // the index of each field's first leaf, by field ID
	transforms []transform // for each field of spec
	// content is the kind of the files. For delete files, root has their columns instead of the table's.
	content fileContent
}

// fileContent is the kind of a file in a manifest.
type fileContent int64

const (
	dataRows fileContent = iota
	positionDeletes
	equalityDeletes
)

// manifestContent returns the content of a manifest that lists such files.
func (c fileContent) manifestContent() int64 { return min(int64(c), contentDeletes) }

// leaf is a primitive field.
type leaf struct {
	*field
	path     string // the names of the enclosing fields and of the field, separated by dots
	repeated bool   // the field is within a list or a map
}

func newLayout(s schema, p spec) (*layout, error) {
	l := &layout{schema: s, spec: p, root: s.root(), first: map[int]int{}}
	if err := l.addLeaves(l.root, "", false); err != nil {
		return nil, err
	}
	for _, f := range p.Fields {
		source := &dataType{kind: kindInt} // the source of a void transform may have been dropped
		if at := slices.IndexFunc(l.leaves, func(c leaf) bool { return c.ID == f.SourceID && !c.repeated }); at >= 0 {
			source = l.leaves[at].Type
		} else if f.Transform != "void" {
			return nil, fmt.Errorf("the partition field %s has no source column", f.Name)
		}
		t, err := newTransform(f.Transform, source)
		if err != nil {
			return nil, err
		}
		l.transforms = append(l.transforms, t)
	}
	return l, nil
}

func (l *layout) addLeaves(t *dataType, prefix string, repeated bool) error {
	if len(t.fields) == 0 {
		return errors.New("a struct without fields is not supported")
	}
	for _, f := range t.fields {
		if f == nil || f.Type == nil {
			return errors.New("the schema has a field without a type")
		}
		l.first[f.ID] = len(l.leaves)
		if f.Type.isNested() {
			err := l.addLeaves(f.Type, prefix+f.Name+".", repeated || f.Type.kind != kindStruct)
			if err != nil {
				return err
			}
			continue
		}
		l.leaves = append(l.leaves, leaf{f, prefix + f.Name, repeated})
		if parquetLeaf(f.Type) == nil {
			return fmt.Errorf("the type %s of column %s is not supported", f.Type, f.Name)
		}
	}
	return nil
}

// levels holds the Parquet levels of a value. The repetition level identifies the enclosing list in
// which the value starts a new element. The definition level counts the enclosing optional and
// repeated nodes that are present.
type levels struct {
	repetition, definition byte
	lists                  byte // the number of enclosing lists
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

// cell is a value of a leaf. A buffered row is a sequence of encoded cells in the order of their
// leaves, which takes much less memory than Go values.
type cell struct {
	leaf int
	levels
	value []byte // nil for null
}

func (c cell) append(to []byte) []byte {
	return appendValue(append(binary.AppendUvarint(to, uint64(c.leaf)), c.repetition, c.definition), c.value)
}

func nextCell(b []byte) (c cell, rest []byte) {
	leaf, n := binary.Uvarint(b)
	c = cell{leaf: int(leaf), levels: levels{repetition: b[n], definition: b[n+1]}}
	c.value, rest = nextValue(b[n+2:])
	return c, rest
}

// appendValue appends a value that may be nil.
func appendValue(to, value []byte) []byte {
	if value == nil {
		return append(to, 0)
	}
	return append(binary.AppendUvarint(to, uint64(len(value)+1)), value...)
}

func nextValue(b []byte) (value, rest []byte) {
	size, n := binary.Uvarint(b)
	if size == 0 {
		return nil, b[n:]
	}
	end := n + int(size) - 1
	return b[n:end:end], b[end:]
}

// partitionOf returns the encoded partition values of a row, given the encoded cells of each leaf.
func (l *layout) partitionOf(columns [][]byte) (string, error) {
	var key []byte
	for i, f := range l.spec.Fields {
		var value []byte
		if at, ok := l.first[f.SourceID]; ok {
			if c, _ := nextCell(columns[at]); c.value != nil {
				value = l.transforms[i].apply(c.value)
			}
		}
		if t := l.transforms[i].result; t.kind == kindDecimal && value != nil { // truncating a negative number may add a digit
			if _, err := t.convert(sdk.Data{Value: sdk.Decimal{Unscaled: sdk.FromTwosComplement(value), Scale: int32(t.scale)}}); err != nil {
				return "", fmt.Errorf("partition field %s: %w", f.Name, err)
			}
		}
		key = appendValue(key, value)
	}
	return string(key), nil
}
