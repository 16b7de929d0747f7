package format

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/internal/schema/tree"
	"github.com/moldau/moldau/sql/internal/types"
)

// connectPrefix starts the names that Kafka Connect gives to its logical types.
const connectPrefix = "org.apache.kafka.connect.data."

// defaultPrecision is the precision of a decimal whose schema declares none.
const defaultPrecision = 64

// generateJSONSchema returns the schema that ksqlDB registers for a type.
func generateJSONSchema(root *types.Type) string {
	if root.Kind == types.KindStruct {
		return "{" + jsonSchemaKeywords(root) + "}"
	}
	return "{" + nullableKeywords(root) + "}"
}

func nullableKeywords(t *types.Type) string {
	return `"oneOf":[{"type":"null"},{` + jsonSchemaKeywords(t) + "}]"
}

func jsonSchemaKeywords(t *types.Type) string {
	logical := func(jsonType, name, connectType string) string {
		return fmt.Sprintf(`"type":%q,"title":%q,"connect.version":1,"connect.type":%q`, jsonType, connectPrefix+name, connectType)
	}
	switch t.Kind {
	case types.KindBoolean:
		return `"type":"boolean"`
	case types.KindInt:
		return `"type":"integer","connect.type":"int32"`
	case types.KindBigInt:
		return `"type":"integer","connect.type":"int64"`
	case types.KindDouble:
		return `"type":"number","connect.type":"float64"`
	case types.KindBytes:
		return `"type":"string","connect.type":"bytes"`
	case types.KindDecimal:
		return logical("number", "Decimal", "bytes") + "," + decimalParameters(t)
	case types.KindTime:
		return logical("integer", "Time", "int32")
	case types.KindDate:
		return logical("integer", "Date", "int32")
	case types.KindTimestamp:
		return logical("integer", "Timestamp", "int64")
	case types.KindArray:
		return `"type":"array","items":{` + nullableKeywords(t.Elem) + "}"
	case types.KindMap:
		return `"type":"array","connect.type":"map","items":{` + jsonSchemaKeywords(entryType(t)) + "}"
	case types.KindStruct:
		properties := make([]string, len(t.Fields))
		for i, f := range t.Fields {
			properties[i] = fmt.Sprintf(`%s:{"connect.index":%d,%s}`, tree.AppendQuote(nil, f.Name), i, nullableKeywords(f.Type))
		}
		return `"type":"object","properties":{` + strings.Join(properties, ",") + "}"
	}
	return `"type":"string"`
}

func decimalParameters(t *types.Type) string {
	return fmt.Sprintf(`"connect.parameters":{"scale":"%d","connect.decimal.precision":"%d"}`, t.Scale, t.Precision)
}

// jsonShape is the part of a JSON Schema that determines a SQL type and its encoding.
type jsonShape struct {
	kind       types.Kind  // KindNull if SQL has no corresponding type
	scalar     *types.Type // nil for containers
	nullable   bool
	elem       *jsonShape // of an array or map
	entries    bool       // the map is an array of keys and values
	union      bool       // the properties are the branches of a oneOf
	properties []jsonProperty
}

type jsonProperty struct {
	name     string
	shape    *jsonShape
	required bool
	fallback *tree.Value // the default value, or nil
	position int
}

// accepts reports whether the JSON form of a type is valid for the shape.
func (s *jsonShape) accepts(t *types.Type) bool {
	integer := t.Kind == types.KindInt || t.Kind == types.KindBigInt || t.IsTemporal()
	switch s.kind {
	case types.KindDouble, types.KindDecimal:
		return integer || t.IsNumeric()
	case types.KindInt, types.KindBigInt, types.KindTime, types.KindDate, types.KindTimestamp:
		return integer
	case types.KindString:
		return t.Kind == types.KindString || t.Kind == types.KindBytes
	}
	return s.kind == t.Kind
}

// oneOfPrefix starts the names of the struct fields that represent the branches of a oneOf.
const oneOfPrefix = "io.confluent.connect.json.OneOf.field."

func isOneOf(t *types.Type) bool {
	return len(t.Fields) > 0 && !slices.ContainsFunc(t.Fields, func(f types.Field) bool {
		return !strings.HasPrefix(strings.ToUpper(f.Name), strings.ToUpper(oneOfPrefix))
	})
}

// shapeReader converts JSON Schema documents to shapes.
type shapeReader struct {
	documents map[string]*tree.Value // the references by name
	budget
}

func readJSONSchema(s Schema) (*jsonShape, error) {
	root, err := tree.Parse(s.Text)
	if err != nil {
		return nil, err
	}
	r := shapeReader{documents: map[string]*tree.Value{}}
	for _, ref := range s.References {
		if r.documents[ref.Name], err = tree.Parse(ref.Text); err != nil {
			return nil, err
		}
	}
	shape := r.shape(root, root)
	return shape, r.err
}

func (r *shapeReader) shape(v, document *tree.Value) *jsonShape {
	if v == nil || v.Kind != tree.Object || !r.enter(v) {
		return &jsonShape{nullable: true}
	}
	defer r.leave()
	if ref, ok := v.GetString("$ref"); ok {
		return r.shape(r.resolve(ref, document))
	}
	var branches []*jsonShape
	declaredType := v.Get("type")
	switch alternatives := cmp.Or(v.Get("oneOf"), v.Get("anyOf")); {
	case v.Get("allOf") != nil:
		return r.merge(v, document)
	case declaredType != nil && declaredType.Kind == tree.Array:
		for _, m := range declaredType.Members {
			branches = append(branches, r.typed(m.Value.Text, v, document))
		}
	case alternatives != nil && v.Get("properties") == nil && (declaredType == nil || declaredType.Text == "object"):
		for i := range alternatives.Members {
			branches = append(branches, r.shape(&alternatives.Members[i].Value, document))
		}
	default:
		name, _ := v.GetString("type")
		return r.typed(name, v, document)
	}
	return unionOf(branches)
}

func unionOf(branches []*jsonShape) *jsonShape {
	union := &jsonShape{kind: types.KindStruct, union: true}
	for _, b := range branches {
		if union.nullable = union.nullable || b.nullable; b.kind != types.KindNull {
			union.properties = append(union.properties, jsonProperty{name: oneOfPrefix + strconv.Itoa(len(union.properties)), shape: b})
		}
	}
	switch len(union.properties) {
	case 0:
		return &jsonShape{nullable: true}
	case 1:
		only := union.properties[0].shape
		only.nullable = union.nullable
		return only
	}
	return union
}

// merge returns the shape of an allOf: an object with all properties, or else the first part with a type.
func (r *shapeReader) merge(v, document *tree.Value) *jsonShape {
	name, _ := v.GetString("type")
	merged := r.typed(name, v, document)
	parts := v.Get("allOf").Members
	for i := range parts {
		switch part := r.shape(&parts[i].Value, document); {
		case merged.kind == types.KindNull:
			merged = part
		case merged.kind == types.KindStruct && !part.union:
			for _, p := range part.properties {
				if !slices.ContainsFunc(merged.properties, func(q jsonProperty) bool { return q.name == p.name }) {
					merged.properties = append(merged.properties, p)
				}
			}
		}
	}
	return merged
}

// resolve returns the target of a $ref and the document that contains it.
func (r *shapeReader) resolve(ref string, document *tree.Value) (target, in *tree.Value) {
	name, pointer, _ := strings.Cut(ref, "#")
	if name != "" {
		document = cmp.Or(r.documents[name], r.documents[strings.TrimPrefix(name, "./")])
	}
	target = document
	for _, step := range strings.Split(pointer, "/")[1:] {
		if target != nil {
			target = target.Get(strings.NewReplacer("~1", "/", "~0", "~").Replace(step))
		}
	}
	if target == nil && r.err == nil {
		r.err = errors.New("cannot resolve the reference " + ref)
	}
	return target, document
}

// typed returns the shape of a schema for one of its type names, which may be empty.
func (r *shapeReader) typed(name string, v, document *tree.Value) *jsonShape {
	connectType, _ := v.GetString("connect.type")
	switch {
	case name == "array" || name == "" && v.Get("items") != nil:
		items := r.shape(v.Get("items"), document)
		value := slices.IndexFunc(items.properties, func(p jsonProperty) bool { return p.name == "value" })
		if connectType == "map" && value >= 0 {
			return &jsonShape{kind: types.KindMap, elem: items.properties[value].shape, entries: true}
		}
		return &jsonShape{kind: types.KindArray, elem: items}
	case name == "object" || name == "" && v.Get("properties") != nil:
		if values := v.Get("additionalProperties"); connectType == "map" || v.Get("properties") == nil && values != nil && values.Kind == tree.Object {
			return &jsonShape{kind: types.KindMap, elem: r.shape(values, document)}
		}
		return r.object(v, document)
	case name == "" && (v.Get("enum") != nil || v.Get("const") != nil):
		name = "string"
	}
	if t := jsonScalar(name, connectType, v); t != nil {
		return &jsonShape{kind: t.Kind, scalar: t}
	}
	return &jsonShape{nullable: true}
}

func jsonScalar(name, connectType string, v *tree.Value) *types.Type {
	title, _ := v.GetString("title")
	switch {
	case name == "boolean":
		return types.Boolean
	case name == "string" && connectType == "bytes":
		return types.Bytes
	case name == "string":
		return types.String
	case name != "integer" && name != "number":
		return nil
	}
	if t := connectLogical(title, v.Get("connect.parameters")); t != nil {
		return t
	}
	switch {
	case connectType == "int8", connectType == "int16", connectType == "int32":
		return types.Int
	case connectType == "int64", name == "integer" && !strings.HasPrefix(connectType, "float"):
		return types.BigInt
	}
	return types.Double
}

// connectLogical returns the type for the name of a Kafka Connect logical type, or nil.
func connectLogical(name string, parameters *tree.Value) *types.Type {
	switch name {
	case connectPrefix + "Time":
		return types.Time
	case connectPrefix + "Date":
		return types.Date
	case connectPrefix + "Timestamp":
		return types.Timestamp
	case connectPrefix + "Decimal":
		parameter := func(name string) string {
			if parameters == nil || parameters.Get(name) == nil {
				return ""
			}
			return parameters.Get(name).Text
		}
		return decimalOf(parameter("connect.decimal.precision"), parameter("scale"))
	}
	return nil
}

// decimalOf returns the DECIMAL type for two parameters, which may be empty, or nil if they are invalid.
func decimalOf(precision, scale string) *types.Type {
	p, err1 := strconv.Atoi(cmp.Or(precision, strconv.Itoa(defaultPrecision)))
	s, err2 := strconv.Atoi(cmp.Or(scale, "0"))
	if err1 != nil || err2 != nil || types.CheckDecimal(p, s) != nil {
		return nil
	}
	return types.Decimal(p, s)
}

func (r *shapeReader) object(v, document *tree.Value) *jsonShape {
	shape := &jsonShape{kind: types.KindStruct}
	properties, required := cmp.Or(v.Get("properties"), &tree.Value{}), map[string]bool{}
	for _, m := range cmp.Or(v.Get("required"), &tree.Value{}).Members {
		required[m.Value.Text] = true
	}
	for i := range properties.Members {
		m := &properties.Members[i]
		p := jsonProperty{name: m.Name, shape: r.shape(&m.Value, document), required: required[m.Name], fallback: m.Value.Get("default"), position: i}
		if index := m.Value.Get("connect.index"); index != nil {
			p.position, _ = strconv.Atoi(index.Text)
		}
		shape.properties = append(shape.properties, p)
	}
	slices.SortStableFunc(shape.properties, func(a, b jsonProperty) int { return cmp.Compare(a.position, b.position) })
	return shape
}

// sqlType returns the type of a shape, or nil if SQL has none.
func (s *jsonShape) sqlType(n *inference) *types.Type {
	switch s.kind {
	case types.KindArray:
		return arrayOf(s.elem.sqlType(n))
	case types.KindMap:
		return stringMapOf(s.elem.sqlType(n))
	case types.KindStruct:
		var fields []types.Field
		for _, p := range s.properties {
			fields = n.addField(fields, p.name, p.shape.sqlType(n))
		}
		return types.Struct(fields...)
	}
	return s.scalar
}
