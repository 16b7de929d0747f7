// Package cells gives the cells of a CSV row the types that a schema expects.
package cells

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/serde/schema"
)

// column describes the values that a field accepts.
type column struct {
	text      bool // any string, so its cells stay unchanged
	scalar    bool // a number or a boolean
	fraction  bool // a number that need not be an integer
	timestamp bool // a Protobuf timestamp
	structure bool // an array or an object
	nullable  bool
	optional  bool
	// name is set if a column may have the name of the field in any case.
	name string
}

// Columns holds the fields of a schema by name.
type Columns map[string]column

// Of returns the top-level fields of a schema.
func Of(s schema.Schema) Columns {
	columns := Columns{}
	switch s := s.(type) {
	case *schema.AvroSchema:
		for _, f := range s.Root.Fields {
			c := column{optional: f.Default != nil}
			c.addAvro(f.Type)
			columns[f.Name] = c
		}
	case *schema.JSONSchema:
		root, _ := s.Compiled() // the encoder reports the error
		for depth := 0; root != nil && depth < depthMax; root, depth = root.Ref, depth+1 {
			for name, property := range root.Properties { //det:ok fills a map
				c := column{optional: !slices.Contains(root.Required, name)}
				c.addJSON(property, 0)
				c.text = c.text || !c.scalar && !c.structure // a property without a type accepts strings
				columns[name] = c
			}
		}
	case *schema.ProtobufSchema:
		if file, err := s.Descriptor(); err == nil && file.Messages().Len() > 0 {
			columns.addProtobuf(file.Messages().Get(0).Fields())
		}
	}
	columns.addLowerCase()
	return columns
}

func (c *column) addAvro(t *schema.AvroType) {
	switch t.Kind {
	case "union":
		for _, branch := range t.Branches {
			c.addAvro(branch)
		}
	case "null":
		c.nullable = true
	case "string":
		c.text = true
	case "boolean", "int", "long":
		c.scalar = true
	case "float", "double":
		c.scalar, c.fraction = true, true
	case "array", "map", "record":
		c.structure = true
	}
}

// depthMax limits the references and alternatives that are followed, because they can form cycles.
const depthMax = 3

func (c *column) addJSON(s *jsonschema.Schema, depth int) {
	if s == nil || depth > depthMax {
		return
	}
	if s.Types != nil {
		for _, name := range s.Types.ToStrings() {
			c.nullable = c.nullable || name == "null"
			c.text = c.text || name == "string"
			c.scalar = c.scalar || name == "boolean" || name == "integer" || name == "number"
			c.fraction = c.fraction || name == "number"
			c.structure = c.structure || name == "array" || name == "object"
		}
	}
	const alternativesMax = 8
	alternatives := slices.Concat([]*jsonschema.Schema{s.Ref}, s.OneOf, s.AnyOf)
	for _, alternative := range alternatives[:min(len(alternatives), alternativesMax)] {
		c.addJSON(alternative, depth+1)
	}
}

func (columns Columns) addProtobuf(fields protoreflect.FieldDescriptors) {
	for i := range fields.Len() {
		f := fields.Get(i)
		c := column{
			text:   f.Kind() == protoreflect.StringKind && !f.IsList(),
			scalar: f.Message() == nil && f.Kind() != protoreflect.BytesKind, structure: f.IsList() || f.Message() != nil, optional: true,
		}
		c.fraction = f.Kind() == protoreflect.FloatKind || f.Kind() == protoreflect.DoubleKind
		c.timestamp = !f.IsList() && f.Message() != nil && f.Message().FullName() == "google.protobuf.Timestamp"
		columns[string(f.Name())], columns[f.JSONName()] = c, c
	}
}

// Convert converts a JSON object whose values are strings. An empty cell that is not text becomes null,
// or takes the field's default. A cell that does not fit stays a string, which the encoder reports.
func (columns Columns) Convert(row []byte) []byte {
	object, err := tree.Parse(string(row))
	if err != nil {
		return row
	}
	var members []tree.Member
	for _, m := range object.Members {
		m.Name = cmp.Or(columns[strings.ToLower(m.Name)].name, m.Name)
		c, known := columns[m.Name]
		cell := strings.TrimSpace(m.Value.Text)
		switch {
		case !known || c.text:
		case cell == "" && c.nullable:
			m.Value = tree.Value{Kind: tree.Null, Text: "null"}
		case cell == "" && c.optional:
			continue
		default:
			m.Value = c.parse(cell, m.Value)
		}
		members = append(members, m)
	}
	object.Members = members
	return object.Append(nil, func(number string) string { return number })
}

// addLowerCase adds an entry for the lower case of each name, unless another field has the same lower case.
func (columns Columns) addLowerCase() {
	spellings := map[string][]string{}
	for name := range columns { //det:ok only single spellings are used
		lower := strings.ToLower(name)
		spellings[lower] = append(spellings[lower], name)
	}
	for lower, names := range spellings { //det:ok fills a map
		if len(names) == 1 {
			c := columns[names[0]]
			c.name = names[0]
			columns[lower] = c
		}
	}
}

func (c column) parse(cell string, fallback tree.Value) tree.Value {
	if c.timestamp {
		fallback.Text = strings.Replace(cell, " ", "T", 1)
		return fallback
	}
	whole, decimals, _ := strings.Cut(cell, ".")
	if !c.fraction && (decimals == "0" || decimals == "00") { // 3.000 can mean three thousand
		cell = whole
	}
	if n, err := strconv.ParseInt(cell, 10, 64); err == nil { // JSON has no 007 or +7
		cell = strconv.FormatInt(n, 10)
	} else if strings.EqualFold(cell, "true") || strings.EqualFold(cell, "false") { // spreadsheets write TRUE
		cell = strings.ToLower(cell)
	}
	v, err := tree.Parse(cell)
	if err == nil && (c.scalar && (v.Kind == tree.Number || v.Kind == tree.Bool) || c.structure && (v.Kind == tree.Array || v.Kind == tree.Object)) {
		return *v
	}
	return fallback
}
