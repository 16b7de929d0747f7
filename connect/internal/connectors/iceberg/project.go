package iceberg

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// nullInRequired stands for a definition level that the table's schema does not allow.
const nullInRequired = -1

// origin describes how a column of a Parquet file provides a leaf of the table's schema. If the file is
// older than the leaf, a substitute from the enclosing struct shows which of its parents are present.
type origin struct {
	index int // the file's column, or -1 if a top-level field is missing
	// definitions holds the leaf's definition level for each level of the column. The last one also
	// applies to all higher levels of a substitute.
	definitions []int
	lists       int  // the number of lists that enclose both the leaf and the column
	isRepeated  bool // the column is within a list
	// convert appends a value in Iceberg's serialization. It is nil for a substitute.
	convert func(to []byte, v parquet.Value) []byte
}

// enter returns the levels within a node. The arguments tell whether the node can be null or empty.
func (s origin) enter(inFile, inTable bool) origin {
	s.definitions = slices.Clone(s.definitions)
	last := len(s.definitions) - 1
	level := s.definitions[last]
	if inFile {
		s.definitions = append(s.definitions, level)
		if !inTable {
			s.definitions[last] = nullInRequired
		}
	}
	if inTable {
		s.definitions[len(s.definitions)-1]++
	}
	return s
}

// projection matches the columns of a file to fields by their IDs. It rejects whatever it could misread.
type projection struct {
	root      *parquet.Column
	constants []int
	origins   []origin
}

// project returns the origin of each leaf of fields. A file may omit the constants, whose values then
// come from its partition. The sink does not read such a file.
func project(root *parquet.Column, fields []*field, constants []int) ([]origin, error) {
	p := &projection{root: root, constants: constants}
	err := p.addFields(root, fields, origin{definitions: []int{0}})
	return p.origins, err
}

func (p *projection) addFields(group *parquet.Column, fields []*field, s origin) error {
	byID := map[int]*parquet.Column{}
	for _, c := range group.Columns() {
		if c.ID() == 0 || byID[c.ID()] != nil {
			return fmt.Errorf("the column %.200s has no field ID of its own", c.Name())
		}
		byID[c.ID()] = c
	}
	for _, f := range fields {
		var err error
		switch c := byID[f.ID]; {
		case c != nil:
			err = p.addField(c, f, s.enter(c.Optional(), !f.Required))
		case f.Required:
			err = fmt.Errorf("the required column %s is missing", f.Name)
		default:
			err = p.addMissing(group, f, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *projection) addField(c *parquet.Column, f *field, s origin) error {
	inner := c.Columns()
	switch {
	case c.Repeated() || c.Leaf() == f.Type.isNested():
	case f.Type.kind == kindStruct:
		return p.addFields(c, f.Type.fields, s)
	case c.Leaf():
		s.index = c.Index()
		s.isRepeated = s.lists > 0
		if s.convert = converter(c.Type(), f.Type); s.convert != nil {
			p.origins = append(p.origins, s)
			return nil
		}
	case len(inner) == 1 && inner[0].Repeated() && hasFields(inner[0], f.Type.fields):
		s = s.enter(true, true)
		s.lists++
		return p.addFields(inner[0], f.Type.fields, s)
	}
	return fmt.Errorf("the representation of the %s column %s is not supported", f.Type, f.Name)
}

// hasFields reports whether a group has exactly the element of a list, or the key and the value of a map.
func hasFields(group *parquet.Column, fields []*field) bool {
	return slices.EqualFunc(group.Columns(), fields, func(c *parquet.Column, f *field) bool { return c.ID() == f.ID })
}

// addMissing adds the leaves of a field that a group does not have.
func (p *projection) addMissing(group *parquet.Column, f *field, s origin) error {
	if slices.Contains(p.constants, f.ID) {
		return fmt.Errorf("the partition column %s is missing", f.Name)
	}
	for _, inner := range f.Type.fields {
		if err := p.addMissing(group, inner, s); err != nil {
			return err
		}
	}
	if f.Type.isNested() {
		return nil
	}
	s.index = -1
	if group != p.root {
		for len(group.Columns()) > 0 {
			group = group.Columns()[0]
		}
		if !group.Leaf() {
			return fmt.Errorf("the struct %.200s has no fields", group.Name())
		}
		s.index = group.Index()
		s.isRepeated = group.MaxRepetitionLevel() > 0
	}
	p.origins = append(p.origins, s)
	return nil
}

// converter returns the conversion of a Parquet type to a primitive type, or nil if there is none.
func converter(from parquet.Type, to *dataType) func([]byte, parquet.Value) []byte {
	var annotation format.LogicalTypeValue
	if logical := from.LogicalType(); logical != nil {
		annotation = logical.Value
	}
	if !isCompatible(annotation, to) {
		return nil
	}
	kind := from.Kind()
	switch {
	case to.kind == kindDecimal:
		return decimalConverter(kind)
	case to.kind == kindLong && kind == parquet.Int32:
		return func(to []byte, v parquet.Value) []byte {
			return binary.LittleEndian.AppendUint64(to, uint64(v.Int32()))
		}
	case to.kind == kindDouble && kind == parquet.Float:
		return func(to []byte, v parquet.Value) []byte {
			return binary.LittleEndian.AppendUint64(to, math.Float64bits(float64(v.Float())))
		}
	case kind != parquetLeaf(to).Type().Kind(), kind == parquet.FixedLenByteArray && from.Length() != to.fixedBytes():
		return nil
	}
	return func(to []byte, v parquet.Value) []byte { return v.AppendBytes(to) }
}

// isCompatible reports whether numbers with an annotation have the unit and the sign of a type.
func isCompatible(annotation format.LogicalTypeValue, t *dataType) bool {
	isTimestamp := t.kind == kindTimestamp || t.kind == kindTimestampTZ
	switch a := annotation.(type) {
	case *format.DecimalType:
		return t.kind == kindDecimal && int(a.Scale) == t.scale && int(a.Precision) <= t.size
	case *format.TimeType:
		_, isMicros := a.Unit.Value.(*format.MicroSeconds)
		return t.kind == kindTime && isMicros
	case *format.TimestampType:
		_, isMicros := a.Unit.Value.(*format.MicroSeconds)
		return isTimestamp && isMicros
	case *format.IntType:
		if !a.IsSigned && a.BitWidth >= 32 {
			return false
		}
	}
	return !isTimestamp && t.kind != kindTime && t.kind != kindDecimal
}

func decimalConverter(kind parquet.Kind) func([]byte, parquet.Value) []byte {
	return func(to []byte, v parquet.Value) []byte {
		var number [8]byte
		switch kind {
		case parquet.Int32:
			binary.BigEndian.PutUint64(number[:], uint64(v.Int32()))
		case parquet.Int64:
			binary.BigEndian.PutUint64(number[:], uint64(v.Int64()))
		default:
			return append(to, trimSign(v.ByteArray())...)
		}
		return append(to, trimSign(number[:])...)
	}
}
